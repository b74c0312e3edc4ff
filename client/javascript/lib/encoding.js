// How names and values appear in URLs and in JSON.
"use strict";

const { isUtf8 } = require("node:buffer");
const { bytesOf } = require("./arguments.js");

// Proxies resolve dot segments, merge slashes and refuse a zero byte in a path, even where these are percent-encoded.
const FRAGILE_KEY = /(^|%2F)\.{0,2}(%2F|$)|%00/;

function quote(name) {
  return bytesOf(name, "a bucket's or key's name")
    .toString("latin1")
    .replace(/[^A-Za-z0-9\-._~]/g, (byte) => "%" + byte.charCodeAt(0).toString(16).padStart(2, "0").toUpperCase());
}

// The path with the parameters that have a value. An array repeats its parameter.
function target(path, parameters) {
  const query = Object.entries(parameters)
    .filter(([, value]) => value !== undefined && value !== null)
    .flatMap(([name, values]) => (Array.isArray(values) ? values.map((value) => [name, value]) : [[name, values]]))
    .map(([name, value]) => `${name}=${quote(value instanceof Uint8Array ? value : String(value))}`)
    .join("&");
  return query ? `${path}?${query}` : path;
}

// The same target in a form that no proxy changes. A node of version 0.6 refuses it.
function withFragileKeyInQuery(path) {
  const [, bucket, key, query] = /^(\/(?:kv|rows)\/[^/]*\/)([^?]+)\??(.*)$/.exec(path) ?? [];
  return key && FRAGILE_KEY.test(key) ? `${bucket}?key=${key}${query && "&"}${query}` : path;
}

// A field that the node sends as text, or in Base64 if it is binary.
function bytesIn(fields, name) {
  if (fields[`${name}_base64`] !== undefined) return Buffer.from(fields[`${name}_base64`], "base64");
  return fields[name] === undefined ? undefined : Buffer.from(fields[name]);
}

// A counter has 64 bits, but a number rounds integers beyond 53.
const exactly = (name, value, { source }) =>
  (typeof value === "number" && !Number.isSafeInteger(value) && /^-?\d+$/.test(source) ? BigInt(source) : value);

const jsonOf = (response) => JSON.parse(response.body.toString());
const exactJsonOf = (response) => JSON.parse(response.body.toString(), exactly);
const wholeMs = (ms) => Math.max(1, Math.round(ms));

// An argument of a command, for JSON.
function wordOf(argument) {
  if (typeof argument === "number" || typeof argument === "bigint") return String(argument);
  const bytes = bytesOf(argument, "an argument");
  return isUtf8(bytes) ? bytes.toString() : { base64: bytes.toString("base64") };
}

module.exports = { bytesIn, exactJsonOf, jsonOf, quote, target, wholeMs, withFragileKeyInQuery, wordOf };
