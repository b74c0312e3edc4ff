// ---- Changes to the layout: staged, looked at as a plan, and committed as that plan

const kChanges = {
  leave: {text: 'Decommission', more: null},
  weight: {text: 'Set weight', more: {name: 'weight', label: 'Weight', type: 'number', min: 1}},
  zone: {text: 'Set zone', more: {name: 'zone', label: 'Zone', type: 'text'}},
  join: {text: 'Add a waiting node', more: null},
};
const staging = {cluster: null, plan: null, error: null};

async function lookAtLayout() {
  try {
    staging.cluster = await call('cluster.show');
    staging.plan = staging.cluster.staged.length ? await call('cluster.plan') : null;
  } catch (error) {
    staging.cluster = null;
    staging.error = error;
  }
  showLayout();
}

// Does what was ordered, and shows what came of it, or why nothing did.
async function orderIt(name, body) {
  let wrong = null;
  try {
    await order(name, body);
  } catch (error) {
    wrong = whyNot(error);
  }
  await lookAtLayout();
  if (wrong) $('staging').prepend(wrong);
  for (const turn of turns) take(turn);
}

function showPlan(plan) {
  const changed = plan.members.filter((member) => member.replicas_before !== member.replicas_after || member.change);
  const moved = sum(plan.moves.map((move) => move.partitions));
  const all = sum(plan.members.map((member) => member.replicas_after)) || 1;
  const share = (replicas) => `${((100 * replicas) / all).toFixed(0)} %`;
  return h('div', {class: 'plan'},
    h('h3', {}, `Staged: layout ${plan.version}`),
    h('ul', {class: 'changes'}, plan.changes.map((text) => h('li', {}, sentence(text)))),
    plan.headline && h('p', {}, `Verdict with this change: ${plan.headline}`),
    plan.waiting.length > 0 && h('ul', {class: 'advice wrong'}, plan.waiting.map((text) => h('li', {}, sentence(text)))),
    plan.warnings.length > 0 && h('ul', {class: 'advice wrong'}, plan.warnings.map((text) => h('li', {}, text))),
    h('p', {}, moved ? `${plural(moved, 'partition replica')} will move.` : 'No data will move.'),
    changed.length > 0 && h('div', {class: 'wide'}, h('table', {}, h('thead', {}, h('tr', {}, ['Node', 'Share now', 'Share after', ''].map((name) => h('th', {scope: 'col'}, name)))),
      h('tbody', {}, changed.map((member) => h('tr', {}, h('th', {scope: 'row'}, member.name), h('td', {}, share(member.replicas_before)),
        h('td', {}, share(member.replicas_after)), h('td', {}, member.change)))))),
    h('p', {class: 'line'}, h('button', {type: 'button', onclick: () => orderIt('cluster.commit', {digest: plan.digest})}, 'Commit this plan'),
      h('button', {type: 'button', class: 'plain', onclick: () => orderIt('cluster.clear')}, 'Discard')));
}

function stageForm(cluster) {
  const kinds = Object.entries(kChanges).filter(([kind]) => kind !== 'join' || cluster.askers.length > 0);
  const form = h('form', {class: 'line', onsubmit: (event) => {
    event.preventDefault();
    const change = {kind: form.kind.value, node: form.node.value};
    const more = kChanges[change.kind].more;
    if (more) change[more.name] = more.type === 'number' ? Number(form[more.name].value) : form[more.name].value;
    orderIt('cluster.stage', {changes: [change]});
  }});
  const detail = h('span');
  const nodes = h('select', {name: 'node'});
  const choose = () => {
    const kind = form.kind.value;
    const names = kind === 'join' ? cluster.askers : cluster.members.map((member) => member.name).sort((a, b) => a.localeCompare(b, 'en', {numeric: true}));
    nodes.replaceChildren(...names.map((name) => h('option', {value: name}, name)));
    const more = kChanges[kind].more;
    detail.replaceChildren(...(more ? [h('label', {}, more.label + ' ', h('input', {name: more.name, type: more.type, min: more.min, required: true}))] : []));
  };
  form.append(h('label', {}, 'Change ', h('select', {name: 'kind', onchange: choose}, kinds.map(([kind, {text}]) => h('option', {value: kind}, text)))),
    h('label', {}, 'Node ', nodes), detail, h('button', {}, 'Stage'));
  choose();
  return form;
}

function showLayout() {
  const {cluster, plan, error} = staging;
  if (!cluster) return instead($('staging'), whyNot(error)), say($('layout-now'), '');
  const reading = cluster.reading;
  const newest = cluster.versions.at(-1);
  say($('layout-now'), newest === undefined ? '' : newest > reading ? `moving data from version ${reading} to version ${newest}` : `version ${newest}`);
  const waiting = cluster.waiting?.length ? cluster.waiting : cluster.orders;
  const of = [plan, cluster.moves?.summary, cluster.versions, cluster.askers, waiting, cluster.members.map((member) => member.name)];
  render($('staging'), of, () => [
    cluster.moves?.summary.length > 0 && h('p', {}, cluster.moves.summary.join(' ')),
    waiting.length > 0 && h('p', {}, `Committed, but not begun: ${waiting.join('; ')}.`),
    cluster.askers.length > 0 && h('p', {}, `Waiting to join: ${cluster.askers.join(', ')}.`),
    ((cluster.moves ? !cluster.cancelled : cluster.versions.length === 2) || waiting.length > 0) && h('p', {}, 'To take the change back: ', command('eddyctl cluster cancel')),
    plan && showPlan(plan),
    ...(cluster.members.length === 0 ? [h('p', {}, 'This node has not joined a cluster yet.')] :
      [h('p', {class: 'quiet'}, 'A staged change has no effect until you commit it. Staged changes are visible on all nodes.'), stageForm(cluster)])]);
}
