// ---- A key or a row: what a read of it gives, and what every node holds of it

const kValuesMax = 1 << 20;  // of all siblings together; beyond, each is loaded when the user asks for it

// The open key or row, or null: its name, and once it is looked up `explained` or `unexplained`, `fallbacks`, `hasRows`,
// and `read` or `unread`. `replaced`: the read that a write replaces. `journey`: the request that was sent last.
let opened = null;
// The names that the address has put into the search form.
let sought = {};

function saySiblings({read: {siblings}, hasConflict}) {
  if (hasConflict) return `${siblings.length} siblings: these values were written concurrently.`;
  const areEqual = siblings.every((each) => hasValue(each) && textOfValue(each) === textOfValue(siblings[0]) && each.value_base64 === siblings[0].value_base64);
  return `${siblings.length} versions were written concurrently, but clients read one value` +
    (areEqual ? ', because they are equal.' : siblings.every(hasValue) ? ': in this bucket the last writer wins.' : '.');
}

// Several versions are shown with their writers and relations, if the nodes have explained them.
function showSiblings(subject) {
  const {read: {siblings}, explained} = subject;
  if (siblings.length === 0) return h('p', {class: 'answer'}, subject.hasRows ? 'This key has rows, but no value of its own.' : `This ${keyOrRow(subject)} does not exist.`);
  const several = siblings.length > 1;
  const isExplained = explained?.versions?.length > 1 && siblings.every((sibling) => explained.versions.some((version) => version.dot === sibling.dot));
  const contentOf = (version) => {
    const sibling = siblings.find((each) => each.dot === version.dot);
    return sibling && showValue(subject, sibling);
  };
  return [
    several && h('p', {class: 'answer'}, saySiblings(subject)),
    isExplained ? showVersions(explained, contentOf) : h('ol', {class: several ? 'siblings' : 'siblings one'}, siblings.map((sibling) => h('li', {},
      h('p', {class: 'of'}, [sayType(subject, sibling), sibling.written_ms && `written ${moment(sibling.written_ms)}`,
        sibling.bytes !== undefined && bytes(sibling.bytes), sibling.expires_at_ms && `expires ${moment(sibling.expires_at_ms)}`].filter(Boolean).join(' · ')),
      showValue(subject, sibling))))];
}

async function readKey(name, origin = '', r = undefined) {
  const sizes = await ask(origin + keyPath(name, {values: false, r}));
  const together = sum((sizes.siblings ?? []).map((sibling) => sibling.bytes ?? 0));
  return together > kValuesMax ? sizes : ask(origin + keyPath(name, {all: true, r}));
}

// A read would repair replicas that differ before anybody has seen them, so then the versions show the values.
const showsWithoutRead = (explained) => replicasDiffer(explained) && explained.versions?.length > 0 &&
  explained.versions.every((version) => hasValue(version) && !version.value_truncated);

// Whether clients get the siblings of this read. They get one value if all are equal, or if the last writer wins.
async function hasConflictIn(name, read, via) {
  if (!(read?.siblings.length > 1)) return false;
  const reply = await exchange(originOf(via) + keyPath(name), {method: 'HEAD'}, 5000).catch(() => null);
  return reply?.status !== 200;
}

// `journey`: the request that was just sent for this key, if any.
async function lookUp(subject, journey = null) {
  const attempt = (run) => run().then((value) => ({value}), (error) => ({error}));
  const rowsFound = !isRow(subject) && hasRows(subject);
  const {value: explained, error: unexplained} = await attempt(() => explainKey(subject));
  const fallbacks = explained ? await fallbacksOf(explained).catch(() => []) : [];
  const wasRead = Boolean(journey?.reply?.siblings);
  const {value: read = null, error: unread} = wasRead ? {value: journey.reply} :
    explained && showsWithoutRead(explained) ? {} : await attempt(() => readKey(subject));
  const hasConflict = await hasConflictIn(subject, read, wasRead ? journey.request.via : seen.status.said_by);
  const replaced = read ?? (journey?.error ? subject.replaced : null);
  Object.assign(subject, {explained, unexplained, fallbacks, read, unread, hasConflict, replaced, journey,
    hasRows: await rowsFound, isLookedUp: true, asksToDelete: false});
  noteInListing(subject);
}

function keyHeading(subject) {
  const isFromList = listing?.visited === keyAddress(subject);
  const ways = [isFromList && h('a', {href: listing.address}, 'Back to the list'),
    (subject.hasRows || isRow(subject)) && linkTo(rowsAddress(subject), {id: 'all-rows'}, 'All rows of the key')].filter(Boolean);
  return [ways.length > 0 && h('p', {class: 'back line'}, ways),
    h('h3', {}, h('code', {}, readable(subject.key)), isRow(subject) && [' row ', h('code', {}, readable(subject.sort))])];
}

function showKey() {
  if (!opened) return;
  const {bucket, key, explained, unexplained, fallbacks, read, unread, journey, busy, error} = opened;
  if (busy) $('found').setAttribute('aria-busy', 'true');
  else $('found').removeAttribute('aria-busy');
  if (!opened.isLookedUp) return;
  ring.key = explained?.partition ?? null;
  showSpoke();
  patch($('found'),
    h('div', {class: 'read'},
      keyHeading(opened),
      unread ? whyNot(unread) : read ? showSiblings(opened) :
        [h('p', {class: 'answer'}, `The replicas hold different versions. The console has not read the ${keyOrRow(opened)}, because that would repair them.`), showVersions(explained)],
      error && whyNot(error), read?.siblings.length > 0 && keyActions(opened)),
    explained ? showReplicas(bucket, key, explained, fallbacks) : h('div', {class: 'replicas'}, whyNot(unexplained)),
    requestForms(opened),
    journey && showJourney(journey, explained ? replicasOf(explained) : []));
}

function openKey(name) {
  const address = keyAddress(name);
  if (listing?.isShown) Object.assign(listing, {isShown: false, visited: address});
  if (!opened || keyAddress(opened) !== address) opened = name;
  const subject = opened;
  return act(subject, showKey, () => lookUp(subject));
}

// Opens a key, a row, a range, or else the list of a prefix.
function openKeys(parameters) {
  const {bucket = 'default', key = '', sort, rows, index, prefix = ''} = parameters ?? {};
  sought = {bucket, key: key || rows || (index === undefined ? prefix : '')};
  for (const [name, raw] of Object.entries(sought)) $('find')[name].value = fieldText(raw);
  if (key !== '') return openKey({bucket, key, sort: sort || undefined});
  opened = null;
  forgetPlace();
  if (rows) return openRange(kRowRange, {...parameters, bucket});
  if (index !== undefined) return openRange(kIndexRange, {...parameters, bucket});
  if (parameters) return openListing(bucket, prefix);
  if (listing) listing.isShown = false;
  patch($('found'));
}

function forgetPlace() {
  ring.key = null;
  showSpoke();
  $('found').removeAttribute('aria-busy');
}

// The error of the user's own request stays.
function lookUpAfterSilence() {
  const subject = opened;
  // A node that is still starting would refuse the request, and a refusal is not repeated.
  if (seen.silentSince || seen.status?.nodes.find((node) => node.name === seen.status.said_by)?.ready === false) return;
  if (listing?.isShown && listing.error instanceof Silence) return listing.kind ? openRange(listing.kind, listing.view) : continueListing(listing);
  if (!(subject?.unread instanceof Silence)) return;
  return act(subject, showKey, () => lookUp(subject, subject.journey));
}

function submitFind(event) {
  event.preventDefault();
  const bucket = fieldBytes(event.target.bucket.value, sought.bucket) || 'default';
  const key = fieldBytes(event.target.key.value, sought.key);
  const button = event.submitter?.id;
  if (button === 'find-index') return go(rangeAddress({bucket, index: ''}));
  if (key !== '' && button !== 'find-prefix') return go(button === 'find-rows' ? rowsAddress({bucket, key}) : keyAddress({bucket, key}));
  listing = null;
  go(listAddress(bucket, key));
}
