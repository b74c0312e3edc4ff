// How the JavaScript client chooses a region, without a network or a clock. Run by http_region_choice_test.py.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Client } from "../../client/javascript/index.js";
import { RegionChoice } from "../../client/javascript/lib/region_choice.js";
import { reportFromMetrics } from "../../client/javascript/lib/region_report.js";

const REGIONS = ["eu", "us", "ap"];
const LISTED = ["eu", "us", "eu", "ap"];
const [EU, US, AP] = [[2, 0], [1], [3]];

const report = (region, lagsMs = {}, ready = true) => ({ ready, regions: REGIONS, region, lagsMs: new Map(Object.entries(lagsMs)) });
const withoutRegions = (ready) => ({ ...report(undefined, {}, ready), regions: [] });

function started(named = [], down = []) {
  const choice = new RegionChoice([3, 2, 1, 0], named);
  for (const node of choice.start(0)) {
    if (down.includes(node)) choice.noteFailedProbe(node, 0, 0);
    else choice.noteReport(node, report(LISTED[node]), 0);
  }
  choice.nodes(0);
  return choice;
}

function fail(choice, nodes, ...times) {
  for (const now of times) for (const node of nodes) choice.noteSilence(node, now, now);
}

test("uses the region of the first node unless regions are named", () => {
  assert.deepEqual(started().nodes(0), EU);
  assert.deepEqual(started(["gone", "ap"]).nodes(0), AP);
  assert.deepEqual(started().takeProbes(100_000), []);
});

test("moves on after two seconds of silence, and starts over after the last region", () => {
  const choice = started();
  for (const [began, silent, following] of [[10_000, EU, US], [20_000, US, AP], [30_000, AP, EU]]) {
    fail(choice, silent, began, began + 1999);
    assert.deepEqual(choice.nodes(began + 1999), silent);
    fail(choice, silent, began + 2000);
    assert.deepEqual(choice.nodes(began + 2000), following);
  }
});

test("an answer restarts the two seconds unless it is from another region", () => {
  const choice = started();
  fail(choice, EU, 10_000);
  choice.noteAnswer(0, 11_000);
  for (const node of EU) choice.noteSilence(node, 10_000, 12_500);
  assert.deepEqual(choice.nodes(12_500), EU);
  choice.noteAnswer(1, 12_500);
  fail(choice, EU, 13_000);
  assert.deepEqual(choice.nodes(13_000), US);
});

test("one hung node makes it probe the region, and not leave it", () => {
  const choice = started();
  choice.noteSilence(0, 10_000, 15_000);
  assert.deepEqual([choice.nodes(15_000), choice.takeProbes(15_000)], [EU, EU]);
});

test("a probe keeps it in the region only if the node is ready", () => {
  for (const [answer, expected] of [[report("eu"), EU], [withoutRegions(false), US]]) {
    const choice = started();
    fail(choice, EU, 10_000);
    choice.noteReport(0, answer, 11_000);
    fail(choice, EU, 12_000);
    assert.deepEqual(choice.nodes(12_000), expected);
  }
});

test("an old failure of another node does not count", () => {
  const choice = started();
  fail(choice, EU, 10_000);
  fail(choice, [0], 1_000_000);
  assert.deepEqual(choice.nodes(1_000_000), EU);
});

test("returns only to a preferred region that is ready and has caught up", () => {
  const choice = started();
  fail(choice, EU, 10_000, 12_000);
  for (const [node, ready, lagsMs] of [[0, true, { ap: 0 }], [0, true, { us: 1001 }], [0, false, { us: 0 }], [3, true, { us: 0 }]]) {
    choice.noteReport(node, report(LISTED[node], lagsMs, ready), 13_000);
    assert.deepEqual(choice.nodes(13_000), US);
  }
  choice.noteReport(0, report("eu", { us: 1000 }), 14_000);
  assert.deepEqual([choice.nodes(14_000), choice.takeProbes(100_000)], [EU, []]);
});

test("probes a preferred node once a second, one probe at a time", () => {
  const choice = started();
  fail(choice, EU, 10_000, 12_000);
  assert.deepEqual(choice.takeProbes(12_000), EU);
  choice.noteFailedProbe(0, 12_000, 13_000);
  assert.deepEqual([13_999, 14_000, 22_000].map((now) => choice.takeProbes(now)), [[], [0], []]);
});

test("a new client waits two seconds for its own region, and finds it later", () => {
  assert.deepEqual(started(["eu"], [0]).nodes(0), [2]);
  for (const named of [[], ["eu"]]) {
    const choice = started(named, EU);
    assert.deepEqual([choice.nodes(1999), choice.nodes(2000), choice.takeProbes(2000)], [[], US, EU]);
    choice.noteReport(0, report("eu", { us: 0 }), 3000);
    assert.deepEqual(choice.nodes(3000), [0]);
  }
});

test("nodes share a region only if that is known", () => {
  const choice = started([], [1, 3]);
  assert.deepEqual([[0, 2], [1, 1], [0, 1], [1, 3]].map((pair) => choice.shareRegion(...pair)), [true, true, false, false]);
  assert.ok(!started().shareRegion(0, 1));
});

test("an arbiter is never used", () => {
  const choice = new RegionChoice([0, 1]);
  choice.noteReport(0, report(undefined), 0);
  choice.noteReport(1, report("us"), 0);
  assert.deepEqual([choice.nodes(0), choice.takeProbes(100_000)], [[1], []]);
});

test("with one region or hidden metrics it uses all nodes, and probes no more", () => {
  for (const answer of [withoutRegions(true), undefined]) {
    const choice = new RegionChoice([1, 0], ["eu"]);
    choice.noteReport(0, withoutRegions(false), 0);
    assert.ok(!choice.hasOneRegion);
    choice.noteReport(0, answer, 1000);
    assert.deepEqual([choice.nodes(1000), choice.takeProbes(100_000), choice.shareRegion(0, 1)], [[1, 0], [], true]);
  }
});

test("a report has the region of the outbox, and the lags towards it", () => {
  const text = 'eddy_ready 1\neddy_region_lag_seconds{from="eu",to="us"} 0.25\neddy_region_lag_seconds{from="us",to="eu"} 3\n' +
    'eddy_region_lag_known{from="ap",to="us"} 0\neddy_outbox_bytes{from="us",to="eu"} 0\n';
  assert.deepEqual(reportFromMetrics(text), report("us", { eu: 250 }));
  assert.deepEqual(reportFromMetrics("eddy_ready 0\n"), withoutRegions(false));
  assert.equal(reportFromMetrics("forbidden"), undefined);
});

test("bad regions are refused", () => {
  for (const regions of [7, new Set(["eu"]), [7], [], "eu,", ["eu", "eu"]]) {
    assert.throws(() => new Client("localhost", { regions }), { name: "TypeError", message: /regions must be a list/ });
  }
});
