// How names and values appear in URLs and in JSON.
"use strict";

const { bytesOf } = require("./arguments.js");
const { metadataFromSiblings } = require("./metadata.js");

function quote(name) {
  return bytesOf(name, "a bucket's or key's name")
    .toString("latin1")
    .replace(/[^A-Za-z0-9\-._~]/g, (byte) => "%" + byte.charCodeAt(0).toString(16).padStart(2, "0").toUpperCase());
}

// The path with the parameters that have a value.
function target(path, parameters) {
  const query = Object.entries(parameters)
    .filter(([, value]) => value !== undefined && value !== null)
    .map(([name, value]) => `${name}=${quote(value instanceof Uint8Array ? value : String(value))}`)
    .join("&");
  return query ? `${path}?${query}` : path;
}

// A field that the node sends as text, or in Base64 if it is binary.
function bytesIn(fields, name) {
  if (fields[`${name}_base64`] !== undefined) return Buffer.from(fields[`${name}_base64`], "base64");
  return fields[name] === undefined ? undefined : Buffer.from(fields[name]);
}

// Undefined if the node left out the values because of their size.
function entryFromJson({ siblings, context, version }) {
  const entry = { values: [], context: context || undefined, version, type: siblings[0]?.type ?? "string" };
  const expiries = siblings.map((sibling) => sibling.expires_at_ms);
  if (expiries.length > 0 && !expiries.includes(undefined)) entry.expiresAtMs = Math.max(...expiries);
  if (siblings[0]?.type) return { ...entry, values: [Buffer.from(JSON.stringify(siblings[0].value) + "\n")] };
  const ordered = [...siblings].sort((a, b) => a.written_ms - b.written_ms || (a.dot < b.dot ? -1 : 1));
  for (const sibling of ordered) {
    const value = bytesIn(sibling, "value");
    if (value === undefined) return undefined;
    // A write that was retried may be stored twice.
    entry.values = [...entry.values.filter((other) => !other.equals(value)), value];
  }
  return { ...entry, ...metadataFromSiblings(ordered) };
}

const jsonOf = (response) => JSON.parse(response.body.toString());
const wholeMs = (ms) => Math.max(1, Math.round(ms));

module.exports = { bytesIn, entryFromJson, jsonOf, quote, target, wholeMs };
