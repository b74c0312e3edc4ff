// Keeps all connections of a client in one cluster: that of the first node that answers, as in libeddy (client/cluster_pin.h).
"use strict";

const { lateError } = require("./errors.js");
const { isFromNode, notANode } = require("./replies.js");

const HEAD_BYTES_MAX = 64 * 1024;

class ClusterPin {
  isUpgraded = false; // no node is of version 0.6, so the cluster recognises a repeated write by its id
  #name;
  #id;
  #seenAt; // the cluster's id at each host of each address

  constructor(addresses) {
    this.#seenAt = new Map(addresses.map((address) => [address, new Map([[undefined, undefined]])]));
  }

  expect(address, hosts) {
    this.#seenAt.set(address, new Map(hosts.map((host) => [host, this.#seenAt.get(address).get(host)])));
  }

  // `headers` are those of /livez. A node that has not joined yet tells only the name.
  admits(address, host, headers) {
    const { "x-eddy-cluster-base64": name, "x-eddy-cluster-id": id } = headers;
    const hasOtherName = name !== undefined && (this.#name ??= name) !== name;
    this.#seenAt.get(address).set(host, hasOtherName ? undefined : id);
    if (hasOtherName || id === undefined) return !hasOtherName;
    // The cluster has been rebuilt under its name.
    if ([...this.#seenAt.values()].every((hosts) => [...hosts.values()].every((seen) => seen === id))) this.#id = id;
    if ((this.#id ??= id) !== id) return false;
    this.isUpgraded = "x-eddy-request-ids" in headers;
    return true;
  }

  // Connections outlast the end of an upgrade, so other responses tell of it too.
  note(headers) {
    this.isUpgraded ||= "x-eddy-request-ids" in headers;
  }
}

function responseOf(head) {
  const [statusLine, ...lines] = head.split("\r\n\r\n")[0].split("\r\n");
  const fields = lines.map((line) => /^([^:]*):?(.*)$/s.exec(line)).map(([, name, text]) => [name.toLowerCase(), text.trim()]);
  return { status: Number(statusLine.slice(9, 12)), headers: Object.fromEntries(fields) };
}

// Settles as `begin` says, or rejects if the socket fails or is silent before that.
function untilFailure(socket, ms, begin) {
  let timer;
  return new Promise((resolve, reject) => {
    timer = setTimeout(() => socket.destroy(lateError()), ms);
    socket.once("error", (error) => reject(Object.assign(error, { untrusted: Boolean(socket.authorizationError) })));
    socket.once("close", () => reject(new Error("the node closed the connection")));
    begin(resolve);
  }).finally(() => clearTimeout(timer));
}

function askIdentity(socket, { listed, connectMs }) {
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
    socket.write(`HEAD ${listed.prefix}/livez HTTP/1.1\r\nHost: ${listed.authority}\r\n\r\n`);
  });
}

// Makes the agent hand out only sockets that are connected to the client's cluster. Each request needs the options
// `connectMs` and `listed`, which has one of the pin's addresses as `address`, and its `authority` and `prefix`.
function pinAgent(agent, pin) {
  const connect = agent.createConnection.bind(agent);
  const open = async (options) => {
    const socket = connect(options);
    const head = await askIdentity(socket, options);
    const response = responseOf(head);
    const isNode = isFromNode(response, false);
    const isOurs = isNode && pin.admits(options.listed.address, options.host, response.headers);
    const staysOpen = head.startsWith("HTTP/1.1") && head.endsWith("\r\n\r\n") && response.headers.connection?.toLowerCase() !== "close";
    if (isOurs && staysOpen) return socket;
    socket.destroy();
    if (!isNode) throw notANode(response);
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

module.exports = { ClusterPin, pinAgent };
