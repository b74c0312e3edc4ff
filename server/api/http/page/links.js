// ---- Who reaches whom, as every member reports it (cluster.links), and the links that a test cluster
// lets people cut.

const kDeliveredShownMs = 8000;

// `rows`: by the name of each node that reported, a map from its peers' names to what it knows of them.
// `roundTrips`, `delivered`: by pairKey. `why`: the error, if the user may not ask.
// `tellCuts`: the nodes whose report includes their faults. `wereCut`: by pairKey, the links that have not worked since a cut.
const links = {rows: new Map(), canCut: false, roundTrips: new Map(), delivered: new Map(), tellCuts: new Set(), wereCut: new Set(), why: null, askedAt: 0};

const pairKey = (from, to) => JSON.stringify([from, to]);
const nodeNames = () => ring.members.toSorted((a, b) => a.region.localeCompare(b.region) || byName(a, b)).map((member) => member.name);
const listed = (names) => new Intl.ListFormat('en-GB').format(names);
const pairsOf = (names) => names.flatMap((one, i) => names.slice(i + 1).map((other) => [one, other]));

// Where the browser calls that node. Only a test cluster lets it call others than the console's own.
function originOf(name) {
  if (name === seen.status.said_by) return '';
  const {host, http} = seen.status.nodes.find((node) => node.name === name).doors;
  return originAt(host, http);
}

// Makes a call that has a row for each member. In a test cluster, the rows of members that this node does
// not reach come from those members themselves, whose whole answers are then in `otherSides`.
async function callEverySide(path, first = seen.status.said_by) {
  const answer = {...await ask(originOf(first) + path), otherSides: []};
  for (const {name} of answer.nodes) {
    if (!links.canCut || !answer.nodes.find((row) => row.name === name).error) continue;
    const far = await ask(originOf(name) + path, undefined, 1500).catch(() => ({nodes: []}));
    if (far.nodes.length > 0) answer.otherSides.push(far);
    answer.nodes = answer.nodes.map((row) => (row.error && far.nodes.find((each) => each.name === row.name && !each.error)) || row);
  }
  return answer;
}

// Each side of a partition compares only the versions that it holds, so those of the other sides are appended.
function withOtherSides(explained) {
  const versions = explained.versions ?? [];
  for (const side of explained.otherSides) {
    const added = (side.versions ?? []).filter((version) => !versions.some((each) => each.dot === version.dot));
    versions.push(...added.map((version, i) => ({...version, number: versions.length + i + 1})));
  }
  if (explained.otherSides.length === 0) return explained;
  const alone = {older_than: [], newer_than: [], concurrent_with: [], replaced: false};
  return {...explained, clock: null, converged: false, versions: versions.map((version) => ({...version, ...alone, isApart: versions.length > 1})),
    verdict: ['The nodes do not all reach each other, so your browser has asked each side.']};
}

// The versions of a key are compared best by a node that reaches all others.
function explainKey(subject) {
  const reachesAll = (name) => nodeNames().every((other) => other === name || ['up', 'relayed'].includes(linkBetween(name, other).state));
  const path = `/admin/v1/key.explain?${queryOf({bucket: subject.bucket, key: storedKeyOf(subject)})}`;
  const best = links.canCut && [seen.status.said_by, ...links.rows.keys()].find(reachesAll);
  return (best && originOf(best) ? callEverySide(path, best).catch(() => callEverySide(path)) : callEverySide(path)).then(withOtherSides);
}

function waitingHints() {
  return [...links.rows].flatMap(([from, peers]) => [...peers.values()].filter((peer) => peer.hints > 0).map((peer) => ({from, to: peer.name, count: peer.hints})));
}

// Hints are delivered within moments, so their arrows stay for a while with a count of zero.
function hintArrows() {
  const done = [...links.delivered.values()].filter(({at}) => Date.now() - at < kDeliveredShownMs);
  return [...waitingHints(), ...done.map(({from, to}) => ({from, to, count: 0}))];
}

function noteLinks(nodes) {
  const before = waitingHints();
  links.rows = new Map(nodes.filter((node) => !node.error).map((node) => [node.name, new Map(node.peers.map((peer) => [peer.name, peer]))]));
  links.canCut = nodes.some((node) => node.name === seen.status.said_by && node.fault_injection);
  links.tellCuts = new Set(nodes.filter((node) => node.fault_injection).map((node) => node.name));
  for (const {one, other, isCut, state} of allLinks()) {
    for (const key of [pairKey(one, other), pairKey(other, one)]) {
      if (isCut) links.wereCut.add(key);
      else if (state === 'up' && isKnownUncut(one, other)) links.wereCut.delete(key);
    }
  }
  for (const {from, to} of before) {
    if (links.rows.has(from)) links.delivered.set(pairKey(from, to), {from, to, at: Date.now()});
  }
  for (const {from, to} of waitingHints()) links.delivered.delete(pairKey(from, to));
  for (const [from, peers] of links.rows) {
    for (const peer of peers.values()) {
      if (!peer.reachable) links.roundTrips.delete(pairKey(from, peer.name));
      else if (peer.read_us !== null) links.roundTrips.set(pairKey(from, peer.name), peer.read_us);
    }
  }
}

async function loadLinks() {
  if (!seen.status) return;
  try {
    const askedAt = performance.now();
    const {nodes} = await callEverySide('/admin/v1/cluster.links');
    if (askedAt < links.askedAt) return;  // a later call has overtaken this one
    noteLinks(nodes);
    Object.assign(links, {askedAt, why: null});
  } catch (error) {
    if (error instanceof Silence) return;
    Object.assign(links, {rows: new Map(), canCut: false, why: error});
  }
  showNetwork();
  showCart();
}

// Either end may hold the rule of a cut, so both must have reported.
const isKnownUncut = (one, other) => [[one, other], [other, one]].every(([from, to]) => links.tellCuts.has(from) && !links.rows.get(from)?.get(to)?.cut);

// `state`: up, relayed, broken, healing, or lost if one end does not answer, which may be down.
function linkBetween(one, other) {
  const views = [links.rows.get(one)?.get(other), links.rows.get(other)?.get(one)].filter(Boolean);
  const isCut = views.some((view) => view.cut);
  const relay = views.find((view) => view.relay)?.relay;
  const us = links.roundTrips.get(pairKey(one, other)) ?? links.roundTrips.get(pairKey(other, one)) ?? null;
  const works = views.length > 0 && views.every((view) => view.reachable);
  if ((!works || relay) && links.wereCut.has(pairKey(one, other)) && isKnownUncut(one, other)) return {one, other, isCut, state: 'healing'};
  if (works && (relay || !isCut)) return {one, other, isCut, relay, us, state: relay ? 'relayed' : 'up'};
  return {one, other, isCut, state: isCut || (isRunning(one) && isRunning(other)) ? 'broken' : 'lost'};
}
const viewsOf = (name) => [...links.rows.values()].map((peers) => peers.get(name)).filter(Boolean);
const isRunning = (name) => links.rows.has(name) || viewsOf(name).some((view) => view.reachable);
const allLinks = () => pairsOf(nodeNames()).map(([one, other]) => linkBetween(one, other));

// ---- Cutting and healing

// fault.set replaces all of a node's faults, so the others, such as delays between regions, are sent again.
async function changeFaultRules(name, change) {
  try {
    const {rules, clock_offset_ms, disk_full} = await ask(`${originOf(name)}/admin/v1/fault.show`);
    await ask(`${originOf(name)}/admin/v1/fault.set`, {rules: change(rules), clock_offset_ms, disk_full});
  } catch (error) {
    throw error instanceof Silence ? unreachableFromBrowser(name) : error;
  }
}

// The node's own address may be closed to this browser, but only if the node runs.
function unreachableFromBrowser(name) {
  if (!originOf(name) || !isRunning(name)) return new Silence(`${name} is not responding.`);
  return new Silence(`This browser gets no answer from ${name} at ${originOf(name)}. If it is running, it needs --enable-fault-injection, ` +
    'and the console must be open at a member\'s own address.');
}

// Each cut is one rule, on the console's own node if that is an end of the link.
async function cutLinks(side, others, allowsRelay) {
  const [holders, peers] = others.includes(seen.status.said_by) && others.length === 1 ? [others, side] : [side, others];
  await Promise.all(holders.map((name) =>
    changeFaultRules(name, (rules) => [...rules, ...peers.map((peer) => ({peer, drop: true, tunnel: allowsRelay}))])));
}

// `isHealed(one, other)` chooses among the cut links. A node that has not reported may be slow and hold a cut,
// so it is tried too. If it is down, it has none.
async function healLinks(isHealed = () => true) {
  await loadLinks();
  await Promise.all(nodeNames().map(async (name) => {
    const peers = links.rows.get(name);
    const addresses = seen.status.nodes.filter((node) => (!peers || peers.get(node.name)?.cut) && isHealed(name, node.name))
      .map(({doors}) => `${doors.host}:${doors.peer}`);
    if (addresses.length === 0) return;
    try {
      await changeFaultRules(name, (rules) => rules.filter((rule) => !(rule.drop && addresses.includes(rule.peer))));
    } catch (error) {
      if (peers || error instanceof Refusal) throw error;
    }
  }));
}
