// Reads a node's region and lag from its metrics, which need no login and which the node serves without asking its peers.
//
// /readyz?lag= would not do: it names no region, and fails for as long as any third region is down.
"use strict";

const REPORT_PATH = "/metrics";

const READY = /^eddy_ready (\d)$/m;
const LINK = /^eddy_(region_lag_known|region_lag_seconds|outbox_bytes)\{from="(.*)",to="(.*)"\} ([\d.]+)$/gm;

// Undefined if the text is not a node's metrics. Otherwise:
//   ready    whether the node serves requests
//   regions  all that store data; empty in a cluster with one region
//   region   the node's own, if that stores data
//   lagsMs   a Map from other regions to the lag from there to the node's, where known
function reportFromMetrics(text) {
  const ready = READY.exec(text);
  if (!ready) return undefined;
  const links = [...text.matchAll(LINK)].map(([, metric, from, to, value]) => ({ metric, from, to, value }));
  // A node has an outbox only for the links from its own region.
  const region = links.find(({ metric }) => metric === "outbox_bytes")?.from;
  const lags = links.filter(({ metric, to }) => metric === "region_lag_seconds" && to === region);
  return {
    ready: ready[1] === "1",
    regions: [...new Set(links.flatMap(({ from, to }) => [from, to]))],
    region,
    lagsMs: new Map(lags.map(({ from, value }) => [from, 1000 * Number(value)])),
  };
}

module.exports = { REPORT_PATH, reportFromMetrics };
