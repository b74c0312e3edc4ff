// ---- Where a key lives, what each node holds of it, and how its versions relate (key.explain)

const kFallbacksShown = 2;
const kPreferenceListMax = 16;
const kExcerptCharactersMax = 80;

const replicasOf = (explained) => [...new Set(explained.layouts.flatMap((layout) => layout.owners))];
const nameOfId = (id) => seen.status.nodes.find((node) => node.id === id)?.name ?? id.slice(0, 8);
const hasValue = (sibling) => sibling.value !== undefined || sibling.value_base64 !== undefined;
const clockText = (clock) => `{${clock.map(({writer, counter}) => `${writer}:${counter}`).join(', ')}}`;
const replicasDiffer = (explained) => new Set(explained.nodes.filter((node) => node.owner && !node.error).map((node) => node.record?.digest)).size > 1;

// The nodes that follow the replicas in the key's preference list.
async function fallbacksOf(explained) {
  const length = Math.min(kPreferenceListMax, explained.n + kFallbacksShown);
  const {layouts, reading} = await call('cluster.ring', `?partition=${explained.partition}&replicas=${length}`);
  const {members, lists} = layouts.find((layout) => layout.version === reading) ?? layouts.at(-1);
  return lists[0].map((index) => members[index].name).filter((name) => !replicasOf(explained).includes(name));
}

function excerpt(sibling) {
  if (!hasValue(sibling)) return h('span', {class: 'quiet'}, `a value of ${bytes(sibling.bytes)}`);
  // A value can have megabytes, and a character has at most four bytes.
  const most = 4 * (kExcerptCharactersMax + 1);
  const text = [...readable(sibling.value === undefined ? atob(sibling.value_base64).slice(0, most) : bytesOf(sibling.value.slice(0, most)))];
  return h('code', {class: 'value'}, text.slice(0, kExcerptCharactersMax).join(''), (sibling.value_truncated || text.length > kExcerptCharactersMax) && '…');
}

function holds(record) {
  if (record === null) return h('span', {class: 'quiet'}, 'nothing');
  if (record.error) return `a corrupt record: ${record.error}`;
  if (record.type === 'none') return 'expired elements';
  if (record.type === 'stream' || record.type === 'hyperloglog') return `a ${record.type}`;
  if (record.type && record.type !== 'string') return `a ${record.type} of ${plural(record.elements, 'element')}`;
  if (record.siblings.length === 0) return 'a tombstone';
  if (record.type === 'string') return 'a counter';
  return record.siblings.length > 3 ? `${record.siblings.length} siblings` : h('span', {class: 'values'}, record.siblings.map(excerpt));
}

// One row for each replica and fallback node, and for any other node that holds something of the key.
function holdingsTable(explained, fallbacks, {hasClocks}) {
  const replicas = replicasOf(explained);
  const others = explained.nodes.filter((node) => node.record || node.hints?.length).map((node) => node.name);
  const isFallback = (name) => fallbacks.includes(name) || explained.nodes.some((node) => node.name === name && node.hints?.length);
  const roleOf = (name) => (replicas.includes(name) ? 'replica' : isFallback(name) ? 'fallback' : 'other');
  const copy = (record, ...before) => h('div', {}, before, holds(record),
    hasClocks && record?.clock && h('small', {class: 'clock'}, clockText(record.clock), !explained.converged && ` record ${record.digest.slice(0, 8)}`,
      record.older_than.length > 0 && h('b', {}, ` behind ${listed(record.older_than)}`)));
  const contents = ({error, record, hints}) => (error ? h('span', {class: 'wrong', title: error}, 'unknown: down or cut off') : [
    (record !== null || hints.length === 0) && copy(record),
    ...hints.map((hint) => copy(hint.record, h('span', {class: 'for'}, `hint for ${nameOfId(hint.owner)}`), ' '))]);
  const nodes = [...new Set([...replicas, ...fallbacks, ...others])].map((name) => explained.nodes.find((node) => node.name === name)).filter(Boolean);
  return table([['Node', 'whole'], ['Role'], ['Holds', 'name']], nodes.map((node) => [nodeChip(node.name), roleOf(node.name), contents(node)]));
}

// The ring in small: the key's place, and a mark for each node of its preference list.
function placeOnRing(explained, fallbacks) {
  const angle = (2 * Math.PI * (explained.partition + 0.5)) / ring.partitions;
  const spot = (turn, radius) => [75 + radius * Math.sin(turn), 75 - radius * Math.cos(turn)];
  const replicas = replicasOf(explained);
  const names = [...replicas, ...fallbacks];
  const marks = names.map((name, i) => {
    const [cx, cy] = spot(angle + (i + 1) * Math.min(0.42, 5.5 / names.length), 58);
    return paint(svg('circle', {class: replicas.includes(name) ? 'replica' : 'fallback', cx, cy, r: 7}, svg('title', {}, name)), name);
  });
  return svg('svg', {class: 'place', viewBox: '0 0 150 150', role: 'img', 'aria-label': `The key is in partition ${explained.partition} of ${ring.partitions}.`},
    svg('circle', {class: 'rim', cx: 75, cy: 75, r: 58}), svg('path', {class: 'spoke', d: `M${spot(angle, 46)}L${spot(angle, 70)}`}), marks,
    svg('text', {x: 75, y: 64}, 'partition'), svg('text', {class: 'number', x: 75, y: 87}, explained.partition), svg('text', {x: 75, y: 102}, `of ${ring.partitions}`));
}

function showReplicas(bucket, key, explained, fallbacks) {
  const differ = replicasDiffer(explained);
  return h('div', {class: 'replicas'},
    h('h3', {}, differ ? 'The replicas differ' : explained.nodes.some((node) => node.owner && (node.error || node.record?.error)) ? 'Not all replicas are confirmed' : 'All replicas agree'),
    h('div', {class: 'placed'}, placeOnRing(explained, fallbacks), holdingsTable(explained, fallbacks, {hasClocks: true})),
    !explained.converged && h('ul', {class: 'advice'}, explained.verdict.map((text) => h('li', {}, text))),
    differ && h('p', {}, command(`eddyctl repair --key=${shellQuoted(key)} --bucket=${shellQuoted(bucket)} --wait`)),
    h('p', {class: 'quiet'}, `The key's hash selects the partition, whose first N = ${explained.n} nodes are the replicas. `,
      fallbacks.length > 0 && 'Fallback nodes take writes for replicas that cannot be reached. ',
      explained.partition_equal_ms_ago === null ? 'Anti-entropy has not verified the partition since one of its replicas started.' :
        `Anti-entropy verified the partition ${lasting(explained.partition_equal_ms_ago / 1000)} ago.`));
}

function sayRelations(version) {
  if (version.isApart) return 'not compared across the partition';
  const numbers = (list) => listed(list.map((number) => `#${number}`));
  return [['older than', version.older_than], ['newer than', version.newer_than], ['concurrent with', version.concurrent_with]]
    .filter(([, list]) => list.length > 0).map(([words, list]) => (list.length > 4 ? `${words} ${list.length} others` : `${words} ${numbers(list)}`)).join('; ') || 'the only version';
}

// `clock`: what to show of the vector clock. By default that is the version's own entry, its dot.
function versionCard(version, {content = excerpt(version), clock = `${version.writer}:${version.counter}`, relation = sayRelations(version)}) {
  const when = (ms) => (Math.abs(Date.now() - ms) < kDay ? clockTime(ms) : moment(ms));
  return h('li', {class: version.replaced ? 'replaced' : ''},
    h('div', {class: 'content'}, version.number && h('span', {class: 'number'}, `#${version.number}`), h('div', {}, content)),
    h('p', {}, 'written by ', nodeChip(version.writer), ` at ${when(version.time_ms)}`),
    version.expires_at_ms && h('p', {}, `expires ${moment(version.expires_at_ms)}`),
    h('p', {}, h('code', {}, clock)), relation && h('p', {class: 'relation'}, relation));
}

// `contentOf(version)`: what to show in place of the beginning of its value, if anything.
function showVersions({versions, versions_left_out: leftOut, clock, nodes}, contentOf = () => undefined) {
  const relation = versions.length === 1 && nodes.some((node) => node.error) ? 'the only version on the nodes that answered' : undefined;
  return h('div', {class: 'versions'}, h('ol', {}, versions.map((version) => versionCard(version, {content: contentOf(version), relation}))),
    h('p', {class: 'quiet'}, leftOut > 0 && `${plural(leftOut, 'more version is', 'more versions are')} not shown. `,
      'A version is named by the node that coordinated its write, and that node\'s counter.',
      clock && [' The key\'s vector clock, ', h('code', {}, clockText(clock)), ', has the highest counter of each writer.']));
}
