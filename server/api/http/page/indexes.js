// ---- The keys and rows that an index finds, as a kind of range (ranges.js)

// Only for suggestions, because a user who may read a bucket need not be allowed to see its properties.
async function describeIndexes(list) {
  const described = await ask('/admin/v1/buckets.plan', {bucket: textOf(list.view.bucket)}).catch(() => null);
  const text = described?.properties.find((property) => property.name === 'indexes')?.value;
  list.indexes = text?.split(',').filter(Boolean).map((each) => ({name: each.split(':')[0], isOrdered: each.endsWith(':ordered')}));
}

function indexHelp({view, indexes}) {
  if (indexes?.length === 0) {
    return ['This bucket has no indexes. Add them in ', linkTo(settingsAddress(view.bucket), {}, 'its settings'), '.'];
  }
  return [indexes && `Indexes of this bucket: ${listed(indexes.map(({name, isOrdered}) => name + (isOrdered ? ' (ordered)' : '')))}. `,
    'Every index finds an exact term. An ordered index also finds a prefix or a range of terms.'];
}

const kIndexRange = {
  nouns: ['match', 'matches'],
  heading: (view) => (view.index === '' ? 'Indexes' : ['Index ', h('code', {}, readable(view.index))]),
  prepare: describeIndexes,
  forms: (list) => [h('p', {class: 'quiet'}, indexHelp(list)),
    h('datalist', {id: 'index-names'}, list.indexes?.map(({name}) => h('option', {value: name}))),
    rangeForm(list.view, {id: 'index-range', button: 'Find', controls: [
      rangeField(list.view, 'index', 'Index', {list: 'index-names', required: true}), rangeField(list.view, 'term', 'Term')]})],
  columns: [['Term', 'name'], ['Key', 'name']],
  cells: ({term, name}) => [h('bdi', {class: 'key'}, readable(bytesOf(term))), keyLink(name)],
  path: (view, query) => (view.index === '' ? null : `/index/${pathSegment(view.bucket)}/${pathSegment(view.index)}?${queryOf(query)}`),
  read: (view, reply) => ({
    entries: reply.keys.map((found) => ({term: found.term, siblings: found.siblings,
      name: {bucket: view.bucket, key: bytesIn(found, 'key'), sort: optionalBytesIn(found, 'sort')}})),
    next: reply.next}),
};
