// Numbers a client's writes for the header X-Eddy-Request-Id, by which nodes recognise a write that is repeated.
"use strict";

const { randomBytes } = require("node:crypto");

class WriteIds {
  #name = randomBytes(12).toString("hex");
  #last = 0;
  #open = new Set(); // in ascending order

  // The write may be sent until `send` has ended. Later ids then let the nodes forget it.
  async withNext(send) {
    const number = ++this.#last;
    const [done] = this.#open.add(number);
    try {
      return await send(`${this.#name}; seq=${number}; done=${done}`);
    } finally {
      this.#open.delete(number);
    }
  }
}

module.exports = { WriteIds };
