// ---- Buckets and their sizes. Counting reads every record once, each partition on one of its replicas.

const kSlots = 16384;
const kPartitionsPerScan = 256;
const kBucketRowsMax = 200;
// Above this many records in the cluster, counting starts only when the user asks for it.
const kAutomaticCountMax = 100000;

// `configured`: the buckets with their own settings. `count`: the latest count, finished or not.
const buckets = {configured: [], count: null};

function addUsage(usage, name, added) {
  const total = usage.get(name) ?? {keys: 0, bytes: 0, stored_bytes: 0, keys_with_siblings: 0};
  for (const field of Object.keys(total)) total[field] += added[field] ?? 0;
  usage.set(name, total);
}

// Adds to the count only at the end, so that another replica can take over after a failure.
async function countPartitions(run, node, partitions) {
  const width = kSlots / ring.partitions;
  const slots = partitions.map((partition) => [partition * width, (partition + 1) * width - 1]);
  const usage = new Map();
  const tables = [];
  let cursor;
  do {
    const page = await retried(() => ask('/admin/v1/buckets.page', {node, slots, cursor}));
    for (const each of page.buckets) addUsage(usage, bytesIn(each, 'bucket'), each);
    tables.push(...(page.tables ?? []));
    run.records += page.records;
    showCountProgress(run);
    cursor = page.cursor;
  } while (cursor && !run.stopped);
  if (cursor) return;
  for (const [name, added] of usage) addUsage(run.usage, name, added);
  for (const each of tables) addUsage(run.tables, bytesOf(each.parent), each);
  for (const partition of partitions) run.left.delete(partition);
}

// Gives each uncounted partition to its first healthy replica. Returns a map from node to partitions.
function assignPartitions(run) {
  const replicas = ring.owners.length / ring.partitions;
  const assigned = new Map();
  for (const partition of run.left) {
    const node = ring.owners.slice(partition * replicas, (partition + 1) * replicas).find((name) => !run.skipped.has(name));
    if (node === undefined) continue;
    if (!assigned.has(node)) assigned.set(node, []);
    if (assigned.get(node).length < kPartitionsPerScan) assigned.get(node).push(partition);
  }
  return assigned;
}

async function countBuckets() {
  const run = {running: true, stopped: false, refusal: null, records: 0, usage: new Map(), tables: new Map(),
    left: new Set(Array(ring.partitions).keys()),
    skipped: new Set(seen.status.nodes.filter((node) => node.error || stateOf(node) !== 'well').map((node) => node.name))};
  buckets.count = run;
  showCountProgress(run);
  for (let assigned = assignPartitions(run); assigned.size > 0 && !run.stopped; assigned = assignPartitions(run)) {
    await inParallel([...assigned], async ([node, partitions]) => {
      try {
        if (!run.stopped) await countPartitions(run, node, partitions);
      } catch (error) {
        if (isDenied(error)) Object.assign(run, {refusal: error, stopped: true});
        run.skipped.add(node);
      }
    });
  }
  Object.assign(run, {running: false, at: Date.now()});
  showCountProgress(run);
  showBuckets();
  return run;
}

function toggleCount() {
  if (buckets.count?.running) buckets.count.stopped = true;
  else if (seen.status) countBuckets();
}

// Runs once after the console is opened, and again after a login.
function countBucketsIfCheap() {
  if (!seen.status || !ring.partitions || (buckets.count && !buckets.count.refusal)) return;
  if (sum(seen.status.nodes.map((node) => node.keys_estimate ?? 0)) <= kAutomaticCountMax) return countBuckets();
  buckets.count = null;
  showBuckets();
}

function showCountProgress(run) {
  say($('count-buckets'), run.running ? 'Stop' : 'Count again');
  say($('count-progress'), run.running ? `${plural(run.records, 'record')} read` : run.stopped ? '' : `Counted at ${clockTime(run.at)}.`);
}

// The bytes of keys and items for each of the described groups of buckets; null until all are counted.
function sizesOfPlacements(placements) {
  const run = buckets.count;
  if (run?.left.size !== 0) return null;
  const byName = new Map(placements.flatMap((each) => each.names.map((name) => [bytesOf(name), each])));
  const sizes = new Map();
  for (const [name, usage] of [...run.usage, ...run.tables]) {
    const placement = byName.get(name) ?? byName.get('');
    sizes.set(placement, (sizes.get(placement) ?? 0) + usage.bytes);
  }
  return sizes;
}

// A new cluster has sixteen Redis databases, which would hide the buckets that are in use.
const isDatabase = (name) => /^redis(:\d+)?$/.test(name);
function tableWithoutEmpty(columns, entries, isEmpty, rowOf) {
  const [empty, used] = [entries.filter(isEmpty), entries.filter((each) => !isEmpty(each))];
  return [used.length > 0 && table(columns, used.map(rowOf)),
    empty.length > 0 && h('details', {}, h('summary', {}, 'Empty Redis databases'), table(columns, empty.map(rowOf)))];
}

// One row for the buckets that follow the same rules. Their names need a login.
function showPlacement(status) {
  const nameOf = (name) => (name === '' ? '(all others)' : visible(name));
  const byName = (a, b) => (a.names[0] ?? '').localeCompare(b.names[0] ?? '', 'en', {numeric: true});
  const sizes = sizesOfPlacements(status.buckets);
  const placements = status.buckets.filter((each) => each.text).sort(byName).slice(0, kBucketRowsMax);
  const isEmpty = (each) => sizes !== null && !sizes.get(each) && each.names.length > 0 && each.names.every(isDatabase);
  const withRegions = (cell) => (hasRegions(status) ? [cell] : []);
  const rowOf = (each) => [
    each.names.map(nameOf).join(', ') || plural(each.count, 'bucket'), each.text.consistency, each.text.replicas, each.leader ?? '–',
    each.text.survives, ...withRegions(each.text.region_loss), sizes && each.names.length > 0 ? bytes(sizes.get(each) ?? 0) : '–'];
  render($('bucket-placement'), placements.map(rowOf), () => tableWithoutEmpty(
    [['Bucket', 'name'], ['Consistency'], ['Replicas'], ['Leader'], ['Survives'], ...withRegions(['If a region is lost']), ['Size', 'n']], placements, isEmpty, rowOf));
}

function showBuckets() {
  const run = buckets.count;
  if (run?.running) return;
  // '~tables' has items instead of keys, so it would look empty here.
  const names = [...new Set([...(run?.usage.keys() ?? []), ...buckets.configured.filter((name) => name !== '~tables')])];
  const suggested = [...new Set(['default', 'redis', ...names.slice(0, kBucketRowsMax).map(printable).filter(Boolean)])];
  render($('bucket-names'), suggested, () => suggested.map((value) => h('option', {value})));
  if (run?.refusal) return patch($('bucket-sizes'), whyNot(run.refusal));
  const complete = run?.left.size === 0;
  const figure = (name, field, format) => (run?.usage.has(name) || complete ? format(run.usage.get(name)?.[field] ?? 0) : '–');
  const size = (name) => run?.usage.get(name)?.bytes ?? 0;
  const largest = names.sort((a, b) => size(b) - size(a) || a.localeCompare(b)).slice(0, kBucketRowsMax);
  render($('bucket-sizes'), [run?.at, buckets.configured], () => [
    ...tableWithoutEmpty([['Bucket', 'name'], ['Keys', 'n'], ['Size', 'n'], ['Keys with siblings', 'n'], ['Settings']], largest,
      (name) => complete && isDatabase(name) && !run.usage.get(name)?.keys, (name) => [
      linkTo(listAddress(name, ''), {class: 'key', title: 'List its keys'}, readable(name)),
      figure(name, 'keys', count), figure(name, 'bytes', bytes), figure(name, 'keys_with_siblings', count),
      textOf(name) === null ? 'default' : linkTo(settingsAddress(name), {}, buckets.configured.includes(name) ? 'custom' : 'default')]),
    names.length > largest.length && h('p', {class: 'quiet'}, `The ${largest.length} largest of ${count(names.length)} buckets.`),
    names.length === 0 && complete && h('p', {}, 'No bucket holds data yet.'),
    !run && h('p', {class: 'quiet'}, 'Sizes are not counted automatically in a cluster this large, because counting reads every record once.'),
    run && !complete && h('p', {class: 'wrong'}, `Incomplete: ${count(run.left.size)} of ${plural(ring.partitions, 'partition')} not counted, because ` +
      (run.stopped ? 'you stopped the count.' : 'no replica could be read.')),
    run?.skipped.size > 0 && h('p', {class: 'quiet'}, `Counted without ${[...run.skipped].join(', ')}. Keys with no replica on another node are missing.`)]);
}
