// A client of Eddy over HTTP, of Node.js's own modules alone. index.d.ts says what each part promises.
"use strict";

const http = require("node:http");
const https = require("node:https");

const PORT = 7480;
// What another node, or the same one later, may do all the same.
const WORTH_RETRYING = new Set(["unavailable", "busy", "timeout", "unknown-outcome", "corruption", "io"]);
// Of the slowest network that large values are sent through.
const BYTES_PER_MS = 8 * 1024;
const BACKOFF_MAX_MS = 500;
const DOWN_MAX_MS = 30_000;
// Room for any context.
const HEADER_BYTES_MAX = 256 * 1024;

class EddyError extends Error {
  constructor(code, message) {
    super(message);
    this.name = "EddyError";
    this.code = code;
  }
}

function quote(name) {
  return Array.from(Buffer.from(name), (byte) =>
    /[A-Za-z0-9\-._~]/.test(String.fromCharCode(byte))
      ? String.fromCharCode(byte)
      : "%" + byte.toString(16).padStart(2, "0").toUpperCase(),
  ).join("");
}

const pathOf = (bucket, key) => `/kv/${quote(bucket)}/${quote(key)}`;
const versionOf = (answer) => answer.headers.etag?.replaceAll('"', "");
const contextOf = (answer) => answer.headers["x-eddy-context"];

function errorOf(answer) {
  try {
    const { code, text } = JSON.parse(answer.body.toString()).error;
    return new EddyError(code, text);
  } catch {
    return new EddyError(`http-${answer.status}`, answer.body.toString().trim());
  }
}

const unknown = (failure) => new EddyError("unknown-outcome", `the write may be stored; ${failure.message}`);

class Client {
  #nodes;
  #agent;
  #protocol;
  #auth;
  #timeoutMs;
  #attemptTimeoutMs;

  constructor(nodes, { user, password, tls, timeoutMs = 10_000, attemptTimeoutMs = 2_000 } = {}) {
    this.#nodes = (Array.isArray(nodes) ? nodes : nodes.split(",")).map((address) => {
      const { hostname, port } = new URL(`http://${address.trim()}`);
      // Each client has its own favourite.
      return { address, hostname: hostname.replace(/^\[|\]$/g, ""), port: port || PORT, failures: 0, downUntil: 0, order: Math.random() };
    });
    this.#nodes.sort((a, b) => a.order - b.order);
    this.#protocol = tls ? https : http;
    this.#agent = new this.#protocol.Agent({ ...tls, keepAlive: true });
    this.#auth = user || password ? `${user ?? ""}:${password ?? ""}` : undefined;
    this.#timeoutMs = timeoutMs;
    this.#attemptTimeoutMs = attemptTimeoutMs;
  }

  close() {
    this.#agent.destroy();
  }

  async get(bucket, key) {
    const path = pathOf(bucket, key);
    const answer = await this.#ask("GET", path);
    const entry = { values: [], context: contextOf(answer), version: versionOf(answer), type: "string" };
    if (answer.status === 404) return entry;
    if (answer.status === 200) {
      return { ...entry, values: [answer.body], type: answer.headers["x-eddy-type"] ?? "string" };
    }
    if (answer.status !== 409) throw errorOf(answer);
    const said = JSON.parse(answer.body.toString());
    said.siblings.sort((a, b) => a.written_ms - b.written_ms || (a.dot < b.dot ? -1 : 1));
    // A write that was tried again may be there twice.
    const values = new Map();
    for (const sibling of said.siblings) {
      const value = await this.#valueOf(path, sibling);
      const text = value.toString("latin1");
      values.delete(text);
      values.set(text, value);
    }
    return { ...entry, values: [...values.values()], context: said.context, version: said.version };
  }

  async put(bucket, key, value, { ttlMs, ...options } = {}) {
    const query = ttlMs === undefined ? "" : `?ttl=${Math.max(1, Math.round(ttlMs))}ms`;
    return this.#write("PUT", pathOf(bucket, key) + query, Buffer.from(value), options);
  }

  async delete(bucket, key, options = {}) {
    return this.#write("DELETE", pathOf(bucket, key), undefined, options);
  }

  async update(bucket, key, merge, { ttlMs } = {}) {
    const { values, context } = await this.get(bucket, key);
    const merged = merge(values);
    return merged === undefined
      ? this.delete(bucket, key, { context })
      : this.put(bucket, key, merged, { context, ttlMs });
  }

  async *keys(bucket, prefix = "") {
    for (let after; ; ) {
      const query = new URLSearchParams({ limit: "1000", ...(after && { after }) });
      const answer = await this.#ask("GET", `/kv/${quote(bucket)}/?${query}&prefix=${quote(prefix)}`);
      if (answer.status !== 200) throw errorOf(answer);
      const page = JSON.parse(answer.body.toString());
      for (const found of page.keys) {
        yield found.key === undefined ? Buffer.from(found.key_base64, "base64") : Buffer.from(found.key);
      }
      after = page.next;
      if (after === undefined) return;
    }
  }

  // ---- Requests

  async #write(method, path, data, { context, ifVersion, ifAbsent }) {
    const headers = {};
    if (context) headers["X-Eddy-Context"] = context;
    if (ifVersion !== undefined) headers["If-Match"] = `"${ifVersion}"`;
    if (ifAbsent) headers["If-None-Match"] = "*";
    // A second try would meet what the first one may have written.
    const once = ifVersion !== undefined || Boolean(ifAbsent);
    const answer = await this.#ask(method, path, data, headers, once);
    if (answer.status === 200 || answer.status === 204) return contextOf(answer);
    if (answer.status === 412) {
      throw new EddyError("conflict", "the key has changed since it was read: read it again");
    }
    throw errorOf(answer);
  }

  async #valueOf(path, sibling) {
    if (sibling.value !== undefined) return Buffer.from(sibling.value);
    if (sibling.value_base64 !== undefined) return Buffer.from(sibling.value_base64, "base64");
    // All of them together are too much for one answer.
    const answer = await this.#ask("GET", `${path}?dot=${sibling.dot}`);
    if (answer.status !== 200) throw errorOf(answer);
    return answer.body;
  }

  // The answer of the first node that has one for good. `once`: not again where it may have been done.
  async #ask(method, path, data, headers = {}, once = false) {
    const deadline = Date.now() + this.#timeoutMs;
    let maybeDone = false;
    let failure = new EddyError("unavailable", "no node could be asked in time");
    for (let pause = 10; ; pause = Math.min(2 * pause, BACKOFF_MAX_MS)) {
      const up = this.#nodes.filter((node) => node.downUntil <= Date.now());
      const down = this.#nodes.filter((node) => node.downUntil > Date.now());
      for (const node of [...up, ...down]) {
        const left = deadline - Date.now();
        if (left <= 0) break;
        const attemptMs = Math.min(left, this.#attemptTimeoutMs + (data?.length ?? 0) / BYTES_PER_MS);
        try {
          const answer = await this.#askNode(node, method, path, data, headers, attemptMs);
          node.failures = node.downUntil = 0;
          // A conflict may be with what an earlier attempt of this write has stored.
          if (maybeDone && answer.status === 409) once = true;
          else if (answer.status < 500) return answer;
          failure = errorOf(answer);
          maybeDone ||= failure.code === "unknown-outcome";
        } catch (error) {
          // After the others for a while, longer each time: one that hangs is not to hold up many.
          node.failures += 1;
          node.downUntil = Date.now() + Math.min(DOWN_MAX_MS, 500 * 2 ** Math.min(node.failures, 10));
          maybeDone ||= error.syscall !== "connect" && method !== "GET";
          failure = new EddyError("unavailable", `${node.address}: ${error.message} (is a node running there?)`);
        }
        if (maybeDone && once) throw unknown(failure);
        if (!WORTH_RETRYING.has(failure.code)) throw failure;
      }
      if (Date.now() + pause >= deadline) throw maybeDone ? unknown(failure) : failure;
      await new Promise((resolve) => setTimeout(resolve, pause * (0.5 + Math.random() / 2)));
    }
  }

  #askNode({ hostname, port }, method, path, data, headers, attemptMs) {
    return new Promise((resolve, reject) => {
      const request = this.#protocol.request({
        agent: this.#agent,
        auth: this.#auth,
        headers: data === undefined ? headers : { ...headers, "Content-Length": data.length },
        hostname,
        maxHeaderSize: HEADER_BYTES_MAX,
        method,
        path,
        port,
      });
      const late = setTimeout(() => request.destroy(new Error("no answer in time")), attemptMs);
      const fail = (error) => {
        clearTimeout(late);
        reject(error);
      };
      request.on("error", fail);
      request.on("response", (response) => {
        const chunks = [];
        response.on("error", fail);
        response.on("data", (chunk) => chunks.push(chunk));
        response.on("end", () => {
          clearTimeout(late);
          resolve({ status: response.statusCode, headers: response.headers, body: Buffer.concat(chunks) });
        });
      });
      request.end(data);
    });
  }
}

module.exports = { Client, EddyError };
