// Tells a node's response from that of a proxy, which says nothing about a key or about the outcome of a write.
"use strict";

// Until the cluster `isUpgraded`, it may have nodes of version 0.6, whose responses are known only by their form.
function isFromNode({ status, headers, body = "" }, isUpgraded) {
  if (headers["x-eddy-reply"] !== undefined) return true;
  if (isUpgraded) return false;
  if ([204, 421, 426].includes(status) || Object.keys(headers).some((name) => name.startsWith("x-eddy-"))) return true;
  if (headers["content-type"] === "text/event-stream" || String(body).startsWith("too many clients")) return true;
  try {
    const shown = JSON.parse(body);
    return ["keys", "committed", "position"].some((name) => name in shown) || ["code", "text"].every((name) => name in shown.error);
  } catch {
    return false;
  }
}

function notANode({ status, body = "" }) {
  const text = String(body.slice(0, 200)).replace(/\s+/g, " ").trim();
  const error = new Error(`the response ${status} ${text && JSON.stringify(text) + " "}is not from a node`);
  return Object.assign(error, { advice: "does the proxy reach a node, and pass on /livez and all X-Eddy headers?" });
}

module.exports = { isFromNode, notANode };
