// The state of a key, as a read or a change feed shows it.
"use strict";

const { bytesIn } = require("./encoding.js");
const { metadataFromHeaders } = require("./metadata.js");

const PLAIN_MEMBERS = 4; // dot, written_ms, bytes and value_frame

const withoutUndefined = (fields) => Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));
const numberOf = (text) => (text === undefined ? undefined : Number(text));
const contextOf = (response) => response.headers["x-eddy-context"];
// A proxy that compresses the value marks the tag as weak.
const versionOf = (response) => response.headers.etag?.replace(/^W\/|"/g, "");

function entryOf(siblings, context, version, type = "string") {
  // A write that was retried may be stored twice.
  const values = siblings.map(({ value }) => value).filter((value, at, all) => !all.slice(at + 1).some((later) => later.equals(value)));
  const expiries = siblings.map((sibling) => sibling.expiresAtMs);
  const expiresAtMs = expiries.length > 0 && !expiries.includes(undefined) ? Math.max(...expiries) : undefined;
  const { contentType, metadata } = siblings.findLast((each) => each.contentType || each.metadata) ?? {};
  return { values, siblings: siblings.map(withoutUndefined), context, version, type, ...withoutUndefined({ expiresAtMs, contentType, metadata }) };
}

// Of a 200 or a 404.
function entryFromValue(response) {
  const { status, headers, body: value } = response;
  const [writtenMs, expiresAtMs] = [headers["x-eddy-written-ms"], headers["x-eddy-expires-at-ms"]].map(numberOf);
  const siblings = status === 404 ? [] : [{ value, writtenMs, expiresAtMs, ...metadataFromHeaders(headers) }];
  return entryOf(siblings, contextOf(response), versionOf(response), headers["x-eddy-type"]);
}

// Undefined if the node left out the values because of their size.
function entryFromJson({ siblings: shown, context, version, no_primary: noPrimary }, frames) {
  // The usual case, which a batch has by the hundred.
  const [only] = shown;
  if (shown.length === 1 && only.value_frame !== undefined && Object.keys(only).length === PLAIN_MEMBERS && !noPrimary) {
    const value = frames[only.value_frame];
    return { values: [value], siblings: [{ value, writtenMs: only.written_ms }], context, version, type: "string" };
  }
  const siblings = shown.toSorted((a, b) => a.written_ms - b.written_ms || (a.dot < b.dot ? -1 : 1)).map((each) => ({
    value: each.type ? Buffer.from(JSON.stringify(each.value) + "\n") : frames?.[each.value_frame] ?? bytesIn(each, "value"),
    writtenMs: each.written_ms,
    expiresAtMs: each.expires_at_ms,
    contentType: each.content_type,
    metadata: each.metadata,
    index: each.index,
  }));
  if (!siblings.every(({ value }) => value)) return undefined;
  return { ...entryOf(siblings, context || undefined, version, only?.type), ...(noPrimary && { noPrimary }) };
}

// What a command answers, with Buffers for its strings.
function answerFromJson(answer) {
  if (Array.isArray(answer)) return answer.map(answerFromJson);
  if (answer?.base64 !== undefined) return Buffer.from(answer.base64, "base64");
  return typeof answer === "string" ? Buffer.from(answer) : answer;
}

module.exports = { answerFromJson, contextOf, entryFromJson, entryFromValue, versionOf };
