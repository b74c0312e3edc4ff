// ---- Hot keys and the slow log, merged from all nodes as by `eddyctl top --keys` and `eddyctl slow`

const kActivityRowsMax = 10;

// The nodes keep only the beginning of a long key, which cannot be looked up.
function sampledKey(entry) {
  const [bucket, key] = [bytesIn(entry, 'bucket'), bytesIn(entry, 'key')];
  if (key === '') return '–';
  if (entry.table) return h('code', {}, entry.item ? visible(entry.item) : `${readable(key)}…`);
  const name = nameOfStoredKey(bucket, key);
  if (!name || !(entry.key_bytes > key.length)) return storedKeyLink(bucket, key);
  return h('code', {}, `${readable(name.key)}${name.sort ? ` row ${readable(name.sort)}` : ''}… (${bytes(entry.key_bytes)})`);
}

// Calls `name` on every node and shows `build(received)`, or why that is not possible.
async function showMerged(place, name, build) {
  const answers = await callEachNode(name);
  if (answers.refusal) return patch(place, whyNot(answers.refusal));
  render(place, [answers.received.map((each) => each.answer), answers.missing], () =>
    [answers.received.length > 0 && build(answers.received), missingNodes(answers)]);
}

function hotKeysTable(received) {
  const loads = new Map();
  let total = 0;
  for (const {answer} of received) {
    const seconds = Math.max(1, answer.seconds);
    total += answer.requests / seconds;
    for (const entry of answer.keys) {
      const id = JSON.stringify([entry.bucket_base64, entry.key_base64, entry.key_bytes]);
      const {reads = 0, writes = 0, size = 0} = loads.get(id) ?? {};
      loads.set(id, {entry, reads: reads + entry.reads / seconds, writes: writes + entry.writes / seconds, size: Math.max(size, entry.bytes)});
    }
  }
  if (loads.size === 0) return h('p', {}, 'No requests in the last minute.');
  const hottest = [...loads.values()].sort((a, b) => b.reads + b.writes - a.reads - a.writes).slice(0, kActivityRowsMax);
  return table([['Key', 'name'], ['Bucket'], ['Share', 'n'], ['Reads/s', 'n'], ['Writes/s', 'n'], ['Size', 'n']],
    hottest.map(({entry, reads, writes, size}) => [sampledKey(entry), entry.table ?? readable(bytesIn(entry, 'bucket')),
      `${((100 * (reads + writes)) / total).toFixed(1)} %`, rate(reads), rate(writes), bytes(size)]));
}

// The parts that took at least 5 % of the request's time, longest first.
function timeBreakdown(entry) {
  const awaitedUs = entry.awaited ? entry.awaited_us : 0;
  const parts = [
    ['queued', entry.queued_us],
    [entry.awaited === entry.node ? 'local storage' : `waiting for ${entry.awaited}`, awaitedUs],
    [entry.awaited ? 'other' : 'waiting for replicas', entry.us - entry.queued_us - awaitedUs]];
  return parts.filter(([, us]) => us > 0 && us >= entry.us / 20).sort((a, b) => b[1] - a[1]).map(([name, us]) => `${name} ${took(us)}`).join(', ');
}

function slowLogTable(received) {
  const entries = received.flatMap(({node, answer}) => answer.operations.map((entry) => ({...entry, node})));
  if (entries.length === 0) {
    const thresholds = received.map(({answer}) => answer.slower_than_us).filter((us) => us >= 0);
    return h('p', {}, thresholds.length ? `No recent request took ${took(Math.max(...thresholds))} or longer.` :
      'The slow log is off, because slowlog-log-slower-than is negative.');
  }
  const slowest = entries.sort((a, b) => b.us - a.us).slice(0, kActivityRowsMax);
  return [
    table([['Duration', 'n'], ['Key', 'name'], ['Bucket'], ['Command'], ['Size', 'n'], ['Node'], ['API'], ['Time', 'whole'], ['Time spent', 'name']],
      slowest.map((entry) => [took(entry.us), sampledKey(entry), entry.table ?? readable(bytesIn(entry, 'bucket')),
        [entry.command, entry.ending !== 'ok' && h('span', {class: 'wrong'}, ` ${entry.ending}`)],
        bytes(entry.bytes), entry.node, entry.door, moment(entry.at_ms), timeBreakdown(entry)])),
    entries.length > slowest.length && h('p', {class: 'quiet'}, `The ${slowest.length} slowest of ${count(entries.length)} entries. `,
      command(`eddyctl slow --count ${entries.length}`))];
}

const loadHotKeys = () => showMerged($('hot-keys'), 'keys.top', hotKeysTable);
const loadSlowLog = () => showMerged($('slow-log'), 'slow.show', slowLogTable);

// ---- Elections and DynamoDB requests, from the metrics of the node that serves the page

async function loadNodeCounts() {
  const reply = await exchange('/metrics', {}, 5000).catch(() => null);
  if (!reply?.ok) return;
  const metrics = reply.text;
  const elections = Number(metrics.match(/^eddy_log_elections_total (\d+)/m)?.[1] ?? 0);
  const rows = [...metrics.matchAll(/^eddy_dynamodb_requests_total\{operation="(\w+)",outcome="(\w+)"\} ([1-9]\d*)/gm)]
    .map(([, operation, outcome, requests]) => [operation, outcome.replace('_', ' '), count(Number(requests))]);
  say($('elections'), elections > 0 ? `This node has started ${plural(elections, 'leader election')} for databases with a log.` : '');
  // The console itself lists the tables.
  $('nodecounts').hidden = rows.every(([operation]) => operation === 'ListTables');
  render($('node-counts'), rows, () => table([['Operation', 'name'], ['Outcome'], ['Requests', 'n']], rows));
}
