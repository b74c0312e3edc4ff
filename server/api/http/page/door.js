// ---- Calls to the node that this page came from. Only in a test cluster can it call the others.

class Silence extends Error {}
class Refusal extends Error {
  constructor(status, error) {
    super(error?.text ?? `The node answered with HTTP status ${status}`);
    this.status = status;
    this.code = error?.code ?? '';
  }
}

// A proxy may serve the console under a path prefix, and several clusters under one origin.
const kBase = location.origin + location.pathname.replace(/\/+$/, '');
const originAt = (host, port) => `${location.protocol}//${host.includes(':') ? `[${host}]` : host}:${port}`;

// What is kept for this tab and this cluster, through a reload. Null removes it.
const remembered = (name) => JSON.parse(sessionStorage.getItem(`eddy.${name} ${kBase}`));
const remember = (name, value) => sessionStorage.setItem(`eddy.${name} ${kBase}`, JSON.stringify(value));

let login = remembered('login');

function ask(path, body, wait = 5000, headers = {}) {
  return send(path, body === undefined ? {headers} : {method: 'POST', body: JSON.stringify(body), headers: {'Content-Type': 'application/json', ...headers}}, wait);
}

// `path`: on this node, or a whole URL. Returns {ok, status, text}.
async function exchange(path, request, wait) {
  const headers = {'X-Eddy-Page': '1', ...request.headers};
  if (login) headers.Authorization = login.header;
  try {
    const reply = await fetch(path.startsWith('/') ? kBase + path : path,
      {...request, headers, cache: 'no-store', redirect: 'error', signal: AbortSignal.timeout(wait)});
    return {ok: reply.ok, status: reply.status, text: await reply.text()};
  } catch {
    throw new Silence('The node is not responding.');
  }
}

async function send(path, request, wait) {
  const reply = await exchange(path, request, wait);
  if (reply.status === 204) return {};
  let json = null;
  try {
    json = JSON.parse(reply.text);
  } catch {
    // A node answers in plain text only if it refuses a request before reading it, and a proxy often does.
    if (!reply.ok && reply.status < 500 && reply.status !== 404 && !reply.text.includes('</')) json = {error: {text: reply.text.trim().slice(0, 300)}};
  }
  if (!json || !(reply.ok || json.error?.text || json.__type)) {
    throw new Silence(`The node is not responding: the reply, with HTTP status ${reply.status}, is not one of its own.`);
  }
  if (reply.ok || (json.siblings && reply.status !== 413)) return json;
  // DynamoDB's API has errors of its own, and refuses with status 400.
  if (json.__type) throw new Refusal(json.__type.endsWith('AccessDeniedException') ? 403 : reply.status, {text: json.message ?? json.Message});
  throw new Refusal(reply.status, json.error);
}
const call = (name, behind = '') => ask(`/admin/v1/${name}${behind}`);

// For a request that changes something, silence does not mean failure.
function withUnknownOutcome(error) {
  if (error instanceof Silence) error.message += ' The change may or may not have been made.';
  throw error;
}
const order = (name, body = {}) => ask(`/admin/v1/${name}`, body, 20000).catch(withUnknownOutcome);

const isDenied = (error) => error.status === 401 || error.status === 403;

// Repeats a read-only call that failed because a node was busy or slow.
async function retried(request, attempts = 3) {
  try {
    return await request();
  } catch (error) {
    if (attempts === 1 || ![503, 504].includes(error.status)) throw error;
    await new Promise((resolve) => setTimeout(resolve, 300));
    return retried(request, attempts - 1);
  }
}

// Runs at most three at a time, which leaves browser connections free for the status.
async function inParallel(items, run) {
  const queue = items.values();
  await Promise.all([0, 1, 2].map(async () => {
    for (const item of queue) await run(item);
  }));
}

// Has this node forward a call to every member. Returns `received` ({node, at, answer}, by node name),
// `missing` ({node, reason}) and `refusal`, which is set if the user may not make the call.
async function callEachNode(name) {
  const answers = {received: [], missing: [], refusal: null};
  await inParallel(seen.status?.nodes ?? [], async ({name: node, error: down}) => {
    if (answers.refusal) return;
    if (down) return answers.missing.push({node, reason: 'down or cut off'});
    try {
      const answer = await retried(() => call(name, `?node=${encodeURIComponent(node)}`));
      answers.received.push({node, at: Date.now(), answer});
    } catch (error) {
      if (isDenied(error)) answers.refusal = error;
      else answers.missing.push({node, reason: error.code === 'unsupported' ? 'runs an older version' : error.message});
    }
  });
  for (const list of [answers.received, answers.missing]) list.sort((a, b) => a.node.localeCompare(b.node));
  return answers;
}
const missingNodes = ({missing}) => (missing.length === 0 ? [] :
  [h('p', {class: 'quiet'}, `No data from ${missing.map(({node, reason}) => `${node} (${reason})`).join(', ')}.`)]);

// The message that a panel shows in place of its content.
function whyNot(error) {
  if (!isDenied(error)) return h('p', {class: 'wrong'}, error.message);
  $('login').hidden = false;
  const text = error.status === 403 ? `Permission denied: ${error.message.replace(/\.$/, '')}. ` :
    login ? `The node no longer accepts the login of ${login.user}. ` : 'Login required. ';
  return h('p', {class: 'denied'}, text, h('button', {type: 'button', class: 'plain', onclick: openLogin}, login ? 'Switch user' : 'Log in'));
}

function openLogin() {
  say($('who-wrong'), '');
  $('who').showModal();
}
function setLogin(now) {
  login = now;
  remember('login', now);
  say($('login'), now ? `Log out ${now.user}` : 'Log in');
  if (now) $('login').hidden = false;
}
async function logIn(event) {
  event.preventDefault();
  const form = event.target;
  const before = login;
  const user = form.user.value;
  login = {user, header: 'Basic ' + btoa(bytesOf(`${user}:${form.password.value}`))};
  try {
    await call('status');
    setLogin(login);
    form.reset();
    $('who').close();
    // What the previous user has listed or was refused must not stay.
    listing = null;
    for (const id of ['crowds', 'table-items']) patch($(id));
    reopenViews();
    restart();
  } catch (error) {
    login = before;
    say($('who-wrong'), error.message);
  }
}

// ---- What is asked again and again, and only while somebody can see it

const turns = [];
function every(seconds, run) {
  turns.push({seconds, run, timer: 0, under: null});
}
async function take(turn) {
  clearTimeout(turn.timer);
  if (document.hidden) return;
  turn.under ??= (async () => {
    // A call that was under way during a login has the previous user's result, so it is repeated.
    for (let user; user !== login;) {
      user = login;
      await turn.run();
    }
  })().finally(() => {
    turn.under = null;
    clearTimeout(turn.timer);
    if (!document.hidden) turn.timer = setTimeout(take, turn.seconds() * 1000, turn);
  });
  await turn.under;
}
// The first turn tells whom the others speak of.
async function restart() {
  await take(turns[0]);
  for (const turn of turns.slice(1)) take(turn);
}
document.addEventListener('visibilitychange', () => {
  for (const turn of turns) clearTimeout(turn.timer);
  if (!document.hidden) restart();
});
