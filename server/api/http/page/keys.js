// ---- A key: what a read of it gives, and what every node holds of it

const kValuesMax = 1 << 20;  // of all siblings together; beyond, each is loaded when the user asks for it

// The open key, or null: {bucket, key}, and once it is looked up `explained` or `unexplained`, `fallbacks`, and
// `read` or `unread`. `replaced`: the read that a write replaces. `journey`: the request that was sent last.
let opened = null;

// A browser resolves "." and ".." in a URL path even if they are percent-encoded, so a request for
// such a name would go to another route.
function keyPath(bucket, key) {
  if ([bucket, key].some((name) => name === '.' || name === '..')) throw new Error('A browser cannot request the name "." or "..". Use eddyctl.');
  return `/kv/${urlEncoded(bucket)}/${urlEncoded(key)}`;
}

function saySiblings({read: {siblings}, hasConflict}) {
  if (hasConflict) return `${siblings.length} siblings: these values were written concurrently.`;
  const areEqual = siblings.every((each) => hasValue(each) && textOfValue(each) === textOfValue(siblings[0]) && each.value_base64 === siblings[0].value_base64);
  return `${siblings.length} versions were written concurrently, but clients read one value` +
    (areEqual ? ', because they are equal.' : siblings.every(hasValue) ? ': in this bucket the last writer wins.' : '.');
}

// Several versions are shown with their writers and relations, if the nodes have explained them.
function showSiblings(subject) {
  const {read: {siblings}, explained} = subject;
  if (siblings.length === 0) return h('p', {class: 'answer'}, 'This key does not exist.');
  const several = siblings.length > 1;
  const isExplained = explained?.versions?.length > 1 && siblings.every((sibling) => explained.versions.some((version) => version.dot === sibling.dot));
  const contentOf = (version) => {
    const sibling = siblings.find((each) => each.dot === version.dot);
    return sibling && showValue(subject, sibling);
  };
  return [
    several && h('p', {class: 'answer'}, saySiblings(subject)),
    isExplained ? showVersions(explained, contentOf) : h('ol', {class: several ? 'siblings' : 'siblings one'}, siblings.map((sibling) => h('li', {},
      h('p', {class: 'of'}, [sibling.type, sibling.content_type && visible(sibling.content_type), sibling.written_ms && `written ${moment(sibling.written_ms)}`,
        sibling.bytes !== undefined && bytes(sibling.bytes), sibling.expires_at_ms && `expires ${moment(sibling.expires_at_ms)}`].filter(Boolean).join(' · ')),
      showValue(subject, sibling))))];
}

// `path`: as keyPath returns it, perhaps on another node. `more`: further parameters.
async function readKey(path, more = '') {
  const sizes = await ask(`${path}?all=true&values=false${more}`);
  const together = sum((sizes.siblings ?? []).map((sibling) => sibling.bytes ?? 0));
  return together > kValuesMax ? sizes : ask(`${path}?all=true${more}`);
}

// A read would repair replicas that differ before anybody has seen them, so then the versions show the values.
const showsWithoutRead = (explained) => replicasDiffer(explained) && explained.versions?.length > 0 &&
  explained.versions.every((version) => hasValue(version) && !version.value_truncated);

// Whether clients get the siblings of this read. They get one value if all are equal, or if the last writer wins.
async function hasConflictIn({bucket, key}, read, via) {
  if (!(read?.siblings.length > 1)) return false;
  const reply = await exchange(originOf(via) + keyPath(bucket, key), {method: 'HEAD'}, 5000).catch(() => null);
  return reply?.status !== 200;
}

// `journey`: the request that was just sent for this key, if any.
async function lookUp(subject, journey = null) {
  const {bucket, key} = subject;
  const attempt = (run) => run().then((value) => ({value}), (error) => ({error}));
  const {value: explained, error: unexplained} = await attempt(() => explainKey(bucket, key));
  const fallbacks = explained ? await fallbacksOf(explained).catch(() => []) : [];
  const wasRead = Boolean(journey?.reply?.siblings);
  const {value: read = null, error: unread} = wasRead ? {value: journey.reply} :
    explained && showsWithoutRead(explained) ? {} : await attempt(async () => readKey(keyPath(bucket, key)));
  const hasConflict = await hasConflictIn(subject, read, wasRead ? journey.request.via : seen.status.said_by);
  const replaced = read ?? (journey?.error ? subject.replaced : null);
  Object.assign(subject, {explained, unexplained, fallbacks, read, unread, hasConflict, replaced, journey, isLookedUp: true, asksToDelete: false});
  noteInListing(subject);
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
      listing?.bucket === bucket && listing.visited === key && h('p', {class: 'back'}, h('a', {href: listAddress(bucket, listing.prefix)}, 'Back to the list')),
      h('h3', {}, h('code', {}, readable(key))),
      unread ? whyNot(unread) : read ? showSiblings(opened) :
        [h('p', {class: 'answer'}, 'The replicas hold different versions. The console has not read the key, because that would repair them.'), showVersions(explained)],
      error && whyNot(error), read?.siblings.length > 0 && keyActions(opened)),
    explained ? showReplicas(bucket, key, explained, fallbacks) : h('div', {class: 'replicas'}, whyNot(unexplained)),
    requestForms(opened),
    journey && showJourney(journey, explained ? replicasOf(explained) : []));
}

// Opens a key, or without one the list of a prefix.
function openKeys(parameters) {
  const {bucket = 'default', key = '', prefix = ''} = parameters ?? {};
  $('find').bucket.value = textOf(bucket) ?? '';
  $('find').key.value = textOf(key || prefix) ?? '';
  if (key === '' || opened?.bucket !== bucket || opened.key !== key) opened = key === '' ? null : {bucket, key};
  if (parameters && !opened) return forgetPlace(), openListing(bucket, prefix);
  if (listing) listing.isShown = false;
  if (!opened) return forgetPlace(), patch($('found'));
  const subject = opened;
  return act(subject, showKey, () => lookUp(subject));
}

function forgetPlace() {
  ring.key = null;
  showSpoke();
  $('found').removeAttribute('aria-busy');
}

// The error of the user's own request stays.
function lookUpAfterSilence() {
  const subject = opened;
  if (seen.silentSince || !(subject?.unread instanceof Silence)) return;
  return act(subject, showKey, () => lookUp(subject, subject.journey));
}

function submitFind(event) {
  event.preventDefault();
  const bucket = bytesOf(event.target.bucket.value || 'default');
  const key = bytesOf(event.target.key.value);
  const isSearch = key === '' || event.submitter?.id === 'find-prefix';
  if (isSearch) listing = null;
  go(isSearch ? listAddress(bucket, key) : addressOf('keys', {bucket, key}));
}
