// Keeps all connections of a client in one cluster: that of the first node that answers, as in libeddy (client/cluster_pin.h).
"use strict";

const HEAD_BYTES_MAX = 64 * 1024;

const headerOf = (head, name) => new RegExp(`^${name}: *(\\S+)`, "im").exec(head)?.[1];

class ClusterPin {
  #name;
  #id;
  #seenAt;

  constructor(addresses) {
    this.#seenAt = new Map(addresses.map((address) => [address, undefined]));
  }

  // `head` is the response of /livez. Nodes before 0.5 tell nothing, and a node that has not joined yet tells only the name.
  admits(address, head) {
    const name = headerOf(head, "x-eddy-cluster-base64");
    const id = headerOf(head, "x-eddy-cluster-id");
    const hasOtherName = name !== undefined && (this.#name ??= name) !== name;
    this.#seenAt.set(address, hasOtherName ? undefined : id);
    if (hasOtherName || id === undefined) return !hasOtherName;
    // The cluster has been rebuilt under its name.
    if ([...this.#seenAt.values()].every((seen) => seen === id)) this.#id = id;
    return (this.#id ??= id) === id;
  }
}

// Settles as `begin` says, or rejects if the socket fails or is silent before that.
function untilFailure(socket, ms, begin) {
  let timer;
  return new Promise((resolve, reject) => {
    timer = setTimeout(() => socket.destroy(new Error("no response in time")), ms);
    socket.once("error", (error) => reject(Object.assign(error, { untrusted: Boolean(socket.authorizationError) })));
    socket.once("close", () => reject(new Error("the node closed the connection")));
    begin(resolve);
  }).finally(() => clearTimeout(timer));
}

function askIdentity(socket, { host, port, connectMs }) {
  return untilFailure(socket, connectMs, (resolve) => {
    let head = "";
    socket.on("data", function take(chunk) {
      head += chunk.toString("latin1");
      if (head.includes("\r\n\r\n")) {
        socket.off("data", take);
        resolve(head);
      } else if (head.length > HEAD_BYTES_MAX || !"HTTP/".startsWith(head.slice(0, 5))) {
        socket.destroy(new Error("the response is not HTTP"));
      }
    });
    socket.write(`HEAD /livez HTTP/1.1\r\nHost: ${host.includes(":") ? `[${host}]` : host}:${port}\r\n\r\n`);
  });
}

// Makes the agent hand out only sockets that are connected to the client's cluster. Each request needs the options
// `listedAddress`, which is one of `addresses`, and `connectMs`.
function pinAgent(agent, addresses) {
  const pin = new ClusterPin(addresses);
  const connect = agent.createConnection.bind(agent);
  const open = async (options) => {
    const socket = connect(options);
    const head = await askIdentity(socket, options);
    const isOurs = pin.admits(options.listedAddress, head);
    const staysOpen = head.startsWith("HTTP/1.1") && head.endsWith("\r\n\r\n") && headerOf(head, "connection")?.toLowerCase() !== "close";
    if (isOurs && staysOpen) return socket;
    socket.destroy();
    if (!isOurs) {
      const error = new Error("the node belongs to another cluster than the node that answered first");
      throw Object.assign(error, { advice: "check the addresses" });
    }
    // Some proxies allow only one request on a connection.
    const next = connect(options);
    await untilFailure(next, options.connectMs, (resolve) => next.once(next.encrypted ? "secureConnect" : "connect", resolve));
    return next;
  };
  agent.createConnection = (options, done) => {
    open(options).then((socket) => done(null, socket), done);
  };
  return agent;
}

module.exports = { pinAgent };
