// Reads or deletes a range of rows, or reads one of an index, through as many of the node's pages as it takes.
"use strict";

const { bytesOf, checkOptions } = require("./arguments.js");
const { bytesIn, jsonOf, quote, target } = require("./encoding.js");
const { entryFromJson } = require("./entry.js");
const { errorOf } = require("./errors.js");
const { ACCEPT_FRAMES, decodeFrames } = require("./frames.js");
const { Keys, checkKey } = require("./keys.js");

const PAGE_MAX = 1000;
const READ_OPTIONS = ["prefix", "from", "to", "reverse", "limit", "after", "r", "pr", "sloppy"];

// `key`: whose rows these are; undefined for an index.
async function readRange(cluster, bucket, key, path, options) {
  const { limit = Infinity, r, pr, sloppy, ...range } = options;
  const page = Object.assign([], { next: options.after, isDegraded: false });
  do {
    const where = target(path, { ...range, after: page.next, limit: Math.min(PAGE_MAX, limit - page.length), r, pr, sloppy });
    const response = await cluster.send({ method: "GET", path: where, headers: ACCEPT_FRAMES });
    if (response.status !== 200) throw errorOf(response);
    const [shown, frames] = decodeFrames(response);
    for (const found of shown.rows ?? shown.keys) {
      const name = { key: key ?? bytesIn(found, "key"), sort: bytesIn(found, "sort"), term: found.term };
      const entry = entryFromJson(found, frames) ?? (await new Keys(cluster).get(bucket, name.key, { sort: name.sort, r, pr, sloppy }));
      if (entry.values.length > 0) page.push(Object.assign(entry, name));
    }
    page.isDegraded ||= shown.answered < shown.needed;
    page.next = bytesIn(shown, "next");
  } while (page.next && page.length < limit);
  return page;
}

const rowsPath = (bucket, key) => `/rows/${quote(bucket)}/${quote(checkKey(key))}`;

async function readRows(cluster, bucket, key, options) {
  return readRange(cluster, bucket, bytesOf(key, "the key"), rowsPath(bucket, key), checkOptions(options, READ_OPTIONS));
}

async function find(cluster, bucket, index, termOrOptions, options) {
  const [term, given] = typeof termOrOptions === "string" ? [termOrOptions, options] : [undefined, termOrOptions];
  return readRange(cluster, bucket, undefined, `/index/${quote(bucket)}/${quote(index)}`, { term, ...checkOptions(given, READ_OPTIONS) });
}

async function deleteRows(cluster, bucket, key, options) {
  const range = checkOptions(options, ["prefix", "from", "to", "all", "w", "pw", "sloppy"]);
  let [deleted, after] = [0];
  do {
    const response = await cluster.send({ method: "DELETE", path: target(rowsPath(bucket, key), { ...range, after }), writes: true });
    if (response.status !== 200) throw errorOf(response);
    const shown = jsonOf(response);
    [deleted, after] = [deleted + shown.deleted, bytesIn(shown, "next")];
  } while (after);
  return deleted;
}

module.exports = { deleteRows, find, readRows };
