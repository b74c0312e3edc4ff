// Optimistic transactions: reads remember versions, writes are buffered, and one request checks the versions and writes.
/* eslint-disable no-dupe-class-members */ // Debian 12's ESLint takes all private methods for one.
"use strict";

const { bytesOf, checkOptions } = require("./arguments.js");
const { bytesIn, exactJsonOf, jsonOf, wholeMs, wordOf } = require("./encoding.js");
const { answerFromJson } = require("./entry.js");
const { EddyError, conflict, errorOf } = require("./errors.js");
const { ATTEMPTS, Keys } = require("./keys.js");

const base64 = (data) => bytesOf(data, "a bucket, key or value").toString("base64");
const keyFields = (bucket, key) => ({ bucket_base64: base64(bucket), key_base64: base64(key) });
const nameOf = (bucket, key) => `${base64(bucket)} ${base64(key)}`;

// In place of a value that only the commit computes.
const COMMANDED = Symbol("commanded");

class Transaction {
  #cluster;
  #read = new Map();
  #written = new Map();
  #checks = [];
  #writes = [];
  #ended = false;

  constructor(cluster) {
    this.#cluster = cluster;
  }

  static async run(cluster, steps, options) {
    const { attempts = ATTEMPTS } = checkOptions(options, ["attempts"]);
    let failure;
    for (const pause = cluster.pauses(attempts); await pause(); ) {
      const transaction = new Transaction(cluster);
      const result = await steps(transaction);
      try {
        await transaction.commit();
        return result;
      } catch (error) {
        if (!transaction.#hasOutdatedRead(error)) throw error;
        failure = error;
      }
    }
    throw failure;
  }

  async get(bucket, key) {
    this.#requireOpen();
    const name = nameOf(bucket, key);
    if (this.#written.get(name) === COMMANDED) {
      throw new EddyError("invalid-argument", "a command changes this key at the commit: read the key before the command");
    }
    if (this.#written.has(name)) return this.#written.get(name);
    if (!this.#read.has(name)) {
      const { values, version } = await new Keys(this.#cluster).get(bucket, key);
      if (values.length > 1) throw new EddyError("siblings", "the key has siblings, but a transaction needs a linearizable bucket");
      if (!this.#read.has(name)) this.#read.set(name, { fields: keyFields(bucket, key), value: values[0], version });
    }
    return this.#read.get(name).value;
  }

  put(bucket, key, value, options) {
    const { ttlMs } = checkOptions(options, ["ttlMs"]);
    const bytes = bytesOf(value, "the value");
    this.#write(bucket, key, bytes, { value_base64: base64(bytes), ttl_ms: ttlMs === undefined ? undefined : wholeMs(ttlMs) });
  }

  delete(bucket, key) {
    this.#write(bucket, key, undefined, { delete: true });
  }

  command(bucket, key, command, ...args) {
    const words = args.map(wordOf);
    // The node omits the replies of SET and DEL in upper case, which is how it runs puts and deletes.
    this.#write(bucket, key, COMMANDED, { command: [command.toLowerCase(), ...words] });
  }

  check(bucket, key, condition) {
    const { version, value, exists } = checkOptions(condition, ["version", "value", "exists"]);
    this.#requireOpen();
    if ([version, value, exists].filter((given) => given !== undefined).length !== 1) {
      throw new TypeError("give exactly one of version, value and exists");
    }
    this.#checks.push({ ...keyFields(bucket, key), version, exists, value_base64: value === undefined ? undefined : base64(value) });
  }

  async commit() {
    this.#requireOpen();
    this.#ended = true;
    const unchanged = ({ fields, value, version }) => (value ? { ...fields, version } : { ...fields, exists: false });
    const checks = [...Array.from(this.#read.values(), unchanged), ...this.#checks];
    const writes = this.#writes.length > 0;
    if (checks.length === 0 && !writes) return [];
    const body = Buffer.from(JSON.stringify({ checks, writes: this.#writes }));
    const headers = { "Content-Type": "application/json" };
    const response = await this.#cluster.send({ method: "POST", path: "/txn", headers, body, writes, once: writes });
    if (response.status === 412) {
      const { failed } = jsonOf(response);
      const details = { bucket: bytesIn(failed, "bucket"), key: bytesIn(failed, "key"), version: failed.version ?? undefined };
      throw conflict(`nothing written: the key ${JSON.stringify(String(details.key))} has changed, or its check failed`, details);
    }
    if (response.status !== 200) throw errorOf(response);
    return (exactJsonOf(response).answers ?? []).map(({ answer }) => answerFromJson(answer));
  }

  // Otherwise the error is not a conflict, or an explicit check failed and would fail again.
  #hasOutdatedRead({ bucket, key, version }) {
    const read = key && this.#read.get(nameOf(bucket, key));
    return Boolean(read) && read.version !== version;
  }

  #requireOpen() {
    if (this.#ended) throw new EddyError("invalid-argument", "commit() has been called: start a new transaction");
  }

  #write(bucket, key, value, fields) {
    this.#requireOpen();
    this.#writes.push({ ...keyFields(bucket, key), ...fields });
    this.#written.set(nameOf(bucket, key), value);
  }
}

module.exports = { Transaction };
