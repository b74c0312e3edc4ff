// ---- The ring: a column for each partition, from the outside in its first, second and third
// replica, each in the colour of the node that has it. What a node that is away holds is missing
// from it, so that one sees what is left of each partition.

const kMiddle = {x: 340, y: 300};
const kOuter = 226;
const kBand = 27;
const kStation = kOuter + 26;

// More than this, and names stand only at those that are not well, or are pointed at.
const kNamesMax = 16;

const ring = {members: [], consoles: [], partitions: 0, owners: [], drawn: '', over: null, held: null, key: null, never: new Set()};

const at = (angle, radius) => [kMiddle.x + radius * Math.sin(angle), kMiddle.y - radius * Math.cos(angle)];
const point = (angle, radius) => at(angle, radius).map((each) => each.toFixed(2)).join(' ');
function cell(from, to, outer, inner) {
  const large = to - from > Math.PI ? 1 : 0;
  if (to - from > 6.28) {  // the whole ring, as two halves
    return cell(from, from + Math.PI, outer, inner) + cell(from + Math.PI, from + 2 * Math.PI - 0.0001, outer, inner);
  }
  return `M${point(from, outer)}A${outer} ${outer} 0 ${large} 1 ${point(to, outer)}` +
         `L${point(to, inner)}A${inner} ${inner} 0 ${large} 0 ${point(from, inner)}Z`;
}

// Zones have the hues of water, from green to violet; the nodes of one differ by how light they are.
// Each region uses all hues, because the ring shows one region.
function colourOf(name) {
  const member = ring.members.find((each) => each.name === name);
  const neighbours = ring.members.filter((each) => each.region === member?.region);
  const zones = [...new Set(neighbours.map((each) => each.zone))].sort();
  const together = zones.length > 1 && zones.length < neighbours.length;
  const groups = together ? zones : neighbours.map((each) => each.name);
  const group = groups.indexOf(together ? member?.zone : name);
  const mates = together ? ring.members.filter((each) => each.zone === member?.zone) : [];
  const place = together ? mates.indexOf(member) / Math.max(1, mates.length - 1) - 0.5 : ((group * 2) % 3) / 2 - 0.5;
  const hue = groups.length < 2 ? 195 : 152 + (150 * group) / (groups.length - 1);
  return {hue: hue.toFixed(0), light: (place * (together ? 0.26 : 0.12)).toFixed(3)};
}
function paint(element, name) {
  const {hue, light} = colourOf(name);
  element.style.setProperty('--hue', hue);
  element.style.setProperty('--light', light);
  return element;
}

const byName = (a, b) => a.name.localeCompare(b.name, 'en', {numeric: true});
// Those of a zone side by side, where several are in one.
function stations() {
  const together = new Set(ring.members.map((member) => member.zone)).size < ring.members.length;
  return [...ring.members].sort((a, b) => (together && a.zone.localeCompare(b.zone)) || byName(a, b));
}
// The first one is at the top.
const angleAt = (i) => (2 * Math.PI * i) / ring.members.length;
const angleOf = (name) => angleAt(stations().findIndex((each) => each.name === name));

function label(angle, radius, ...inside) {
  const [x, y] = at(angle, radius);
  const side = Math.abs(Math.sin(angle)) < 0.15 ? 'middle' : Math.sin(angle) > 0 ? 'start' : 'end';
  const lift = side === 'middle' && Math.cos(angle) > 0 ? 15 * (inside.length - 1) : 0;
  return svg('text', {x, y: y - Math.cos(angle) * 8 + 4 - lift, 'text-anchor': side},
    inside.map((line, i) => svg('tspan', {class: i === 0 ? 'name' : 'where', x, dy: i === 0 ? 0 : 15}, line)));
}

// Where there are too many nodes to name, their zones as arcs.
function zoneArcs() {
  const all = stations();
  const arcs = [];
  for (let first = 0; first < all.length;) {
    const zone = all[first].zone;
    let end = first;
    while (end < all.length && all[end].zone === zone) ++end;
    const [from, to] = [angleAt(first - 0.25), angleAt(end - 0.75)];
    const radius = kStation + 15;
    arcs.push(paint(svg('g', {class: 'zone'},
      svg('path', {d: `M${point(from, radius)}A${radius} ${radius} 0 ${to - from > Math.PI ? 1 : 0} 1 ${point(to, radius)}`}),
      label((from + to) / 2, radius + 14, zone)), all[Math.floor((first + end - 1) / 2)].name));
    first = end;
  }
  return arcs.length > 1 ? arcs : [];
}

function drawRing() {
  const replicas = ring.partitions ? ring.owners.length / ring.partitions : 0;
  const step = (2 * Math.PI) / Math.max(1, ring.partitions);
  const paths = new Map();
  for (let band = 0; band < replicas; ++band) {
    const outer = kOuter - band * (kBand + 3);
    for (let i = 0; i < ring.partitions;) {
      const owner = ring.owners[i * replicas + band];
      let end = i + 1;
      while (end < ring.partitions && ring.owners[end * replicas + band] === owner) ++end;
      paths.set(owner, (paths.get(owner) ?? '') + cell(i * step, end * step, outer, outer - kBand));
      i = end;
    }
  }
  const cells = [...paths].map(([owner, d]) => {
    const path = paint(svg('path', {class: 'cells', d}), owner);
    path.dataset.node = owner;
    return path;
  });
  const many = ring.members.length > kNamesMax;
  const marks = stations().map((member, i) => {
    const angle = angleAt(i);
    const [x, y] = at(angle, kStation);
    const lines = many || !member.zone || member.zone === member.name ? [member.name] : [member.name, member.zone];
    const text = label(angle, kStation + (many ? 32 : 15), ...lines);
    const mark = paint(svg('g', {class: many ? 'station many' : 'station'},
      svg('circle', {cx: x, cy: y, r: 7}),
      svg('path', {class: 'cross', d: `M${x - 3.5} ${y - 3.5}l7 7m0-7l-7 7`}), text), member.name);
    mark.dataset.node = member.name;
    return mark;
  });
  if (many) marks.unshift(...zoneArcs());
  $('ring').replaceChildren($('ring-is'), svg('g', {id: 'flows'}), svg('g', {}, cells), svg('g', {id: 'proof'}), svg('g', {id: 'spoke'}), svg('g', {id: 'broken'}), svg('g', {}, marks));
  for (const element of $('ring').querySelectorAll('[data-node]')) {
    element.addEventListener('pointerenter', () => pointAt(element.dataset.node));
    element.addEventListener('pointerleave', () => pointAt(null));
    element.addEventListener('click', () => hold(element.dataset.node));
  }
}

// `nodes`: as cluster.status has them.
function showRing(nodes) {
  const drawn = JSON.stringify([ring.partitions, ring.owners, ring.members]);
  if (ring.drawn !== drawn) {
    ring.drawn = drawn;
    drawRing();
    showProof();
  }
  const state = new Map(nodes.map((node) => [node.name, stateOf(node)]));
  const shown = ring.over ?? ring.held;
  for (const element of $('ring').querySelectorAll('[data-node]')) {
    const name = element.dataset.node;
    element.classList.toggle('gone', (state.get(name) ?? 'gone') === 'gone');
    element.classList.toggle('half', state.get(name) === 'half');
    element.classList.toggle('aside', shown !== null && shown !== name);
    element.classList.toggle('shown', shown === name);
  }
  const gone = nodes.filter((node) => stateOf(node) !== 'well').map((node) => node.name);
  say($('ring-is'), `A ring of ${plural(ring.partitions, 'partition')}, stored on ${nodes.map((node) => node.name).join(', ')}.` +
    (gone.length ? ` Unhealthy: ${gone.join(', ')}.` : ' All nodes are healthy.'));
}

// Partitions that have not been found equal on all owners since one of them started: a dotted rim
// inside.
function showProof() {
  const proof = $('proof');
  if (!proof) return;
  const step = (2 * Math.PI) / Math.max(1, ring.partitions);
  const replicas = ring.partitions ? ring.owners.length / ring.partitions : 1;
  const inner = kOuter - replicas * (kBand + 3) - 3;
  const d = [...ring.never].map((partition) => cell(partition * step, (partition + 1) * step, inner, inner - 4)).join('');
  proof.replaceChildren(svg('path', {class: 'never', d}));
}

// The partition of a key, as a line through its replicas.
function showSpoke() {
  if (ring.key === null || !$('spoke')) return $('spoke')?.replaceChildren();
  const step = (2 * Math.PI) / ring.partitions;
  const replicas = ring.owners.length / ring.partitions;
  const middle = (ring.key + 0.5) * step;
  const half = Math.max(step / 2, 0.012);
  $('spoke').replaceChildren(svg('path', {class: 'spoke', d: cell(middle - half, middle + half, kOuter + 5, kOuter - replicas * (kBand + 3) - 2)}));
}

// What moves, along the outside from the node that has it to the one that gets it.
function showFlows(transfers) {
  const flows = $('flows');
  if (!flows) return;
  const pairs = (transfers?.receivers ?? []).flatMap((receiver) =>
    receiver.sources.filter((source) => source.copied < source.comparisons).map((source) => [source.from, receiver.to]));
  const known = new Set(ring.members.map((member) => member.name));
  render(flows, [pairs, ring.drawn], () => pairs.filter((pair) => pair.every((name) => known.has(name))).map(([from, to]) => {
    const [a, b] = [angleOf(from), angleOf(to)];
    const way = ((b - a + 3 * Math.PI) % (2 * Math.PI)) - Math.PI;
    const radius = kOuter + 9;
    return svg('path', {class: 'flow', d: `M${point(a, radius)}A${radius} ${radius} 0 0 ${way > 0 ? 1 : 0} ${point(b, radius)}`});
  }));
}

function pointAt(name) {
  ring.over = name;
  showAll();
}
// Until it is chosen again.
function hold(name) {
  ring.held = ring.held === name ? null : name;
  showAll();
  showTraffic();
}
