// The cases for the JavaScript client, run by http_clients_test.py: node http_client.mjs NODES PROXY UNUSED_ADDRESS
// http_clients_support.py describes the cluster and the faults of the proxy.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { BatchError, Client, DELETE, EddyError } from "eddy-client";

const [nodes, proxy, unused] = process.argv.slice(2);
const PATIENT = { timeoutMs: 60_000, attemptTimeoutMs: 30_000 };
const LARGE = Buffer.alloc(1_280_000, "\0é"); // more than an event holds
const client = new Client(nodes, PATIENT);
const proxied = new Client(proxy, PATIENT);

const read = async (bucket, key) => (await client.get(bucket, key)).values.map(String);
const increment = ([value]) => String(Number(value ?? 0) + 1);
const nextOf = async (feed) => (await feed.next()).value;

// Resolves to the requests since the previous plan.
async function plan(faults = "") {
  const response = await fetch(`http://${proxy}:7480/plan`, { method: "POST", body: faults });
  return (await response.text()).split("\n").filter(Boolean);
}

await test("keys iterates over a listing", async () => {
  const key = "a b/\0é";
  await client.put("js", key, "1");
  const keys = [];
  for await (const found of client.keys("js", "a b")) keys.push(String(found));
  assert.deepEqual(keys, [key]);
});

await test("update keeps the expiry that it has read, unless it is given another", async () => {
  for (const bucket of ["js", "bank"]) {
    const expiryAfter = async (options) => {
      await client.update(bucket, "js-expiring", increment, options);
      return (await client.get(bucket, "js-expiring")).expiresAtMs;
    };
    const first = await expiryAfter({ ttlMs: 600_000 });
    assert.equal(await expiryAfter(), first);
    assert.ok((await expiryAfter({ ttlMs: 1_200_000 })) > first);
    assert.equal(await expiryAfter({ keepExpiry: false }), undefined);
  }
  await client.put("js", "expiries", "a", { expiresAtMs: 9e12 });
  await client.put("js", "expiries", "b", { expiresAtMs: 8e12 });
  await client.update("js", "expiries", () => "ab");
  assert.equal((await client.get("js", "expiries")).expiresAtMs, 9e12);
  await client.put("js", "expiries", "for ever");
  assert.equal((await client.get("js", "expiries")).expiresAtMs, undefined);
});

await test("an address may be a URL", async () => {
  const [node] = nodes.split(",");
  for (const [address, tls] of [[`http://${node}:7480`], [`https://${node}:7480/`, { ca: readFileSync("ca.crt") }]]) {
    const byUrl = new Client(address, { ...PATIENT, tls });
    assert.deepEqual((await byUrl.get("js", "absent")).values, []);
    byUrl.close();
  }
  await assert.rejects(new Client(`https://${node}:7480`, PATIENT).get("js", "absent"), /cluster's CA/);
  for (const wrong of [`redis://${node}`, `http://${node}/?a=1`, `http://ann:secret@${node}`, `http://${node},https://${node}`]) {
    assert.throws(() => new Client(wrong), TypeError);
  }
  assert.throws(() => new Client(`http://${node}`, { tls: true }), TypeError);
});

await test("an integer beyond 2^53 is not rounded", async () => {
  assert.equal(await client.command("js", "large-counter", "INCRBY", 2 ** 53 - 1), 2 ** 53 - 1);
  assert.equal(await client.command("js", "large-counter", "INCRBY", 2), 2n ** 53n + 1n);
});

await test("bad input is refused at once", async () => {
  await assert.rejects(client.put("b".repeat(256), "key", "value"), EddyError);
  await assert.rejects(client.put("js", "huge", Buffer.alloc(17 << 20)), { code: "http-413" });
  await plan();
  await assert.rejects(proxied.get("js", ""), { code: "invalid-argument" });
  await assert.rejects(proxied.session("a\r\nRange: 1").get("js", "key"), { code: "invalid-argument" });
  await assert.rejects(proxied.getMany("js", "key"), TypeError);
  assert.deepEqual(await plan(), []);
});

await test("what cannot be stored as it was meant is refused before any request", async () => {
  await plan();
  for (const value of [["x", "y"], { length: 2 }, new Uint16Array([300]), 7, null, "\ud800"]) {
    await assert.rejects(proxied.put("js", "key", value), TypeError);
    await assert.rejects(proxied.put("js", value, "value"), TypeError);
    await assert.rejects(proxied.putMany("js", [{ key: "first", value: "good" }, { key: "key", value }]), TypeError);
    assert.throws(() => proxied.transaction().put("js", "key", value), TypeError);
  }
  for (const options of [{ ttl: 1 }, { ttlMs: null }, { ttlMs: 0 }, { ttlMs: "1h" }, { if_absent: true }, { ifAbsent: "no" }, "context"]) {
    await assert.rejects(proxied.put("js", "key", "value", options), TypeError);
    await assert.rejects(proxied.delete("js", "key", options), TypeError);
    await assert.rejects(proxied.update("js", "key", () => "value", options), TypeError);
    await assert.rejects(proxied.getMany("js", ["key"], options), TypeError);
    await assert.rejects(proxied.changes("js", options), TypeError);
    assert.throws(() => proxied.transaction().put("js", "key", "value", options), TypeError);
    assert.throws(() => new Client(nodes, options), TypeError);
  }
  assert.throws(() => proxied.transaction().command("js", "key", "SADD", ["x", "y"]), TypeError);
  assert.deepEqual(await plan(), []);
});

await test("a cluster with one region is probed once", async () => {
  const listed = new Client([proxy, proxy, proxy], PATIENT);
  await Promise.all([0, 1, 2, 3].map(() => listed.get("js", "absent")));
  await listed.get("js", "absent");
  assert.deepEqual(await plan(), ["GET /metrics", ...Array(5).fill("GET /kv/js/absent")]);
});

await test("quorums reach the node", async () => {
  await proxied.update("js", "quorum", () => "1", { r: 3, pr: 0, w: 1, pw: 1, sloppy: false });
  assert.deepEqual(await plan(), ["GET /kv/js/quorum?r=3&pr=0&sloppy=false", "PUT /kv/js/quorum?w=1&pw=1&sloppy=false"]);
});

await test("a session passes on its token across concurrent calls, failovers and clients", async () => {
  const tokens = async (faults) => (await plan(faults)).map((request) => request.split(" ")[2]);
  const session = proxied.session();
  await Promise.all([0, 1, 2, 3].map((k) => session.put("js", `session${k}`, "1", { w: 1 })));
  assert.equal(new Set(await tokens("GET:drop")).size, 4);
  assert.equal(String((await proxied.session(session.token).get("js", "session0", { r: 1 })).values), "1");
  assert.deepEqual(await tokens(), [session.token, session.token]);
});

await test("update starts again after a conflict, and spares a concurrent write", async () => {
  const interrupted = async (values) => {
    if (values.length === 0) await client.put("bank", "js-first", "100");
    return increment(values);
  };
  await assert.rejects(client.update("bank", "js-first", interrupted, { attempts: 1 }), { code: "conflict" });
  await client.delete("bank", "js-first");
  await client.update("bank", "js-first", interrupted);
  assert.deepEqual(await read("bank", "js-first"), ["101"]);
  await client.update("js", "spared", () => client.put("js", "spared", "new").then(() => DELETE));
  assert.deepEqual(await read("js", "spared"), ["new"]);
});

await test("a hung node is left, and a slow conditional write is awaited", async () => {
  const hasty = new Client(proxy, { timeoutMs: 60_000, attemptTimeoutMs: 1100 });
  await plan("PUT:slow GET:hang");
  await hasty.put("js", "slow", "1", { ifAbsent: true });
  assert.equal(String((await hasty.get("js", "slow")).values), "1");
});

await test("a feed uses TLS and the login, and a wrong CA fails at once", async () => {
  const ann = new Client(nodes, { ...PATIENT, user: "ann", password: "sécret", tls: { ca: readFileSync("ca.crt") } });
  const feed = await ann.changes("js", { key: "ann" });
  await ann.put("js", "ann", LARGE);
  assert.ok((await nextOf(feed)).entry.values[0].equals(LARGE));
  await assert.rejects(ann.changes("js"), { code: "denied" });
  const waiting = feed.next();
  setTimeout(() => ann.close(), 50);
  await waiting;
  assert.ok((await feed.next()).done);
  const distrustful = new Client(nodes, { tls: {}, timeoutMs: 3_600_000 });
  await assert.rejects(distrustful.put("js", "ann", "1"), { code: "unavailable", message: /the cluster's CA/ });
});

await test("nodes that are down do not hide a wrong CA", async () => {
  // The order is random, so many are down: the last one tried is then almost always one of them.
  const distrustful = new Client([nodes.split(",")[0], ...Array(15).fill(unused)], { tls: {}, timeoutMs: 3000 });
  await assert.rejects(distrustful.put("js", "key", "1"), { code: "unavailable", message: /the cluster's CA/ });
});

await test("the short forms of a batch keep their order and report each key", async () => {
  const keys = Array.from({ length: 20 }, (_, k) => `batch${k}`);
  const readAll = async (some) => (await client.getMany("js", some)).map(({ values }) => String(values));
  const contexts = await client.putMany("js", keys.map((key) => ({ key, value: key })));
  assert.deepEqual(await readAll(keys), keys);
  await client.putMany("js", [{ key: "batch0", value: "replaced", context: contexts[0] }]);
  await client.deleteMany("js", [{ key: "batch0", context: contexts[0] }, "batch1", Buffer.from("batch2")]);
  assert.deepEqual(await readAll(keys.slice(0, 4)), ["replaced", "", "", "batch3"]);
  const error = await client.getMany("js", ["batch0", "", "batch1"], { concurrency: 1 }).catch((thrown) => thrown);
  assert.ok(error instanceof BatchError);
  assert.deepEqual([error, ...error.results].map(({ code }) => code), ["invalid-argument", undefined, "invalid-argument", undefined]);
});

await test("a transaction sees its writes, and commits all or nothing", async () => {
  const binary = Buffer.of(0xff, 0x6a);
  const first = client.transaction();
  assert.equal(await first.get("bank", binary), undefined);
  first.put("bank", binary, binary, { ttlMs: 600_000 });
  assert.deepEqual(await first.get("bank", binary), binary);
  first.command("bank", binary, "GET");
  first.command("bank", "js-set", "SET", 1);
  first.command("bank", "js-list", "RPUSH", "a");
  first.command("bank", "js-list", "LRANGE", 0, -1);
  await assert.rejects(first.get("bank", "js-set"), EddyError);
  assert.deepEqual(await first.commit(), [binary, Buffer.from("OK"), 1, [Buffer.from("a")]]);
  await assert.rejects(first.commit(), EddyError);

  const runs = [];
  const interrupted = async (transaction) => {
    runs.push(String(await transaction.get("bank", "js-set")));
    if (runs.length === 1) await client.put("bank", "js-set", "2");
    transaction.delete("bank", binary);
    transaction.check("bank", "js-set", { value: "3" });
  };
  await assert.rejects(client.transact(interrupted), { code: "conflict", key: Buffer.from("js-set") });
  assert.deepEqual(runs, ["1", "2"]);
  assert.deepEqual((await client.get("bank", binary)).values, [binary]);
});

await test("a feed misses nothing when it is cut or resumed", async () => {
  const keys = Array.from({ length: 8 }, (_, k) => `key${k}`);
  await client.putMany("js-feed", [...keys, "other"].map((key) => ({ key, value: "1" })));
  await plan("GET:cut GET:full");
  const feed = await proxied.changes("js-feed", { prefix: "key", since: "0" });
  assert.equal((await nextOf(feed)).kind, "listing");
  const listed = new Set();
  for await (const { kind, key } of feed) {
    if (kind === "listed") break;
    if (key) listed.add(String(key));
  }
  assert.deepEqual([[...listed].sort(), (await plan()).length], [keys, 3]);
  await client.delete("js-feed", "key3");
  for await (const { key, entry } of await client.changes("js-feed", { prefix: "key", since: feed.position })) {
    if (String(key) === "key3" && entry.values.length === 0) break;
  }
  await assert.rejects(client.changes("js-feed", { since: "nonsense" }), { code: "invalid-argument" });
});

await test("a feed keeps a change whose value could not be read, and shows a collection as a read does", async () => {
  const feed = await new Client(proxy, { timeoutMs: 2000, attemptTimeoutMs: 30_000 }).changes("js-large");
  await plan("GET:hang");
  await client.put("js-large", "key", LARGE);
  await assert.rejects(feed.next(), { code: "unavailable" });
  assert.ok((await nextOf(feed)).entry.values[0].equals(LARGE));
  // The event for a large value arrives, and the key changes before the client reads it.
  const witness = await client.changes("js-large");
  await client.update("js-large", "key", () => LARGE.subarray(1));
  await witness.next();
  await client.update("js-large", "key", () => "newer");
  while (String((await nextOf(feed)).entry.values) !== "newer");
  feed.close();

  const hashes = await client.changes("bank", { key: "js-hash" });
  await client.transact((transaction) => transaction.command("bank", "js-hash", "HSET", "é", "1"));
  const [{ entry }, expected] = [await nextOf(hashes), await client.get("bank", "js-hash")];
  assert.deepEqual([entry.type, entry.values], ["hash", expected.values]);
  hashes.close();
});

client.close();
