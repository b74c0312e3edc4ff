// ---- The page as a whole

const kIconOf = {safe: '%23127a63', degraded: '%23a86400', impaired: '%23b3261e', silent: '%23808886'};
function showIcon(verdict) {
  const href = `data:image/svg+xml,<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 24 24' fill='none' stroke='${kIconOf[verdict]}' stroke-width='3' stroke-linecap='round'><path d='M12 2a10 10 0 1 1-8.7 5'/><path d='M12 8a4 4 0 1 1-4 4'/></svg>`;
  if ($('icon').getAttribute('href') !== href) $('icon').setAttribute('href', href);
}

function showPicture() {
  const status = seen.status;
  const isLost = whyLost() !== null;
  showLost();
  say($('picture'), !status ? 'Connecting' : seen.silentSince ? `last heard from ${status.said_by}` : `live from ${status.said_by}`);
  if (!status) return;
  document.title = `${status.cluster}: ${$('verdict').textContent.replace('.', '').toLowerCase()}`;
  showIcon(isLost ? 'silent' : status.verdict);
}

// Who owns which partition changes with the layout alone.
let layoutSeen = '';
async function lookAtRing(status) {
  const version = JSON.stringify([status.layout_version, status.nodes.map((node) => [node.name, placeOf(status, node)])]);
  if (version === layoutSeen) return;
  const said = await call('status');
  ring.partitions = said.partitions;
  ring.owners = said.owners.map((index) => said.members[index].name);
  ring.members = status.nodes.map((node) => ({name: node.name, region: node.region, zone: placeOf(status, node)}));
  ring.consoles = said.members;
  layoutSeen = version;
}

const summaryOfSeen = () => JSON.stringify([seen.silentSince > 0, seen.status?.verdict, seen.status?.layout_version, seen.status?.nodes.map(stateOf)]);

every(() => (seen.silentSince ? 3 : 2), async () => {
  const before = summaryOfSeen();
  const isFirst = !seen.status;
  try {
    const status = await call('cluster.status');
    await lookAtRing(status);
    for (const name of [status.said_by, ...status.nodes.map((node) => node.name)]) knownNames.add(name);
    notice(seen.status, status);
    noteRequests(Date.now(), status.nodes);
    noteResources(Date.now(), status.nodes);
    noteRepairs(Date.now(), status.nodes);
    Object.assign(seen, {status, at: Date.now(), silentSince: 0, refusal: null});
    say($('cluster'), status.cluster);
  } catch (error) {
    seen.silentSince ||= seen.at || Date.now();
    seen.refusal = error instanceof Refusal ? error : null;
  }
  showAll();
  showPicture();
  if (links.rows.size > 0) showNetwork();
  if (seen.silentSince) return;
  showTraffic();
  if ($('table-list').shownOf) showTables();
  if (isFirst) followAddresses();
  if (before !== summaryOfSeen()) for (const turn of turns.slice(1)) take(turn);
});

const kept = (name, what, show) => async () => {
  try {
    seen[name] = await call(what);
  } catch (error) {
    if (error instanceof Silence && seen[name]) return;
    seen[name] = {why: error};
  }
  show();
};
every(() => (links.why ? 20 : ring.members.length > kDrawnNodesMax ? 5 : 2), loadLinks);
every(() => 2, refreshCart);
every(() => (seen.tasks?.transfers?.moving ? 2 : 6), kept('tasks', 'cluster.tasks', showMoves));
every(() => 10, kept('events', 'cluster.events', showAll));
every(() => 20, kept('doctor', 'cluster.doctor', showDoctor));
every(() => 20, kept('recovery', 'cluster.recovery', showAll));
every(() => 20, kept('repair', 'cluster.repair', () => {
  ring.never = new Set((seen.repair.partitions ?? []).filter((each) => each.equal_ms_ago === null).map((each) => each.partition));
  showProof();
}));
every(() => 600, loadHistory);
every(() => 10, loadHotKeys);
every(() => 10, loadSlowLog);
every(() => 30, loadNodeCounts);
every(() => 600, countBucketsIfCheap);
every(() => (isBackfilling() ? 2 : 30), loadTables);
every(() => (staging.unread && isDenied(staging.unread) ? 30 : 3), () => staging.busy || lookAtLayout());
every(() => 10, () => Promise.all([lookAtSettings(), editor?.busy || describeBucket()]));
every(() => 10, lookUpAfterSilence);

views.set('keys', {place: 'keys', open: openKeys});
views.set('tables', {place: 'table-items', open: openTable});
views.set('settings', {place: 'choose-bucket', open: openEditor});

// ---- Light or dark: as the machine has it, until somebody says otherwise

const kThemes = ['', 'light', 'dark'];
function setTheme(theme) {
  document.documentElement.dataset.theme = theme;
  say($('theme'), {'': '◐ Auto', light: '○ Light', dark: '● Dark'}[theme]);
  localStorage.setItem('eddy.theme', theme);
}
setTheme(localStorage.getItem('eddy.theme') ?? '');
$('theme').addEventListener('click', () => setTheme(kThemes[(kThemes.indexOf(document.documentElement.dataset.theme) + 1) % 3]));

$('login').addEventListener('click', () => {
  if (!login) return openLogin();
  setLogin(null);
  location.reload();  // so that nothing stays on the page that only this user may see
});
$('who-form').addEventListener('submit', logIn);
$('who-not').addEventListener('click', () => $('who').close());
for (const head of document.querySelectorAll('th[data-by]')) head.addEventListener('click', () => orderBy(head.dataset.by));
$('find').addEventListener('submit', submitFind);
$('cut').addEventListener('submit', submitCut);
$('heal').addEventListener('click', () => changeLinks(healLinks));
$('cart-next').addEventListener('click', advanceCart);
$('cart-stop').addEventListener('click', stopCart);
$('crowds-find').addEventListener('click', () => act(crowdScan, showCrowds, scanCrowds));
$('choose-bucket').addEventListener('submit', (event) => {
  event.preventDefault();
  go(settingsAddress(bytesOf(event.target.bucket.value.trim())));
});
$('count-buckets').addEventListener('click', toggleCount);
$('table-filter').addEventListener('submit', (event) => {
  event.preventDefault();
  loadTables();
});
setUpCharts();
setLogin(login);
restart();
