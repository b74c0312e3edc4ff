// ---- The traffic charts

const kChartWidth = 560;
const kChartHeight = 150;
const kRanges = [
  {label: '5 min', ms: 300000, stepMs: 10000, tickMs: 60000},
  {label: '15 min', ms: 900000, stepMs: 10000, tickMs: 180000},
  {label: '1 hour', ms: 3600000, stepMs: 30000, tickMs: 600000},
];
// `range` is null until the user picks one. `pointer` is the position of the mouse on the time axis, from 0 to 1.
const charts = {range: null, pointer: null, readouts: []};

// Rounds up to 1, 2 or 5 times a power of ten.
function axisMaximum(value) {
  if (value <= 0) return 1;
  const ten = 10 ** Math.floor(Math.log10(value));
  return [1, 2, 5, 10].map((each) => each * ten).find((each) => each >= value);
}

// A null value is a gap. The leading "h0" makes an isolated point visible as a dot.
function tracePath(values, x, y) {
  return values.map((value, i) => {
    if (value === null) return '';
    const position = `${x(i).toFixed(1)} ${y(value).toFixed(1)}`;
    return (values[i - 1] ?? null) === null ? `M${position}h0` : `L${position}`;
  }).join('');
}

// `axis`: {from, to, tickMs, times}. `lines`: {name, kind, values}, with one value for each of `times`.
// The top of the scale is a round number of `unit`.
function chart(title, axis, lines, format, unit = 1) {
  const highest = Math.max(0, ...lines.flatMap((line) => line.values));
  const top = unit * axisMaximum(highest / unit);
  const share = (time) => (time - axis.from) / (axis.to - axis.from);
  const place = (element, time) => {
    element.style.left = `${100 * share(time)}%`;
    return element;
  };
  const ticks = [];
  for (let time = Math.ceil(axis.from / axis.tickMs) * axis.tickMs; time <= axis.to; time += axis.tickMs) ticks.push(time);
  const labelled = ticks.filter((time) => share(time) > 0.04 && share(time) < 0.96);  // others would stick out

  const drawing = svg('svg', {viewBox: `0 -8 ${kChartWidth} ${kChartHeight + 12}`, preserveAspectRatio: 'none', 'aria-hidden': 'true'},
    [0, 0.5, 1].map((part) => svg('line', {class: 'scale', x1: 0, x2: kChartWidth, y1: kChartHeight * part, y2: kChartHeight * part})),
    ticks.map((time) => svg('line', {class: 'scale', x1: kChartWidth * share(time), x2: kChartWidth * share(time), y1: 0, y2: kChartHeight + 4})),
    lines.toReversed().map((line) => svg('path', {class: `trace ${line.kind}`,
      d: tracePath(line.values, (i) => kChartWidth * share(axis.times[i]), (value) => kChartHeight * (1 - value / top))})));

  const values = lines.map(() => h('b'));
  const when = h('small');
  const cursor = h('i', {class: 'cursor'});
  charts.readouts.push(() => {
    const i = Math.round((charts.pointer ?? 1) * (axis.times.length - 1));
    lines.forEach((line, k) => say(values[k], format(line.values[i])));
    say(when, charts.pointer === null ? '' : ` at ${clockTime(axis.times[i])}`);
    place(cursor, axis.times[i]).hidden = charts.pointer === null;
  });
  return h('figure', {},
    h('figcaption', {}, h('h3', {}, title, when), h('ul', {class: 'keys'}, lines.map((line, k) => h('li', {class: line.kind}, line.name, ' ', values[k])))),
    h('div', {class: 'plot'}, drawing, cursor, highest > 0 && [h('span', {class: 'top'}, format(top)), h('span', {class: 'half'}, format(top / 2))]),
    h('div', {class: 'axis'}, labelled.map((time) => place(h('time', {}, clockTime(time).slice(0, 5)), time))));
}

function pointAtCharts(event) {
  const box = event.type === 'pointermove' && event.target.closest('.plot')?.getBoundingClientRect();
  charts.pointer = box ? Math.min(1, Math.max(0, (event.clientX - box.left) / box.width)) : null;
  for (const update of charts.readouts) update();
}

// The shortest range that shows all the data there is.
function fittingRange() {
  const oldest = Math.min(...[...intervalsOf.values()].map((intervals) => intervals[0].from));
  return kRanges.find((range) => seen.at - oldest <= range.ms) ?? kRanges.at(-1);
}

function showTraffic() {
  if (!seen.status) return;
  const range = charts.range ?? fittingRange();
  const names = ring.held === null ? undefined : [ring.held];
  say($('window'), ring.held === null ? 'all nodes' : `${ring.held} and its clients`);
  for (const [i, button] of [...$('ranges').children].entries()) button.setAttribute('aria-pressed', String(kRanges[i] === range));

  // Steps end at round times, so that a line keeps its shape as it moves. The newest step is left out
  // until every node has had time to report on it.
  const to = Math.ceil((seen.at - 3000) / range.stepMs) * range.stepMs;
  const times = Array.from({length: range.ms / range.stepMs + 1}, (_, i) => to - range.ms + i * range.stepMs);
  const axis = {from: times[0], to, tickMs: range.tickMs, times};
  const steps = byOperation((operation) => times.map((time) => requestsBetween(time - range.stepMs, time, [operation], names)));
  const rates = (operation) => steps[operation].map((step) => step?.rate ?? null);
  const failures = times.map((_, i) => steps.get[i] && sum(kOperations.map((operation) => steps[operation][i].failureRate)));
  const percentiles = (operation) => [
    {name: 'p50', kind: 'a', values: steps[operation].map((step) => quantile(step, 0.5))},
    {name: 'p99', kind: 'b', values: steps[operation].map((step) => quantile(step, 0.99))}];
  charts.readouts = [];
  $('charts').replaceChildren(
    chart('Requests per second', axis, [{name: 'reads', kind: 'a', values: rates('get')}, {name: 'writes', kind: 'b', values: rates('put')},
      {name: 'deletes', kind: 'c', values: rates('delete')}, {name: 'errors', kind: 'd', values: failures}], rate),
    chart('Read latency', axis, percentiles('get'), took),
    chart('Write latency', axis, percentiles('put'), took),
    ...resourceCharts(axis, range.stepMs, names));
  $('repair-charts').replaceChildren(...repairCharts());
  for (const update of charts.readouts) update();
}

function setUpCharts() {
  $('ranges').append(...kRanges.map((range) => h('button', {type: 'button', class: 'plain', onclick: () => {
    charts.range = range;
    showTraffic();
  }}, range.label)));
  for (const type of ['pointermove', 'pointerleave']) {
    for (const id of ['charts', 'repair-charts']) $(id).addEventListener(type, pointAtCharts);
  }
}
