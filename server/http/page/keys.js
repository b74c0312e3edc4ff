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
  if (sibling.value === undefined && sibling.value_base64 === undefined) return h('p', {class: 'quiet'}, `${bytes(sibling.bytes)}, which are not shown here`);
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

function showSiblings(read) {
  const siblings = read.siblings ?? [];
  if (siblings.length === 0) return [h('p', {class: 'answer'}, 'Nothing is stored under this key.')];
  const several = siblings.length > 1;
  return [
    several && h('p', {class: 'answer'}, `${siblings.length} values side by side: their writers did not know of each other.`),
    h('ol', {class: several ? 'siblings' : 'siblings one'}, siblings.map((sibling) => h('li', {},
      h('p', {class: 'of'}, [sibling.type, sibling.written_ms && `written ${moment(sibling.written_ms)}`, sibling.bytes !== undefined && bytes(sibling.bytes),
        sibling.expires_at_ms && `expires ${moment(sibling.expires_at_ms)}`].filter(Boolean).join(' · ')),
      showBytes(sibling))))];
}

function holds(record) {
  if (record === undefined) return '';
  if (record === null) return 'nothing';
  if (record.error) return `a record that cannot be trusted: ${record.error}`;
  if (record.type === 'none') return 'elements that have expired';
  if (record.type && record.type !== 'string') return `a ${record.type} of ${plural(record.elements, 'element')}`;
  return record.siblings.length === 0 ? 'a tombstone' : record.type === 'string' ? 'a number that several nodes may add to' :
    record.siblings.length === 1 ? 'one value' : `${record.siblings.length} siblings`;
}
function showReplicas(bucket, key, explained) {
  const versions = new Set(explained.nodes.filter((node) => node.owner && !node.error).map((node) => node.record?.digest));
  const held = explained.nodes.filter((node) => node.owner || node.record || node.hints?.length);
  return h('div', {class: 'replicas'},
    h('h3', {}, explained.converged ? 'All replicas hold the same' : 'The replicas differ'),
    explained.verdict.length > 0 && h('ul', {class: explained.converged ? '' : 'advice'}, explained.verdict.map((text) => h('li', {}, text))),
    versions.size > 1 && h('p', {}, command(`eddyctl repair --key=${shellQuoted(key)} --bucket=${shellQuoted(bucket)} --wait`)),
    h('div', {class: 'wide'}, h('table', {}, h('thead', {}, h('tr', {}, ['Node', 'Holds', 'Record', 'Size'].map((name) => h('th', {scope: 'col'}, name)))),
      h('tbody', {}, held.flatMap((node) => [
        h('tr', {class: node.error ? 'gone' : ''}, h('th', {scope: 'row'}, node.name, !node.owner && h('small', {}, ' no owner')),
          h('td', {}, node.error ?? holds(node.record)), h('td', {}, h('code', {}, node.record?.digest?.slice(0, 8) ?? '')),
          h('td', {}, node.record?.bytes ? bytes(node.record.bytes) : '')),
        ...(node.hints ?? []).map((hint) => h('tr', {}, h('th', {scope: 'row'}, node.name),
          h('td', {}, `keeps for ${seen.status?.nodes.find((each) => each.id === hint.owner)?.name ?? hint.owner.slice(0, 8)}: ${holds(hint.record)}`),
          h('td', {}, h('code', {}, hint.record?.digest?.slice(0, 8) ?? '')), h('td'))),
      ])))),
    h('p', {class: 'quiet'}, `Partition ${explained.partition}, N = ${explained.n}. ` + (explained.partition_equal_ms_ago === null ?
      'It has not been found equal on all owners since one of them started.' : `It was found equal on all owners ${lasting(explained.partition_equal_ms_ago / 1000)} ago.`)));
}

async function readKey(bucket, key) {
  const path = keyPath(bucket, key) + '?all=true';
  const sizes = await ask(path + '&values=false');
  const together = sum((sizes.siblings ?? []).map((sibling) => sibling.bytes ?? 0));
  return together > kValuesMax ? sizes : ask(path);
}

async function lookUp(bucket, key) {
  const found = $('found');
  found.setAttribute('aria-busy', 'true');
  const query = `?bucket=${urlEncoded(bucket)}&key=${urlEncoded(key)}`;
  const [read, explained] = await Promise.allSettled([readKey(bucket, key), call('key.explain', query)]);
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
    $('find').scrollIntoView({block: 'nearest'});
  }}, readable(key));

async function listKeys(bucket, prefix, after) {
  const page = await ask(`${keyPath(bucket, '')}?limit=50${prefix && `&prefix=${urlEncoded(prefix)}`}${after && `&after=${after}`}`);
  return [
    page.keys.length === 0 && !page.next && h('p', {class: 'answer'}, after ? 'No more keys.' : `The bucket ${readable(bucket)} has no keys.`),
    h('ul', {class: 'list'}, page.keys.map((each) => h('li', {}, keyButton(bucket, bytesIn(each, 'key')),
      h('small', {}, `${each.siblings > 1 ? `${each.siblings} siblings, ` : ''}${bytes(each.bytes)}`)))),
    page.next && h('button', {type: 'button', onclick: (event) => listInto(event.target, bucket, prefix, page.next)}, 'More')];
}
async function listInto(place, bucket, prefix, after) {
  try {
    place.replaceWith(...(await listKeys(bucket, prefix, after)).filter(Boolean));
  } catch (error) {
    place.replaceWith(whyNot(error));
  }
}

async function find(event) {
  event.preventDefault();
  const form = event.target;
  const bucket = bytesOf(form.bucket.value || 'default');
  if (form.key.value !== '') return lookUp(bucket, bytesOf(form.key.value));
  ring.key = null;
  showSpoke();
  const place = h('p', {class: 'quiet'}, 'Looking.');
  $('found').replaceChildren(h('div', {class: 'read all'}, place));
  await listInto(place, bucket, '', '');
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
        if (error.status === 401 || error.status === 403) {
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
      h('small', {}, `${key.siblings} siblings in ${readable(bytesIn(key, 'bucket'))}, ${bytes(key.bytes)}`)))) : h('p', {}, 'No key has more than one value.'),
    silent.length ? h('p', {class: 'wrong'}, `Not asked to the end: ${silent.join(', ')}.`) : '');
}
