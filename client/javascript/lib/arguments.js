// Checks what a program passes. JavaScript converts almost anything to bytes or to a number, and ignores unknown options, so without
// these checks a mistake would store the wrong data.
"use strict";

const { isAnyArrayBuffer, isUint8Array } = require("node:util").types;

const describe = (value) => (value === null ? "null" : Array.isArray(value) ? "an array" : `of type ${value?.constructor?.name ?? typeof value}`);

function bytesOf(data, what) {
  if (isUint8Array(data) || isAnyArrayBuffer(data)) return Buffer.from(data);
  if (typeof data !== "string") {
    throw new TypeError(`${what} must be a string or a Uint8Array, and is ${describe(data)}: encode it first, such as with JSON.stringify`);
  }
  if (!data.isWellFormed()) throw new TypeError(`${what} has half of a surrogate pair, which UTF-8 cannot store`);
  return Buffer.from(data);
}

const TEXT = ["a string", (value) => typeof value === "string"];
const FLAG = ["true or false", (value) => typeof value === "boolean"];
const QUORUM_NAMES = ["one", "quorum", "all"];
const QUORUM = ['a whole number, "one", "quorum" or "all"', (value) => Number.isInteger(value) || QUORUM_NAMES.includes(value)];
const LIMIT = ["a number", (value) => typeof value === "number" && !Number.isNaN(value)];
const COUNT = ["a whole number, and at least 1", (value) => Number.isInteger(value) && value >= 1];
const DATA = ["a string or a Uint8Array", (value) => typeof value === "string" || isUint8Array(value)];
const orNull = ([expected, test]) => [expected, (value) => value === null || test(value)];

// Accepts an array, or one string with commas.
const regionNames = (regions) => (typeof regions === "string" ? regions.split(",") : regions).map((name) => name.trim());

function areRegions(value) {
  if (typeof value !== "string" && !(Array.isArray(value) && value.every((name) => typeof name === "string"))) return false;
  const names = regionNames(value);
  return names.length > 0 && names.every(Boolean) && new Set(names).size === names.length;
}

function isObjectOfStrings(value) {
  return Object.prototype.toString.call(value) === "[object Object]" && Object.values(value).every((each) => typeof each === "string");
}

const areTerms = (index) => Object.prototype.toString.call(index) === "[object Object]" &&
  Object.values(index).flat().every((term) => typeof term === "string");

const KINDS = {
  after: orNull(DATA),
  all: FLAG,
  attemptTimeoutMs: LIMIT,
  attempts: LIMIT,
  concurrency: LIMIT,
  connections: COUNT,
  contentType: orNull(TEXT),
  context: orNull(["a string, or the result of a conditional write", (value) => typeof (value.context ?? value) === "string"]),
  cursor: orNull(TEXT),
  exists: FLAG,
  expiresAtMs: ["a time in Unix milliseconds", (value) => Number.isInteger(value) && value > 0],
  from: orNull(DATA),
  ifAbsent: orNull(FLAG),
  ifVersion: TEXT,
  index: orNull(["an object with a string or strings for each index", (value) => typeof value === "function" || areTerms(value)]),
  keepExpiry: FLAG,
  key: orNull(DATA),
  limit: COUNT,
  metadata: orNull(["a plain object whose values are strings", isObjectOfStrings]),
  onNoPrimary: ["a function", (value) => typeof value === "function"],
  op: ["get, put or delete", (value) => ["get", "put", "delete"].includes(value)],
  password: orNull(TEXT),
  pr: orNull(QUORUM),
  prefix: orNull(DATA),
  pw: orNull(QUORUM),
  r: orNull(QUORUM),
  regions: orNull(['a list of distinct names in the order of preference, such as ["eu", "us"]', areRegions]),
  reverse: FLAG,
  rows: FLAG,
  since: orNull(TEXT),
  sloppy: orNull(FLAG),
  sort: orNull(DATA),
  timeoutMs: LIMIT,
  tls: ["true, or options such as { ca }", (value) => typeof value === "boolean" || (typeof value === "object" && !isUint8Array(value))],
  to: orNull(DATA),
  ttlMs: ["a positive number of milliseconds", (value) => Number.isFinite(value) && value > 0],
  user: orNull(TEXT),
  value: DATA,
  version: TEXT,
  w: orNull(QUORUM),
};

// Returns the options, which may be left out. Each must be one of `names`.
function checkOptions(options, names) {
  if (options === undefined) return {};
  if (typeof options !== "object" || options === null || Array.isArray(options) || isUint8Array(options)) {
    throw new TypeError(`the options must be an object with ${names.join(", ")}, and are ${describe(options)}`);
  }
  for (const [name, value] of Object.entries(options)) {
    if (!names.includes(name)) throw new TypeError(`unknown option "${name}": there are ${names.join(", ")}`);
    const [expected, test] = KINDS[name];
    if (value !== undefined && !test(value)) throw new TypeError(`the option ${name} must be ${expected}`);
  }
  return options;
}

module.exports = { bytesOf, checkOptions, regionNames };
