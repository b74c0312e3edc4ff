// ---- The guided shopping cart of a test cluster. Each step makes real requests, and shows what the nodes
// report about them.

const kCartBucket = 'playground';
const kCartWaitMs = 60000;

// `done`: how many steps have run. `near`, `far`: the sides of the partition; the console's node is on the near one.
// `explained`: what the nodes hold. `written`: each version so far. `journey`, `before`, `read`, `arrivals`: what
// the steps have found. All of it is plain data, so that the story continues after a reload.
const newCart = () => ({done: 0, key: `cart:${randomId(4)}`, near: [], far: [], replicas: [], fallbacks: [], explained: null, inspections: 0, written: [], arrivals: []});
let cart = remembered('cart') ?? newCart();
const cartAction = {};

const itemsOf = (read) => [...new Set(read.siblings.flatMap((sibling) => sibling.value.split(', ')))].sort();
const cartHints = () => cart.explained.nodes.flatMap((node) => (node.hints ?? []).map((hint) => ({from: node.name, to: nameOfId(hint.owner), count: 1})));
const sideQuorum = (side) => Math.min(2, side.length, cart.replicas.length);
const isAcross = (one, other) => cart.far.includes(one) !== cart.far.includes(other);

// Somebody has healed a link, or a node has restarted and forgotten its cuts.
const hasPartitionEnded = () => cart.far.some((one) => cart.near.some((other) => isKnownUncut(one, other)));
// The shoppers would see each other's writes, so the rest of the story would not happen.
const isCartSpoiled = () => (cart.done === 2 || cart.done === 3) && hasPartitionEnded();
const memberIds = () => seen.status.nodes.map((node) => node.id).sort().join();

async function inspectCart() {
  const current = cart;
  const asked = ++current.inspections;
  const explained = await explainKey({bucket: kCartBucket, key: current.key});
  if (asked === current.inspections) current.explained = explained;
  showCart();
}

// Hints are stored in the background, and other clients may use the key. A failure shows at the next step.
async function refreshCart() {
  if (cart.done > 0 && cart.done < kCartSteps.length && !cartAction.busy) await inspectCart().catch(() => {});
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
  const {traceError} = journey;
  cart.journey = {...journey, traceError: traceError && {status: traceError.status, message: traceError.message}};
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
  await cartRequest({value: 'bread', context, quorum: cart.replicas.length});
  cart.members = memberIds();
}

function tellCreation() {
  return [`The hash of ${cart.key} selects a place on the ring, and with it the cart's replicas: ${listed(cart.replicas)}.`,
    'Any node takes any request, and passes it to a replica that coordinates it. The client chooses W, the number of nodes that must store a write before the reply. Those nodes are its quorum. A fallback node stands in for a replica that cannot be reached.',
    showJourney(cart.journey, cart.replicas)];
}

async function partitionCart() {
  await cutLinks(cart.far, cart.near, false);
  const isUnreached = (one, other) => links.rows.get(one)?.get(other)?.reachable === false;
  await waitForCart('the nodes to notice the partition', () => cart.far.every((one) => cart.near.every((other) => isUnreached(one, other) && isUnreached(other, one))));
}

// In a large ring, only the nodes that have to do with the cart.
const cartNodes = () => [...cart.near, ...cart.far].filter((name) =>
  ring.members.length <= kDrawnNodesMax || [seen.status.said_by, ...cart.replicas, ...cart.fallbacks].includes(name));
const cartViews = () => h('div', {id: 'cart-views'}, linkMatrix(cartNodes(), cartNodes().map((from) => cartNodes().map((to) => matrixCell(from, to)))));

function tellPartition() {
  return [`${listed(cart.far)} ${cart.far.length === 1 ? 'is' : 'are'} now cut off from the other nodes.`, cartViews(),
    'The nodes probe each other and gossip about the results. A row shows what one node believes. Neither side can tell a partition from a crash, so each first suspects the other and then declares it dead.',
    'Your browser still reaches both sides, like two shoppers who share a cart.'];
}

async function addToCart(item, side) {
  const [via, quorum] = [side[0], sideQuorum(side)];
  const read = await sendRequest({via, quorum, bucket: kCartBucket, key: cart.key});
  await cartRequest({via, quorum, value: [...new Set([...itemsOf(read), item])].join(', '), context: read.context});
  cart.before = itemsOf(read).join(', ');
}

function tellAddition(shopper, side) {
  const {via, quorum, value} = cart.journey.request;
  const usesFallback = side.filter((name) => cart.replicas.includes(name)).length < quorum;
  return [`${shopper} reads “${cart.before}” through ${via} and writes “${value}”, which succeeds without the other side.`,
    'The copy for a replica that cannot be reached waits on this side as a hint: on a fallback node, or on the coordinator if none is left. ' + (quorum === 1 ? `${via} is alone, so ${shopper} asks for W = 1.` :
      usesFallback ? 'This side has too few replicas for W = 2, so the hint on a fallback node counts instead. That is a sloppy quorum.' : ''),
    showJourney(cart.journey, cart.replicas)];
}

async function healCart() {
  await inspectCart();
  let waiting = cartHints();
  await healLinks(isAcross);
  const healedAt = Date.now();
  await waitForCart('the hints to arrive', async () => {
    await inspectCart();
    const isHeld = ({from, to}) => cart.explained.nodes.find((node) => node.name === from).error || cartHints().some((hint) => hint.from === from && hint.to === to);
    cart.arrivals.push(...waiting.filter((hint) => !isHeld(hint)).map((hint) => ({...hint, seconds: (Date.now() - healedAt) / 1000})));
    waiting = waiting.filter(isHeld);
    return waiting.length === 0 && allLinks().every((link) => !isAcross(link.one, link.other) || link.state === 'up');
  });
}

const cartArrivals = () => h('ul', {class: 'handoffs'}, cart.arrivals.map(({from, to, seconds}) =>
  h('li', {class: 'delivered'}, nodeChip(from), h('span', {class: 'arrow'}, `after ${seconds.toFixed(1)} s`), nodeChip(to))));

function tellHealing() {
  return [cart.arrivals.length > 0 ? 'The nodes found each other again and delivered their hints, which is called hinted handoff.' :
    'The nodes have found each other again, and no hint for the cart is waiting.', cartArrivals(),
    'Had a hint been lost, a later read would have noticed the stale replica and updated it, which is called read repair. Anti-entropy does the same in the background, for keys that nobody reads.'];
}

async function readCart() {
  await cartRequest({quorum: cart.replicas.length});
  cart.read = cart.journey.reply;
}

function tellSiblings() {
  const reply = cart.read;
  if (reply.siblings.length < 2) return [`The read returns one value: the bucket ${kCartBucket} keeps no siblings, or a later write has replaced them.`, showVersions(cart.explained)];
  return [`The read returns ${reply.siblings.length} siblings, because neither write had seen the other.`,
    hasLineage(3) ? showLineage([cart.written.slice(0, 1), cart.written.slice(1)]) : showVersions(cart.explained),
    'A vector clock lists the writes that a version has seen, as a counter for each node that coordinated one. A node has one counter for all its keys, so the numbers jump. Both clocks include that of “bread”, so it is replaced. Neither includes the other, so Eddy keeps both.'];
}

async function mergeCart() {
  await cartRequest({value: itemsOf(cart.read).join(', '), context: cart.read.context, quorum: cart.replicas.length});
}

function tellMerge() {
  if (cart.read.siblings.length < 2) return ['There were no siblings to merge, so the cart was written as it was.', showVersions(cart.explained)];
  return ['The merged cart replaces both siblings. No write was refused, and none was lost.',
    hasLineage(4) ? showLineage([cart.written.slice(1, 3), cart.written.slice(3)]) : showVersions(cart.explained),
    'Only the application knows that carts merge by union. It writes the union with the vector clock that it read, so the new clock includes both others.',
    h('p', {}, 'Read and write it yourself: ', keyLink({bucket: kCartBucket, key: cart.key}))];
}

// `tell`: the story after the step. `during`: the one while it runs, if that takes long.
const kCartSteps = [
  {name: 'Replicate', action: () => 'Put bread in a new cart', run: createCart, tell: tellCreation},
  {name: 'Partition', action: () => 'Partition the network', run: partitionCart, tell: tellPartition,
    during: () => ['The links are being cut. Each row is one node\'s view of the others: watch the nodes find out.', cartViews()]},
  {name: 'Add pears', action: () => `Add pears through ${cart.near[0]}`, run: () => addToCart('pears', cart.near), tell: () => tellAddition('Alice', cart.near)},
  {name: 'Add plums', action: () => `Add plums through ${cart.far[0]}`, run: () => addToCart('plums', cart.far), tell: () => tellAddition('Bob', cart.far)},
  {name: 'Heal', action: () => (hasPartitionEnded() ? 'Wait for the hints' : 'Heal the network'), run: healCart, tell: tellHealing,
    during: () => ['The links are being healed. The nodes find each other again, and deliver their hints.', cartArrivals()]},
  {name: 'Siblings', action: () => 'Read the cart', run: readCart, tell: tellSiblings},
  {name: 'Merge', action: () => 'Merge the siblings', run: mergeCart, tell: tellMerge},
];

const changeCart = (change) => act(cartAction, showCart, async () => {
  await change();
  remember('cart', cart);
});

// Without a cart, the cuts may be those of another tab's story.
const stopCart = () => changeCart(async () => {
  await healLinks(cart.done > 0 ? isAcross : undefined);
  cart = newCart();
  await loadLinks();
});

const advanceCart = () => (cart.done === kCartSteps.length || isCartSpoiled() ? stopCart() : changeCart(async () => {
  await loadLinks();
  if (isCartSpoiled()) return;
  const step = (cartAction.step = kCartSteps[cart.done]);
  showCart();
  await step.run().finally(() => Object.assign(cartAction, {step: null}));
  ++cart.done;
}));

function cartStory() {
  if (cartAction.step?.during) return cartAction.step.during();
  if (cart.done === 0) return ['Two shoppers add to one cart while the network between them is cut. Follow their writes through this cluster, in about two minutes.'];
  if (isCartSpoiled()) return ['The partition has ended early: a link was healed, or a node has restarted. The shoppers would see each other\'s writes, so the story has to start again.'];
  if (cart.done === 4 && hasPartitionEnded()) return ['Both shoppers have written, and the partition has already ended.'];
  return kCartSteps[cart.done - 1].tell();
}

function showCart() {
  $('cart').hidden = $('cart-link').hidden = !links.canCut || ring.members.length < 2;
  if ($('cart').hidden) return;
  // A remembered cart may be of an earlier cluster at this address.
  if (cart.done > 0 && cart.members !== memberIds() && !cartAction.busy) cart = newCart();
  const {busy = false, error} = cartAction;
  const next = isCartSpoiled() ? null : kCartSteps[cart.done];
  render($('cart-steps'), cart.done, () => kCartSteps.map((step, i) =>
    h('li', {class: i < cart.done ? 'done' : '', 'aria-current': i === cart.done - 1 && 'step'}, step.name)));
  // A running step changes what the story of the previous one is made of.
  if (!cartAction.step || cartAction.step.during) {
    patch($('cart-story'), cartStory().map((part, i) => (typeof part === 'string' ? h('p', {class: i === 0 ? 'answer' : ''}, part) : part)));
  }
  say($('cart-next'), busy ? 'Working…' : next?.action() ?? 'Start again');
  $('cart-next').setAttribute('aria-disabled', String(busy));
  say($('cart-stop'), cart.done === 0 ? 'Heal all links' : 'Stop and heal');
  $('cart-stop').hidden = !(error && cart.done > 0) && !allLinks().some((link) => link.isCut);
  patch($('cart-error'), error && whyNot(error));
  const names = cartNodes();
  patch($('cart-state'), cart.done > 0 && [
    drawNetwork(names, {arrows: cartHints(), noteOf: (name) => (cart.replicas.includes(name) ? 'replica' : cart.fallbacks.includes(name) ? 'fallback' : '')}),
    holdingsTable(cart.explained, cart.fallbacks, {hasClocks: false})]);
}
