// ---- The guided shopping cart of a test cluster. Each step makes real requests, and shows what the nodes
// report about them.

const kCartBucket = 'playground';
const kCartWaitMs = 60000;

// `done`: how many steps have run. `near`, `far`: the sides of the partition; the console's node is on the near one.
// `outcome`: the elements that show the last step. `explained`: what the nodes hold. `written`: each version so far.
const newCart = () => ({done: 0, key: `cart:${randomId(4)}`, near: [], far: [], replicas: [], fallbacks: [], explained: null, inspections: 0, written: [], outcome: [], busy: false, error: null});
let cart = newCart();

const itemsOf = (read) => [...new Set(read.siblings.flatMap((sibling) => sibling.value.split(', ')))].sort();
const cartHints = () => cart.explained.nodes.flatMap((node) => (node.hints ?? []).map((hint) => ({from: node.name, to: nameOfId(hint.owner), count: 1})));
const sideQuorum = (side) => Math.min(2, side.length, cart.replicas.length);
const isAcross = (one, other) => cart.far.includes(one) !== cart.far.includes(other);

async function inspectCart() {
  const current = cart;
  const asked = ++current.inspections;
  const explained = await explainKey(kCartBucket, current.key);
  if (asked === current.inspections) current.explained = explained;
  showCart();
}

// Hints are stored in the background, and other clients may use the key. A failure shows at the next step.
async function refreshCart() {
  if (cart.done > 0 && cart.done < kCartSteps.length && !cart.busy) await inspectCart().catch(() => {});
}

async function waitForCart(what, isDone) {
  for (const until = Date.now() + kCartWaitMs; ; await pause(300)) {
    await loadLinks();
    if (await isDone()) return;
    if (Date.now() > until) throw new Error(`Waited a minute for ${what}. Check that all nodes are running, and try again.`);
  }
}

async function cartRequest(request) {
  const journey = await tracedRequest({bucket: kCartBucket, key: cart.key, via: seen.status.said_by, ...request});
  if (journey.error) throw journey.error;
  await inspectCart();
  // The nodes keep one clock for all siblings, so that of a single version is only there until it meets another.
  const record = cart.explained.nodes.map((node) => node.record).find((each) => each?.siblings?.length === 1 && each.siblings[0].value === request.value);
  if (record && request.value) cart.written.push({...record.siblings[0], clock: record.clock});
  return journey;
}

// The cart's history, as in figure 3 of the Dynamo paper. `generations`: lists of versions, of which the last list is current.
function showLineage(generations) {
  const card = (version, isCurrent) => {
    const now = isCurrent && cart.explained.versions.find((each) => each.actor === version.actor && each.counter === version.counter);
    return versionCard({...version, ...now, replaced: !isCurrent}, {clock: clockText(version.clock), relation: now ? sayRelations(now) : null});
  };
  return h('div', {class: 'versions lineage'}, generations.map((versions, i) => [
    i > 0 && h('i', {class: versions.length > 1 ? 'fork' : 'join'}),
    h('ol', {}, versions.map((version) => card(version, i === generations.length - 1)))]).flat());
}

const hasLineage = (versions) => cart.written.length === versions && cart.read.siblings.length === 2;

// The far side gets one replica and, if there is one, a node that can be its fallback.
async function createCart() {
  await inspectCart();
  cart.replicas = replicasOf(cart.explained);
  cart.fallbacks = await fallbacksOf(cart.explained);
  const lastOther = (names) => names.filter((name) => name !== seen.status.said_by).slice(-1);
  if (cart.replicas.length < 2) throw new Error(`The bucket ${kCartBucket} has one replica of each key, and the scenario needs at least two.`);
  if (allLinks().some((link) => link.state !== 'up')) throw new Error('The scenario needs all nodes and links. Start the nodes and heal the links first.');
  cart.far = [...lastOther(cart.replicas), ...lastOther(cart.fallbacks)];
  // Two nodes would take minutes to probe all others of a large ring, so that is cut in half.
  if (nodeNames().length > kDrawnNodesMax) {
    const others = nodeNames().filter((name) => ![seen.status.said_by, ...cart.replicas, ...cart.far].includes(name));
    cart.far.push(...others.slice(cart.far.length - Math.floor(nodeNames().length / 2)));
  }
  cart.near = [...new Set([seen.status.said_by, ...nodeNames()])].filter((name) => !cart.far.includes(name));
  const {context} = await sendRequest({via: cart.far[0], bucket: kCartBucket, key: cart.key});
  const journey = await cartRequest({value: 'bread', context, quorum: cart.replicas.length});
  return [`The hash of ${cart.key} selects a place on the ring, and with it the cart's replicas: ${listed(cart.replicas)}.`,
    'Any node takes any request, and passes it to a replica that coordinates it. The client chooses W, the number of nodes that must store a write before the reply. Those nodes are its quorum. A fallback node stands in for a replica that cannot be reached.',
    showJourney(journey, cart.replicas)];
}

async function partitionCart() {
  await cutLinks(cart.far, cart.near, false);
  const isUnreached = (one, other) => links.rows.get(one)?.get(other)?.reachable === false;
  const views = h('div', {id: 'cart-views'});
  cart.outcome = ['The links are cut. Each row is one node\'s view of the others: watch the nodes find out.', views];
  await waitForCart('the nodes to notice the partition', () => cart.far.every((one) => cart.near.every((other) => isUnreached(one, other) && isUnreached(other, one))));
  return [`${listed(cart.far)} ${cart.far.length === 1 ? 'is' : 'are'} now cut off from the other nodes.`, views,
    'The nodes probe each other and gossip about the results. A row shows what one node believes. Neither side can tell a partition from a crash, so each first suspects the other and then declares it dead.',
    'Your browser still reaches both sides, like two shoppers who share a cart.'];
}

async function addToCart(shopper, item, side) {
  const [via, quorum] = [side[0], sideQuorum(side)];
  const read = await sendRequest({via, quorum, bucket: kCartBucket, key: cart.key});
  const value = [...new Set([...itemsOf(read), item])].join(', ');
  const journey = await cartRequest({via, quorum, value, context: read.context});
  const usesFallback = side.filter((name) => cart.replicas.includes(name)).length < quorum;
  return [`${shopper} reads “${itemsOf(read).join(', ')}” through ${via} and writes “${value}”, which succeeds without the other side.`,
    'The copy for a replica that cannot be reached waits on this side as a hint: on a fallback node, or on the coordinator if none is left. ' + (quorum === 1 ? `${via} is alone, so ${shopper} asks for W = 1.` :
      usesFallback ? 'This side has too few replicas for W = 2, so the hint on a fallback node counts instead. That is a sloppy quorum.' : ''),
    showJourney(journey, cart.replicas)];
}

async function healCart() {
  await inspectCart();
  let waiting = cartHints();
  const arrivals = h('ul', {class: 'handoffs'});
  cart.outcome = ['The links are healed. The nodes find each other again, and deliver their hints.', arrivals];
  await healLinks(isAcross);
  const healedAt = Date.now();
  await waitForCart('the hints to arrive', async () => {
    await inspectCart();
    const isHeld = ({from, to}) => cart.explained.nodes.find((node) => node.name === from).error || cartHints().some((hint) => hint.from === from && hint.to === to);
    arrivals.append(...waiting.filter((hint) => !isHeld(hint)).map(({from, to}) => h('li', {class: 'delivered'},
      nodeChip(from), h('span', {class: 'arrow'}, `after ${((Date.now() - healedAt) / 1000).toFixed(1)} s`), nodeChip(to))));
    waiting = waiting.filter(isHeld);
    return waiting.length === 0 && allLinks().every((link) => !isAcross(link.one, link.other) || link.state === 'up');
  });
  return ['The nodes found each other again and delivered their hints, which is called hinted handoff.', arrivals,
    'Had a hint been lost, a later read would have noticed the stale replica and updated it, which is called read repair. Anti-entropy does the same in the background, for keys that nobody reads.'];
}

async function readCart() {
  const {reply} = await cartRequest({quorum: cart.replicas.length});
  cart.read = reply;
  if (reply.siblings.length < 2) return [`The read returns one value: the bucket ${kCartBucket} keeps no siblings, or another client has merged them.`, showVersions(cart.explained)];
  return [`The read returns ${reply.siblings.length} siblings, because neither write had seen the other.`,
    hasLineage(3) ? showLineage([cart.written.slice(0, 1), cart.written.slice(1)]) : showVersions(cart.explained),
    'A vector clock lists the writes that a version has seen, as a counter for each node that coordinated one. A node has one counter for all its keys, so the numbers jump. Both clocks include that of “bread”, so it is replaced. Neither includes the other, so Eddy keeps both.'];
}

async function mergeCart() {
  await cartRequest({value: itemsOf(cart.read).join(', '), context: cart.read.context, quorum: cart.replicas.length});
  return ['The merged cart replaces both siblings. No write was refused, and none was lost.',
    hasLineage(4) ? showLineage([cart.written.slice(1, 3), cart.written.slice(3)]) : showVersions(cart.explained),
    'Only the application knows that carts merge by union. It writes the union with the vector clock that it read, so the new clock includes both others.',
    h('p', {}, 'Read and write it yourself: ', keyButton(kCartBucket, cart.key))];
}

const kCartSteps = [
  {name: 'Replicate', action: () => 'Put bread in a new cart', run: createCart},
  {name: 'Partition', action: () => 'Partition the network', run: partitionCart},
  {name: 'Add pears', action: () => `Add pears through ${cart.near[0]}`, run: () => addToCart('Alice', 'pears', cart.near)},
  {name: 'Add plums', action: () => `Add plums through ${cart.far[0]}`, run: () => addToCart('Bob', 'plums', cart.far)},
  {name: 'Heal', action: () => 'Heal the network', run: healCart},
  {name: 'Siblings', action: () => 'Read the cart', run: readCart},
  {name: 'Merge', action: () => 'Merge the siblings', run: mergeCart},
];

async function changeCart(change) {
  if (cart.busy) return;
  Object.assign(cart, {busy: true, error: null});
  showCart();
  await change().catch((error) => Object.assign(cart, {error}));
  cart.busy = false;
  showCart();
}
const stopCart = () => changeCart(async () => {
  await healLinks(isAcross);
  cart = newCart();
});
const advanceCart = () => (cart.done === kCartSteps.length ? stopCart() : changeCart(async () => {
  cart.outcome = await kCartSteps[cart.done].run();
  ++cart.done;
}));

function showCart() {
  $('cart').hidden = $('cart-link').hidden = !links.canCut || ring.members.length < 2;
  if ($('cart').hidden) return;
  const next = kCartSteps[cart.done];
  render($('cart-steps'), cart.done, () => kCartSteps.map((step, i) =>
    h('li', {class: i < cart.done ? 'done' : '', 'aria-current': i === cart.done - 1 && 'step'}, step.name)));
  render($('cart-story'), [cart.key, cart.done, cart.outcome.length, cart.outcome[0]], () => (cart.done === 0 ?
    h('p', {class: 'answer'}, 'Two shoppers add to one cart while the network between them is cut. Follow their writes through this cluster, in about two minutes.') :
    cart.outcome.map((part, i) => (typeof part === 'string' ? h('p', {class: i === 0 ? 'answer' : ''}, part) : part))));
  say($('cart-next'), cart.busy ? 'Working…' : next?.action() ?? 'Start again');
  // A disabled button would lose the keyboard's focus.
  $('cart-next').setAttribute('aria-disabled', String(cart.busy));
  $('cart-stop').hidden = cart.done === 0 || (!cart.error && !allLinks().some((link) => link.isCut));
  render($('cart-error'), cart.error?.message, () => cart.error && whyNot(cart.error));
  const involved = (name) => ring.members.length <= kDrawnNodesMax || [seen.status.said_by, ...cart.replicas, ...cart.fallbacks].includes(name);
  const names = [...cart.near, ...cart.far].filter(involved);
  if ($('cart-views')) {
    const cells = names.map((from) => names.map((to) => matrixCell(from, to)));
    render($('cart-views'), cells, () => linkMatrix(names, cells));
  }
  const nodes = cart.explained?.nodes.map(({name, error, record, hints}) => [name, error, record?.digest, hints]);
  render($('cart-state'), cart.done > 0 && [nodes, pairsOf(names).map((pair) => linkBetween(...pair).state), names.map(isRunning)], () => cart.done > 0 && [
    drawNetwork(names, {arrows: cartHints(), noteOf: (name) => (cart.replicas.includes(name) ? 'replica' : cart.fallbacks.includes(name) ? 'fallback' : '')}),
    holdingsTable(cart.explained, cart.fallbacks, {hasClocks: false})]);
}
