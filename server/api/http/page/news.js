// ---- What changed, and what moves

function showMoves() {
  const tasks = seen.tasks;
  if (!tasks) return;
  if (tasks.why) return patch($('moving'), whyNot(tasks.why)), say($('moves'), '');
  const {receivers, handing_over: handing} = tasks.transfers;
  const others = tasks.tasks.filter((task) => !['transfer', 'handover'].includes(task.kind));
  const news = others.filter((task) => !task.recurs);
  const moving = [
    ...receivers.map((to) => `${to.to} ${to.copied < to.partitions ? 'is receiving data' : 'has copied its partitions'}`),
    ...handing.map((giver) => `${giver.node} is handing off partitions that it no longer owns`)];
  const lines = [...(moving.length ? [sentence(moving.join('; '))] : []), ...(tasks.transfers.moves?.summary ?? [])];
  say($('moves'), lines.length ? lines.join(' ') :
    news.length ? `No data transfers. ${plural(news.length, 'background task is', 'background tasks are')} running.` : 'No data transfers are running.');
  const bar = (name, done, total, said) => h('li', {}, h('span', {}, name), h('progress', {max: total || 1, value: done, 'aria-label': name}), h('small', {}, said));
  const rows = [
    ...receivers.map((to) => bar(`to ${to.to}`, ...(to.bytes_left ? [to.bytes, to.bytes + to.bytes_left] : [to.copied, to.partitions]),
      `${to.copied} of ${plural(to.partitions, 'partition')}, ${bytes(to.bytes)}` +
      (to.seconds_left ? `; about ${lasting(to.seconds_left)} left` : '') +
      (to.background_percent < 100 ? `; throttled to ${to.background_percent} % to protect client latency` : ''))),
    ...others.map((task) => (task.total ? bar(task.task, task.done, task.total, task.progress) :
      h('li', {}, h('span', {}, task.task), h('small', {}, task.waits ? `waiting for ${task.for}; ${task.progress}` : task.progress))))];
  patch($('moving'), rows.length > 0 && h('ul', {class: 'bars'}, rows));
  showFlows(tasks.transfers);
}

// ---- What came lately: what the members decided and noted, who started, and what this page has seen itself

const kEventsMax = 5;
const kDay = 86400000;
const noticed = [];  // {at, text}, oldest first
const decided = [];  // likewise

function notice(before, status) {
  if (!before) return;
  const note = (text) => noticed.push({at: Date.now(), text});
  const then = new Map(before.nodes.map((node) => [node.name, node]));
  for (const node of status.nodes) {
    const old = then.get(node.name);
    if (!old) note(`${node.name} joined`);
    else if (node.error && !old.error) note(`${node.name} stopped responding${node.up ? ` to ${status.said_by}` : ''}`);
    else if (old.error && !node.error && node.uptime_seconds > 10) note(`${node.name} responded again`);
  }
  const now = new Set(status.nodes.map((node) => node.name));
  for (const name of then.keys()) if (!now.has(name)) note(`${name} left the cluster`);
  if (status.layout_version > before.layout_version) note(`layout ${status.layout_version} took effect`);
  noticed.splice(0, noticed.length - 100);
}

const settingName = (name) => ({bucket_defaults: 'bucket defaults', lost_buckets: 'lost buckets', 'record/restores': 'the list of restores', 'record/index_repairs': 'the list of index repairs', 'record/loss_list': 'the list of removed nodes', 'record/lost_zones': 'the list of lost zones'}[name] ?? name.replace(/\/(.*)/s, (_, own) => ` ${readable(bytesOf(own))}`));
// The nodes add replicas_before to a change that moves data, and the others to one of a table.
const isInternalSetting = (name) => ['replicas_before', 'table_ids', 'default_undo_hours'].includes(name);

function noteDecisions(made) {
  decided.splice(0, decided.length, ...made.map((each) =>
    ({at: each.at_ms, text: `${[...new Set(each.changes.map((change) => change.name).filter((name) => !isInternalSetting(name)).map(settingName))].join(', ')} changed${each.by ? ` by ${each.by}` : ''}`})));
}

// Those that started within a minute of each other together.
function starts(nodes) {
  const found = [];
  const started = nodes.filter((node) => !node.error && node.uptime_seconds * 1000 < kDay).map((node) => ({at: seen.at - node.uptime_seconds * 1000, names: [node.name]}));
  for (const each of started.sort((a, b) => a.at - b.at)) {
    const last = found.at(-1);
    if (last && each.at - last.at < 60000) last.names.push(...each.names);
    else found.push(each);
  }
  return found.map(({at, names}) => ({at, text: `${names.length > 5 ? plural(names.length, 'member') : names.sort().join(', ').replace(/, ([^,]*)$/, ' and $1')} started`}));
}

// The nodes' own `events`, oldest first. An outage that has ended is one line, with the time of the recovery.
function reportedEvents(events) {
  const lines = [];
  const outages = new Map();
  for (const {at_ms: at, kind, node, text, by} of events) {
    const outage = outages.get(node);
    for (const name of [node, ...by]) knownNames.add(name);
    if (kind === 'dead' || kind === 'stopped') {
      if (outage) continue;
      const others = by.length > 3 ? plural(by.length, 'member') : listed(by);
      outages.set(node, kind === 'dead' ? {at, text: `${others} lost contact with ${node}`, cause: `${others} had lost contact with it`} :
        {at, text: `${node} stopped`, cause: 'it had stopped'});
      lines.push(outages.get(node));
    } else if (outage && ['back', 'started', 'recovered'].includes(kind)) {
      Object.assign(outage, {at, text: `${node} came back${kind === 'recovered' ? ' from a crash' : ''}, ${lasting((at - outage.at) / 1000)} after ${outage.cause}`});
      outages.delete(node);
    } else if (kind !== 'back' && kind !== 'started') {
      lines.push({at, text: `${node} ${text}`});
    }
  }
  return lines;
}

function showEvents(status) {
  const today = new Date().toDateString();
  const when = (ms) => (new Date(ms).toDateString() === today ? clockTime(ms).slice(0, 5) : new Date(ms).toLocaleDateString('sv'));
  const noted = reportedEvents(seen.events?.events ?? []);
  const events = [...noticed, ...noted, ...decided, ...starts(status.nodes)].filter((event) => seen.at - event.at < 30 * kDay).sort((a, b) => b.at - a.at).slice(0, kEventsMax)
    .map(({at, text}) => [when(at), sentence(text)]);
  render($('events'), events, () => events.map(([time, text]) => h('li', {}, h('time', {}, time), text)));
}
