// The load of the JavaScript client. tools/bench/peers/libraries.py describes its arguments and its output.
"use strict";
const { randomBytes } = require("node:crypto");
const { Client } = require("../../../../client/javascript");

const VALUE_BYTES = 1000;
const [hosts, prefix, keys, seconds] = process.argv.slice(2);
const values = Array.from({ length: Number(keys) }, () => randomBytes(VALUE_BYTES));
const client = new Client(hosts.split(","));

async function repeat(request) {
  const began = performance.now();
  let requests = 0;
  do {
    await request(requests++);
  } while (performance.now() < began + Number(seconds) * 1000);
  console.log(String((requests * values.length * 1000) / (performance.now() - began)));
  return requests;
}

async function writeAndRead(pass) {
  const namesOf = (request) => values.map((_, k) => `${prefix}${pass}-${request}-${k}`);
  const written = await repeat((request) => {
    const writes = namesOf(request).map((key, k) => ({ key, value: values[k] }));
    return values.length === 1 ? client.put("values", writes[0].key, values[0]) : client.putMany("values", writes);
  });
  await repeat(async (request) => {
    const names = namesOf(request % written);
    const entries = values.length === 1 ? [await client.get("values", names[0])] : await client.getMany("values", names);
    if (!values.every((value, k) => value.equals(entries[k].values[0]))) {
      throw new Error("a read has returned other values than were written");
    }
  });
}

writeAndRead("warm").then(() => writeAndRead("measured")).then(() => client.close());
