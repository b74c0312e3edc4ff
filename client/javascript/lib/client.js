"use strict";

const { checkOptions } = require("./arguments.js");
const { Cluster } = require("./cluster.js");
const { bytesIn, exactJsonOf, jsonOf, quote, target, wordOf } = require("./encoding.js");
const { answerFromJson } = require("./entry.js");
const { errorOf } = require("./errors.js");
const { ChangeFeed } = require("./feed.js");
const { Keys, pathOf } = require("./keys.js");
const ranges = require("./ranges.js");
const { Transaction } = require("./transaction.js");
const { Turns } = require("./turns.js");

class Session extends Keys {
  #token;

  constructor(cluster, token) {
    // One request at a time, because each needs the token from the previous response.
    const turns = new Turns();
    const send = (request) => turns.take(async () => {
      const response = await cluster.send({ ...request, headers: { ...request.headers, "X-Eddy-Session": this.#token } });
      this.#token = response.headers["x-eddy-session"] ?? this.#token;
      return response;
    });
    super(cluster, send);
    this.#token = token || "new";
  }

  get token() {
    return this.#token;
  }
}

class Client extends Keys {
  #cluster;
  #feeds = new Set();

  constructor(nodes, options) {
    const cluster = new Cluster(nodes, options);
    super(cluster);
    this.#cluster = cluster;
  }

  close() {
    for (const feed of this.#feeds) feed.close();
    this.#cluster.close();
  }

  async *keys(bucket, prefix = "", options = undefined) {
    let cursor;
    do {
      const page = await this.keyPage(bucket, { ...checkOptions(options, ["r"]), prefix, cursor });
      yield* page.keys;
      cursor = page.cursor;
    } while (cursor !== undefined);
  }

  async keyPage(bucket, options) {
    const { prefix, cursor, limit = 1000, r } = checkOptions(options, ["prefix", "cursor", "limit", "r"]);
    const response = await this.#cluster.send({ method: "GET", path: target(`/kv/${quote(bucket)}/`, { limit, prefix, after: cursor, r }) });
    if (response.status !== 200) throw errorOf(response);
    const { keys, next } = jsonOf(response);
    return { keys: keys.map((found) => bytesIn(found, "key")), cursor: next };
  }

  rows(bucket, key, options) {
    return ranges.readRows(this.#cluster, bucket, key, options);
  }

  deleteRows(bucket, key, options) {
    return ranges.deleteRows(this.#cluster, bucket, key, options);
  }

  find(bucket, index, term, options) {
    return ranges.find(this.#cluster, bucket, index, term, options);
  }

  async command(bucket, key, command, ...args) {
    const options = args.at(-1)?.constructor === Object ? checkOptions(args.pop(), ["sort", "w", "pw", "sloppy"]) : {};
    const response = await this.#cluster.send({
      method: "POST", path: target(pathOf(bucket, key), options), headers: { "Content-Type": "application/json" },
      body: Buffer.from(JSON.stringify({ command: [command, ...args].map(wordOf) })), writes: true, once: true,
    });
    if (response.status !== 200) throw errorOf(response);
    return answerFromJson(exactJsonOf(response).answer);
  }

  session(token) {
    return new Session(this.#cluster, token);
  }

  transaction() {
    return new Transaction(this.#cluster);
  }

  transact(steps, options) {
    return Transaction.run(this.#cluster, steps, options);
  }

  async changes(bucket, options) {
    const feed = new ChangeFeed(this.#cluster, bucket, options, () => this.#feeds.delete(feed));
    this.#feeds.add(feed);
    try {
      await ChangeFeed.subscribe(feed);
    } catch (error) {
      feed.close();
      throw error;
    }
    return feed;
  }
}

module.exports = { Client };
