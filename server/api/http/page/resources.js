// ---- CPU, memory and disk of the last hour, per node. The history comes from the nodes
// (requests.history) and is then extended from each cluster.status.

// By node name. A sample is {from, to, cpu, memory, disk}: percent of one core, bytes, and percent free.
const samplesOf = new Map();
const lastUsageOf = new Map();

const cpuPercent = (processorUs, elapsedMs) => processorUs / (10 * elapsedMs);

function noteResourceHistory(name, at, history) {
  const samples = history.intervals.filter((each) => each.processor_us !== undefined).map((each) => ({
    from: at - each.from_ms_ago, to: at - each.to_ms_ago, cpu: cpuPercent(each.processor_us, each.from_ms_ago - each.to_ms_ago),
    memory: each.resident_bytes, disk: each.disk_free_percent ?? null}));
  if (samples.length === 0) return;
  const own = samplesOf.get(name) ?? [];
  samplesOf.set(name, [...own.filter((each) => each.to <= samples[0].from), ...samples, ...own.filter((each) => each.to > samples.at(-1).to)]);
}

function noteResources(at, nodes) {
  for (const node of nodes) {
    const before = lastUsageOf.get(node.name);
    // The usage is absent while the node is down or runs an older version, and falls when it restarts.
    const usage = node.processor_us ?? null;
    if (usage === null) lastUsageOf.delete(node.name);
    else if (!before || usage < before.usage) lastUsageOf.set(node.name, {at, usage});
    else if (at - before.at >= kIntervalMs / 4) {
      lastUsageOf.set(node.name, {at, usage});
      samplesOf.set(node.name, [...(samplesOf.get(node.name) ?? []).filter((each) => at - each.to < kRetentionMs), {
        from: before.at, to: at, cpu: cpuPercent(usage - before.usage, at - before.at), memory: node.resident_bytes,
        disk: node.disk ? node.counters.now_disk_free_percent : null}]);
    }
  }
}

const mean = (numbers) => sum(numbers) / numbers.length;

// Each chart has the average of the nodes, and the node that is worst off at each time.
function resourceCharts(axis, stepMs, names = [...samplesOf.keys()]) {
  const steps = axis.times.map((time) => names.map((name) =>
    (samplesOf.get(name) ?? []).filter((each) => each.from < time && each.to > time - stepMs)));
  const lines = (figure, worstName, worst) => {
    const byNode = steps.map((step) => step.map((samples) => samples.map((each) => each[figure]).filter((value) => value !== null))
      .filter((values) => values.length > 0).map(mean));
    const line = (name, kind, merge) => ({name, kind, values: byNode.map((values) => (values.length > 0 ? merge(values) : null))});
    return names.length === 1 ? [line(names[0], 'a', mean)] : [line('average', 'a', mean), line(worstName, 'b', (values) => worst(...values))];
  };
  const percent = (value) => (value === null ? '–' : `${value.toFixed(value < 10 ? 1 : 0)} %`);
  return [
    chart('CPU, of one core', axis, lines('cpu', 'busiest node', Math.max), percent),
    chart('Memory', axis, lines('memory', 'largest node', Math.max), bytes, 1024 ** 2),
    chart('Disk free', axis, lines('disk', 'fullest node', Math.min), percent)];
}
