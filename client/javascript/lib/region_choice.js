// Which of the listed nodes a client uses: those of the first region in its order that answers. It returns to an earlier region
// when that has caught up, as libeddy does (client/region_choice.h).
//
// Pure: a node is its index in the client's list, and the time is a value, in milliseconds.
/* eslint-disable no-dupe-class-members */ // Debian 12's ESLint takes all private methods for one.
"use strict";

const PATIENCE_MS = 2_000;
const RETURN_LAG_MAX_MS = 1_000;
const PROBE_PERIOD_MS = 1_000;

class RegionChoice {
  hasOneRegion;
  regions = []; // of the cluster; empty until a node has reported them
  current;
  #spread;
  #named;
  #regionOf = new Map(); // of the nodes that have reported; undefined for an arbiter
  #probeAt;
  #startedAt = -Infinity;
  #answeredAt = -Infinity; // when the current region last answered, or became current
  #silentSince;
  #givenUp = new Set(); // nodes that have failed after the region had been silent for PATIENCE_MS

  // `spread` has all nodes, in the order to try them within a region. The regions in `named` come before the others.
  constructor(spread, named = []) {
    this.#spread = spread;
    this.#named = named;
    this.#probeAt = spread.map(() => -Infinity);
    this.hasOneRegion = spread.length === 1;
  }

  // The nodes that a new client probes before its first request.
  start(now) {
    this.#startedAt = now;
    return [...this.#spread];
  }

  // The nodes to try, in order. Empty while a new client waits for its own region.
  nodes(now) {
    if (this.hasOneRegion) return this.#spread;
    const order = this.#order();
    if (order.length === 0) return [...this.#spread.keys()];
    if (!order.includes(this.current)) {
      if (this.#missesOwnRegion() && now < this.#startedAt + PATIENCE_MS) return [];
      this.#moveTo(order[0], now);
    }
    return this.#nodesIn(this.current);
  }

  // Whether the two nodes are known to be in the same region.
  shareRegion(first, second) {
    return this.hasOneRegion || first === second || this.#nodesIn(this.#regionOf.get(first)).includes(second);
  }

  // The nodes to probe now: those of unknown or preferred regions, and of the current one while that is silent.
  takeProbes(now) {
    if (this.hasOneRegion) return [];
    const wanted = [...this.#preferred(), ...(this.#silentSince === undefined ? [] : [this.current])];
    const isWanted = (node) => !this.#regionOf.has(node) || wanted.includes(this.#regionOf.get(node));
    const due = this.#spread.filter((node) => this.#probeAt[node] <= now && isWanted(node));
    for (const node of due) this.#probeAt[node] = Infinity;
    return due;
  }

  // The node has answered a probe. region_report.js describes the report; undefined stands for a proxy that hides it.
  noteReport(node, report, now) {
    this.#probeAt[node] = now + PROBE_PERIOD_MS;
    if (report === undefined) {
      this.hasOneRegion ||= this.regions.length === 0;
    } else if (report.regions.length === 0) {
      // A node that is not ready may not know the cluster yet.
      this.hasOneRegion ||= report.ready;
    } else {
      this.regions = report.regions;
      this.#regionOf.set(node, report.region);
      // A region that has been removed sends no more writes to wait for.
      const lagMs = report.regions.includes(this.current) ? report.lagsMs.get(this.current) ?? Infinity : 0;
      if (report.ready && this.#preferred().includes(report.region) && lagMs <= RETURN_LAG_MAX_MS) this.#moveTo(report.region, now);
    }
    if (report?.ready ?? true) this.noteAnswer(node, now);
  }

  noteFailedProbe(node, began, now) {
    this.#probeAt[node] = now + PROBE_PERIOD_MS;
    this.noteSilence(node, began, now);
  }

  noteAnswer(node, now) {
    if (this.#isCurrent(node)) this.#moveTo(this.current, now);
  }

  // An attempt got no answer. Every node of the region must fail, so that one hung node does not move the client.
  noteSilence(node, began, now) {
    if (!this.#isCurrent(node)) return;
    this.#silentSince ??= Math.max(began, this.#answeredAt);
    if (now < this.#silentSince + PATIENCE_MS) return;
    this.#givenUp.add(node);
    if (!this.#nodesIn(this.current).every((each) => this.#givenUp.has(each))) return;
    const order = this.#order();
    this.#moveTo(order[(order.indexOf(this.current) + 1) % order.length], now);
  }

  #moveTo(region, now) {
    this.current = region;
    this.#answeredAt = now;
    this.#silentSince = undefined;
    this.#givenUp.clear();
  }

  #isCurrent(node) {
    return this.current !== undefined && this.#regionOf.get(node) === this.current;
  }

  #nodesIn(region) {
    return this.#spread.filter((node) => region !== undefined && this.#regionOf.get(node) === region);
  }

  // The regions in which a listed node is known to be, the most preferred first.
  #order() {
    const listed = [...this.#spread.keys()].map((node) => this.#regionOf.get(node));
    return [...new Set([...this.#named, ...listed])].filter((region) => region !== undefined && listed.includes(region));
  }

  #preferred() {
    const order = this.#order();
    return order.slice(0, Math.max(0, order.indexOf(this.current)));
  }

  // Whether the client's own region may be one from which no node has reported.
  #missesOwnRegion() {
    const order = this.#order();
    const unheard = this.regions.filter((region) => !order.includes(region));
    const own = this.#named.find((region) => this.regions.includes(region));
    if (own !== undefined) return unheard.includes(own) && this.#regionOf.size < this.#spread.length;
    return unheard.length > 0 && !this.#regionOf.has(0);
  }
}

module.exports = { PATIENCE_MS, RegionChoice };
