// ---- The requests for the open key or row: read, write or delete it with a chosen quorum

// Only plain values can be written here. A text field would change the line ends of others.
const isPlainRead = (read) => read.siblings.every((sibling) => !sibling.type);
const isEditable = (read) => isPlainRead(read) && read.siblings.every((sibling) => typeof sibling.value === 'string' && !sibling.value.includes('\r'));

// A merged value lives as long as the longest-lived sibling.
function keptExpiryMs({siblings}) {
  if (siblings.length === 0 || siblings.some((sibling) => !sibling.expires_at_ms)) return undefined;
  return Math.max(...siblings.map((sibling) => sibling.expires_at_ms));
}

function beginEdit(read) {
  const form = $('write');
  form.value.value = [...new Set(read.siblings.map((sibling) => sibling.value))].join('\n');
  form.replaces.checked = true;
  form.value.focus();
}

// `form`: the one that chooses the quorum and the node, if any. `details({via, quorum})`: the rest of the request.
function sendForKey(subject, form, details) {
  return act(subject, showKey, async () => {
    const route = {via: form?.via?.value ?? seen.status.said_by, quorum: Number(form?.quorum.value) || undefined};
    const more = await details(route);
    const journey = await tracedRequest({...keyNameOf(subject), ...route, ...more});
    if (!journey.error && more.value && form.value.value === more.value) form.value.value = '';
    await lookUp(subject, journey);
    if (!journey.error && more.value) subject.writes = (subject.writes ?? 0) + 1;
  });
}

// The delete carries the context of the read, so it spares what others have written since.
function keyActions(subject) {
  const {read, hasConflict, asksToDelete, key, sort} = subject;
  const confirm = (isAsked) => () => {
    subject.asksToDelete = isAsked;
    showKey();
  };
  const remove = () => sendForKey(subject, null, () => ({value: null, context: read.context}));
  const canEdit = isEditable(read) && !isCollection(subject) && (hasConflict || read.siblings.length === 1);
  return [
    h('p', {class: 'line'}, canEdit && action(hasConflict ? 'Merge the siblings' : 'Edit', () => beginEdit(read), {id: 'merge'}),
      action('Delete…', confirm(!asksToDelete), {id: 'delete', 'aria-expanded': String(asksToDelete)})),
    asksToDelete && h('div', {class: 'plan'}, h('p', {}, 'Delete ', isRow(subject) && ['the row ', h('code', {}, readable(sort)), ' of '],
      h('code', {}, readable(key)), ` in bucket ${readable(subject.bucket)}?`, subject.hasRows && ' Its rows stay.'),
    h('p', {class: 'line'}, action(`Delete the ${keyOrRow(subject)}`, remove, {id: 'delete-now', class: 'danger'}), action('Cancel', confirm(false), {class: 'plain'})))];
}

const isCollection = ({read, explained}) => (read && !isPlainRead(read)) || (read?.siblings.length !== 0 && explained?.nodes.some((node) => node.record?.type));

function requestForms(subject) {
  const {replaced} = subject;
  const choice = (name, label, options, usual) => h('label', {}, label, h('select', {name},
    options.map(([value, text]) => h('option', {value, selected: value === usual}, text))));
  subject.n = subject.explained?.n ?? subject.n ?? 3;
  const quorums = [['', 'default'], ...Array.from({length: subject.n}, (_, i) => [i + 1, i + 1])];
  const through = () => links.canCut && choice('via', 'through', nodeNames().map((name) => [name, name]), seen.status.said_by);
  const submit = (more) => (event) => {
    event.preventDefault();
    sendForKey(subject, event.target, (route) => more(event.target, route));
  };
  const written = async (form, route) => ({value: form.value.value, metadata: await metadataToWrite(subject, form.metadata.value, route),
    ...(form.replaces.checked && replaced && {context: replaced.context, expiresAtMs: keptExpiryMs(replaced)})});
  return h('div', {class: 'requests', 'data-key': keyAddress(subject)},
    h('h3', {}, 'Send a request and watch it'),
    h('form', {id: 'read', class: 'line', onsubmit: submit(() => ({}))}, h('button', {}, 'Read'), choice('quorum', 'R', quorums, ''), through()),
    !isCollection(subject) && h('form', {id: 'write', class: 'line', onsubmit: submit(written)},
      h('label', {class: 'grow whole-row'}, 'Value', h('textarea', {name: 'value', rows: 2, required: true, spellcheck: 'false', autocapitalize: 'none'})),
      metadataField(subject),
      h('button', {}, 'Write'), choice('quorum', 'W', quorums, ''), through(),
      h('label', {'data-key': Boolean(replaced) && 'replaces'}, h('input', {type: 'checkbox', name: 'replaces', checked: Boolean(replaced), disabled: !replaced}), 'Replace what was read'),
      h('small', {class: 'whole-row'}, 'Otherwise the write becomes a sibling, or overwrites the value in a bucket without siblings.')));
}
