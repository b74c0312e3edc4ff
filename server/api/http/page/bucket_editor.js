// ---- The properties of one bucket, and a change of them. The node lists the properties, and makes the
// preview (buckets.plan) with the code of `eddyctl bucket set`.

// Null, or {bucket}, which is empty for the defaults. `described` or `undescribed`: the node's last answer.
// `seen`: the version of the properties when the user began. `plan`: the preview, with its `edits`.
let editor = null;

const bucketTitle = (bucket) => (bucket === '' ? 'the defaults of all buckets' : `bucket ${readable(bytesOf(bucket))}`);

async function describeBucket(subject = editor) {
  if (!subject) return;
  const asked = (subject.asked = Symbol());
  const answer = await ask('/admin/v1/buckets.plan', {bucket: subject.bucket})
    .then((described) => ({described, undescribed: null}), (undescribed) => ({undescribed}));
  if (asked !== subject.asked) return;
  Object.assign(subject, answer);
  subject.seen ??= subject.described?.seen;
  showEditor();
}

function openEditor(parameters) {
  const bucket = parameters && textOf(parameters.bucket ?? '');
  if (editor?.bucket !== bucket) editor = bucket === null ? null : {bucket};
  $('choose-bucket').bucket.value = bucket ?? '';
  showEditor();
  return describeBucket();
}

// ---- What the node needs to know of the members' records

async function* pagesOf(name, node, bucketNames) {
  let cursor;
  do {
    const page = await retried(() => ask(`/admin/v1/${name}`, {node, buckets_base64: bucketNames.map((each) => btoa(bytesOf(each))), cursor}, 20000));
    yield page;
    cursor = page.cursor;
  } while (cursor);
}

// True only if every member confirms that it stores no value, because a replica may hold one that no read shows.
async function areVacant(bucketNames) {
  try {
    for (const {name} of (await call('cluster.status')).nodes) {
      for await (const page of pagesOf('buckets.stored', name, bucketNames)) {
        if (page.keys.length > 0) return false;
      }
    }
    return true;
  } catch {
    return false;
  }
}

// A member that cannot count is left out, and the node estimates its part.
async function countOnEachNode(bucketNames) {
  const counts = {};
  await inParallel(seen.status.nodes.filter((node) => !node.error), async ({name}) => {
    const usage = new Map();
    try {
      for await (const page of pagesOf('buckets.page', name, bucketNames)) {
        for (const each of page.buckets) addUsage(usage, each.bucket_base64, each);
        for (const each of page.tables ?? []) addUsage(usage, btoa(bytesOf(each.parent)), {keys: each.items, bytes: each.bytes});
      }
      counts[name] = Object.fromEntries(usage);
    } catch (error) {
      if (error instanceof Silence) throw error;
    }
  });
  return counts;
}

// ---- Preview and commit

async function planEdits(bucket, edits) {
  const request = {bucket, properties: edits.map(({name, text}) => `${name}=${text}`)};
  for (;;) {
    const plan = await ask('/admin/v1/buckets.plan', request, 20000);
    if (plan.needs_vacant) request.vacant = await areVacant(plan.needs_vacant);
    else if (plan.needs_counts) request.counts = await countOnEachNode(plan.needs_counts);
    else return {...plan, edits};
  }
}

async function previewEdits(event) {
  event.preventDefault();
  const subject = editor;
  const edits = [...event.target.querySelectorAll('input')].filter((input) => input.value.trim() !== input.defaultValue)
    .map((input) => ({name: input.name, text: input.value.trim()}));
  await act(subject, showEditor, async () => {
    subject.plan = null;
    if (edits.length === 0) return 'Nothing is edited yet.';
    const plan = await planEdits(subject.bucket, edits);
    await describeBucket(subject);
    Object.assign(subject, {plan, isOvertaken: plan.seen !== subject.seen, seen: plan.seen});
  });
  $('bucket-outcome')?.scrollIntoView({block: 'nearest'});
}

// The entries of a changed or removed index stay. As in tools/ctl/rows/index_marks.h, a setting then tells `eddyctl doctor` to ask for a repair.
async function indexRepairMarks({bucket, described, plan}) {
  const indexesIn = (text) => (text ?? '').split(',').map((each) => each.trim()).filter(Boolean);
  const before = indexesIn(described.properties.find((each) => each.name === 'indexes')?.own);
  const after = indexesIn(plan.changes[0].value?.indexes);
  if (bucket === '' || before.every((each) => after.includes(each))) return [];
  const name = 'record/index_repairs';
  const {value, version = 0} = (await call('settings.show')).values[name] ?? {};
  return [{name, value: {...value, [bucket]: 'an index was changed or removed'}, seen: version}];
}

function commitEdits(subject) {
  return act(subject, showEditor, async () => {
    const {changes, unused} = subject.plan;
    try {
      if (unused.length > 0 && !(await areVacant(unused))) throw new Error('Nothing was changed, because the bucket may have keys now. Preview the change again.');
      const marks = await indexRepairMarks(subject);
      const {waits_for: obstacle} = await order('settings.change', {changes: [...changes, ...marks], unused, by: login?.user ?? 'web console', wait: true});
      if (subject === editor) $('bucket-form').reset();
      Object.assign(subject, {seen: undefined, isOvertaken: false, asked: null});
      return (obstacle ? `The change is committed, and waits for ${obstacle}.` : 'The change is committed.') +
        (marks.length === 0 ? '' : ` To update the index entries, run: eddyctl index repair --bucket ${shellQuoted(bytesOf(subject.bucket))}`);
    } finally {
      await Promise.all([describeBucket(subject), lookAtSettings()]);
      subject.plan = null;
    }
  });
}

function discardPlan(subject) {
  if (subject.busy || !subject.plan) return;
  subject.plan = null;
  showEditor();
}

// ---- The form

function propertyField(subject, {name, value, own, expects, about}) {
  const restore = () => {
    $('bucket-form').elements[name].value = '';
    discardPlan(subject);
  };
  return h('li', {},
    h('label', {}, h('code', {}, name), h('input', {name, value: own === null ? '' : String(own), title: expects, spellcheck: 'false', autocapitalize: 'none',
      placeholder: own !== null || value === null || value === '' ? 'default' : `${value} (default)`})),
    h('small', {}, about, ' ', own !== null && action('Use the default', restore, {class: 'plain', 'data-key': `default ${name}`})));
}

function movesOfBucket({name, n, n_before: before, moves, drops}) {
  const rows = [...moves.map((move) => [move.from, move.to, count(move.partitions)]), ...drops.map((drop) => [drop.node, '(dropped)', count(drop.partitions)])];
  return [h('p', {}, `${name === '' ? 'All other buckets' : visible(name)}: n = ${n} (was ${before})${rows.length === 0 ? '. No data moves.' : ''}`),
    rows.length > 0 && table([['From'], ['To'], ['Partitions', 'n']], rows)];
}

function showBucketPlan(subject) {
  const {plan, bucket, described, busy} = subject;
  const stored = plan.changes[0].value;
  const valueOr = (value) => (value === null || value === undefined ? 'the default' : settingText(value));
  const sayEdit = ({name}) => `${name}: from ${valueOr(described.properties.find((each) => each.name === name).own)} to ${valueOr(stored[name])}`;
  return h('div', {class: 'plan'},
    h('h3', {}, `Change of ${bucketTitle(bucket)}`),
    h('ul', {class: 'changes'}, plan.edits.map((edit) => h('li', {}, sayEdit(edit)))),
    plan.losses.length > 0 && h('ul', {class: 'advice wrong'}, plan.losses.map((text) => h('li', {}, text))),
    plan.notes.length > 0 && h('ul', {class: 'advice'}, plan.notes.map((text) => h('li', {}, text))),
    plan.replicas.map(movesOfBucket),
    plan.headline && h('p', {}, `Verdict with this change: ${plan.headline}`),
    plan.waits_for && h('p', {class: 'wrong'}, `The change waits for ${plan.waits_for}.`),
    h('p', {class: 'line'},
      action('Commit this change', () => commitEdits(subject), {id: 'bucket-commit', class: plan.losses.length > 0 && 'danger', 'aria-disabled': String(busy)}),
      action('Discard', () => discardPlan(subject), {class: 'plain'})));
}

function showEditor() {
  const subject = editor;
  if (!subject) return patch($('bucket-editor'));
  const {bucket, described, undescribed, plan, busy} = subject;
  const isOvertaken = described && subject.seen !== undefined && (subject.isOvertaken || described.seen !== subject.seen);
  patch($('bucket-editor'),
    h('h3', {}, `Properties of ${bucketTitle(bucket)}`),
    undescribed && whyNot(undescribed),
    described && h('form', {id: 'bucket-form', autocomplete: 'off', onsubmit: previewEdits, oninput: () => discardPlan(subject)},
      h('ul', {class: 'properties', 'data-key': `of ${bucket}`}, described.properties.map((property) => propertyField(subject, property))),
      h('p', {class: 'line'}, h('button', {id: 'bucket-preview', 'aria-disabled': String(Boolean(busy))}, 'Preview'),
        h('span', {class: 'quiet'}, busy ? 'Working…' : 'An empty field means the default. Nothing changes until you commit the preview.'))),
    h('div', {id: 'bucket-outcome'},
      isOvertaken && h('p', {class: 'wrong'}, 'Somebody else has changed these properties meanwhile. The fields that you have not edited show the new values.'),
      outcomeOf(subject), plan && showBucketPlan(subject)));
}
