// Sends a request to one node after another until it has a final response, and tracks whether a write may have been stored.
/* eslint-disable no-dupe-class-members */ // Debian 12's ESLint takes all private methods for one.
"use strict";

const http = require("node:http");
const https = require("node:https");
const { performance } = require("node:perf_hooks");
const { setTimeout: sleep } = require("node:timers/promises");
const { readAddresses } = require("./addresses.js");
const { checkOptions, regionNames } = require("./arguments.js");
const { pinAgent } = require("./cluster_pin.js");
const { EddyError, NO_PRIMARY, errorOf } = require("./errors.js");
const { isMetadataHeader } = require("./metadata.js");
const { PATIENCE_MS, RegionChoice } = require("./region_choice.js");
const { REPORT_PATH, reportFromMetrics } = require("./region_report.js");

const PORT = 7480;
const OPTIONS = ["user", "password", "tls", "timeoutMs", "attemptTimeoutMs", "regions"];
// The http- codes are responses without JSON: from a node that has too many connections, or from a proxy.
const MAY_BE_STORED = new Set(["unknown-outcome", "http-502", "http-504"]);
const WORTH_RETRYING = new Set(["unavailable", "busy", "timeout", "corruption", "io", "http-503", ...MAY_BE_STORED]);
// A node that has left the cluster answers `unavailable`. Probes tell it from one that only lacks a quorum.
const NOT_AN_ANSWER = new Set(["unavailable", "http-502", "http-503", "http-504"]);
// The slowest rate at which a node is expected to receive and store a large value.
const BYTES_PER_MS = 8 * 1024;
// In attempt timeouts. No other node can take over a request that is sent once, so giving up early would only hide its outcome.
const ONCE_PATIENCE = 3;
const BACKOFF_MAX_MS = 500;
const DOWN_MAX_MS = 30_000;
const TIMER_MAX_MS = 2 ** 31 - 1;
// Enough for any context.
const HEADER_BYTES_MAX = 256 * 1024;
// Each of the two rounds of a new client's probes gets this share of the timeout, so that a hung node leaves time for the request.
const DISCOVERY_SHARE = 0.25;

const isAnswer = (response) => response.status < 500 || !NOT_AN_ANSWER.has(errorOf(response).code);

class NoResponse extends EddyError {
  // `sent`: the node may have received the request. `untrusted`: its certificate was refused.
  constructor(address, cause, sent, untrusted) {
    const advice = untrusted ? "does `tls.ca` have the cluster's CA?" : cause.advice ?? "is a node running there?";
    super("unavailable", `${address}: ${cause.message || cause.code} (${advice})`);
    this.sent = sent;
    this.untrusted = untrusted;
  }
}

class Node {
  #address;
  #options;
  #failures = 0;
  #downUntil = 0;

  constructor(address, options) {
    // Not "http:", because URL drops that scheme's default port.
    const { hostname, port } = new URL(`eddy://${address}`);
    if (!hostname) throw new TypeError(`"${address}" is not an address: give HOST or HOST:PORT`);
    this.#address = address;
    this.#options = { ...options, hostname: hostname.replace(/^\[|\]$/g, ""), port: port || PORT, maxHeaderSize: HEADER_BYTES_MAX };
  }

  get isDown() {
    return this.#downUntil > performance.now();
  }

  // The node is tried last for a while, longer after each failure, so that a hung node delays few requests.
  failed() {
    this.#failures += 1;
    this.#downUntil = performance.now() + Math.min(DOWN_MAX_MS, 500 * 2 ** Math.min(this.#failures, 10));
  }

  async exchange(request, silenceMs, deadline) {
    try {
      const response = await this.#exchange(request, silenceMs, deadline);
      this.#failures = this.#downUntil = 0;
      return response;
    } catch (error) {
      this.failed();
      throw error;
    }
  }

  #exchange({ method, path, headers, body, once, streams, anonymous }, silenceMs, deadline) {
    return new Promise((resolve, reject) => {
      const secure = this.#options.agent instanceof https.Agent;
      const length = body === undefined ? {} : { "Content-Length": body.length };
      const auth = anonymous ? undefined : this.#options.auth;
      const within = (ms) => Math.max(0, Math.min(ms, deadline - performance.now(), TIMER_MAX_MS));
      const options = { ...this.#options, listedAddress: this.#address, connectMs: within(silenceMs) };
      const request = (secure ? https : http).request({ ...options, auth, method, path, headers: { ...headers, ...length } });
      let timer;
      let sent = false;
      const allow = (ms) => {
        clearTimeout(timer);
        const late = () => request.destroy(new Error("no response in time"));
        timer = setTimeout(late, within(ms));
      };
      const connected = () => {
        sent = true;
        allow(silenceMs * (once ? ONCE_PATIENCE : 1) + (body?.length ?? 0) / BYTES_PER_MS);
      };
      const fail = (error) => {
        clearTimeout(timer);
        reject(new NoResponse(this.#address, error, sent, !sent && Boolean(error.untrusted)));
      };
      request.on("error", fail);
      request.on("socket", connected);
      request.on("response", (response) => {
        const finish = (rest) => {
          clearTimeout(timer);
          resolve({ status: response.statusCode, headers: response.headers, ...rest });
        };
        response.on("error", fail);
        if (streams && response.statusCode === 200) return finish({ stream: response, node: this });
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

class Cluster {
  #nodes;
  #agent;
  #timeoutMs;
  #namedRegions;
  #choice;
  #discovery;

  constructor(nodes, options) {
    const { user, password, regions, timeoutMs = 10_000, attemptTimeoutMs = 2_000 } = checkOptions(options, OPTIONS);
    const auth = user || password ? `${user ?? ""}:${password ?? ""}` : undefined;
    const { addresses, tls } = readAddresses(nodes, options?.tls);
    this.#agent = pinAgent(new (tls ? https : http).Agent({ ...tls, keepAlive: true }), addresses);
    this.#nodes = addresses.map((address) => new Node(address, { agent: this.#agent, auth }));
    if (this.#nodes.length === 0) throw new TypeError("no node to talk to: give at least one");
    // Each client prefers another node, which spreads the load.
    const ranks = this.#nodes.map(() => Math.random());
    this.#namedRegions = regionNames(regions ?? []);
    this.#choice = new RegionChoice([...ranks.keys()].sort((a, b) => ranks[a] - ranks[b]), this.#namedRegions);
    this.#timeoutMs = timeoutMs;
    this.attemptTimeoutMs = attemptTimeoutMs;
  }

  close() {
    for (const socket of Object.values(this.#agent.freeSockets).flat()) socket.destroy();
  }

  // The first response that a retry would not change. If a write gets an error or throws one, nothing was stored, unless the
  // code is "unknown-outcome". A request has `method`, `path` and optionally `headers`, `body` and these flags:
  //   writes   it changes data
  //   once     it must not be sent again if it may have been stored
  //   streams  the response to a success has an unread `stream` and its `node` instead of a `body`
  async send(request) {
    for (const [name, text] of Object.entries(request.headers ?? {})) {
      // Contexts and session tokens often come back from a browser.
      if (/[^ -~]/.test(text) && !isMetadataHeader(name)) {
        throw new EddyError("invalid-argument", `${name} has a character that no token has: pass the token unchanged`);
      }
    }
    const deadline = performance.now() + this.#timeoutMs;
    const pause = this.pauses();
    if (!this.#choice.hasOneRegion) await this.#discover();
    let maybeStored = false;
    let previous; // the node of the last attempt
    // Another region could not recognise the write.
    const mayTake = (index) => !maybeStored || this.#choice.shareRegion(previous, index);
    let failure = new EddyError("unavailable", "no node could be tried in time");
    let distrust; // a refused certificate, which a node that is down must not hide
    const finalError = () => (maybeStored ? new EddyError("unknown-outcome", `the write may be stored; ${failure.message}`) : failure);
    while (await pause()) {
      let untrusted = 0;
      let noPrimary;
      const chosen = this.#choose().filter(mayTake);
      if (maybeStored && chosen.length === 0) break;
      for (const index of chosen.sort((a, b) => this.#nodes[a].isDown - this.#nodes[b].isDown)) {
        if (performance.now() >= deadline) break;
        if (!this.#choose().includes(index) || !mayTake(index)) continue;
        previous = index;
        try {
          const response = await this.#exchange(index, request, deadline);
          if (response.status < (maybeStored ? 400 : 500)) return response;
          failure = errorOf(response);
          if (response.headers[NO_PRIMARY]) noPrimary = failure;
          maybeStored ||= request.writes && MAY_BE_STORED.has(failure.code);
        } catch (error) {
          if (!(error instanceof NoResponse)) throw error;
          failure = new EddyError(error.code, error.message);
          if (error.untrusted) distrust = failure;
          else if (distrust && !error.sent) failure = distrust;
          maybeStored ||= request.writes && error.sent;
          untrusted += error.untrusted;
        }
        // A conflict on a retry is an unknown outcome too, because the first attempt may have caused it.
        if (!WORTH_RETRYING.has(failure.code) || (maybeStored && request.once) || untrusted === this.#nodes.length) throw finalError();
      }
      // No node is on the side of the key's primary replicas, and waiting for them is not worth it.
      if (noPrimary) {
        failure = noPrimary;
        break;
      }
    }
    throw finalError();
  }

  // A function to call before each attempt. It pauses for a random and growing time, except before the first attempt, and
  // resolves to false when the attempts or the timeout are used up.
  pauses(attempts = Infinity) {
    const deadline = performance.now() + this.#timeoutMs;
    let made = 0;
    return async () => {
      if (made++ === 0) return true;
      const longestMs = Math.min(10 * 2 ** (made - 2), BACKOFF_MAX_MS);
      if (made > attempts || performance.now() + longestMs >= deadline) return false;
      await sleep(longestMs * (0.1 + 0.9 * Math.random()));
      return true;
    };
  }

  async #exchange(index, request, deadline) {
    const began = performance.now();
    try {
      const response = await this.#nodes[index].exchange(request, this.attemptTimeoutMs, deadline);
      if (isAnswer(response)) this.#choice.noteAnswer(index, performance.now());
      else this.#choice.noteSilence(index, began, performance.now());
      return response;
    } catch (error) {
      if (error instanceof NoResponse) this.#choice.noteSilence(index, began, performance.now());
      throw error;
    }
  }

  // Probes one node before the client's first request, and the others unless that one reports a single region.
  async #discover() {
    await (this.#discovery ??= this.#probeAll(Math.min(this.attemptTimeoutMs, this.#timeoutMs * DISCOVERY_SHARE)));
    const { current, regions } = this.#choice;
    const named = this.#namedRegions;
    if (current === undefined && regions.length > 0 && named.length > 0 && !named.some((name) => regions.includes(name))) {
      throw new EddyError("invalid-argument", `\`regions\` names no region of this cluster, which has ${[...regions].sort().join(", ")}`);
    }
  }

  async #probeAll(ms) {
    const [first, ...others] = this.#choice.start(performance.now());
    await this.#probe(first, ms);
    if (!this.#choice.hasOneRegion) await Promise.all(others.map((index) => this.#probe(index, ms)));
  }

  // The nodes to try. Starts the probes that are due without awaiting them, so that no request waits for a region that is down.
  #choose() {
    const now = performance.now();
    const chosen = this.#choice.nodes(now);
    // Such a probe may end after close(), so it keeps no connection.
    for (const index of this.#choice.takeProbes(now)) this.#probe(index, PATIENCE_MS, { Connection: "close" });
    return chosen;
  }

  // Never rejects.
  async #probe(index, ms, headers) {
    const began = performance.now();
    const request = { method: "GET", path: REPORT_PATH, headers, anonymous: true };
    const response = await this.#nodes[index].exchange(request, ms, began + ms).catch(() => undefined);
    if (response && isAnswer(response)) this.#choice.noteReport(index, reportFromMetrics(response.body.toString()), performance.now());
    else this.#choice.noteFailedProbe(index, began, performance.now());
  }
}

module.exports = { Cluster, WORTH_RETRYING };
