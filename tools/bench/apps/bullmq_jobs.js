// The BullMQ workload of bench_apps.py, which describes the arguments and the lines on stdin and stdout.
"use strict";
const readline = require("node:readline");
const { Queue, Worker } = require("bullmq");
const Redis = require("ioredis");

const [role, host, port, step, replicas] = process.argv.slice(2);
const connection = { host, port: Number(port), maxRetriesPerRequest: null };

function stop(error) {
  console.error(error);
  process.exit(1);
}

function work() {
  let done = 0;
  const worker = new Worker("bench", async () => {}, { connection, concurrency: 10, removeOnComplete: { count: 1000 } });
  worker.on("error", stop);
  worker.on("completed", () => {
    if (++done % Number(step) === 0) console.log("done");
  });
}

function produce() {
  const client = new Redis(connection);
  const queue = new Queue("bench", { connection: client });
  let [owed, running, number] = [0, 0, 0];
  async function enqueue() {
    for (running++; owed > 0;) {
      owed--;
      await queue.add("job", { number: number++ });
      if (replicas !== "0") await client.wait(replicas, 0);
    }
    running--;
  }
  readline.createInterface({ input: process.stdin }).on("line", () => {
    owed += Number(step);
    for (let idle = 4 - running; idle > 0; idle--) enqueue().catch(stop);
  });
}

if (role === "work") work();
else produce();
