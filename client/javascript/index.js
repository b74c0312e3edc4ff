// A client for the Eddy key-value store over HTTP. index.d.ts states the contract of each method.
"use strict";

const { Client } = require("./lib/client.js");
const { BatchError, EddyError } = require("./lib/errors.js");
const { DELETE } = require("./lib/keys.js");

module.exports = { BatchError, Client, DELETE, EddyError };
