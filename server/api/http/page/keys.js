// ---- A key: what a read of it gives, and what every node holds of it

const kValueShownMax = 4096;
const kValuesMax = 1 << 20;  // of all siblings together; beyond, only their sizes are shown
const kElementsShownMax = 200;

// A browser resolves "." and ".." in a URL path even if they are percent-encoded, so a request for
// such a name would go to another route.
function keyPath(bucket, key) {
  if ([bucket, key].some((name) => name === '.' || name === '..')) throw new Error('A browser cannot request the name "." or "..". Use eddyctl.');
  return `/kv/${urlEncoded(bucket)}/${urlEncoded(key)}`;
}

function showBytes(sibling) {
  if (sibling.value === undefined && sibling.value_base64 === undefined) return h('p', {class: 'quiet'}, `${bytes(sibling.bytes)}, too large to show`);
  if (sibling.type === 'stream') return showStream(sibling.value);
  if (sibling.type === 'hyperloglog') return h('p', {}, `About ${plural(sibling.value.count, 'distinct element')}`);
  if (typeof sibling.value === 'object') return showElements(sibling);
  const isText = sibling.value !== undefined;
  const whole = isText ? String(sibling.value) : hex(atob(sibling.value_base64));
  const shown = whole.slice(0, kValueShownMax);
  return [h('pre', {class: isText ? '' : 'hex', tabindex: 0}, shown || ' '),
    whole.length > shown.length && h('p', {class: 'quiet'}, `The first ${bytes(isText ? shown.length : shown.length / 3)} of ${bytes(sibling.bytes)}`)];
}
const element = (value) => (value !== null && typeof value === 'object' ? hex(atob(value.base64)) : String(value));
function showElements(sibling) {
  const value = sibling.value;
  const list = Array.isArray(value) ? value : Object.entries(value);
  const some = list.slice(0, kElementsShownMax);
  const pairs = sibling.type === 'hash' || sibling.type === 'zset';
  return [h('div', {class: 'wide'}, h('table', {class: 'elements'}, h('tbody', {}, some.map((each, i) => h('tr', {},
    pairs ? [h('th', {scope: 'row'}, element(each[0])), h('td', {}, element(each[1]))] : [h('th', {scope: 'row'}, sibling.type === 'list' ? i : '·'), h('td', {}, element(each))]))))),
    list.length > some.length && h('p', {class: 'quiet'}, `The first ${count(some.length)} of ${plural(list.length, 'element')}`)];
}
function showStream({entries, groups, last_id: lastId}) {
  const newest = entries.slice(-kElementsShownMax).reverse();
  return [
    entries.length > 0 && table([['Id'], ['Fields']], newest.map((entry) => [entry.id,
      h('ul', {class: 'pairs'}, entry.fields.map(([name, value]) => h('li', {}, element(name), ' ', h('b', {}, element(value)))))])),
    h('p', {class: 'quiet'}, `${newest.length < entries.length ? `The newest ${count(newest.length)} of ` : ''}${plural(entries.length, 'entry', 'entries')}; the last id is ${lastId}`),
    groups.length > 0 && table([['Consumer group'], ['Last delivered'], ['Consumers', 'n'], ['Pending', 'n']],
      groups.map((group) => [element(group.name), group.last_delivered_id, count(group.consumers), count(group.pending)]))];
}

// With `explained`, several versions are shown with their writers and relations.
function showSiblings(read, explained) {
  const siblings = read.siblings ?? [];
  if (siblings.length === 0) return [h('p', {class: 'answer'}, 'This key does not exist.')];
  const several = siblings.length > 1;
  const isExplained = explained?.versions?.length > 1 && siblings.every((sibling) => explained.versions.some((version) => version.dot === sibling.dot));
  return [
    several && h('p', {class: 'answer'}, `${siblings.length} siblings: these values were written concurrently.`),
    isExplained ? showVersions(explained, siblings) : h('ol', {class: several ? 'siblings' : 'siblings one'}, siblings.map((sibling) => h('li', {},
      h('p', {class: 'of'}, [sibling.type, sibling.written_ms && `written ${moment(sibling.written_ms)}`, sibling.bytes !== undefined && bytes(sibling.bytes),
        sibling.expires_at_ms && `expires ${moment(sibling.expires_at_ms)}`].filter(Boolean).join(' · ')),
      showBytes(sibling))))];
}

// `path`: as keyPath returns it, perhaps on another node. `more`: further parameters.
async function readKey(path, more = '') {
  const sizes = await ask(`${path}?all=true&values=false${more}`);
  const together = sum((sizes.siblings ?? []).map((sibling) => sibling.bytes ?? 0));
  return together > kValuesMax ? sizes : ask(`${path}?all=true${more}`);
}

let latestSearch = 0;  // results of earlier lookups and searches are dropped

// A read would repair replicas that differ before anybody has seen them, so then the versions show the values.
const showsWithoutRead = (explained) => replicasDiffer(explained) && explained.versions?.length > 0 &&
  explained.versions.every((version) => hasValue(version) && !version.value_truncated);

// `journey`: the request that was just sent for this key, if any.
async function lookUp(bucket, key, journey = null) {
  const found = $('found');
  const search = ++latestSearch;
  found.setAttribute('aria-busy', 'true');
  const outcome = (run) => run().then((value) => ({value}), (error) => ({error}));
  const {value: explained, error: unexplained} = await outcome(() => explainKey(bucket, key));
  const fallbacks = explained ? await fallbacksOf(explained).catch(() => []) : [];
  const {value: read = null, error: unread} = journey?.reply?.siblings ? {value: journey.reply} :
    explained && showsWithoutRead(explained) ? {} : await outcome(async () => readKey(keyPath(bucket, key)));
  if (search !== latestSearch) return;
  ring.key = explained?.partition ?? null;
  showSpoke();
  found.replaceChildren(
    h('div', {class: 'read'}, h('h3', {}, h('code', {}, readable(key))),
      unread ? whyNot(unread) : read ? showSiblings(read, explained) :
        [h('p', {class: 'answer'}, 'The replicas hold different versions. The console has not read the key, because that would repair them.'), showVersions(explained)],
      read && mergeable(read) && h('p', {}, h('button', {type: 'button', id: 'merge', onclick: () => beginMerge(read)}, 'Merge the siblings'))),
    explained ? showReplicas(bucket, key, explained, fallbacks) : h('div', {class: 'replicas'}, whyNot(unexplained)),
    requestForms({bucket, key, read, explained, last: journey?.request}),
    journey ? showJourney(journey, explained ? replicasOf(explained) : []) : '');
  found.removeAttribute('aria-busy');
}

const keyButton = (bucket, key) => h('button', {type: 'button', class: 'plain key',
  onclick: () => {
    $('find').bucket.value = printable(bucket) ?? '';
    $('find').key.value = printable(key) ?? '';
    lookUp(bucket, key);
    $('keys').scrollIntoView();
  }}, readable(key));

// Keys are stored in hash order, so a prefix search scans the bucket and a page can come back empty.
// Each call adds up to kKeysPerSearch keys to `list`, or gives up after kPagesPerSearch pages.
const kKeysPerSearch = 50;
const kPagesPerSearch = 10;

async function continueSearch(search) {
  const {id, bucket, prefix, list, footer} = search;
  const wanted = list.children.length + kKeysPerSearch;
  footer.replaceChildren(h('p', {class: 'quiet'}, 'Searching…'));
  try {
    for (let pages = 0; pages < kPagesPerSearch && search.after !== undefined && list.children.length < wanted; ++pages) {
      const page = await ask(`${keyPath(bucket, '')}?limit=${wanted - list.children.length}` +
        (prefix && `&prefix=${urlEncoded(prefix)}`) + (search.after && `&after=${search.after}`));
      if (id !== latestSearch) return;
      list.append(...page.keys.map((each) => h('li', {}, keyButton(bucket, bytesIn(each, 'key')),
        h('small', {}, `${each.siblings > 1 ? `${each.siblings} siblings, ` : ''}${bytes(each.bytes)}`))));
      search.after = page.next;
    }
  } catch (error) {
    return footer.replaceChildren(whyNot(error));
  }
  const found = `${plural(list.children.length, 'key')}${prefix && ` with the prefix ${readable(prefix)}`} in bucket ${readable(bucket)}`;
  footer.replaceChildren(search.after === undefined ? h('p', {}, `${found}.`) :
    h('p', {}, `${found} so far, in hash order. `, h('button', {type: 'button', onclick: () => continueSearch(search)}, 'Find more')));
}

function searchKeys(bucket, prefix) {
  const search = {id: ++latestSearch, bucket, prefix, after: '', list: h('ul', {class: 'list'}), footer: h('div')};
  ring.key = null;
  showSpoke();
  $('found').removeAttribute('aria-busy');
  $('found').replaceChildren(h('div', {class: 'read all'}, search.list, search.footer));
  return continueSearch(search);
}

function browseBucket(bucket) {
  $('find').bucket.value = printable(bucket) ?? '';
  $('find').key.value = '';
  searchKeys(bucket, '');
  $('keys').scrollIntoView();
}

function find(event) {
  event.preventDefault();
  const bucket = bytesOf(event.target.bucket.value || 'default');
  const key = bytesOf(event.target.key.value);
  return key === '' || event.submitter?.id === 'find-prefix' ? searchKeys(bucket, key) : lookUp(bucket, key);
}

// ---- Keys with many siblings, of all nodes, page by page

async function findCrowds() {
  const button = $('crowds-find');
  button.disabled = true;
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
        if (isDenied(error)) {
          button.disabled = false;
          return $('crowds').replaceChildren(whyNot(error));
        }
        silent.push(node.name);
        cursor = null;
      }
    }
  }
  button.disabled = false;
  const top = [...crowds.values()].sort((a, b) => b.siblings - a.siblings || b.bytes - a.bytes).slice(0, 20);
  $('crowds').replaceChildren(
    top.length ? h('ul', {class: 'list'}, top.map((key) => h('li', {}, keyButton(bytesIn(key, 'bucket'), bytesIn(key, 'key')),
      h('small', {}, `${key.siblings} siblings in ${readable(bytesIn(key, 'bucket'))}, ${bytes(key.bytes)}`)))) : h('p', {}, 'No key has siblings.'),
    silent.length ? h('p', {class: 'wrong'}, `Incomplete: the scan failed on ${silent.join(', ')}.`) : '');
}
