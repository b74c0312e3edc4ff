// ---- When this page cannot know the state of the cluster, because its node is silent or is not a member

const kOtherConsolesMax = 6;

const isOutside = ({nodes, said_by: self}) => !nodes.some((node) => node.name === self);

// Null while the page knows the state.
function whyLost() {
  const name = seen.status?.said_by ?? 'This node';
  if (seen.refusal) return `${name} has refused to report since ${clockTime(seen.silentSince)}.`;
  if (seen.silentSince) return `${name} has not responded since ${clockTime(seen.silentSince)}.`;
  return seen.status && isOutside(seen.status) ? `${name} is not a member of the cluster.` : null;
}

// The members' announced addresses, with those first that were last seen healthy.
function otherConsoles() {
  const isDown = ({name}) => Number(Boolean(seen.status.nodes.find((node) => node.name === name)?.error));
  const others = ring.consoles.filter(({name, http}) => http !== 0 && name !== seen.status.said_by && seen.status.nodes.some((node) => node.name === name));
  return others.sort((a, b) => isDown(a) - isDown(b) || byName(a, b)).slice(0, kOtherConsolesMax)
    .map(({name, host, http}) => h('a', {href: `${originAt(host, http)}/${location.hash}`}, name));
}

function showLost() {
  const why = whyLost();
  const others = why && seen.status ? otherConsoles() : [];
  document.documentElement.classList.toggle('silent', why !== null);
  patch($('lost'), why && [h('b', {}, why), seen.silentSince > 0 && h('span', {}, 'This page is out of date.'),
    others.length > 0 && h('span', {class: 'line'}, 'Other consoles:', others)]);
  if (!why) return;
  document.documentElement.dataset.verdict = 'unknown';
  say($('verdict'), 'Unknown.');
  say($('headline'), why);
  patch($('advice'), seen.refusal && whyNot(seen.refusal));
  patch($('safety'));
}
