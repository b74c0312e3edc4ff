// The operations on keys, which clients and sessions share.
"use strict";

const { entryFromJson, jsonOf, quote, target, wholeMs } = require("./encoding.js");
const { BatchError, EddyError, conflict, errorOf } = require("./errors.js");

const ATTEMPTS = 64;
const CONCURRENCY = 16;

function checkKey(key) {
  // Without a key, a request would be about the whole bucket.
  if (key?.length === 0) throw new EddyError("invalid-argument", "a key cannot be empty");
  return key;
}

const pathOf = (bucket, key) => `/kv/${quote(bucket)}/${quote(checkKey(key))}`;
const versionOf = (response) => response.headers.etag?.replaceAll('"', "");
const contextOf = (response) => response.headers["x-eddy-context"];

// Starts nothing after the first failure, because during an outage every further key would wait for its own timeout.
async function batch(iterable, { concurrency = CONCURRENCY }, operation) {
  if (typeof iterable === "string" || iterable instanceof Uint8Array) throw new TypeError("give a list of keys, not one key");
  if (!(concurrency >= 1)) throw new RangeError("concurrency must be at least 1");
  const items = [...iterable];
  const results = Array(items.length).fill(new EddyError("skipped", "not tried, because another key of the batch had failed"));
  const errors = [];
  let next = 0;
  const work = async () => {
    while (errors.length === 0 && next < items.length) {
      const index = next++;
      try {
        results[index] = await operation(items[index]);
      } catch (error) {
        errors.push((results[index] = error));
      }
    }
  };
  await Promise.all(Array.from({ length: Math.min(concurrency, items.length) }, work));
  if (errors.length > 0) throw errors.find((error) => !(error instanceof EddyError)) ?? new BatchError(results);
  return results;
}

class Keys {
  #cluster;
  #send;

  constructor(cluster, send = (request) => cluster.send(request)) {
    this.#cluster = cluster;
    this.#send = send;
  }

  async get(bucket, key, { r, pr, sloppy } = {}) {
    const read = (dot) => this.#send({ method: "GET", path: target(pathOf(bucket, key), { r, pr, sloppy, dot }) });
    for (const pause = this.#cluster.pauses(); await pause(); ) {
      const response = await read();
      const found = { values: [], context: contextOf(response), version: versionOf(response), type: "string" };
      if (response.status === 404) return found;
      if (response.status === 200) return { ...found, values: [response.body], type: response.headers["x-eddy-type"] ?? "string" };
      if (response.status !== 409) throw errorOf(response);
      const shown = jsonOf(response);
      for (const sibling of shown.siblings.filter(({ value, value_base64 }) => (value ?? value_base64) === undefined)) {
        // It was too large to be listed, and may have been replaced meanwhile.
        const single = await read(sibling.dot);
        if (single.status === 200) sibling.value = single.body;
        else if (single.status !== 404) throw errorOf(single);
      }
      const entry = entryFromJson(shown);
      if (entry) return entry;
    }
    throw new EddyError("busy", "the key's siblings kept changing while they were read: try again");
  }

  async put(bucket, key, value, { ttlMs, ...options } = {}) {
    return this.#write("PUT", pathOf(bucket, key), Buffer.from(value), options, ttlMs === undefined ? undefined : `${wholeMs(ttlMs)}ms`);
  }

  async delete(bucket, key, options = {}) {
    return this.#write("DELETE", pathOf(bucket, key), undefined, options);
  }

  async update(bucket, key, merge, { ttlMs, attempts = ATTEMPTS, r, pr, w, pw, sloppy } = {}) {
    let failure;
    for (const pause = this.#cluster.pauses(attempts); await pause(); ) {
      const { values, context } = await this.get(bucket, key, { r, pr, sloppy });
      const merged = await merge(values);
      try {
        if (merged !== undefined) return await this.put(bucket, key, merged, { context, ttlMs, w, pw, sloppy });
        // A delete without a context would remove values that were written after the read.
        return context && (await this.delete(bucket, key, { context, w, pw, sloppy }));
      } catch (error) {
        if (error.code !== "conflict") throw error;
        failure = error;
      }
    }
    throw failure;
  }

  getMany(bucket, keys, options = {}) {
    return batch(keys, options, (key) => this.get(bucket, key, options));
  }

  putMany(bucket, writes, options = {}) {
    return batch(writes, options, ({ key, value, ...own }) => this.put(bucket, key, value, { ...options, ...own }));
  }

  deleteMany(bucket, keys, options = {}) {
    return batch(keys, options, (item) => {
      const { key, ...own } = item.key === undefined ? { key: item } : item;
      return this.delete(bucket, key, { ...options, ...own });
    });
  }

  async #write(method, path, body, { context, ifVersion, ifAbsent, w, pw, sloppy }, ttl) {
    const headers = {};
    if (context) headers["X-Eddy-Context"] = context;
    if (ifVersion !== undefined) headers["If-Match"] = `"${ifVersion}"`;
    if (ifAbsent) headers["If-None-Match"] = "*";
    const once = ifVersion !== undefined || Boolean(ifAbsent);
    const response = await this.#send({ method, path: target(path, { w, pw, sloppy, ttl }), headers, body, writes: true, once });
    if (response.status === 200 || response.status === 204) return contextOf(response);
    if (response.status === 412) throw conflict("the key has changed since it was read: read it again", { version: versionOf(response) });
    throw errorOf(response);
  }
}

module.exports = { ATTEMPTS, Keys, checkKey };
