// A client for the Eddy key-value store over HTTP. index.d.ts states the contract of each method.
"use strict";

const { Client } = require("./lib/client.js");
const { BatchError, EddyError } = require("./lib/errors.js");

module.exports = { BatchError, Client, EddyError };
