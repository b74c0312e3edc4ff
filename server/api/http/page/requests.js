// ---- The form below a key that was looked up: read or write it with a chosen quorum

// What a write must know of the read that it replaces. Only plain values can be written here.
const isPlainRead = (read) => read.siblings.every((sibling) => !sibling.type);
const mergeable = (read) => read.siblings.length > 1 && read.siblings.every((sibling) => typeof sibling.value === 'string' && !sibling.type);

// A merged value lives as long as the longest-lived sibling.
function remainingTtlMs({siblings}) {
  if (siblings.length === 0 || siblings.some((sibling) => !sibling.expires_at_ms)) return null;
  return Math.max(1, Math.max(...siblings.map((sibling) => sibling.expires_at_ms)) - Date.now());
}

function beginMerge(read) {
  const form = $('write');
  form.value.value = [...new Set(read.siblings.map((sibling) => sibling.value))].join('\n');
  form.replaces.checked = true;
  form.value.focus();
}

// `read`: the reply that the page shows, or null. `last`: the previous request, whose choices are kept.
function requestForms({bucket, key, read, explained, last}) {
  const choice = (name, label, options, chosen) => h('label', {}, label, h('select', {name},
    options.map(([value, text]) => h('option', {value, selected: String(value) === String(chosen)}, text))));
  const quorums = [['', 'default'], ...Array.from({length: explained?.n ?? 3}, (_, i) => [i + 1, i + 1])];
  const through = () => links.canCut && choice('via', 'through', nodeNames().map((name) => [name, name]), last?.via ?? seen.status.said_by);
  const submit = (more) => async (event) => {
    event.preventDefault();
    const form = event.target;
    if ($('found').hasAttribute('aria-busy')) return;
    const search = ++latestSearch;
    $('found').setAttribute('aria-busy', 'true');
    const journey = await tracedRequest({bucket, key, via: form.via?.value ?? seen.status.said_by, quorum: Number(form.quorum.value) || null, ...more(form)});
    if (search !== latestSearch) return;
    await lookUp(bucket, key, journey);
    $(form.id)?.querySelector('button').focus();
  };
  const written = (form) => ({value: form.value.value, ...(form.replaces.checked && {context: read.context, ttlMs: remainingTtlMs(read)})});
  const lastWasRead = last?.value === undefined;
  const isCollection = (read && !isPlainRead(read)) || explained?.nodes.some((node) => node.record?.type);
  return h('div', {class: 'requests'},
    h('h3', {}, 'Send a request and watch it'),
    h('form', {id: 'read', class: 'line', onsubmit: submit(() => ({}))}, h('button', {}, 'Read'), choice('quorum', 'R', quorums, lastWasRead && last?.quorum), through()),
    !isCollection && h('form', {id: 'write', class: 'line', onsubmit: submit(written)},
      h('label', {class: 'grow whole-row'}, 'Value', h('textarea', {name: 'value', rows: 2, required: true, spellcheck: 'false', autocapitalize: 'none'})),
      h('button', {}, 'Write'), choice('quorum', 'W', quorums, !lastWasRead && last?.quorum), through(),
      h('label', {}, h('input', {type: 'checkbox', name: 'replaces', checked: Boolean(read), disabled: !read}), 'Replace what was read'),
      h('small', {class: 'whole-row'}, 'A write that replaces nothing becomes a sibling of the existing values.')));
}
