// ---- The rows of a key, as a kind of range (ranges.js)

const rowsAddress = ({bucket, key}) => rangeAddress({bucket, rows: key});
const rowsPath = ({bucket, key}, query) => `/rows/${pathSegment(bucket)}/?${queryOf({key, ...query})}`;

// False also if the node cannot say.
async function hasRows(name) {
  try {
    return (await ask(rowsPath(name, {limit: 1, values: false}))).rows.length > 0;
  } catch {
    return false;
  }
}

function openRowForm({bucket, rows: key}) {
  const submit = (event) => {
    event.preventDefault();
    go(keyAddress({bucket, key, sort: bytesOf(event.target.sort.value)}));
  };
  return h('form', {id: 'open-row', class: 'line bounds', autocomplete: 'off', onsubmit: submit},
    rangeField({}, 'sort', 'Sort key', {required: true}), h('button', {}, 'Open or add a row'));
}

const kRowRange = {
  nouns: ['row'],
  heading: (view) => ['Rows of ', keyLink({bucket: view.bucket, key: view.rows})],
  forms: ({view}) => [openRowForm(view), rangeForm(view, {id: 'row-range', button: 'List'})],
  columns: [['Sort key', 'name']],
  cells: ({name}) => [linkTo(keyAddress(name), {class: 'key'}, readable(name.sort))],
  path: (view, query) => rowsPath({bucket: view.bucket, key: view.rows}, query),
  read: (view, reply) => ({
    entries: reply.rows.map((row) => ({name: {bucket: view.bucket, key: view.rows, sort: bytesIn(row, 'sort')}, siblings: row.siblings})),
    next: optionalBytesIn(reply, 'next')}),
  cursorOf: (entry) => entry.name.sort,
};
