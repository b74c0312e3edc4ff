// The content type and the metadata of a value, to and from HTTP headers, which Node.js reads and writes as Latin-1.
"use strict";

const { EddyError } = require("./errors.js");

const PREFIX = "x-eddy-meta-";

const isMetadataHeader = (name) => name === "content-type" || name.startsWith(PREFIX);

function metadataToHeaders({ contentType, metadata }) {
  const texts = Object.entries(metadata ?? {}).map(([name, text]) => [PREFIX + name.toLowerCase(), text]);
  if (contentType) texts.push(["content-type", contentType]);
  const headers = {};
  for (const [name, text] of texts) {
    if (!/^[a-z0-9!#$%&'*+.^_`|~-]+$/.test(name) || /[^ -~\u0080-\uffff]/.test(text)) {
      throw new EddyError("invalid-argument",
        `${JSON.stringify(name)}: names in metadata have letters, digits and '-', and values have no control characters`);
    }
    headers[name] = Buffer.from(text).toString("latin1");
  }
  return headers;
}

// The fields of a sibling, of those that the value has.
function metadataFromHeaders(headers) {
  const decode = (text) => Buffer.from(text, "latin1").toString();
  const entries = Object.entries(headers).filter(([name]) => name.startsWith(PREFIX));
  const fields = {};
  if (headers["x-eddy-typed"]) fields.contentType = decode(headers["content-type"]);
  if (entries.length > 0) fields.metadata = Object.fromEntries(entries.map(([name, text]) => [name.slice(PREFIX.length), decode(text)]));
  return fields;
}

module.exports = { isMetadataHeader, metadataFromHeaders, metadataToHeaders };
