"use strict";

// Wraps an asynchronous function so that each call starts after the previous one has ended.
function serial(task) {
  let last = Promise.resolve();
  return (...args) => {
    const result = last.then(() => task(...args));
    last = result.catch(() => {});
    return result;
  };
}

module.exports = { serial };
