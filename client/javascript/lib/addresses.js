// The addresses of nodes, as a program gives them: HOST, HOST:PORT, or an http or https URL, whose path is a proxy's prefix.
"use strict";

const PORTS = new Map([["http:", 80], ["https:", 443]]);

// Returns each node as HOST or HOST:PORT with its prefix, and the value of `tls` that the URLs imply.
function readAddresses(nodes, givenTls) {
  const schemes = new Set();
  const addresses = (Array.isArray(nodes) ? nodes : nodes.split(",")).map((node) => {
    const address = node.trim();
    if (!address.includes("/")) return address;
    if (!address.includes("://")) throw new TypeError(`"${address}" is not an address: give HOST, HOST:PORT or http://HOST:PORT/PREFIX`);
    if (address.includes("@")) throw new TypeError("an address cannot have a login: pass user and password");
    const url = new URL(address);
    if (!PORTS.has(url.protocol) || url.search || url.hash) {
      throw new TypeError(`"${address}" is not an address: give HOST, HOST:PORT or http://HOST:PORT`);
    }
    schemes.add(url.protocol);
    return `${url.hostname}:${url.port || PORTS.get(url.protocol)}${url.pathname.replace(/\/+$/, "")}`;
  });
  const tls = givenTls === undefined ? schemes.has("https:") : givenTls;
  if (schemes.has(tls ? "http:" : "https:")) {
    throw new TypeError("a client uses TLS for all nodes or for none: give only https:// addresses with tls, and only http:// without");
  }
  return { addresses, tls };
}

module.exports = { readAddresses };
