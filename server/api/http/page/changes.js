// ---- Changes to the layout: staged, looked at as a plan, and committed as that plan

const kChanges = {
  leave: {text: 'Decommission', more: null},
  weight: {text: 'Set weight', more: {name: 'weight', label: 'Weight', type: 'number', min: 1}},
  zone: {text: 'Set zone', more: {name: 'zone', label: 'Zone', type: 'text'}},
  join: {text: 'Add a waiting node', more: null},
};
// Every member computes the plan for a preview, so that is asked for less often than the layout.
const kPlanAgeMaxMs = 20000;

// `unread`: why the layout is not known now. `unplanned`: why the staged changes have no plan.
const staging = {cluster: null, unread: null, plan: null, unplanned: null, plannedOf: '', plannedAt: 0, asked: 0, kind: 'leave'};

async function planOfStaged(cluster) {
  const plannedOf = JSON.stringify([cluster.staged, cluster.versions, cluster.orders, cluster.members.map((member) => member.reachable)]);
  if (cluster.staged.length === 0) return {plan: null, unplanned: null};
  if (staging.plan && plannedOf === staging.plannedOf && Date.now() - staging.plannedAt < kPlanAgeMaxMs) return {};
  return call('cluster.preview').then((plan) => ({plan, unplanned: null, plannedOf, plannedAt: Date.now()}), (unplanned) => ({plan: null, unplanned}));
}

async function lookAtLayout() {
  const asked = ++staging.asked;
  const found = await call('cluster.show').then(async (cluster) => ({cluster, unread: null, ...await planOfStaged(cluster)}), (unread) => ({unread}));
  if (asked !== staging.asked) return;
  // An outcome speaks of the layout that the action has left.
  if (!staging.busy && JSON.stringify(found.cluster?.staged) !== JSON.stringify(staging.cluster?.staged)) staging.outcome = null;
  Object.assign(staging, found);
  for (const name of [...found.cluster?.askers ?? [], ...found.plan?.members.map((member) => member.name) ?? []]) knownNames.add(name);
  showLayout();
}

function changeLayout(name, body, outcome) {
  return act(staging, showLayout, async () => {
    try {
      await order(name, body);
      return outcome && `${outcome} at ${clockTime(Date.now())}.`;
    } finally {
      staging.plannedAt = 0;
      await lookAtLayout();
      take(turns[0]);
    }
  });
}

const discardStaged = () => action('Discard', () => changeLayout('cluster.clear', {}, 'The staged changes were discarded'), {class: 'plain'});

function showPlan(plan) {
  const share = (percent) => `${percent.toFixed(1)} %`;
  const commit = () => changeLayout('cluster.commit', {digest: plan.digest, by: login?.user ?? 'web console'}, 'The plan was committed');
  const warnings = [...plan.waiting, ...plan.warnings];
  return h('div', {class: 'plan'},
    h('h3', {}, `Staged: layout ${plan.version}`),
    h('ul', {class: 'changes'}, plan.changes.map((text) => h('li', {}, sentence(text)))),
    table([['Node'], ['Share now', 'n'], ['Share after', 'n'], ['Change']],
      plan.members.map((member) => [member.name, share(member.percent_before), share(member.percent_after), member.change])),
    plan.moves.length > 0 && table([['From'], ['To'], ['Partitions', 'n'], ['About', 'n']],
      plan.moves.map((move) => [move.from, move.to, count(move.partitions), bytes(move.bytes)])),
    plan.summary.map((text) => h('p', {}, text)),
    plan.headline && h('p', {}, `Verdict with this change: ${plan.headline}`),
    warnings.length > 0 && h('ul', {class: 'advice wrong'}, warnings.map((text) => h('li', {}, sentence(text)))),
    h('p', {class: 'line'}, action('Commit this plan', commit, {id: 'layout-commit', 'aria-disabled': String(Boolean(staging.busy))}), discardStaged()));
}

function stageForm(cluster) {
  const {more} = kChanges[staging.kind];
  const kinds = Object.entries(kChanges).filter(([kind]) => kind !== 'join' || cluster.askers.length > 0 || staging.kind === kind);
  const names = staging.kind === 'join' ? cluster.askers : cluster.members.toSorted(byName).map((member) => member.name);
  const choose = (event) => {
    staging.kind = event.target.value;
    showLayout();
  };
  const stage = (event) => {
    event.preventDefault();
    const form = event.target;
    const change = {kind: staging.kind, node: form.node.value};
    if (more) change[more.name] = more.type === 'number' ? Number(form[more.name].value) : form[more.name].value;
    changeLayout('cluster.stage', {changes: [change]});
  };
  return h('form', {id: 'stage', class: 'line', onsubmit: stage},
    h('label', {}, 'Change ', h('select', {name: 'kind', onchange: choose}, kinds.map(([kind, {text}]) => h('option', {value: kind, selected: kind === staging.kind}, text)))),
    h('label', {}, 'Node ', h('select', {name: 'node', required: true}, names.map((name) => h('option', {value: name}, name)))),
    more && h('label', {}, more.label + ' ', h('input', {name: more.name, type: more.type, min: more.min, required: true})),
    h('button', {}, 'Stage'));
}

function sayProgress(cluster) {
  const waiting = cluster.waiting?.length ? cluster.waiting : cluster.orders;
  return [
    cluster.moves?.summary.length > 0 && h('p', {}, cluster.moves.summary.join(' ')),
    waiting.length > 0 && h('p', {}, `Committed, but not begun: ${waiting.join('; ')}.`),
    cluster.askers.length > 0 && h('p', {}, `Waiting to join: ${cluster.askers.join(', ')}.`),
    ((cluster.moves && !cluster.cancelled) || waiting.length > 0) && h('p', {}, 'To take the change back: ', command('eddyctl cluster cancel'))];
}

function showLayout() {
  const {cluster, unread, plan, unplanned} = staging;
  const newest = unread ? undefined : cluster?.versions.at(-1);
  say($('layout-now'), newest === undefined ? '' : newest > cluster.reading ? `moving data from version ${cluster.reading} to version ${newest}` : `version ${newest}`);
  patch($('staging'), unread && whyNot(unread), cluster && (!cluster.member ? h('p', {}, 'This node is not a member of a cluster.') : [
    !unread && sayProgress(cluster),
    h('p', {class: 'quiet'}, 'A staged change has no effect until you commit it. Staged changes are visible on all nodes.'),
    stageForm(cluster), outcomeOf(staging),
    plan && showPlan(plan),
    unplanned && h('div', {class: 'plan'}, h('h3', {}, 'The staged changes have no plan'), whyNot(unplanned), h('p', {}, discardStaged()))]));
}
