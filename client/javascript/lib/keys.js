// The operations on keys, which clients and sessions share.
/* eslint-disable no-dupe-class-members */ // Debian 12's ESLint takes all private methods for one.
"use strict";

const { bytesOf, checkOptions } = require("./arguments.js");
const { entryFromJson, jsonOf, quote, target, wholeMs } = require("./encoding.js");
const { BatchError, EddyError, NO_PRIMARY, conflict, errorOf } = require("./errors.js");
const { metadataFromHeaders, metadataToHeaders } = require("./metadata.js");

const ATTEMPTS = 64;
const CONCURRENCY = 16;
const TTL_MAX_MS = 100 * 365 * 24 * 3600 * 1000;
// What a merge function returns to delete the key.
const DELETE = Symbol.for("eddy-client.DELETE");

const READ_OPTIONS = ["r", "pr", "sloppy"];
const DELETE_OPTIONS = ["context", "ifVersion", "w", "pw", "sloppy"];
const PUT_OPTIONS = ["ttlMs", "expiresAtMs", "ifAbsent", "contentType", "metadata", ...DELETE_OPTIONS];
const UPDATE_OPTIONS = ["ttlMs", "keepExpiry", "attempts", "onNoPrimary", "w", "pw", ...READ_OPTIONS];

function checkKey(key) {
  // Without a key, a request would be about the whole bucket.
  if (key?.length === 0) throw new EddyError("invalid-argument", "a key cannot be empty");
  return key;
}

const pathOf = (bucket, key) => `/kv/${quote(bucket)}/${quote(checkKey(key))}`;
const versionOf = (response) => response.headers.etag?.replaceAll('"', "");
const contextOf = (response) => response.headers["x-eddy-context"];

let hasWarned = false;

// A function that lacks its `return` gives undefined.
function warnOfUndefined(merge) {
  if (hasWarned) return;
  hasWarned = true;
  const name = merge.name || "(anonymous)";
  process.emitWarning(`the merge function ${name} returned undefined, which deletes the key: return the new value, or DELETE from ` +
    "eddy-client if you mean to delete it", { code: "EDDY_MERGE_RETURNED_UNDEFINED" });
}

// Starts nothing after the first failure, because during an outage every further key would wait for its own timeout.
// `prepare` checks an item, so that a mistake is found before anything is written, and returns the item's operation.
async function batch(iterable, options, names, prepare) {
  const { concurrency = CONCURRENCY, ...shared } = checkOptions(options, ["concurrency", ...names]);
  if (typeof iterable === "string" || iterable instanceof Uint8Array) throw new TypeError("give a list of keys, not one key");
  if (!(concurrency >= 1)) throw new RangeError("concurrency must be at least 1");
  const items = [...iterable].map((item) => prepare(item, shared));
  const results = Array(items.length).fill(new EddyError("skipped", "not tried, because another key of the batch had failed"));
  const errors = [];
  let next = 0;
  const work = async () => {
    while (errors.length === 0 && next < items.length) {
      const index = next++;
      try {
        results[index] = await items[index]();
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

  async get(bucket, key, options) {
    return (await this.#read(bucket, key, checkOptions(options, READ_OPTIONS))).entry;
  }

  async put(bucket, key, value, options) {
    const { ttlMs, ...rest } = checkOptions(options, PUT_OPTIONS);
    if (ttlMs !== undefined && rest.expiresAtMs !== undefined) throw new TypeError("give ttlMs or expiresAtMs, not both");
    // For a node of version 0.5, which ignores the exact time. It takes at most a hundred years.
    const leftMs = rest.expiresAtMs === undefined ? ttlMs : Math.min(rest.expiresAtMs - Date.now(), TTL_MAX_MS);
    const ttl = leftMs === undefined ? undefined : `${wholeMs(leftMs)}ms`;
    return this.#write("PUT", pathOf(bucket, key), bytesOf(value, "the value"), rest, ttl);
  }

  async delete(bucket, key, options) {
    return this.#write("DELETE", pathOf(bucket, key), undefined, checkOptions(options, DELETE_OPTIONS));
  }

  async update(bucket, key, merge, options) {
    const { ttlMs, keepExpiry = true, attempts = ATTEMPTS, onNoPrimary, r, pr, w, pw, sloppy } = checkOptions(options, UPDATE_OPTIONS);
    let failure;
    for (const pause = this.#cluster.pauses(attempts); await pause(); ) {
      const { entry, isBlind } = await this.#read(bucket, key, { r, pr, sloppy }, { "X-Eddy-For-Update": (w ?? null) === null ? "true" : `w=${w}` });
      const { values, context, expiresAtMs, contentType, metadata } = entry;
      if (entry.noPrimary) await onNoPrimary?.();
      const exists = values.length > 0;
      const merged = await merge(values);
      if (merged === undefined && exists) warnOfUndefined(merge);
      const expiry = keepExpiry && ttlMs === undefined ? { expiresAtMs } : { ttlMs };
      const deletes = merged === undefined || merged === DELETE;
      try {
        if (!deletes) return await this.put(bucket, key, merged, { context, ...expiry, contentType, metadata, w, pw, sloppy });
        if (isBlind) {
          throw new EddyError("unavailable", "nothing deleted: too few of the key's primary replicas answered to know what it holds; " +
            "start them, or try again");
        }
        // A delete without a context would remove values that were written after the read.
        return context && (await this.delete(bucket, key, { context, w, pw, sloppy }));
      } catch (error) {
        if (error.code !== "conflict") throw error;
        failure = error;
      }
    }
    throw failure;
  }

  getMany(bucket, keys, options) {
    return batch(keys, options, READ_OPTIONS, (key, shared) => () => this.get(bucket, key, shared));
  }

  putMany(bucket, writes, options) {
    return batch(writes, options, PUT_OPTIONS, (write, shared) => {
      const { key, value, ...own } = checkOptions(write, ["key", "value", ...PUT_OPTIONS]);
      bytesOf(key, "a key");
      bytesOf(value, "a value");
      return () => this.put(bucket, key, value, { ...shared, ...own });
    });
  }

  deleteMany(bucket, keys, options) {
    return batch(keys, options, DELETE_OPTIONS, (item, shared) => {
      const { key, ...own } = checkOptions(item?.key === undefined ? { key: item } : item, ["key", ...DELETE_OPTIONS]);
      bytesOf(key, "a key");
      return () => this.delete(bucket, key, { ...shared, ...own });
    });
  }

  // `isBlind`: the read was answered only because `headers` say that an update follows.
  async #read(bucket, key, { r, pr, sloppy }, headers) {
    const read = (dot) => this.#send({ method: "GET", path: target(pathOf(bucket, key), { r, pr, sloppy, dot }), headers });
    for (const pause = this.#cluster.pauses(); await pause(); ) {
      const response = await read();
      const result = (entry) => ({
        entry: response.headers[NO_PRIMARY] ? { ...entry, noPrimary: true } : entry,
        isBlind: Boolean(response.headers["x-eddy-blind"]),
      });
      const found = { values: [], context: contextOf(response), version: versionOf(response), type: "string" };
      if (response.status === 404) return result(found);
      const expiry = response.headers["x-eddy-expires-at-ms"];
      if (expiry) found.expiresAtMs = Number(expiry);
      Object.assign(found, metadataFromHeaders(response.headers));
      if (response.status === 200) return result({ ...found, values: [response.body], type: response.headers["x-eddy-type"] ?? "string" });
      if (response.status !== 409) throw errorOf(response);
      const shown = jsonOf(response);
      for (const sibling of shown.siblings.filter(({ value, value_base64 }) => (value ?? value_base64) === undefined)) {
        // It was too large to be listed, and may have been replaced meanwhile.
        const single = await read(sibling.dot);
        if (single.status === 200) sibling.value = single.body;
        else if (single.status !== 404) throw errorOf(single);
      }
      const entry = entryFromJson(shown);
      if (entry) return result(entry);
    }
    throw new EddyError("busy", "the key's siblings kept changing while they were read: try again");
  }

  async #write(method, path, body, { context, expiresAtMs, ifVersion, ifAbsent, w, pw, sloppy, ...described }, ttl) {
    const headers = metadataToHeaders(described);
    // It makes a bucket that keeps no metadata refuse the write.
    const metadata = Object.keys(headers).length > 0 ? true : undefined;
    // Redis commands can set times that a number holds only roughly, and that may be rounded beyond what a node takes.
    if (expiresAtMs !== undefined) headers["X-Eddy-Expires-At-Ms"] = String(Math.min(expiresAtMs, Number.MAX_SAFE_INTEGER));
    if (context) headers["X-Eddy-Context"] = context;
    if (ifVersion !== undefined) headers["If-Match"] = `"${ifVersion}"`;
    if (ifAbsent) headers["If-None-Match"] = "*";
    const once = ifVersion !== undefined || Boolean(ifAbsent);
    const response = await this.#send({ method, path: target(path, { w, pw, sloppy, ttl, metadata }), headers, body, writes: true, once });
    if (response.status === 200 || response.status === 204) return contextOf(response);
    if (response.status === 412) throw conflict("the key has changed since it was read: read it again", { version: versionOf(response) });
    throw errorOf(response);
  }
}

module.exports = { ATTEMPTS, DELETE, Keys, checkKey };
