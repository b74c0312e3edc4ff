// One listed address: the hosts that its name stands for, and their recent failures.
/* eslint-disable no-dupe-class-members */ // Debian 12's ESLint takes all private methods for one.
"use strict";

const dns = require("node:dns/promises");
const http = require("node:http");
const https = require("node:https");
const { isIP } = require("node:net");
const { withFragileKeyInQuery } = require("./encoding.js");
const { EddyError, lateError } = require("./errors.js");
const { isFromNode, notANode } = require("./replies.js");
const { TIMER_MAX_MS } = require("./turns.js");

const PORT = 7480;
// The slowest rate at which a node is expected to receive and store a large value.
const BYTES_PER_MS = 8 * 1024;
// In attempt timeouts. Often no other node can take over a conditional write, so giving up early would only hide its outcome.
const ONCE_PATIENCE = 3;
// As long as a node allows itself for a large value.
const PATIENT_MS = 10_000;
const DOWN_MAX_MS = 30_000;
const LOOKUP_PERIOD_MS = 30_000;
// Enough for any context.
const HEADER_BYTES_MAX = 256 * 1024;

const within = (ms, deadline) => Math.max(0, Math.min(ms, deadline - performance.now(), TIMER_MAX_MS));

class NoResponse extends EddyError {
  constructor(address, cause) {
    const advice = cause.untrusted ? "does `tls.ca` have the cluster's CA?" : cause.advice ?? "is a node running there?";
    super("unavailable", `${address}: ${cause.message || cause.code} (${advice})`);
    this.isUntrusted = Boolean(cause.untrusted);
    this.isLate = Boolean(cause.isLate);
  }
}

// What has failed is tried last for a while, longer after each failure, so that a hung node delays few requests.
class Health {
  #failures = 0;
  #downUntil = 0;

  get isDown() {
    return this.#downUntil > performance.now();
  }

  failed() {
    this.#failures += 1;
    this.#downUntil = performance.now() + Math.min(DOWN_MAX_MS, 500 * 2 ** Math.min(this.#failures, 10));
  }

  // After a failure, one request at a time finds out whether it works again.
  beginAttempt(ms) {
    if (this.#failures > 0) this.#downUntil = Math.max(this.#downUntil, performance.now() + ms);
  }

  answered() {
    this.#failures = this.#downUntil = 0;
  }
}

// Those that are up, beginning with another one at each turn, and then those that are down.
function inTurn(choices, turn) {
  const up = choices.filter((each) => !each.isDown);
  const first = turn % up.length || 0;
  return [...up.slice(first), ...up.slice(0, first), ...choices.filter((each) => !up.includes(each))];
}

class Node {
  #address;
  #name;
  #options;
  #shared;
  #hosts = [];
  #lookups = new Health();
  #lookUpAt = -Infinity;
  #turn = Math.floor(Math.random() * 2 ** 16);

  // `shared` has `pin`, `auth`, the `agent` with the idle connections, and `singleUseAgent`.
  constructor(address, shared) {
    // Not "http:", because URL drops that scheme's default port.
    const { hostname, port, pathname } = new URL(`eddy://${address}`);
    if (!hostname) throw new TypeError(`"${address}" is not an address: give HOST or HOST:PORT`);
    this.#address = address;
    this.#name = hostname.replace(/^\[|\]$/g, "");
    this.#shared = shared;
    this.#options = {
      port: port || PORT,
      servername: isIP(this.#name) ? undefined : this.#name,
      maxHeaderSize: HEADER_BYTES_MAX,
      listed: { address, authority: `${hostname}:${port || PORT}`, prefix: pathname },
    };
  }

  get isDown() {
    return this.#hosts.length > 0 ? this.#hosts.every((host) => host.isDown) : this.#lookups.isDown;
  }

  // Throws NoResponse, also for a response that is not a node's. The caller tells `attempt.host` how useful a response was.
  // `attempt` may have the first of these fields, and gets the others:
  //   isPatient    it uses a new connection, which shows that the node is alive, and then waits long
  //   wasSent      the node may have received the request
  //   wasUpgraded  the cluster had confirmed by then that it recognises repeated writes
  async exchange(request, silenceMs, deadline, attempt) {
    let failure;
    if (this.#hosts.length === 0 || this.#lookUpAt <= performance.now()) await this.#lookUp(within(silenceMs, deadline));
    for (const host of inTurn(this.#hosts, this.#turn++)) {
      host.beginAttempt(silenceMs);
      attempt.host = host;
      try {
        const response = await this.#ask(host, request, silenceMs, deadline, attempt);
        // A body that is too large for a proxy has reached no node, and would be refused again.
        if (!(isFromNode(response, attempt.wasUpgraded) || response.status === 413 || request.probes)) {
          response.stream?.destroy();
          throw notANode(response);
        }
        this.#shared.pin.note(response.headers);
        return response;
      } catch (error) {
        host.failed();
        if (attempt.wasSent) throw new NoResponse(this.#address, error);
        if (!failure?.untrusted) failure = error;
      }
      if (performance.now() >= deadline) break;
    }
    this.#lookUpAt = -Infinity;
    throw new NoResponse(this.#address, failure);
  }

  // A name keeps its hosts while the name server fails.
  async #lookUp(ms) {
    this.#lookUpAt = performance.now() + LOOKUP_PERIOD_MS;
    let timer;
    try {
      const late = new Promise((_, reject) => (timer = setTimeout(reject, ms, new Error("the name was not resolved in time"))));
      const found = await Promise.race([dns.lookup(this.#name, { all: true }), late]);
      const ips = [...new Set(found.map(({ address }) => address))];
      this.#hosts = ips.map((ip) => this.#hosts.find((host) => host.ip === ip) ?? Object.assign(new Health(), { ip }));
      this.#shared.pin.expect(this.#address, ips);
    } catch (error) {
      if (this.#hosts.length > 0) return;
      this.#lookups.failed();
      throw new NoResponse(this.#address, error);
    } finally {
      clearTimeout(timer);
    }
  }

  #ask(host, { method, path, headers, body, once, streams, probes }, usualMs, deadline, attempt) {
    const { pin, auth, agent, singleUseAgent } = this.#shared;
    const { authority, prefix } = this.#options.listed;
    const silenceMs = attempt.isPatient ? Math.max(usualMs, PATIENT_MS) : usualMs;
    return new Promise((resolve, reject) => {
      const request = (agent instanceof https.Agent ? https : http).request({
        ...this.#options,
        host: host.ip,
        agent: attempt.isPatient ? singleUseAgent : agent,
        connectMs: within(usualMs, deadline),
        auth: probes ? undefined : auth,
        method,
        path: prefix + (pin.isUpgraded ? withFragileKeyInQuery(path) : path),
        headers: { Host: authority, ...headers, ...(body !== undefined && { "Content-Length": body.length }) },
      });
      let timer;
      const allow = (ms) => {
        clearTimeout(timer);
        timer = setTimeout(() => request.destroy(lateError()), within(ms, deadline));
      };
      const fail = (error) => {
        clearTimeout(timer);
        reject(error);
      };
      request.on("error", fail);
      request.on("socket", () => {
        Object.assign(attempt, { wasSent: true, wasUpgraded: pin.isUpgraded });
        allow(Math.max(silenceMs, usualMs * (once ? ONCE_PATIENCE : 1)) + (body?.length ?? 0) / BYTES_PER_MS);
      });
      request.on("response", (response) => {
        const finish = (rest) => {
          clearTimeout(timer);
          resolve({ status: response.statusCode, headers: response.headers, ...rest });
        };
        response.on("error", fail);
        if (streams && response.statusCode === 200) return finish({ stream: response, host });
        const chunks = [];
        allow(silenceMs);
        response.on("data", (chunk) => {
          chunks.push(chunk);
          allow(silenceMs);
        });
        response.on("end", () => finish({ body: Buffer.concat(chunks) }));
      });
      request.end(body);
    });
  }
}

module.exports = { NoResponse, Node, inTurn };
