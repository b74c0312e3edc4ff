"use strict";

const NO_PRIMARY = "x-eddy-no-primary"; // a header

class EddyError extends Error {
  constructor(code, message) {
    super(message);
    this.name = "EddyError";
    this.code = code;
  }
}

class BatchError extends EddyError {
  constructor(results) {
    const errors = results.filter((result) => result instanceof EddyError);
    const worst = errors.find(({ code }) => code === "unknown-outcome") ?? errors.find(({ code }) => code !== "skipped");
    super(worst.code, `${errors.length} of ${results.length} keys failed or were skipped; ${worst.message}`);
    this.name = "BatchError";
    this.results = results;
  }
}

const conflict = (message, details) => Object.assign(new EddyError("conflict", message), details);
const lateError = () => Object.assign(new Error("no response in time"), { isLate: true });

function errorOf({ status, body }) {
  try {
    const { code, text } = JSON.parse(body.toString()).error;
    return new EddyError(code, text);
  } catch {
    return new EddyError(`http-${status}`, body.toString().trim());
  }
}

module.exports = { BatchError, EddyError, NO_PRIMARY, conflict, errorOf, lateError };
