// ---- One page of a range, which has the rows of a key or the keys that an index finds
//
// A range's view is {bucket, rows: KEY} or {bucket, index: NAME}, with its bounds, `reverse`, `r`, and either the cursor
// `after` or `before`. A `kind` of range has these members:
//   path(view, query)  of the request, or null if the user has yet to say what to find
//   read(view, reply)  {entries, next}; an entry has the `name` and `siblings` of a key or row
//   cursorOf(entry)    only if an entry can be a cursor, which the previous page needs
//   nouns, heading(view), forms(list), columns, cells(entry), and optionally prepare(list)

const kEntriesPerPage = 25;
const kBounds = ['term', 'prefix', 'from', 'to'];

const boundsOf = (view) => Object.fromEntries(kBounds.map((name) => [name, view[name] || undefined]));
const rangeAddress = (view, cursor = {}) =>
  addressOf('keys', {bucket: view.bucket, rows: view.rows, index: view.index, ...boundsOf(view), reverse: view.reverse, r: view.r, ...cursor});

// Returns {entries, previous, next, shortfall}. `previous` and `next` are the cursors of the neighbouring pages, if any.
// A node also ends a reply at a limit of time, so an empty reply is continued.
async function readRange(kind, view) {
  const isBackwards = view.before !== undefined;
  const reverse = (view.reverse === 'true') !== isBackwards || undefined;
  let part = {entries: [], next: view.before ?? view.after};
  let reply;
  for (let replies = 0; replies === 0 || (replies < kPagesPerSearch && part.entries.length === 0 && part.next !== undefined); ++replies) {
    const path = kind.path(view, {...boundsOf(view), reverse, r: view.r, after: part.next, limit: kEntriesPerPage});
    if (path === null) return null;
    reply = await ask(path, undefined, 20000);
    part = kind.read(view, reply);
  }
  const {entries, next} = part;
  const shortfall = reply.answered < reply.needed && `Only ${reply.answered} of the ${reply.needed} replicas that a read needs have answered`;
  const start = (view.before ?? view.after) !== undefined && entries.length > 0 ? kind.cursorOf?.(entries[0]) : undefined;
  return isBackwards ? {entries: entries.toReversed(), previous: next, next: start, shortfall} : {entries, previous: start, next, shortfall};
}

// `controls`: the fields before the bounds.
function rangeForm(view, {id, controls, button}) {
  const submit = (event) => {
    event.preventDefault();
    const typed = [...new FormData(event.target)].map(([name, text]) => [name, fieldBytes(text, view[name])]);
    go(rangeAddress({...view, reverse: undefined, ...Object.fromEntries(typed)}));
  };
  return h('form', {id, class: 'line bounds', autocomplete: 'off', onsubmit: submit}, controls,
    rangeField(view, 'prefix', 'Prefix'), rangeField(view, 'from', 'From'), rangeField(view, 'to', 'To'),
    h('label', {}, h('input', {type: 'checkbox', name: 'reverse', value: 'true', checked: view.reverse === 'true'}), 'Descending'),
    h('button', {}, button));
}

const rangeField = (view, name, label, more = {}) =>
  h('label', {}, label, h('input', {name, value: fieldText(view[name] ?? ''), spellcheck: 'false', autocapitalize: 'none', ...more}));

function valueCells({siblings}) {
  const shown = (sibling) => (isStructured(sibling) ? h('span', {class: 'quiet'}, `a ${sibling.type}`) : excerpt(sibling));
  return [[siblings.length > 1 && h('span', {class: 'for'}, `${siblings.length} siblings `), h('span', {class: 'values'}, siblings.slice(0, 3).map(shown))],
    bytes(sum(siblings.map((sibling) => sibling.bytes)))];
}

function showPager({kind, view, page: {entries, previous, next}}) {
  const link = (id, text, cursor) => linkTo(rangeAddress(view, cursor), {id}, text);
  const hasCursor = (view.before ?? view.after) !== undefined;
  const isFirst = view.before === undefined ? !hasCursor : previous === undefined && entries.length > 0;
  return h('p', {class: 'line pager'},
    h('span', {}, plural(entries.length, ...kind.nouns), isFirst && next === undefined ? '.' : ' on this page.'),
    !isFirst && link('first-page', 'First', {}),
    previous !== undefined && link('previous-page', 'Previous', {before: previous}),
    next !== undefined && link('next-page', 'Next', {after: next}));
}

function showRange(list) {
  if (list !== listing || !list.isShown) return;
  const {kind, view, page, busy, error} = list;
  if (busy) $('found').setAttribute('aria-busy', 'true');
  else $('found').removeAttribute('aria-busy');
  patch($('found'), h('div', {class: 'range', 'data-key': rangeAddress(view)},
    h('h3', {}, kind.heading(view), ` in bucket ${readable(view.bucket)}`), kind.forms(list),
    error ? [whyNot(error), h('p', {class: 'line'}, action('Try again', () => openView('keys')),
      lacksReplicas(error, view.r) && action(kReadFromOne, () => go(rangeAddress({...view, r: '1'}, {after: view.after, before: view.before}))))] : page && [
      view.r === '1' && fromOneReplica(),
      page.shortfall && h('p', {class: 'wrong'}, `${page.shortfall}, so this page may be incomplete or out of date.`),
      page.entries.length > 0 && table([...kind.columns, ['Value', 'name'], ['Size', 'n']], page.entries.map((entry) => [...kind.cells(entry), ...valueCells(entry)])),
      showPager(list)]));
}

// The page that was shown last stays in view while it is read again, and so does its neighbour, which keeps the focus on Next.
function openRange(kind, view) {
  const address = rangeAddress(view, {after: view.after, before: view.before});
  const isKept = listing?.address === address || (listing?.isShown && listing.kind === kind && rangeAddress(listing.view) === rangeAddress(view));
  const visited = listing?.address === address && !listing.isShown && listing.visited;
  const list = listing = {address, kind, view, page: isKept ? listing.page : null, isShown: true};
  const reading = act(list, () => showRange(list), async () => {
    [list.page] = await Promise.all([readRange(kind, view), kind.prepare?.(list)]);
  });
  focusLink(visited);
  return reading;
}
