// Queues that let a few callers through at a time, in the order of arrival.
"use strict";

const TIMER_MAX_MS = 2 ** 31 - 1;

class Turns {
  #width;
  #patienceMs;
  #queues = new Map();

  // A caller goes ahead out of turn if no turn of its queue has ended without an error for `patienceMs`.
  constructor(width = 1, patienceMs = Infinity) {
    this.#width = width;
    this.#patienceMs = patienceMs;
  }

  async take(task, name = "") {
    if (!this.#queues.has(name)) this.#queues.set(name, { running: 0, waiting: new Set(), movedAt: -Infinity });
    const queue = this.#queues.get(name);
    if (queue.running < this.#width) queue.running++;
    else await this.#wait(queue);
    try {
      const result = await task();
      queue.movedAt = performance.now();
      return result;
    } finally {
      const [start] = queue.waiting;
      if (--queue.running < this.#width) start?.();
      if (queue.running === 0) this.#queues.delete(name);
    }
  }

  #wait(queue) {
    const began = performance.now();
    const { promise, resolve } = Promise.withResolvers();
    let timer;
    const start = () => {
      clearTimeout(timer);
      queue.waiting.delete(start);
      queue.running++;
      resolve();
    };
    const watch = () => {
      const leftMs = Math.max(began, queue.movedAt) + this.#patienceMs - performance.now();
      if (leftMs <= 0) start();
      else if (leftMs < Infinity) timer = setTimeout(watch, Math.min(leftMs, TIMER_MAX_MS));
    };
    queue.waiting.add(start);
    watch();
    return promise;
  }
}

module.exports = { TIMER_MAX_MS, Turns };
