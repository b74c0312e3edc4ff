// Sends operations on many keys through POST /batch. An operation has `op`, `key`, a put's `value` as a Buffer, and the method's options.
"use strict";

const { WORTH_RETRYING } = require("./cluster.js");
const { wholeMs } = require("./encoding.js");
const { entryFromJson } = require("./entry.js");
const { EddyError, conflict, errorOf } = require("./errors.js");
const { ACCEPT_FRAMES, FRAMES, decodeFrames, encodeFrames } = require("./frames.js");

const OPERATIONS_MAX = 1000;
const BYTES_MAX = 768 * 1024; // of a request with several operations; nginx refuses 1 MiB by default
const OPERATION_BYTES = 256;

// Stands for an operation that is not done, and is worth a request of its own.
const NOT_DONE = Symbol("not done");

const skipped = () => new EddyError("skipped", "not tried, because no node responded");
const isConditional = (member) => member.if_match !== undefined || member.if_none_match !== undefined;

function setBytes(member, name, data) {
  if (typeof data === "string") member[name] = data;
  else if (data) member[`${name}_base64`] = Buffer.from(data).toString("base64");
}

function memberOf({ op, key, sort, context, ttlMs, expiresAtMs, ifVersion, ifAbsent, contentType, metadata, index, r, pr, w, pw, sloppy }) {
  const member = { op };
  setBytes(member, "key", key);
  setBytes(member, "sort", sort);
  const given = {
    context: context?.context ?? context, ttl_ms: ttlMs && wholeMs(ttlMs), expires_at_ms: expiresAtMs, if_match: ifVersion,
    if_none_match: ifAbsent ? "*" : null, content_type: contentType, metadata, index, r, pr, w, pw, sloppy,
  };
  for (const name in given) if ((given[name] ?? null) !== null) member[name] = given[name];
  return member;
}

function* requestsOf(operations) {
  let [members, frames, names, size] = [[], [], new Set(), 0];
  const hex = (data) => (data ? Buffer.from(data).toString("hex") : "");
  for (const operation of operations) {
    const [member, name] = [memberOf(operation), `${hex(operation.key)}/${hex(operation.sort)}`];
    const more = OPERATION_BYTES + (operation.value?.length ?? 0) + name.length + (member.context?.length ?? 0);
    // A node refuses a key that is in one batch twice.
    if (members.length > 0 && (members.length === OPERATIONS_MAX || size + more > BYTES_MAX || names.has(name))) {
      yield [members, frames];
      [members, frames, names, size] = [[], [], new Set(), 0];
    }
    if (operation.value) member.value_frame = frames.push(operation.value) - 1;
    members.push(member);
    names.add(name);
    size += more;
  }
  if (members.length > 0) yield [members, frames];
}

function resultOf(member, result, frames) {
  const { status, error, version, context } = result;
  if (status === 412) return conflict("the key is not as the condition requires: read it again", { version });
  if (error) return WORTH_RETRYING.has(error.code) && error.code !== "unknown-outcome" ? NOT_DONE : new EddyError(error.code, error.text);
  if (member.op === "get") return entryFromJson(result, frames) ?? NOT_DONE;
  return isConditional(member) ? { version, context: context ?? "" } : context;
}

// Resolves to a result, an EddyError or NOT_DONE for each operation.
async function runBatch(send, bucket, operations) {
  const results = [];
  for (const [members, values] of requestsOf(operations)) {
    try {
      const response = await send({
        method: "POST", path: "/batch", headers: { "Content-Type": FRAMES, ...ACCEPT_FRAMES },
        body: encodeFrames({ bucket, operations: members }, values),
        writes: members.some(({ op }) => op !== "get"), once: members.some(isConditional),
      });
      if (response.status !== 200) throw errorOf(response);
      const [document, frames] = decodeFrames(response);
      results.push(...document.results.map((result, place) => resultOf(members[place], result, frames)));
    } catch (error) {
      if (!(error instanceof EddyError)) throw error;
      results.push(...members.map(() => error));
      if (WORTH_RETRYING.has(error.code)) return results.concat(Array(operations.length - results.length).fill(skipped()));
    }
  }
  return results;
}

module.exports = { NOT_DONE, runBatch, skipped };
