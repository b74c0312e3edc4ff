// ---- Elements. Text only ever becomes text: nothing here reads markup.

const $ = (id) => document.getElementById(id);
const present = (content) => content.flat(Infinity).filter((each) => each !== null && each !== undefined && each !== false && each !== '');

function fill(element, given, inside) {
  element.handlers = [];
  for (const [name, value] of Object.entries(given)) {
    if (value === undefined || value === null || value === false) continue;
    if (name.startsWith('on')) {
      element[name] = value;
      element.handlers.push(name);
    } else {
      element.setAttribute(name, value === true ? '' : value);
    }
  }
  for (const each of present(inside)) element.append(each);
  return element;
}
const h = (name, given = {}, ...inside) => fill(document.createElement(name), given, inside);
const svg = (name, given = {}, ...inside) =>
  fill(document.createElementNS('http://www.w3.org/2000/svg', name), given, inside);

// `columns`: [heading, CSS class]. `rows`: arrays of cell contents.
const table = (columns, rows) => h('div', {class: 'wide'}, h('table', {},
  h('thead', {}, h('tr', {}, columns.map(([heading, kind]) => h('th', {scope: 'col', class: kind}, heading)))),
  h('tbody', {}, rows.map((row) => h('tr', {}, row.map((cell, i) => h('td', {class: columns[i][1]}, cell)))))));

// A disabled button would lose the keyboard's focus, so `act` ignores the clicks on a busy one.
const action = (text, onclick, more = {}) => h('button', {type: 'button', onclick, ...more}, text);

// ---- Updates. A section describes all that it shows, and `patch` changes only what differs. The elements
// that stay keep what the user has done: typed text, the focus, a selection, a scroll position, an open
// <details>. An element that was passed to `patch` may be discarded, so nothing else may refer to it.

// Siblings with the same identity are matched in order. A control is never reused for another purpose.
function identityOf(node) {
  if (!(node instanceof Element)) return '';
  const purpose = node.matches('button, a, option') ? node.textContent : node.classList[0];
  return `${node.nodeName} ${node.id || (node.dataset.key ?? node.getAttribute('name') ?? purpose)}`;
}

function patchNode(node, wanted) {
  if (!(node instanceof Element)) {
    if (node.data !== wanted.data) node.data = wanted.data;
    return node;
  }
  for (const name of new Set([...node.getAttributeNames(), ...wanted.getAttributeNames()])) {
    const value = wanted.getAttribute(name);
    if (name === 'open' || value === node.getAttribute(name) || (name === 'style' && node.matches('textarea'))) continue;
    if (name === 'style') node.style.cssText = wanted.style.cssText;  // the page's policy forbids the attribute
    else if (value === null) node.removeAttribute(name);
    else node.setAttribute(name, value);
  }
  for (const name of [...node.handlers, ...wanted.handlers]) node[name] = wanted[name];
  node.handlers = wanted.handlers;
  patchChildren(node, [...wanted.childNodes]);
  return node;
}

function patchChildren(parent, wanted) {
  const unused = new Map();
  for (const node of [...parent.childNodes].reverse()) {
    const identity = identityOf(node);
    if (!unused.has(identity)) unused.set(identity, []);
    unused.get(identity).push(node);
  }
  const nodes = wanted.map((each) => {
    const node = unused.get(identityOf(each))?.pop();
    return node ? patchNode(node, each) : each;
  });
  for (const node of [...unused.values()].flat()) node.remove();
  let place = parent.firstChild;
  for (const node of nodes) {
    if (node === place) place = place.nextSibling;
    else parent.insertBefore(node, place);
  }
}

// If the focused control moves, the focus follows it. If it is gone, the focus stays in `element`.
function keepingFocus(element, change) {
  const focused = document.activeElement;
  const isInside = element.contains(focused);
  change();
  if (!isInside || document.activeElement === focused) return;
  const successor = focused.isConnected ? focused :
    [...element.querySelectorAll(focused.localName)].find((each) => identityOf(each) === identityOf(focused));
  if (!successor) element.tabIndex = -1;
  (successor ?? element).focus({preventScroll: true});
}

function patch(element, ...content) {
  element.shownOf = null;
  keepingFocus(element, () => patchChildren(element, present(content).map((each) => (each instanceof Node ? each : new Text(each)))));
}

// Like `patch`, but it builds nothing while `of` stays the same.
function render(element, of, build) {
  const key = JSON.stringify(of);
  if (element.shownOf === key) return;
  patch(element, build());
  element.shownOf = key;
}

function say(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

// Runs one action of the user at a time for `state`. Its `error`, or the sentence that it returns as `outcome`,
// stays in `state` until the next action.
async function act(state, show, run) {
  if (state.busy) return;
  Object.assign(state, {busy: true, error: null, outcome: null});
  show();
  try {
    state.outcome = await run();
  } catch (error) {
    state.error = error;
  }
  state.busy = false;
  show();
}
const outcomeOf = ({error, outcome}) => h('div', {class: 'outcome', role: 'status'}, error ? whyNot(error) : outcome && h('p', {}, outcome));
