// ---- The three answers, the nodes, and the doctor

const seen = {status: null, at: 0, tasks: null, doctor: null, repair: null, recovery: null, silentSince: 0, refusal: null};
// Of all nodes that the page has heard of, also former and future members.
const knownNames = new Set();

// A node that others reach is well, as in the status: the fault is the link's.
const stateOf = (node) => (node.error ? (node.up ? 'well' : 'gone') : node.ready && !damageOf(node) ? 'well' : 'half');
const damageOf = (node) => node.counters?.now_damaged_partitions ?? 0;
function sayState(node) {
  if (whyLost()) return 'unknown';
  if (node.error) return node.up ? `up, but did not answer ${seen.status.said_by}` : 'down or cut off';
  const more = node.standing ? `, ${node.standing}` : '';
  if (!node.ready) return `not ready${more}`;
  return damageOf(node) ? `ready, repairing ${plural(damageOf(node), 'partition')}` : `ready${more}`;
}

// ---- Is my data safe?

// A node's name stays as it is, and so does a command.
function sentence(text) {
  const first = /^[^\s,:]*/.exec(text)[0];
  const isName = first === 'eddyctl' || knownNames.has(first) || /\d/.test(first);
  return (isName ? text : text.charAt(0).toUpperCase() + text.slice(1)) + (/[.!?]$/.test(text) ? '' : '.');
}

function showSafety(status) {
  if (whyLost()) return;
  // The headline begins with the verdict: "Degraded: n3 is down. ..."
  const [, word, rest] = /^([a-z ]{1,20})[:,] (.*)/is.exec(status.headline) ?? ['', status.verdict, status.headline];
  say($('verdict'), word.charAt(0).toUpperCase() + word.slice(1).toLowerCase() + '.');
  document.documentElement.dataset.verdict = status.verdict;
  say($('headline'), sentence(rest));
  const advice = [...status.advice, ...(status.restores ?? []).flatMap((restore) =>
    [sentence(restore.text), `To continue it${restore.running ? ' if it dies' : ''}: ${restore.continue}`, `To abandon it: ${restore.abandon}`])];
  render($('advice'), advice, () => advice.map((text) => h('li', {}, text)));
  const damaged = status.nodes.filter(damageOf);
  const silent = status.nodes.filter((node) => node.error && status.safety.unproven.includes(node.name)).map((node) => node.name);
  const facts = [
    ['Availability', status.sentences.serving],
    ['Durability', status.sentences.kept],
    ['Anti-entropy', silent.length > 0 ? `unknown while ${listed(silent)} ${silent.length === 1 ? 'does' : 'do'} not answer` : status.sentences.proven],
    ['Hints', status.sentences.hints],
    ...(status.sentences.lag ? [['Region lag', 'From ' + status.sentences.lag]] : []),
    ...(status.backups ? [['Backup', status.backups.text]] : []),
    ...(seen.recovery?.text ? [['Recovery', seen.recovery.text]] : []),
    ['Corruption', damaged.length ? damaged.map((node) => `${plural(damageOf(node), 'partition')} on ${node.name}`).join(', ') : 'none'],
  ];
  render($('safety'), facts, () => facts.map(([term, text]) => h('div', {}, h('dt', {}, term), h('dd', {}, sentence(text)))));
}

// ---- What is slow?

function showSlow() {
  const minute = lately(60, ['get', 'put', 'delete']);
  const slow = seen.doctor?.findings?.filter((finding) => finding.subject === 'speed' && finding.weight !== 'good') ?? [];
  if (slow.length) return say($('slow'), sentence(slow[0].text));
  if (!minute) return say($('slow'), 'Measuring.');
  if (requestCount(minute) === 0) return say($('slow'), 'No requests in the last minute.');
  const kinds = [['get', 'read'], ['put', 'write']];
  const outlier = kinds.map(([operation, name]) => {
    const node = slowest(operation);
    return node && `${node.name} is slow: its p99 ${name} latency is ${took(node.us)}, against ${took(node.usual)} on other nodes.`;
  }).find(Boolean);
  const usual = kinds.map(([operation, name]) => {
    const p99 = quantile(lately(60, [operation]), 0.99);
    return p99 !== null && `${took(p99)} for ${name}s`;
  }).filter(Boolean);
  const failed = Math.round(minute.failed);
  say($('slow'), [outlier || (usual.length > 0 && `p99 latency is ${usual.join(' and ')}.`), failed > 0 && `${plural(failed, 'request')} failed in the last minute.`]
    .filter(Boolean).join(' ') || 'No reads or writes in the last minute.');
}

// The node whose clients wait longest, where that is worth a word.
function slowest(operation) {
  const times = seen.status.nodes.map((node) => {
    const found = lately(60, [operation], [node.name]);
    return {name: node.name, us: found && requestCount(found) >= 100 ? quantile(found, 0.99) : null};
  }).filter((node) => node.us !== null).sort((a, b) => a.us - b.us);
  const last = times.at(-1);
  const usual = times[Math.floor((times.length - 1) / 2)]?.us;
  return times.length > 1 && last.us >= 10000 && last.us >= 4 * usual ? {...last, usual} : null;
}

// ---- The nodes

const rows = new Map();
const kLabels = {state: '', zone: '', rate: 'requests/s', reads: 'read p99', writes: 'write p99', data: 'data', share: 'of replicas', disk: 'disk free', memory: 'memory', up: 'uptime'};
const kColumns = Object.keys(kLabels);
// Until a column is chosen, those that are not well come first.
const sorting = {by: null, down: false};

function rowOf(name) {
  if (rows.has(name)) return rows.get(name);
  const cells = Object.fromEntries(kColumns.map((column) =>
    [column, h('td', {class: ['state', 'zone'].includes(column) ? column : 'n', 'data-label': kLabels[column]})]));
  const button = h('button', {type: 'button', class: 'who', title: 'Show on the ring', 'aria-pressed': 'false', onclick: () => hold(name)}, h('i'), name);
  const row = h('tr', {onpointerenter: () => pointAt(name), onpointerleave: () => pointAt(null)}, h('th', {scope: 'row'}, button), Object.values(cells));
  const made = {row, cells, button};
  rows.set(name, made);
  return made;
}

const hasRegions = (status) => status.regions?.length > 1;
const placeOf = (status, node) => (hasRegions(status) ? `${node.region} ${node.zone}` : node.zone);
// A node shows the ring of its own region.
const regionOfRing = (status) => status.nodes.find((node) => node.name === ring.owners[0])?.region;

function figuresOf(node, replicas) {
  const quantileOf = (operation) => quantile(lately(60, [operation], [node.name]), 0.99);
  const isOnRing = ring.owners.length > 0 && (!hasRegions(seen.status) || node.region === regionOfRing(seen.status));
  const share = isOnRing ? (100 * (replicas.get(node.name) ?? 0)) / ring.owners.length : null;
  const zone = placeOf(seen.status, node);
  if (node.error) return {name: node.name, zone, share, state: 0};
  return {
    name: node.name, zone, share, state: stateOf(node) === 'well' ? 2 : 1, rate: perSecond(10, kOperations, [node.name]),
    reads: quantileOf('get'), writes: quantileOf('put'), data: node.data_bytes,
    disk: node.disk ? node.counters.now_disk_free_percent : null, memory: node.resident_bytes, up: node.uptime_seconds};
}
function compareNodes(a, b) {
  if (sorting.by === null) return (a.state === 2) - (b.state === 2) || byName(a, b);
  if (sorting.by === 'name') return sorting.down ? byName(b, a) : byName(a, b);
  const [x, y] = [a[sorting.by] ?? null, b[sorting.by] ?? null];
  if (x === null || y === null) return (x === null) - (y === null) || byName(a, b);
  const way = typeof x === 'string' ? x.localeCompare(y) : x - y;
  return (sorting.down ? -way : way) || byName(a, b);
}
// Figures begin with the largest, and names with the first.
function orderBy(by) {
  const isText = by === 'name' || by === 'zone' || by === 'state';
  sorting.down = sorting.by === by ? !sorting.down : !isText;
  sorting.by = by;
  for (const head of document.querySelectorAll('th[data-by]')) {
    if (head.dataset.by === by) head.setAttribute('aria-sort', sorting.down ? 'descending' : 'ascending');
    else head.removeAttribute('aria-sort');
  }
  showAll();
}

function showNodes(status) {
  const replicas = new Map();
  for (const owner of ring.owners) replicas.set(owner, (replicas.get(owner) ?? 0) + 1);
  const nodes = new Map(status.nodes.map((node) => [node.name, node]));
  const sorted = status.nodes.map((node) => figuresOf(node, replicas)).sort(compareNodes);
  for (const name of rows.keys()) {
    if (!nodes.has(name)) rows.delete(name);
  }
  const known = (value, show) => (value === null || value === undefined ? '–' : show(value));
  const percent = (value) => `${value.toFixed(value < 10 ? 1 : 0)} %`;
  for (const figures of sorted) {
    const node = nodes.get(figures.name);
    const {row, cells, button} = rowOf(node.name);
    paint(row, node.name);
    row.className = stateOf(node);
    row.title = node.reason ?? node.error?.text ?? '';
    button.setAttribute('aria-pressed', String(ring.held === node.name));
    const shown = {
      state: sayState(node), zone: figures.zone || '–', rate: known(figures.rate, rate), reads: known(figures.reads, took),
      writes: known(figures.writes, took), data: known(figures.data, bytes),
      share: known(figures.share, percent), disk: known(figures.disk, (free) => `${free.toFixed(0)} %`),
      memory: known(figures.memory, bytes), up: known(figures.up, lasting)};
    for (const column of kColumns) say(cells[column], shown[column]);
  }
  const wanted = sorted.map((node) => rows.get(node.name).row);
  if (wanted.some((row, i) => $('members').children[i] !== row) || $('members').children.length !== wanted.length) {
    keepingFocus($('members'), () => $('members').replaceChildren(...wanted));
  }
}

// In the middle of the ring: the cluster, or the node that is pointed at.
function showEye(status) {
  const name = ring.over ?? ring.held;
  const node = status.nodes.find((each) => each.name === name);
  const asked = perSecond(10, kOperations, node && [node.name]);
  // The cores of one machine are one node.
  const machinesOf = (members) => new Set(members.map((each) => each.name.replace(/\.core\d+$/, ''))).size;
  const machines = machinesOf(status.nodes);
  const well = machines - machinesOf(status.nodes.filter((each) => stateOf(each) !== 'well'));
  const inside = whyLost() ? [['b', '?'], ['span', 'state unknown']] : node ?
    [['b', node.name], ['span', sayState(node)], ['span', node.error ? '' : `${rate(asked)} requests/s`], ['span', node.error ? '' : `${bytes(node.data_bytes)} of data`]] :
    [['b', `${well} of ${machines}`], ['span', machines === 1 ? 'node healthy' : 'nodes healthy'],
      ['span', asked === null ? '' : `${rate(asked)} requests/s`]];
  render($('eye'), inside, () => inside.filter((part) => part[1]).map(([kind, text]) => h(kind, {}, text)));
  const replicas = ring.owners.length / ring.partitions;
  const where = hasRegions(status) ? ` in region ${regionOfRing(status)}` : '';
  const legend = ring.partitions ? [
    `${plural(ring.partitions, 'partition')} with ${plural(replicas, 'replica')} each${where}, coloured by node.`,
    ring.never.size > 0 && `Orange inner rim: ${count(ring.never.size)} not yet verified by anti-entropy since a node started.`,
  ].filter(Boolean) : [];
  say($('legend'), legend.join(' '));
}

// ---- The doctor

function showDoctor() {
  const doctor = seen.doctor;
  if (!doctor) return;
  if (doctor.why) return patch($('findings'), whyNot(doctor.why)), say($('doctor-sum'), '');
  say($('doctor-sum'), doctor.problems + doctor.warnings === 0 ? 'no problems found' :
    [doctor.problems && plural(doctor.problems, 'problem'), doctor.warnings && plural(doctor.warnings, 'warning')].filter(Boolean).join(', '));
  render($('findings'), doctor, () => {
    const bad = doctor.findings.filter((finding) => finding.weight !== 'good');
    const good = doctor.findings.filter((finding) => finding.weight === 'good');
    return [
      bad.length > 0 && h('ul', {class: 'findings'}, bad.map((finding) => h('li', {class: finding.weight},
        h('span', {class: 'weight'}, finding.weight), h('div', {}, h('h3', {}, finding.subject), h('p', {}, sentence(finding.text)),
          finding.advice && h('p', {class: 'do'}, sentence(finding.advice)),
          (finding.commands ?? []).map((text) => h('p', {class: 'do'}, command(text))))))),
      good.length > 0 && h('details', {open: bad.length === 0}, h('summary', {}, `${plural(good.length, 'check')} passed`),
        h('dl', {class: 'goods'}, good.map((finding) => h('div', {}, h('dt', {}, finding.subject), h('dd', {}, finding.text)))))];
  });
}

function showAll() {
  const status = seen.status;
  if (!status) return;
  showSafety(status);
  showPlacement(status);
  showRing(status.nodes);
  showNodes(status);
  showRegions(status);
  showEye(status);
  showSlow();
  showEvents(status);
}
