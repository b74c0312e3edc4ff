// The JavaScript client behind the protocol of drivers.py.
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import eddy from "../../../client/javascript/index.js";

const BYTES = ["key", "sort", "value", "prefix", "from", "to", "after"];
const MERGES = {
  increment: ([value]) => String(Number(value ?? 0) + 1),
  union: (values, more) => [...new Set([...values, more].flatMap((value) => String(value).split(",")))].sort().join(),
  first: ([value]) => value,
  nothing: () => undefined,
  delete: () => eddy.DELETE,
};
let client, feed;

const text = (data) => (Array.isArray(data) ? data.map(text) : Buffer.isBuffer(data) ? data.toString("latin1") : data);
const camel = (name) => name.replace(/_(.)/g, (_, letter) => letter.toUpperCase());
const argumentsOf = (call) =>
  Object.fromEntries(Object.entries(call).map(([name, value]) => [camel(name), BYTES.includes(name) ? Buffer.from(value, "latin1") : value]));

function shown(result) {
  if (result instanceof Error) return { error: result.code ?? "invalid-argument", text: result.message, version: result.version };
  if (!result?.siblings) return { context: result?.context ?? result, version: result?.version };
  const siblings = result.siblings.map((each) => ({ ...each, value: undefined, content_type: each.contentType, expires_at_ms: each.expiresAtMs }));
  return { ...result, values: text(result.values), key: text(result.key), sort: text(result.sort), siblings };
}

const pageOf = (page) => ({ rows: page.map(shown), next: text(page.next) });

async function run(keys, { op, bucket, key, value, merge, operations, words, name, term, ...options }) {
  if (op === "put") return shown(await keys.put(bucket, key, value, options));
  if (op === "update") return shown(await keys.update(bucket, key, (values) => MERGES[merge](values, value), options));
  if (op === "batch") return { results: (await keys.batch(bucket, operations.map(argumentsOf)).catch((error) => error.results)).map(shown) };
  if (op === "rows") return pageOf(await client.rows(bucket, key, options));
  if (op === "find") return pageOf(await (term ? client.find(bucket, name, term, options) : client.find(bucket, name, options)));
  if (op === "delete_rows") return { deleted: await client.deleteRows(bucket, key, options) };
  if (op === "command") return { answer: text(await client.command(bucket, key, ...words, options)) };
  if (op === "keys") {
    const page = await client.keyPage(bucket, { prefix: options.prefix, cursor: text(options.after), limit: options.limit });
    return { keys: text(page.keys), next: page.cursor };
  }
  if (op !== "transfer") return shown(await keys[op](bucket, key, options));
  await client.transact(async (transaction) => {
    transaction.put(bucket, key, String(Number(await transaction.get(bucket, key)) - 10));
    transaction.command(bucket, options.to, "INCRBY", 10);
  });
  return {};
}

async function answer({ session: token, ...call }) {
  if (call.op === "open") {
    const { nodes, user, password, ca, timeoutMs, attemptTimeoutMs } = argumentsOf(call);
    client?.close();
    client = new eddy.Client(nodes, { user, password, tls: ca && { ca: readFileSync(ca) }, timeoutMs, attemptTimeoutMs });
  } else if (call.op === "follow") {
    feed = await client.changes(call.bucket, { prefix: call.prefix, since: call.since, rows: call.rows });
  } else if (call.op === "next") {
    const { kind, key, sort, entry } = (await feed.next()).value;
    return { kind, position: feed.position, ...(entry && shown({ ...entry, key, sort })) };
  } else {
    const session = token === undefined ? undefined : client.session(token);
    return { ...(await run(session ?? client, argumentsOf(call))), session: session?.token };
  }
  return {};
}

for await (const line of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify(await Promise.all(JSON.parse(line).map((call) => answer(call).catch(shown)))));
}
client?.close();
