// ---- What clients ask and how long it takes, from the nodes' totals at several moments

const kOperations = ['get', 'put', 'delete'];
const kLooksMax = 150;
const looks = [];  // {at, nodes: {NAME: what requests.show said}}, oldest first

function noteRequests(at, nodes) {
  const now = Object.create(null);
  for (const node of nodes) if (node.requests) now[node.name] = node.requests;
  looks.push({at, nodes: now});
  if (looks.length > kLooksMax) looks.shift();
}

const sum = (numbers) => numbers.reduce((all, each) => all + each, 0);
const totalOf = (requests, operation) =>
  sum(requests[operation].took_below_us.map((quarter) => quarter[1])) + sum(Object.values(requests[operation].not_ok));

// What came between two looks at the nodes named, or all: of those that were there at both and did
// not start in between.
function between(before, after, operations, names = Object.keys(after.nodes)) {
  const found = {asked: 0, failed: 0, quarters: new Map(), seconds: (after.at - before.at) / 1000, nodes: 0};
  for (const name of names) {
    const then = before.nodes[name];
    const now = after.nodes[name];
    if (!then || !now || kOperations.some((each) => totalOf(now, each) < totalOf(then, each))) continue;
    ++found.nodes;
    for (const operation of operations) {
      found.asked += totalOf(now, operation) - totalOf(then, operation);
      found.failed += sum(Object.values(now[operation].not_ok)) - sum(Object.values(then[operation].not_ok));
      const old = new Map(then[operation].took_below_us);
      for (const [below, many] of now[operation].took_below_us) {
        const more = many - (old.get(below) ?? 0);
        if (more > 0) found.quarters.set(below, (found.quarters.get(below) ?? 0) + more);
      }
    }
  }
  return found;
}

// In microseconds; null where there was nothing.
function quantile(quarters, part) {
  const sorted = [...quarters].sort((a, b) => a[0] - b[0]);
  let left = part * sum(sorted.map((each) => each[1]));
  for (const [below, many] of sorted) {
    const width = Math.max(8, 2 ** Math.floor(Math.log2(below - 1)) / 4);
    if (left <= many) return below - width + (width * left) / many;
    left -= many;
  }
  return null;
}

// The last so many seconds, as far as this page has seen them.
function lately(seconds, operations, names) {
  const after = looks.at(-1);
  const before = after && looks.find((each) => after.at - each.at <= seconds * 1000 + 500);
  return !before || before === after ? null : between(before, after, operations, names);
}
function perSecond(seconds, operations, names) {
  const found = lately(seconds, operations, names);
  return found && found.nodes > 0 ? found.asked / found.seconds : null;
}

// ---- Charts: lines over the time that this page has been open

const kWide = 560;
const kHigh = 150;
const kStepsMin = 29;
const kGap = 20;  // seconds without a look, and the line breaks off

// `lines`: {name, kind, values}; a value of null is a gap.
function chart(title, lines, show) {
  const most = Math.max(...lines.flatMap((line) => line.values.map((value) => value ?? 0)));
  const top = roundUp(most);
  const steps = lines[0].values.length;
  const x = (i) => kWide - (steps - 1 - i) * (kWide / Math.max(kStepsMin, steps - 1));
  const y = (value) => kHigh - (value / top) * kHigh;
  const drawing = svg('svg', {viewBox: `0 -8 ${kWide} ${kHigh + 12}`, preserveAspectRatio: 'none', 'aria-hidden': 'true'});
  for (const part of [0, 0.5, 1]) {
    drawing.append(svg('line', {class: 'scale', x1: 0, x2: kWide, y1: kHigh * part, y2: kHigh * part}));
  }
  for (const line of lines) {
    let path = '';
    line.values.forEach((value, i) => {
      if (value !== null) path += `${i === 0 || line.values[i - 1] === null ? 'M' : 'L'}${x(i).toFixed(1)} ${y(value).toFixed(1)}`;
    });
    drawing.append(svg('path', {class: `trace ${line.kind}`, d: path}));
  }
  const last = lines.map((line) => `${line.name} ${show(line.values.at(-1) ?? null)}`).join(', ');
  return h('figure', {},
    h('figcaption', {}, h('h3', {}, title),
      h('ul', {class: 'keys', 'aria-label': `Now: ${last}`}, lines.map((line) =>
        h('li', {class: line.kind}, line.name, ' ', h('b', {}, show(line.values.at(-1) ?? null)))))),
    h('div', {class: 'plot'}, drawing, most > 0 && [h('span', {class: 'top'}, show(top)), h('span', {class: 'half'}, show(top / 2))]));
}
function roundUp(value) {
  if (value <= 0) return 1;
  const ten = 10 ** Math.floor(Math.log10(value));
  return [1, 2, 5, 10].map((each) => each * ten).find((each) => each >= value);
}

function showTraffic() {
  const names = ring.held === null ? undefined : [ring.held];
  const steps = looks.slice(1).map((after, i) => kOperations.map((operation) =>
    between(looks[i], after, [operation], after.at - looks[i].at < kGap * 1000 ? names : [])));
  if (steps.length === 0) return;
  const open = (looks.at(-1).at - looks[0].at) / 1000;
  say($('window'), `${ring.held === null ? '' : `of the clients of ${ring.held}, `}${open < 10 ? 'since this page is open' : `the last ${lasting(open)}`}`);
  const asked = (i) => steps.map((step) => (step[i].nodes ? step[i].asked / step[i].seconds : null));
  const time = (i, part) => steps.map((step) => quantile(step[i].quarters, part));
  $('charts').replaceChildren(
    chart('Requests a second', [{name: 'reads', kind: 'a', values: asked(0)}, {name: 'writes', kind: 'b', values: asked(1)},
      {name: 'deletes', kind: 'c', values: asked(2)}], rate),
    chart('Time of reads', [{name: 'half below', kind: 'a', values: time(0, 0.5)}, {name: '99 of 100 below', kind: 'b', values: time(0, 0.99)}], took),
    chart('Time of writes', [{name: 'half below', kind: 'a', values: time(1, 0.5)}, {name: '99 of 100 below', kind: 'b', values: time(1, 0.99)}], took));
}
