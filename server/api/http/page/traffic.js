// ---- Request counts and latencies of the last hour, per node. The history comes from the nodes
// (requests.history) and is then extended from the totals in each cluster.status.

const kOperations = ['get', 'put', 'delete'];
const kIntervalMs = 10000;
const kRetentionMs = 3600000;

// By node name. An interval is {from, to, get, put, delete}, and each operation is {latencies, failed},
// where `latencies` maps the upper bound of a histogram bucket in microseconds to a count.
const intervalsOf = new Map();
const lastTotalsOf = new Map();

const sum = (numbers) => numbers.reduce((all, each) => all + each, 0);
const noRequests = () => ({latencies: new Map(), failed: 0});
const requestCount = (counts) => sum([...counts.latencies.values()]) + counts.failed;
const byOperation = (make) => Object.fromEntries(kOperations.map((operation) => [operation, make(operation)]));

function addCounts(target, counts, factor = 1) {
  for (const [below, many] of counts.latencies) target.latencies.set(below, (target.latencies.get(below) ?? 0) + many * factor);
  target.failed += counts.failed * factor;
  return target;
}

function appendInterval(name, interval) {
  const intervals = (intervalsOf.get(name) ?? []).filter((each) => interval.to - each.to < kRetentionMs);
  const last = intervals.at(-1);
  if (last?.to === interval.from && interval.to - last.from <= kIntervalMs) {
    for (const operation of kOperations) addCounts(last[operation], interval[operation]);
    last.to = interval.to;
  } else {
    intervals.push(interval);
  }
  intervalsOf.set(name, intervals);
}

function noteRequests(at, nodes) {
  for (const {name, requests} of nodes) {
    const before = lastTotalsOf.get(name);
    lastTotalsOf.delete(name);
    if (!requests) continue;
    const totals = byOperation((operation) =>
      ({latencies: new Map(requests[operation].took_below_us), failed: sum(Object.values(requests[operation].not_ok))}));
    lastTotalsOf.set(name, {at, totals});
    if (!before) continue;
    const added = byOperation((operation) => addCounts(addCounts(noRequests(), totals[operation]), before.totals[operation], -1));
    const restarted = Object.values(added).some((counts) => counts.failed < 0 || [...counts.latencies.values()].some((many) => many < 0));
    if (!restarted) appendInterval(name, {from: before.at, to: at, ...added});
  }
}

function noteHistory(name, at, history) {
  const intervals = history.intervals.map((each) => ({from: at - each.from_ms_ago, to: at - each.to_ms_ago,
    ...byOperation((operation) => ({latencies: new Map(each[operation]?.took_below_us), failed: each[operation]?.failed ?? 0}))}));
  if (intervals.length === 0) return;
  // A restarted node has lost its history, but the console may still have it.
  const older = (intervalsOf.get(name) ?? []).filter((each) => each.to <= intervals[0].from);
  intervalsOf.set(name, [...older, ...intervals]);
  lastTotalsOf.delete(name);  // or the requests since those totals would be counted twice
}

// Adds up the requests between two times; an interval that is partly inside counts in proportion.
// Returns null if no node has data for that time. Rates are per second.
function requestsBetween(from, to, operations, names = [...intervalsOf.keys()]) {
  const all = {...noRequests(), rate: 0, failureRate: 0};
  let known = false;
  for (const name of names) {
    const counts = noRequests();
    let coveredMs = 0;
    for (const interval of intervalsOf.get(name) ?? []) {
      const overlapMs = Math.min(to, interval.to) - Math.max(from, interval.from);
      if (overlapMs <= 0) continue;
      coveredMs += overlapMs;
      for (const operation of operations) addCounts(counts, interval[operation], overlapMs / (interval.to - interval.from));
    }
    if (coveredMs === 0) continue;
    known = true;
    addCounts(all, counts);
    all.rate += (1000 * requestCount(counts)) / coveredMs;
    all.failureRate += (1000 * counts.failed) / coveredMs;
  }
  return known ? all : null;
}
const lately = (seconds, operations, names) => requestsBetween(seen.at - seconds * 1000, Infinity, operations, names);
const perSecond = (seconds, operations, names) => lately(seconds, operations, names)?.rate ?? null;

// In microseconds, interpolated within a histogram bucket; null without successful requests.
function quantile(counts, part) {
  const sorted = [...(counts?.latencies ?? [])].filter(([, many]) => many > 0).sort((a, b) => a[0] - b[0]);
  let left = part * sum(sorted.map(([, many]) => many));
  for (const [below, many] of sorted) {
    const width = Math.max(8, 2 ** Math.floor(Math.log2(below - 1)) / 4);
    if (left <= many) return below - width + (width * left) / many;
    left -= many;
  }
  return null;
}

async function loadHistory() {
  const answers = await callEachNode('requests.history');
  for (const {node, at, answer} of answers.received) {
    noteHistory(node, at, answer);
    noteResourceHistory(node, at, answer);
  }
  patch($('history-note'), answers.refusal ?
    [h('p', {class: 'quiet'}, 'The charts start when you opened the console, because the history could not be read.'), whyNot(answers.refusal)] :
    missingNodes(answers));
  showAll();
  showTraffic();
}
