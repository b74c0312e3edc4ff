// ---- Charts of hints, read repair and anti-entropy. The nodes keep no history of these, so the charts
// begin when the console is opened.

const kRepairWindowMs = 300000;
const kRepairStepMs = 5000;
const kRepairCounters = {delivered: ['hints_delivered'], repaired: ['read_repairs'], copied: ['sync_pulled', 'sync_pushed']};

// A sample is {at, waiting} and, for each of kRepairCounters, what all nodes added since the sample before.
const repairs = {samples: [], totalsOf: new Map()};

function noteRepairs(at, nodes) {
  const sample = {at, waiting: links.rows.size > 0 ? sum(waitingHints().map((each) => each.count)) : null, delivered: 0, repaired: 0, copied: 0};
  for (const {name, counters} of nodes.filter((node) => node.counters)) {
    const before = repairs.totalsOf.get(name);
    const totals = {};
    for (const [figure, names] of Object.entries(kRepairCounters)) {
      totals[figure] = sum(names.map((counter) => counters[counter] ?? 0));
      // A total that has fallen is that of a node that has restarted.
      if (before) sample[figure] += totals[figure] - (totals[figure] < before[figure] ? 0 : before[figure]);
    }
    repairs.totalsOf.set(name, totals);
  }
  repairs.samples = [...repairs.samples.filter((each) => at - each.at < kRepairWindowMs + kRepairStepMs), sample];
}

function repairCharts() {
  const to = Math.ceil(seen.at / kRepairStepMs) * kRepairStepMs;
  const times = Array.from({length: kRepairWindowMs / kRepairStepMs + 1}, (_, i) => to - kRepairWindowMs + i * kRepairStepMs);
  const axis = {from: times[0], to, tickMs: 60000, times};
  const steps = times.map((time) => repairs.samples.filter((each) => each.at > time - kRepairStepMs && each.at <= time));
  const line = (name, kind, figure, merge = sum) => ({name, kind, values: steps.map((step) => {
    const values = step.map((each) => each[figure]).filter((value) => value !== null);
    return values.length > 0 ? merge(values) : null;
  })});
  const whole = (value) => (value === null ? '–' : rate(value));
  return [
    chart('Hints', axis, [line('waiting', 'c', 'waiting', (values) => Math.max(...values)), line('delivered', 'a', 'delivered')], whole),
    chart('Read repair', axis, [line('replicas updated', 'b', 'repaired')], whole),
    chart('Anti-entropy and transfers', axis, [line('records copied', 'a', 'copied')], whole)];
}
