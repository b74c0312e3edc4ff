// ---- Calls to the node that this page came from. Only in a test cluster can it call the others.

class Silence extends Error {}
class Refusal extends Error {
  constructor(status, error) {
    super(error?.text ?? `The node answered with HTTP status ${status}`);
    this.status = status;
    this.code = error?.code ?? '';
  }
}

// Of this tab, and gone with it.
const kLogin = 'eddy.login';
let login = JSON.parse(sessionStorage.getItem(kLogin) ?? 'null');

function ask(path, body, wait = 5000, headers = {}) {
  return send(path, body === undefined ? {headers} : {method: 'POST', body: JSON.stringify(body), headers: {'Content-Type': 'application/json', ...headers}}, wait);
}

async function send(path, request, wait) {
  const headers = {'X-Eddy-Page': '1', ...request.headers};
  if (login) headers.Authorization = login.header;
  const how = {...request, headers, cache: 'no-store', redirect: 'error', signal: AbortSignal.timeout(wait)};
  let reply;
  let said;
  try {
    reply = await fetch(path, how);
    said = await reply.text();
  } catch {
    throw new Silence('The node is not responding.');
  }
  let json = {};
  try {
    json = JSON.parse(said);
  } catch {
    json = {plain: said, error: {text: said.trim().slice(0, 300)}};
  }
  if (reply.ok || (json.siblings && reply.status !== 413)) return json;
  // DynamoDB's API has errors of its own, and refuses with status 400.
  if (json.__type) throw new Refusal(json.__type.endsWith('AccessDeniedException') ? 403 : reply.status, {text: json.message ?? json.Message});
  throw new Refusal(reply.status, json.error);
}
const call = (name, behind = '') => ask(`/admin/v1/${name}${behind}`);
const order = (name, body = {}) => ask(`/admin/v1/${name}`, body, 20000);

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
  if (now) sessionStorage.setItem(kLogin, JSON.stringify(now));
  else sessionStorage.removeItem(kLogin);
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
    for (const id of ['found', 'crowds', 'table-items']) $(id).replaceChildren();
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
