"use strict";

const { bytesOf } = require("./arguments.js");
const { Cluster } = require("./cluster.js");
const { bytesIn, jsonOf, quote, target } = require("./encoding.js");
const { errorOf } = require("./errors.js");
const { ChangeFeed } = require("./feed.js");
const { Keys } = require("./keys.js");
const { serial } = require("./serial.js");
const { Transaction } = require("./transaction.js");

class Session extends Keys {
  #token;

  constructor(cluster, token) {
    // One request at a time, because each needs the token from the previous response.
    const send = serial(async (request) => {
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

  async *keys(bucket, prefix = "") {
    if (prefix !== null) bytesOf(prefix, "the prefix");
    let after;
    do {
      const response = await this.#cluster.send({ method: "GET", path: target(`/kv/${quote(bucket)}/`, { limit: 1000, prefix, after }) });
      if (response.status !== 200) throw errorOf(response);
      const page = jsonOf(response);
      for (const found of page.keys) yield bytesIn(found, "key");
      after = page.next;
    } while (after !== undefined);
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
