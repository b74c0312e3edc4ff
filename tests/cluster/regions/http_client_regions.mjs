// JavaScript clients for http_clients_regions_test.py: node http_client_regions.mjs NODES
// Each line of input is [client name, options for a new client, key] in JSON. It writes the key, and prints "ok" or the error's code.
import { createInterface } from "node:readline";
import { setImmediate } from "node:timers/promises";
import { Client } from "../../../client/javascript/index.js";

const clients = new Map();

async function put(name, options, key) {
  if (!clients.has(name)) clients.set(name, new Client(process.argv[2], { timeoutMs: 60_000, ...options }));
  await clients.get(name).put("default", key, "value");
  return "ok";
}

for await (const line of createInterface({ input: process.stdin })) {
  // Lets Node.js discard the idle connections to a node that has just been killed. A write on one has an unknown outcome.
  await setImmediate();
  await setImmediate();
  console.log(await put(...JSON.parse(line)).catch((error) => error.code ?? error.message));
}
