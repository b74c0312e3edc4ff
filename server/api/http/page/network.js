// ---- The section "Gossip": the links as a drawing and as a matrix, and the hints that wait to cross them

// With more nodes the lines cannot be told apart, and only the matrix is shown.
const kDrawnNodesMax = 8;
const kLabelledNodesMax = 5;
const kDrawnArrowsMax = 6;
const kHintRowsMax = 12;

const nodeChip = (name) => paint(h('span', {class: 'chip'}, h('i'), name), name);
const along = ([ax, ay], [bx, by], share) => [ax + (bx - ax) * share, ay + (by - ay) * share];
const crossAt = ([x, y]) => svg('path', {class: 'break', d: `M${x - 5} ${y - 5}l10 10m0-10l-10 10`});

function sayLink({one, other, state, relay, isCut}) {
  const how = {up: 'works', relayed: `is broken, and ${relay} relays its messages`, broken: 'is broken', healing: 'is healed, and the nodes are reconnecting',
    lost: `is lost, because ${isRunning(one) ? other : one} is down or cut off`}[state];
  return `The link between ${one} and ${other} ${how}${isCut ? ' (cut by fault injection)' : ''}.`;
}

function drawLink(link, from, to, {hasLabel, onclick}) {
  const d = `M${from}L${to}`;
  // Not the middle, where the diagonals of an even number of nodes meet.
  const [x, y] = along(from, to, 0.42);
  const text = link.state === 'relayed' ? `via ${link.relay}` : link.state === 'healing' ? 'reconnecting' :
    hasLabel && link.state === 'up' && link.us !== null && took(link.us);
  const isClickable = onclick && (link.isCut || link.state === 'up' || link.state === 'relayed');
  return svg('g', {class: `wire ${link.state}${isClickable ? ' clickable' : ''}`, onclick: isClickable ? () => onclick(link) : null},
    svg('title', {}, sayLink(link)), svg('path', {class: 'target', d}), svg('path', {class: 'line', d}),
    link.state === 'broken' && crossAt([x, y]), text && svg('text', {x, y: y + 4}, text));
}

// It bends to its right, so that the arrows of the two directions stay apart.
function drawHintArrow({from, to, count: hints}, start, end) {
  const length = Math.hypot(end[0] - start[0], end[1] - start[1]);
  const [middleX, middleY] = along(start, end, 0.5);
  const bend = [middleX - (44 * (end[1] - start[1])) / length, middleY + (44 * (end[0] - start[0])) / length];
  const clear = (point) => along(point, bend, 22 / Math.hypot(bend[0] - point[0], bend[1] - point[1]));
  const [tail, head] = [clear(start), clear(end)];
  const [x, y] = along(along(tail, bend, 0.5), along(bend, head, 0.5), 0.5);
  const degrees = (Math.atan2(head[1] - bend[1], head[0] - bend[0]) * 180) / Math.PI;
  const width = 14 + 8 * count(hints).length;
  return svg('g', {class: hints > 0 ? 'hint' : 'hint delivered'}, svg('title', {}, `${from} holds ${plural(hints, 'hint')} for ${to}`),
    svg('path', {class: 'line', d: `M${tail}Q${bend} ${head}`}),
    svg('path', {class: 'head', d: 'M2 0l-11 5v-10z', transform: `translate(${head}) rotate(${degrees})`}),
    svg('rect', {x: x - width / 2, y: y - 10, width, height: 20, rx: 10}), svg('text', {x, y: y + 4.5}, count(hints)));
}

// `noteOf(name)`: the words below a node's name. `onLink`: called with a link that is clicked.
function drawNetwork(names, {arrows, noteOf, onLink = null, hasRoundTrips = false}) {
  const angleOfNode = (name) => (2 * Math.PI * names.indexOf(name)) / names.length;
  const place = (name, radius = 150) => [260 + radius * Math.sin(angleOfNode(name)), 210 - radius * Math.cos(angleOfNode(name))];
  const hasLabel = hasRoundTrips && names.length <= kLabelledNodesMax;
  const drawn = pairsOf(names).map(([one, other]) => linkBetween(one, other));
  const height = Math.max(...names.map((name) => place(name)[1])) + 62;
  const marks = names.map((name) => {
    const [cx, cy] = place(name);
    const y = cy < 209 ? cy - (noteOf(name) ? 40 : 22) : cy + 33;
    const x = place(name, 175)[0];
    return paint(svg('g', {class: isRunning(name) ? 'station' : 'station gone'}, svg('circle', {cx, cy, r: 13}),
      svg('path', {class: 'cross', d: `M${cx - 5} ${cy - 5}l10 10m0-10l-10 10`}),
      svg('text', {class: 'name', x, y}, name), svg('text', {class: 'note', x, y: y + 18}, noteOf(name))), name);
  });
  return svg('svg', {class: 'network', viewBox: `30 0 460 ${height}`, role: 'img',
    'aria-label': drawn.filter((link) => link.state !== 'up').map(sayLink).join(' ') || 'All links work.'},
  drawn.map((link) => drawLink(link, place(link.one), place(link.other), {hasLabel, onclick: onLink})),
  arrows.filter(({from, to}) => names.includes(from) && names.includes(to)).map((arrow) => drawHintArrow(arrow, place(arrow.from), place(arrow.to))),
  marks);
}

// What gossip says of a node. The sides of a partition each hold the other for dead, which the matrix shows.
function gossipNote(name) {
  if (!isRunning(name)) return viewsOf(name).some((view) => view.gossip === 'stopped') ? 'stopped' : 'down or cut off';
  return viewsOf(name).some((view) => view.gossip === 'suspect') ? 'suspect' : '';
}

// Returns [CSS class, text].
function matrixCell(from, to) {
  const view = links.rows.get(from)?.get(to);
  if (!view) return from === to ? ['self', ''] : ['unknown', '?'];
  if (linkBetween(from, to).state === 'healing') return ['half', 'healed'];
  if (view.gossip === 'unknown') return ['unknown', '?'];
  if (view.gossip !== 'alive') return [view.gossip === 'suspect' ? 'half' : 'gone', view.gossip];
  if (!view.reachable) return ['gone', 'no link'];
  if (view.relay) return ['half', `via ${view.relay}`];
  if (linkBetween(from, to).isCut) return ['gone', 'no link'];
  const us = links.roundTrips.get(pairKey(from, to));
  return ['well', us === undefined ? 'alive' : took(us)];
}

function linkMatrix(names, cells) {
  const isLarge = names.length > kDrawnNodesMax;
  const signs = {self: '', well: '', half: '!', gone: '×', unknown: '?'};
  return h('div', {class: 'wide', tabindex: isLarge ? 0 : null}, h('table', {class: isLarge ? 'matrix large' : 'matrix'},
    h('thead', {}, h('tr', {}, h('td'), names.map((name) => h('th', {scope: 'col'}, h('span', {}, name))))),
    h('tbody', {}, names.map((from, i) => h('tr', {}, h('th', {scope: 'row'}, nodeChip(from)), cells[i].map(([kind, text], k) =>
      h('td', {class: kind, title: text && `${from} sees ${names[k]}: ${text}`, 'aria-label': isLarge ? text : null}, isLarge ? signs[kind] : text)))))));
}

// While a link is broken, this begins with the first sentence of the status, so that both have the same words.
function sayNetwork(all) {
  const failed = all.filter((link) => link.state !== 'up');
  if (whyLost()) return whyLost();
  if (failed.length > 1 && failed.every((link) => link.state === 'healing')) return `${failed.length} links are healed, and the nodes are reconnecting.`;
  if (failed.length === 0) return all.length === 0 ? 'This node is the only member.' : 'Every node reaches every other node.';
  if (seen.status.verdict === 'safe' || failed.every((link) => link.state === 'healing')) return sayLink(failed[0]) + (failed[0].isCut ? ' The nodes notice when they next use it, so read or write a key.' : '');
  const running = seen.status.nodes.filter((node) => stateOf(node) === 'gone' && links.rows.has(node.name)).map((node) => node.name);
  return $('headline').textContent.split(/(?<=\.) /)[0] +
    (running.length > 0 ? ` That is all that ${seen.status.said_by} can know. Your browser reaches ${listed(running)}, so it is a partition.` : '');
}

const linkChange = {};
const changeLinks = (change) => act(linkChange, () => patch($('link-error'), linkChange.error && whyNot(linkChange.error)), () => change().finally(loadLinks));

function toggleLink({one, other, isCut}) {
  return changeLinks(() => (isCut ? healLinks((...ends) => ends.includes(one) && ends.includes(other)) : cutLinks([one], [other], $('cut').relay.checked)));
}

function submitCut(event) {
  event.preventDefault();
  const {one, other, relay} = event.target;
  const others = nodeNames().filter((name) => name !== one.value && ['', name].includes(other.value));
  return changeLinks(() => (others.length > 0 ? cutLinks([one.value], others, relay.checked) : Promise.reject(new Error('Choose two different nodes.'))));
}

function showCutForm(names, all) {
  const form = $('cut');
  form.hidden = !links.canCut || names.length < 2;
  render(form.one, names, () => names.map((name) => h('option', {value: name}, name)));
  render(form.other, names, () => [h('option', {value: ''}, 'all other nodes'), names.map((name) => h('option', {value: name}, name))]);
  $('heal').setAttribute('aria-disabled', String(!all.some((link) => link.isCut)));
}

// On the ring of partitions, only broken links between nodes that the verdict counts as up.
function showBrokenLinks(all) {
  if (!$('broken')) return;
  const up = seen.status.nodes.filter((node) => stateOf(node) !== 'gone').map((node) => node.name);
  const broken = up.length > kDrawnNodesMax ? [] : all.filter((link) => ['broken', 'relayed', 'healing'].includes(link.state) && up.includes(link.one) && up.includes(link.other));
  render($('broken'), broken.map(sayLink), () =>
    broken.map((link) => drawLink(link, at(angleOf(link.one), kStation), at(angleOf(link.other), kStation), {})));
}

function showHints(arrows) {
  const waiting = sum(arrows.map((arrow) => arrow.count));
  const largest = arrows.slice(0, kHintRowsMax);
  render($('hints'), links.why ? null : arrows, () => !links.why && [
    h('p', {class: 'answer'}, waiting > 0 ? `${plural(waiting, 'hint waits', 'hints wait')} for delivery.` : 'No hints are waiting.'),
    h('ul', {class: 'handoffs'}, largest.map(({from, to, count: hints}) => h('li', {class: hints > 0 ? '' : 'delivered'},
      nodeChip(from), h('span', {class: 'arrow'}, hints > 0 ? plural(hints, 'hint') : 'delivered'), nodeChip(to)))),
    arrows.length > largest.length && h('p', {class: 'quiet'}, `The ${largest.length} largest of ${count(arrows.length)} pairs of nodes.`)]);
}

function showNetwork() {
  const names = nodeNames();
  const all = links.why ? [] : allLinks();
  const arrows = hintArrows().sort((a, b) => b.count - a.count);
  showCutForm(names, all);
  showBrokenLinks(all);
  showHints(arrows);
  say($('network-state'), links.why ? '' : sayNetwork(all));
  if (links.why) return patch($('network'), whyNot(links.why));
  const cells = names.map((from) => names.map((to) => matrixCell(from, to)));
  render($('network'), [all, arrows, cells, links.canCut], () => names.length > 1 && [
    names.length <= kDrawnNodesMax && h('figure', {}, drawNetwork(names, {arrows: arrows.slice(0, kDrawnArrowsMax), noteOf: gossipNote, onLink: links.canCut && toggleLink, hasRoundTrips: true}),
      h('figcaption', {}, arrows.length > 0 && `Arrows count waiting hints${arrows.length > kDrawnArrowsMax ? ', for the largest pairs only' : ''}. `, links.canCut && 'Click a link to cut or heal it.')),
    h('figure', {}, linkMatrix(names, cells), h('figcaption', {}, 'Each row is one node\'s view of the others. ',
      names.length > kDrawnNodesMax ? '× is dead or without a link, ! is suspect, relayed or reconnecting. Point at a cell for its round trip.' : 'A time also means alive: it is the round trip of recent reads.'))]);
}
