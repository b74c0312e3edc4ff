// Sends a request to one node after another until it has a final response, and tracks whether a write may have been stored.
/* eslint-disable no-dupe-class-members */ // Debian 12's ESLint takes all private methods for one.
"use strict";

const http = require("node:http");
const https = require("node:https");
const { setTimeout: sleep } = require("node:timers/promises");
const { readAddresses } = require("./addresses.js");
const { checkOptions, regionNames } = require("./arguments.js");
const { ClusterPin, pinAgent } = require("./cluster_pin.js");
const { EddyError, NO_PRIMARY, errorOf } = require("./errors.js");
const { isMetadataHeader } = require("./metadata.js");
const { NoResponse, Node, inTurn } = require("./node.js");
const { PATIENCE_MS, RegionChoice } = require("./region_choice.js");
const { REPORT_PATH, reportFromMetrics } = require("./region_report.js");
const { Turns } = require("./turns.js");
const { WriteIds } = require("./write_ids.js");

const OPTIONS = ["user", "password", "tls", "timeoutMs", "attemptTimeoutMs", "regions", "connections"];
// http-503 is the response of a node that has too many connections.
const WORTH_RETRYING = new Set(["unavailable", "busy", "timeout", "corruption", "io", "http-503", "unknown-outcome"]);
// A node that has left the cluster answers `unavailable`. Probes tell it from one that only lacks a quorum.
const NOT_AN_ANSWER = new Set(["unavailable", "http-502", "http-503", "http-504"]);
const LARGE_BYTES = 1024 * 1024;
// After so many attempts without a response in time, a large value is a likelier cause than another hung node.
const HASTY_ATTEMPTS = 2;
const BACKOFF_MAX_MS = 500;
// Each of the two rounds of a new client's probes gets this share of the timeout, so that a hung node leaves time for the request.
const DISCOVERY_SHARE = 0.25;

const isAnswer = (response) => response.status < 500 || !NOT_AN_ANSWER.has(errorOf(response).code);

// What the attempts of one request have shown so far.
class Attempts {
  failure = new EddyError("unavailable", "no node could be tried in time");
  maybeStored = false;
  #request;
  #writeId;
  #nodeCount;
  #began = performance.now();
  #isRecognised = true; // by the cluster, if it is sent again
  #distrust; // a refused certificate, which a node that is down must not hide
  #untrusted = 0;
  #late = 0;
  #unknown = 0;

  constructor(request, writeId, nodeCount) {
    this.#request = request;
    this.#writeId = writeId;
    this.#nodeCount = nodeCount;
  }

  next() {
    const age = this.maybeStored ? `; age=${Math.ceil(performance.now() - this.#began)}` : "";
    const headers = { ...this.#request.headers, ...(this.#writeId && { "X-Eddy-Request-Id": this.#writeId + age }) };
    return [{ ...this.#request, headers }, { isPatient: this.#request.body?.length >= LARGE_BYTES || this.#late >= HASTY_ATTEMPTS }];
  }

  beginRound() {
    this.#untrusted = 0;
  }

  // An error on a retry says nothing about the first attempt, which may even have caused it.
  isFinal({ status }) {
    return status < (this.maybeStored ? 400 : 500) || (status === 412 && this.#isRecognised);
  }

  noteError(attempt, response) {
    this.failure = errorOf(response);
    if (this.failure.code !== "unknown-outcome") return;
    this.#unknown += this.maybeStored;
    this.#noteDoubt(attempt);
  }

  noteSilence(attempt, lost) {
    this.failure = new EddyError(lost.code, lost.message);
    if (lost.isUntrusted) {
      this.#distrust = this.failure;
      this.#untrusted += 1;
    } else if (attempt.wasSent) {
      this.#late += lost.isLate;
      this.#noteDoubt(attempt);
    } else if (this.#distrust) {
      this.failure = this.#distrust;
    }
  }

  get isHopeless() {
    return !WORTH_RETRYING.has(this.failure.code) || (this.#request.once && !this.#isRecognised) ||
      this.#untrusted === this.#nodeCount || this.#unknown > this.#nodeCount;
  }

  get error() {
    return this.maybeStored ? new EddyError("unknown-outcome", `the write may be stored; ${this.failure.message}`) : this.failure;
  }

  #noteDoubt(attempt) {
    if (!this.#request.writes) return;
    this.maybeStored = true;
    this.#isRecognised &&= attempt.wasUpgraded;
  }
}

class Cluster {
  heardAt = -Infinity; // when a node last responded
  #answeredAt = -Infinity; // when a request last got its final response
  #nodes;
  #agent;
  #pin;
  #timeoutMs;
  #connections;
  #requests;
  #writeIds = new WriteIds();
  #namedRegions;
  #choice;
  #turn = 0;
  #discovery;

  constructor(nodes, options) {
    const { user, password, regions, timeoutMs = 10_000, attemptTimeoutMs = 2_000, connections = 64 } = checkOptions(options, OPTIONS);
    const auth = user || password ? `${user ?? ""}:${password ?? ""}` : undefined;
    const { addresses, tls } = readAddresses(nodes, options?.tls);
    const pin = (this.#pin = new ClusterPin(addresses));
    const [agent, singleUseAgent] = [true, false].map((keepAlive) => pinAgent(new (tls ? https : http).Agent({ ...tls, keepAlive }), pin));
    this.#agent = agent.on("free", () => this.#trimIdle());
    this.#nodes = addresses.map((address) => new Node(address, { pin, auth, agent, singleUseAgent }));
    if (this.#nodes.length === 0) throw new TypeError("no node to talk to: give at least one");
    const ranks = this.#nodes.map(() => Math.random());
    this.#namedRegions = regionNames(regions ?? []);
    this.#choice = new RegionChoice([...ranks.keys()].sort((a, b) => ranks[a] - ranks[b]), this.#namedRegions);
    this.#timeoutMs = timeoutMs;
    this.attemptTimeoutMs = attemptTimeoutMs;
    this.#connections = connections;
    this.#requests = new Turns(connections);
    // Correctness does not depend on these turns, so a merge function that waits for another update cannot deadlock.
    this.updates = new Turns(1, timeoutMs);
  }

  close() {
    for (const socket of Object.values(this.#agent.freeSockets).flat()) socket.destroy();
  }

  // The first response of a node that a retry would not change. If a write gets an error or throws one, nothing was stored, unless
  // the code is "unknown-outcome". A request has `method`, `path` and optionally `headers`, `body` and these flags:
  //   writes    it changes data
  //   once      it may be sent again only to a cluster that recognises it
  //   streams   the response to a success has an unread `stream` and its `host` instead of a `body`
  //   oneRound  each node is tried once
  async send(request) {
    for (const [name, text] of Object.entries(request.headers ?? {})) {
      // Contexts and session tokens often come back from a browser.
      if (/[^ -~]/.test(text) && !isMetadataHeader(name)) {
        throw new EddyError("invalid-argument", `${name} has a character that no token has: pass the token unchanged`);
      }
    }
    const queuedAt = performance.now();
    return this.#requests.take(async () => {
      // A queue that moves may be long. During an outage, its requests must not each wait for a timeout of their own.
      if (performance.now() > Math.max(queuedAt, this.#answeredAt) + this.#timeoutMs) {
        throw new EddyError("unavailable", "nothing sent: no node answered while the request waited for a connection");
      }
      const tryNodes = (writeId) => this.#tryNodes(request, new Attempts(request, writeId, this.#nodes.length));
      const response = await (request.writes ? this.#writeIds.withNext(tryNodes) : tryNodes());
      this.#answeredAt = performance.now();
      return response;
    });
  }

  async #tryNodes(request, attempts) {
    const deadline = performance.now() + this.#timeoutMs;
    const pause = this.pauses();
    if (!this.#choice.hasOneRegion) await this.#discover();
    let previous; // the node of the last attempt
    // Another region could not recognise the write.
    const mayTake = (index) => !attempts.maybeStored || this.#choice.shareRegion(previous, index);
    while (await pause()) {
      attempts.beginRound();
      let noPrimary;
      const chosen = this.#choose().filter(mayTake).map((index) => ({ index, isDown: this.#nodes[index].isDown }));
      if (attempts.maybeStored && chosen.length === 0) break;
      for (const { index } of inTurn(chosen, this.#turn++)) {
        if (performance.now() >= deadline) break;
        if (!this.#choose().includes(index) || !mayTake(index)) continue;
        previous = index;
        const [sent, attempt] = attempts.next();
        try {
          const response = await this.#exchange(index, sent, deadline, attempt);
          if (attempts.isFinal(response)) return response;
          attempts.noteError(attempt, response);
          if (response.headers[NO_PRIMARY]) noPrimary = attempts.failure;
        } catch (error) {
          if (!(error instanceof NoResponse)) throw error;
          attempts.noteSilence(attempt, error);
        }
        if (attempts.isHopeless) throw attempts.error;
      }
      // No node is on the side of the key's primary replicas, and waiting for them is not worth it.
      if (noPrimary || (request.oneRound && chosen.length > 0)) {
        attempts.failure = noPrimary ?? attempts.failure;
        break;
      }
    }
    throw attempts.error;
  }

  // Whether no node is of version 0.6. The first call may have to ask.
  async isUpgraded() {
    if (!this.#pin.isUpgraded && this.heardAt === -Infinity) await this.send({ method: "GET", path: "/livez", oneRound: true }).catch(() => {});
    return this.#pin.isUpgraded;
  }

  #trimIdle() {
    const idle = Object.values(this.#agent.freeSockets).map((sockets) => sockets.filter((socket) => !socket.destroyed));
    if (idle.flat().length > this.#connections) idle.sort((a, b) => b.length - a.length)[0][0].destroy();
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

  async #exchange(index, request, deadline, attempt) {
    const began = performance.now();
    try {
      const response = await this.#nodes[index].exchange(request, this.attemptTimeoutMs, deadline, attempt);
      this.heardAt = performance.now();
      if (isAnswer(response)) {
        attempt.host.answered();
        this.#choice.noteAnswer(index, this.heardAt);
      } else {
        attempt.host.failed();
        this.#choice.noteSilence(index, began, this.heardAt);
      }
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
    const request = { method: "GET", path: REPORT_PATH, headers, probes: true };
    const response = await this.#nodes[index].exchange(request, ms, began + ms, {}).catch(() => undefined);
    if (response && isAnswer(response)) this.#choice.noteReport(index, reportFromMetrics(response.body.toString()), performance.now());
    else this.#choice.noteFailedProbe(index, began, performance.now());
  }
}

module.exports = { Cluster, WORTH_RETRYING };
