// ---- Lists of keys: by prefix, and those with the most siblings

// Keys are stored in hash order, so a prefix search scans the bucket and a page can come back empty.
// Each search adds up to kKeysPerSearch keys, or gives up after kPagesPerSearch pages.
const kKeysPerSearch = 50;
const kPagesPerSearch = 10;

// The latest list or range (ranges.js), which stays while one of its keys is open: {address, isShown}, and `visited`, the address of
// the key that was opened from it. A list has `keys`: by name, {siblings, bytes}; and `after`: where it continues, undefined at the end.
let listing = null;

const listAddress = (bucket, prefix) => addressOf('keys', {bucket, prefix});

function focusLink(address) {
  const link = [...$('found').querySelectorAll('a')].find((each) => each.dataset.key === address);
  link?.focus({preventScroll: true});
  // After Back, the browser first restores a scroll position from which the link may not be in view.
  requestAnimationFrame(() => link?.scrollIntoView({block: 'center', behavior: 'instant'}));
}

// A list that lacks replicas can be read with R = 1, as the node's error advises.
const lacksReplicas = (error, r) => error?.status === 503 && r === undefined;
const kReadFromOne = 'Read from one replica';
const fromOneReplica = () => h('p', {class: 'wrong'}, 'Read with R = 1, so this list may be incomplete or out of date.');

function continueListing(list) {
  return act(list, () => list === listing && showListing(), async () => {
    const {bucket, prefix, keys} = list;
    const wanted = keys.size + kKeysPerSearch;
    for (let pages = 0; pages < kPagesPerSearch && list.after !== undefined && keys.size < wanted && list === listing; ++pages) {
      const page = await ask(keyPath({bucket}, {limit: wanted - keys.size, prefix: prefix || undefined, after: list.after || undefined, r: list.r}));
      for (const each of page.keys) keys.set(bytesIn(each, 'key'), each);
      list.after = page.next;
    }
  });
}

function showListing() {
  if (!listing?.isShown) return;
  const {bucket, prefix, keys, after, r, busy, error} = listing;
  const found = `${plural(keys.size, 'key')}${prefix && ` with the prefix ${readable(prefix)}`} in bucket ${readable(bucket)}`;
  $('found').removeAttribute('aria-busy');
  patch($('found'), h('div', {class: 'read all', 'data-key': 'list'},
    h('ul', {class: 'list'}, [...keys].map(([key, each]) => h('li', {}, keyLink({bucket, key}),
      h('small', {}, `${each.siblings > 1 ? `${each.siblings} siblings, ` : ''}${bytes(each.bytes)}`)))),
    error ? whyNot(error) : r && fromOneReplica(),
    h('p', {class: 'line'}, !error && h('span', {}, busy ? 'Searching…' : after === undefined ? `${found}.` : `${found} so far, in hash order.`),
      after !== undefined && action(error ? 'Try again' : 'Find more', () => continueListing(listing), {id: 'find-more', 'aria-disabled': String(Boolean(busy))}),
      lacksReplicas(error, r) && action(kReadFromOne, () => continueListing(Object.assign(listing, {r: 1})))),
    !busy && !error && h('small', {}, 'A key that has only rows is not listed.')));
}

function openListing(bucket, prefix) {
  const address = listAddress(bucket, prefix);
  const isKept = listing?.address === address && !listing.isShown;
  if (!isKept) listing = {address, bucket, prefix, keys: new Map(), after: ''};
  listing.isShown = true;
  if (!isKept) return continueListing(listing);
  showListing();
  focusLink(listing.visited);
}

// Keeps the list true after one of its keys was read or changed.
function noteInListing(subject) {
  const {bucket, key, read} = subject;
  if (!read || isRow(subject) || listing?.bucket !== bucket || !listing.keys.has(key)) return;
  if (read.siblings.length === 0) listing.keys.delete(key);
  else listing.keys.set(key, {siblings: read.siblings.length, bytes: sum(read.siblings.map((sibling) => sibling.bytes))});
}

// ---- Keys with many siblings, of all nodes, page by page

const crowdScan = {};

async function scanCrowds() {
  const crowds = new Map();
  const silent = [];
  let records = 0;
  for (const node of seen.status?.nodes ?? []) {
    for (let cursor = ''; cursor !== null;) {
      try {
        const page = await call('siblings.page', `?least=2&node=${encodeURIComponent(node.name)}${cursor && `&cursor=${encodeURIComponent(cursor)}`}`);
        for (const key of page.keys) {
          const name = JSON.stringify([key.bucket_base64, key.key_base64]);
          if ((crowds.get(name)?.siblings ?? 0) < key.siblings) crowds.set(name, key);
        }
        records += page.records;
        cursor = page.cursor ?? null;
        say($('crowds-far'), `${count(records)} records read`);
      } catch (error) {
        if (isDenied(error) || error instanceof Silence) throw error;
        silent.push(node.name);
        cursor = null;
      }
    }
  }
  return {top: [...crowds.values()].sort((a, b) => b.siblings - a.siblings || b.bytes - a.bytes).slice(0, 20), silent};
}

function showCrowds() {
  const {busy, error, outcome} = crowdScan;
  $('crowds-find').setAttribute('aria-disabled', String(busy));
  patch($('crowds'), error && whyNot(error), outcome && [
    outcome.top.length === 0 ? h('p', {}, 'The scan found no key with siblings.') :
      h('ul', {class: 'list'}, outcome.top.map((key) => h('li', {}, storedKeyLink(bytesIn(key, 'bucket'), bytesIn(key, 'key')),
        h('small', {}, `${key.siblings} siblings in ${readable(bytesIn(key, 'bucket'))}, ${bytes(key.bytes)}`)))),
    outcome.silent.length > 0 && h('p', {class: 'wrong'}, `Incomplete: the scan failed on ${outcome.silent.join(', ')}.`)]);
}
