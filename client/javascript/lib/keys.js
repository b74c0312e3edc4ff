// The operations on keys, which clients and sessions share.
/* eslint-disable no-dupe-class-members */ // Debian 12's ESLint takes all private methods for one.
"use strict";

const { bytesOf, checkOptions } = require("./arguments.js");
const { NOT_DONE, runBatch, skipped } = require("./batch.js");
const { WORTH_RETRYING } = require("./cluster.js");
const { quote, target, wholeMs } = require("./encoding.js");
const { contextOf, entryFromJson, entryFromValue, versionOf } = require("./entry.js");
const { BatchError, EddyError, NO_PRIMARY, conflict, errorOf } = require("./errors.js");
const { ACCEPT_FRAMES, decodeFrames, isFramed } = require("./frames.js");
const { metadataToHeaders } = require("./metadata.js");

const ATTEMPTS = 64;
const CONCURRENCY = 16;
// What a merge function returns to delete the key.
const DELETE = Symbol.for("eddy-client.DELETE");

const READ_OPTIONS = ["sort", "r", "pr", "sloppy"];
const DELETE_OPTIONS = ["sort", "context", "ifVersion", "w", "pw", "sloppy"];
const PUT_OPTIONS = ["ttlMs", "expiresAtMs", "ifAbsent", "contentType", "metadata", "index", ...DELETE_OPTIONS];
const UPDATE_OPTIONS = ["ttlMs", "keepExpiry", "attempts", "onNoPrimary", "index", "w", "pw", ...READ_OPTIONS];
const OPTIONS_OF = { get: READ_OPTIONS, put: ["value", ...PUT_OPTIONS], delete: DELETE_OPTIONS };

function checkKey(key) {
  // Without a key, a request would be about the whole bucket.
  if (key?.length === 0) throw new EddyError("invalid-argument", "a key cannot be empty");
  return key;
}

function pathOf(bucket, key) {
  const path = `/kv/${quote(bucket)}/${quote(checkKey(key))}`;
  if (/^\/kv\/table%3A.*%2F/.test(path)) {
    throw new EddyError("invalid-argument", "this client cannot name the sort key of a table: use an AWS SDK");
  }
  return path;
}

async function merged(entry, merge, onNoPrimary) {
  if (entry.type !== "string") {
    throw new EddyError("invalid-argument",
      `nothing written: the key is a ${entry.type}, which update would turn into a string; change it with command()`);
  }
  if (entry.noPrimary) await onNoPrimary?.();
  const result = await merge(entry.values);
  if (result === undefined) {
    throw new TypeError(`nothing written: the merge function ${merge.name || "(anonymous)"} returned undefined; return the new value, ` +
      "or DELETE from eddy-client to delete the key");
  }
  return result === DELETE ? DELETE : bytesOf(result, "the value");
}

function termsOf(siblings) {
  const terms = {};
  for (const [name, own] of siblings.flatMap(({ index }) => Object.entries(index ?? {}))) terms[name] = [...(terms[name] ?? []), ...own];
  return terms;
}

function listOf(iterable) {
  if (typeof iterable === "string" || iterable instanceof Uint8Array) throw new TypeError("give a list of keys, not one key");
  return [...iterable];
}

// At the limit of siblings, a write succeeds only if it has read some of them.
const needsNewRead = ({ code, message }) => code === "conflict" || (code === "too-large" && message.includes("siblings"));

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
    const ttl = ttlMs === undefined ? undefined : `${wholeMs(ttlMs)}ms`;
    return this.#write("PUT", pathOf(bucket, key), bytesOf(value, "the value"), rest, ttl);
  }

  async delete(bucket, key, options) {
    return this.#write("DELETE", pathOf(bucket, key), undefined, checkOptions(options, DELETE_OPTIONS));
  }

  async update(bucket, key, merge, options) {
    const { ttlMs, keepExpiry = true, attempts = ATTEMPTS, onNoPrimary, sort, index, r, pr, w, pw, sloppy } =
      checkOptions(options, UPDATE_OPTIONS);
    const forUpdate = { "X-Eddy-For-Update": (w ?? null) === null ? "true" : `w=${w}` };
    return this.#cluster.updates.take(async () => {
      let failure;
      for (const pause = this.#cluster.pauses(attempts); await pause(); ) {
        const { entry, isBlind } = await this.#read(bucket, key, { sort, r, pr, sloppy }, forUpdate);
        const { context, expiresAtMs } = entry;
        const value = await merged(entry, merge, onNoPrimary);
        try {
          if (value !== DELETE) {
            const kept = entry.siblings.findLast((sibling) => sibling.value.equals(value));
            const { contentType, metadata } = kept ?? entry;
            const terms = typeof index === "function" ? index(value) : index ?? termsOf(kept ? [kept] : entry.siblings);
            const expiry = keepExpiry && ttlMs === undefined ? { expiresAtMs } : { ttlMs };
            return await this.put(bucket, key, value, { context, ...expiry, contentType, metadata, sort, index: terms, w, pw, sloppy });
          }
          if (isBlind) {
            throw new EddyError("unavailable", "nothing deleted: too few of the key's primary replicas answered to know what it holds; " +
              "start them, or try again");
          }
          // A delete without a context would remove values that were written after the read.
          return context && (await this.delete(bucket, key, { context, sort, w, pw, sloppy }));
        } catch (error) {
          if (!needsNewRead(error)) throw error;
          failure = error;
        }
      }
      throw failure;
    }, target(pathOf(bucket, key), { sort }));
  }

  async batch(bucket, operations, options) {
    const { concurrency = CONCURRENCY } = checkOptions(options, ["concurrency"]);
    if (!(concurrency >= 1)) throw new RangeError("concurrency must be at least 1");
    // A program's mistake is found before anything is written.
    const checked = listOf(operations).map((operation) => {
      if (!Object.hasOwn(OPTIONS_OF, operation?.op)) throw new TypeError('an operation is an object whose "op" is get, put or delete');
      checkOptions(operation, ["op", "key", ...OPTIONS_OF[operation.op]]);
      bytesOf(operation.key, "a key");
      return operation.op === "put" ? { ...operation, value: bytesOf(operation.value, "a value") } : operation;
    });
    const isBatched = checked.length > 0 && !String(bucket).startsWith("table:") && (await this.#cluster.isUpgraded());
    const results = isBatched ? await runBatch(this.#send, bucket, checked) : checked.map(() => NOT_DONE);
    await this.#runSingly(bucket, checked, results, concurrency);
    if (results.some((result) => result instanceof EddyError)) throw new BatchError(results);
    return results;
  }

  async getMany(bucket, keys, options) {
    const { concurrency, ...shared } = checkOptions(options, ["concurrency", ...READ_OPTIONS]);
    return this.batch(bucket, listOf(keys).map((key) => ({ op: "get", key, ...shared })), { concurrency });
  }

  async putMany(bucket, writes, options) {
    const { concurrency, ...shared } = checkOptions(options, ["concurrency", ...PUT_OPTIONS]);
    const names = ["key", "value", ...PUT_OPTIONS];
    return this.batch(bucket, listOf(writes).map((write) => ({ ...shared, ...checkOptions(write, names), op: "put" })), { concurrency });
  }

  async deleteMany(bucket, keys, options) {
    const { concurrency, ...shared } = checkOptions(options, ["concurrency", ...DELETE_OPTIONS]);
    const operationOf = (item) => ({ ...shared, ...(item?.key === undefined ? { key: item } : item), op: "delete" });
    return this.batch(bucket, listOf(keys).map(operationOf), { concurrency });
  }

  // Fills in the results that are NOT_DONE. It tries every key while any node responds. Once a key has used up its timeout, the
  // others go to each node only once.
  async #runSingly(bucket, operations, results, concurrency) {
    const places = [...results.keys()].filter((place) => results[place] === NOT_DONE);
    for (const place of places) results[place] = skipped();
    let [keys, next, isOver] = [this, 0, false];
    const work = async () => {
      while (!isOver && next < places.length) {
        const [place, began] = [places[next++], performance.now()];
        const { op, key, value, ...options } = operations[place];
        try {
          results[place] = await (op === "put" ? keys.put(bucket, key, value, options) : keys[op](bucket, key, options));
        } catch (error) {
          results[place] = error;
          isOver ||= !(error instanceof EddyError);
          if (!WORTH_RETRYING.has(error.code)) continue;
          isOver ||= this.#cluster.heardAt < began;
          keys = new Keys(this.#cluster, (request) => this.#send({ ...request, oneRound: true }));
        }
      }
    };
    await Promise.all(Array.from({ length: Math.min(concurrency, places.length) }, work));
    const mistake = results.find((result) => result instanceof Error && !(result instanceof EddyError));
    if (mistake) throw mistake;
  }

  // `isBlind`: the read was answered only because `headers` say that an update follows.
  async #read(bucket, key, { sort, r, pr, sloppy }, headers) {
    const read = (dot) => this.#send({ method: "GET", path: target(pathOf(bucket, key), { sort, r, pr, sloppy, dot }),
      headers: dot ? headers : { ...headers, ...ACCEPT_FRAMES } });
    for (const pause = this.#cluster.pauses(); await pause(); ) {
      const response = await read();
      const result = (entry) => ({
        entry: response.headers[NO_PRIMARY] ? { ...entry, noPrimary: true } : entry,
        isBlind: Boolean(response.headers["x-eddy-blind"]),
      });
      if ((response.status === 200 && !isFramed(response)) || response.status === 404) return result(entryFromValue(response));
      if (response.status !== 200 && response.status !== 409) throw errorOf(response);
      const [shown, frames] = decodeFrames(response);
      for (const sibling of shown.siblings.filter((each) => (each.value_frame ?? each.value ?? each.value_base64) === undefined)) {
        // It was too large to be listed, and may have been replaced meanwhile.
        const single = await read(sibling.dot);
        if (single.status === 200) sibling.value = single.body;
        else if (single.status !== 404) throw errorOf(single);
      }
      const entry = entryFromJson(shown, frames);
      if (entry) return result(entry);
    }
    throw new EddyError("busy", "the key's siblings kept changing while they were read: try again");
  }

  async #write(method, path, body, { context, expiresAtMs, ifVersion, ifAbsent, sort, index: terms, w, pw, sloppy, ...described }, ttl) {
    if (typeof terms === "function") throw new TypeError("only update takes a function as its index");
    const index = Object.entries(terms ?? {}).flatMap(([name, own]) => [own].flat().map((term) => `${name}:${term}`));
    const headers = metadataToHeaders(described);
    // It makes a bucket that keeps no metadata refuse the write.
    const metadata = Object.keys(headers).length > 0 ? true : undefined;
    // Redis commands can set times that a number holds only roughly, and that may be rounded beyond what a node takes.
    if (expiresAtMs !== undefined) headers["X-Eddy-Expires-At-Ms"] = String(Math.min(expiresAtMs, Number.MAX_SAFE_INTEGER));
    if (ifVersion !== undefined) headers["If-Match"] = `"${ifVersion}"`;
    if (ifAbsent) headers["If-None-Match"] = "*";
    const once = ifVersion !== undefined || Boolean(ifAbsent);
    const token = context?.context ?? context;
    // A linearizable bucket refuses an empty context, which would otherwise turn into a write without a condition.
    if (token || (token === "" && !once)) headers["X-Eddy-Context"] = token;
    const where = target(path, { sort, index, w, pw, sloppy, ttl, metadata });
    const response = await this.#send({ method, path: where, headers, body, writes: true, once });
    if (response.status === 204) return once ? { version: versionOf(response), context: contextOf(response) ?? "" } : contextOf(response);
    if (response.status === 412) throw conflict("the key is not as the condition requires: read it again", { version: versionOf(response) });
    throw errorOf(response);
  }
}

module.exports = { ATTEMPTS, DELETE, Keys, checkKey, pathOf };
