// A change feed: server-sent events from one node at a time, resumed on another node from the last position.
/* eslint-disable no-dupe-class-members */ // Debian 12's ESLint takes all private methods for one.
"use strict";

const { setTimeout: sleep } = require("node:timers/promises");
const { checkOptions } = require("./arguments.js");
const { WORTH_RETRYING } = require("./cluster.js");
const { bytesIn, jsonOf, quote, target } = require("./encoding.js");
const { entryFromJson } = require("./entry.js");
const { EddyError, errorOf } = require("./errors.js");
const { Keys, checkKey } = require("./keys.js");
const { Turns } = require("./turns.js");

// A node sends something at least this often.
const HEARTBEAT_MS = 10_000;
const RECONNECT_PAUSE_MS = 100;

// Yields the fields of each event, and returns when the stream ends, breaks or stays silent.
async function* eventsOf(stream, silenceMs) {
  const chunks = stream.setEncoding("utf8")[Symbol.asyncIterator]();
  let unparsed = "";
  for (;;) {
    // The timer runs only while the reader waits, so a slow reader is not mistaken for a hung node.
    const timer = setTimeout(() => stream.destroy(), silenceMs);
    const { done, value } = await chunks.next().catch(() => ({ done: true }));
    clearTimeout(timer);
    if (done) return;
    const events = (unparsed + value).split("\n\n");
    unparsed = events.pop();
    for (const event of events) {
      yield Object.fromEntries(event.split("\n").map((line) => line.match(/^([^:]*):? ?(.*)$/s).slice(1)));
    }
  }
}

class ChangeFeed {
  #cluster;
  #bucket;
  #filter;
  #position;
  #onClose;
  #connection;
  #closed = false;
  #isListing = false;
  #readers = new Turns();

  constructor(cluster, bucket, options, onClose) {
    const { prefix, key, since, rows } = checkOptions(options, ["prefix", "key", "since", "rows"]);
    this.#cluster = cluster;
    this.#bucket = bucket;
    this.#filter = { prefix, key: checkKey(key), rows: rows || undefined };
    this.#position = since || undefined;
    this.#onClose = onClose;
  }

  // Waits for the first position, so that no change after this call can be missed.
  static async subscribe(feed) {
    for (const pause = feed.#cluster.pauses(); await pause(); ) {
      await feed.#step();
      if (feed.#connection || feed.#closed) return;
    }
    throw new EddyError("unavailable", "no node started the change feed in time: try again");
  }

  get position() {
    // A reader that resumed in the middle of a listing would take the rest for all keys.
    return this.#isListing ? "0" : this.#position;
  }

  [Symbol.asyncIterator]() {
    return this;
  }

  next() {
    return this.#readers.take(() => this.#nextChange());
  }

  async return() {
    this.close();
    return { done: true, value: undefined };
  }

  close() {
    this.#closed = true;
    this.#disconnect();
    this.#onClose();
  }

  async #nextChange() {
    while (!this.#closed) {
      const value = await this.#step();
      if (value) return { done: false, value };
    }
    return { done: true, value: undefined };
  }

  // Handles one event, and returns its change if it has one.
  async #step() {
    try {
      this.#connection ??= await this.#connect();
      if (this.#closed) return this.#disconnect();
      const { host, events } = this.#connection;
      const { done, value: event } = await events.next();
      if (this.#closed) return undefined;
      if (done || event.event === "refused") {
        const error = done ? undefined : errorOf({ body: event.data });
        if (error && !WORTH_RETRYING.has(error.code)) throw error;
        host.failed();
        this.#disconnect();
        return await sleep(RECONNECT_PAUSE_MS);
      }
      const change = await this.#changeOf(event);
      this.#position = event.id ?? this.#position;
      return change;
    } catch (error) {
      // The next call resumes from the position, so the event is not skipped.
      this.#disconnect();
      throw error;
    }
  }

  async #connect() {
    const path = target(`/changes/${quote(this.#bucket)}`, { ...this.#filter, since: this.#position });
    const response = await this.#cluster.send({ method: "GET", path, streams: true });
    if (!response.stream) throw errorOf(response);
    return { ...response, events: eventsOf(response.stream, HEARTBEAT_MS + this.#cluster.attemptTimeoutMs) };
  }

  #disconnect() {
    this.#connection?.stream.destroy();
    this.#connection = undefined;
  }

  async #changeOf({ event, data }) {
    if (event === "listing" || event === "listed") {
      this.#isListing = event === "listing";
      return { kind: event };
    }
    if (event !== undefined || data === undefined) return undefined;
    const shown = JSON.parse(data);
    if (!shown.siblings) throw new EddyError("unsupported", "this client cannot follow a table: read its stream with an AWS SDK");
    const [key, sort] = [bytesIn(shown, "key"), bytesIn(shown, "sort")];
    return { kind: "changed", key, ...(sort && { sort }), entry: entryFromJson(shown) ?? (await this.#readLarge(key, sort, shown.version)) };
  }

  async #readLarge(key, sort, version) {
    const keys = new Keys(this.#cluster);
    try {
      const entry = await keys.get(this.#bucket, key, { sort });
      if (entry.version === version) return entry;
      // The entry is newer than the event, or older because the bucket's read quorum is smaller than the feed's.
      const path = target("/admin/v1/changes.next", { bucket: this.#bucket, key, wait_ms: 0 });
      const response = await this.#cluster.send({ method: "GET", path });
      if (response.status !== 200) throw errorOf(response);
      const { r } = jsonOf(response);
      return await keys.get(this.#bucket, key, r === undefined ? { sort } : { sort, r, sloppy: false });
    } catch (error) {
      if (error.code !== "too-large") throw error;
      return undefined;
    }
  }
}

module.exports = { ChangeFeed };
