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

function showSiblings(read) {
  const siblings = read.siblings ?? [];
  if (siblings.length === 0) return [h('p', {class: 'answer'}, 'This key does not exist.')];
  const several = siblings.length > 1;
  return [
    several && h('p', {class: 'answer'}, `${siblings.length} siblings: these values were written concurrently.`),
    h('ol', {class: several ? 'siblings' : 'siblings one'}, siblings.map((sibling) => h('li', {},
      h('p', {class: 'of'}, [sibling.type, sibling.written_ms && `written ${moment(sibling.written_ms)}`, sibling.bytes !== undefined && bytes(sibling.bytes),
        sibling.expires_at_ms && `expires ${moment(sibling.expires_at_ms)}`].filter(Boolean).join(' · ')),
      showBytes(sibling))))];
}

function holds(record) {
  if (record === undefined) return '';
  if (record === null) return 'nothing';
  if (record.error) return `a corrupt record: ${record.error}`;
  if (record.type === 'none') return 'expired elements';
  if (record.type === 'stream' || record.type === 'hyperloglog') return `a ${record.type}`;
  if (record.type && record.type !== 'string') return `a ${record.type} of ${plural(record.elements, 'element')}`;
  return record.siblings.length === 0 ? 'a tombstone' : record.type === 'string' ? 'a counter' :
    record.siblings.length === 1 ? 'one value' : `${record.siblings.length} siblings`;
}
function showReplicas(bucket, key, explained) {
  const versions = new Set(explained.nodes.filter((node) => node.owner && !node.error).map((node) => node.record?.digest));
  const held = explained.nodes.filter((node) => node.owner || node.record || node.hints?.length);
  return h('div', {class: 'replicas'},
    h('h3', {}, explained.converged ? 'All replicas agree' : versions.size > 1 ? 'The replicas differ' : 'Not all replicas are confirmed'),
    explained.verdict.length > 0 && h('ul', {class: explained.converged ? '' : 'advice'}, explained.verdict.map((text) => h('li', {}, text))),
    versions.size > 1 && h('p', {}, command(`eddyctl repair --key=${shellQuoted(key)} --bucket=${shellQuoted(bucket)} --wait`)),
    h('div', {class: 'wide'}, h('table', {}, h('thead', {}, h('tr', {}, ['Node', 'Stores', 'Digest', 'Size'].map((name) => h('th', {scope: 'col'}, name)))),
      h('tbody', {}, held.flatMap((node) => [
        h('tr', {class: node.error ? 'gone' : ''}, h('th', {scope: 'row'}, node.name, !node.owner && h('small', {}, ' not a replica')),
          h('td', {}, node.error ?? holds(node.record)), h('td', {}, h('code', {}, node.record?.digest?.slice(0, 8) ?? '')),
          h('td', {}, node.record?.bytes ? bytes(node.record.bytes) : '')),
        ...(node.hints ?? []).map((hint) => h('tr', {}, h('th', {scope: 'row'}, node.name),
          h('td', {}, `hint for ${seen.status?.nodes.find((each) => each.id === hint.owner)?.name ?? hint.owner.slice(0, 8)}: ${holds(hint.record)}`),
          h('td', {}, h('code', {}, hint.record?.digest?.slice(0, 8) ?? '')), h('td'))),
      ])))),
    h('p', {class: 'quiet'}, `Partition ${explained.partition}, N = ${explained.n}. ` + (explained.partition_equal_ms_ago === null ?
      'Anti-entropy has not verified it since one of its replicas started.' : `Anti-entropy verified it ${lasting(explained.partition_equal_ms_ago / 1000)} ago.`)));
}

async function readKey(bucket, key) {
  const path = keyPath(bucket, key) + '?all=true';
  const sizes = await ask(path + '&values=false');
  const together = sum((sizes.siblings ?? []).map((sibling) => sibling.bytes ?? 0));
  return together > kValuesMax ? sizes : ask(path);
}

let latestSearch = 0;  // results of earlier lookups and searches are dropped

async function lookUp(bucket, key) {
  const found = $('found');
  const search = ++latestSearch;
  found.setAttribute('aria-busy', 'true');
  const query = `?bucket=${urlEncoded(bucket)}&key=${urlEncoded(key)}`;
  const [read, explained] = await Promise.allSettled([readKey(bucket, key), call('key.explain', query)]);
  if (search !== latestSearch) return;
  ring.key = explained.status === 'fulfilled' ? explained.value.partition : null;
  showSpoke();
  found.replaceChildren(
    h('div', {class: 'read'}, h('h3', {}, h('code', {}, readable(key))), read.status === 'fulfilled' ? showSiblings(read.value) : whyNot(read.reason)),
    explained.status === 'fulfilled' ? showReplicas(bucket, key, explained.value) : h('div', {class: 'replicas'}, whyNot(explained.reason)));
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
