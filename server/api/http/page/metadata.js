// ---- What a value has besides its bytes: a content type, metadata and index terms

function showMetadata({content_type: type, metadata = {}, index = {}}) {
  const pair = (label, text) => h('li', {}, `${label} `, h('b', {}, h('bdi', {}, readable(bytesOf(text)))));
  const pairs = present([type && pair('content type', type), Object.entries(metadata).map(([name, text]) => pair(name, text)),
    Object.entries(index).map(([name, terms]) => terms.map((term) => pair(`index ${name}`, term)))]);
  return pairs.length > 0 && h('ul', {class: 'pairs metadata'}, pairs);
}

// What a write keeps of the values that it replaces, as members of a batch's put. Conflicting siblings
// give all their terms, and the newest decides a name that several have. Otherwise clients see only the newest.
function keptMetadata({siblings}, hasConflict) {
  const byAge = siblings.toSorted((a, b) => a.written_ms - b.written_ms);
  const sources = hasConflict ? byAge : byAge.slice(-1);
  const entriesOf = (member) => sources.flatMap((sibling) => Object.entries(sibling[member] ?? {}));
  const terms = new Map();
  for (const [name, some] of entriesOf('index')) terms.set(name, [...new Set([...terms.get(name) ?? [], ...some])]);
  return {
    content_type: sources.findLast((sibling) => sibling.content_type)?.content_type,
    metadata: entriesOf('metadata').length > 0 ? Object.fromEntries(entriesOf('metadata')) : undefined,
    index: terms.size > 0 ? Object.fromEntries(terms) : undefined};
}

// The field follows the latest read until the user edits it, and again after each write.
function metadataField({replaced, hasConflict, writes}) {
  const members = Object.entries(replaced ? keptMetadata(replaced, hasConflict) : {}).filter(([, value]) => value !== undefined);
  const text = members.length === 0 ? '' : `{${members.map(([name, value]) => `"${name}": ${JSON.stringify(value)}`).join(',\n ')}}`;
  const state = !replaced ? 'read when you write, and kept' : text === '' ? 'none were read' : 'kept, unless you edit them';
  return h('details', {class: 'whole-row'}, h('summary', {}, `Metadata and index terms: ${state}`),
    h('textarea', {name: 'metadata', 'data-key': `after ${writes ?? 0}`, rows: 4, 'aria-label': 'Metadata and index terms, as JSON', spellcheck: 'false',
      autocapitalize: 'none', placeholder: '{"content_type": "text/plain",\n "metadata": {"owner": "ann"},\n "index": {"email": ["ann@example.org"]}}'}, text));
}

// Even a write without a context can replace a value, so the metadata is read now if the page has not read it and the user has typed none.
// A write with a chosen quorum must also work where only that many replicas answer.
async function metadataToWrite(subject, text, {via, quorum}) {
  if (subject.replaced || text.trim() !== '') return parseMetadata(text);
  const readWith = (r) => ask(originOf(via) + keyPath(subject, {values: false, r}));
  try {
    const read = await readWith().catch((error) => (quorum && error.status >= 500 ? readWith(quorum) : Promise.reject(error)));
    return keptMetadata(read, await hasConflictIn(subject, read, via));
  } catch (error) {
    throw new Error(`Nothing was written, because the metadata to keep could not be read: ${error.message.replace(/\.$/, '')}. ` +
      'To write without metadata and index terms, enter {} for them.');
  }
}

// The node checks the members' values.
function parseMetadata(text) {
  const wrong = (why) => new Error(`Nothing was written, because the metadata ${why}.`);
  let members;
  try {
    members = JSON.parse(text.trim() || '{}');
  } catch (error) {
    throw wrong(`is not JSON: ${error.message}`);
  }
  if (members?.constructor !== Object || Object.keys(members).some((name) => !['content_type', 'metadata', 'index'].includes(name))) {
    throw wrong('must be an object with no other members than "content_type", "metadata" and "index"');
  }
  return members;
}
