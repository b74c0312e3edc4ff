// ---- The addresses of views, such as #keys?bucket=shop&key=cart. Parameters are byte strings.
//
// All sections are on one page, so an address changes the view of one section and leaves the others.
// Each history entry records the views of all sections, which lets Back restore them. Opening an
// address only reads.

// By section: {place, open}. `open` gets the parameters, or null to close the view.
const views = new Map();
let shownQueries = {};

const addressOf = (section, parameters) => `#${section}?${queryOf(parameters)}`;

function parametersOf(query) {
  const decoded = (text) => text.replace(/%([0-9a-f]{2})/gi, (_, byte) => String.fromCharCode(parseInt(byte, 16)));
  return Object.fromEntries(query.split('&').map((pair) => pair.split(/=(.*)/s)).map(([name, text = '']) => [name, decoded(text)]));
}

function openView(section) {
  const query = shownQueries[section];
  return views.get(section).open(query === undefined ? null : parametersOf(query));
}
const reopenViews = () => [...views.keys()].filter((section) => section in shownQueries).forEach(openView);

// Returns the place of the view that the address names, if any.
function followAddress() {
  const [section, query] = location.hash.slice(1).split(/\?(.*)/s);
  const isView = views.has(section) && query !== undefined;
  const before = shownQueries;
  shownQueries = history.state ?? {...before, ...(isView && {[section]: query})};
  history.replaceState(shownQueries, '');
  for (const name of views.keys()) {
    if (shownQueries[name] !== before[name]) openView(name);
  }
  return isView ? $(views.get(section).place) : null;
}

// A view that is open already is read again.
function go(address) {
  const [section, query] = address.slice(1).split(/\?(.*)/s);
  if (shownQueries[section] === query) openView(section);
  if (location.hash !== address) history.pushState(null, '', address);
  return followAddress();
}

function linkTo(address, more, ...inside) {
  return h('a', {href: address, 'data-key': address, ...more, onclick: (event) => {
    if (event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    go(address).scrollIntoView();
  }}, inside);
}

function followAddresses() {
  followAddress()?.scrollIntoView({behavior: 'instant'});
  addEventListener('popstate', ({state}) => {
    const place = followAddress();
    // The browser restores the scroll position of an entry that it has shown before.
    if (!state) place?.scrollIntoView();
  });
}
