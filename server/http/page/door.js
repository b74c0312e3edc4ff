// ---- The door that this page came from, and nothing else

class Silence extends Error {}
class Refusal extends Error {
  constructor(status, error) {
    super(error?.text ?? `the node answers with status ${status}`);
    this.status = status;
    this.code = error?.code ?? '';
  }
}

// Of this tab, and gone with it.
const kLogin = 'eddy.login';
let login = JSON.parse(sessionStorage.getItem(kLogin) ?? 'null');

async function ask(path, body, wait = 5000) {
  const headers = {'X-Eddy-Page': '1'};
  if (login) headers.Authorization = login.header;
  if (body !== undefined) headers['Content-Type'] = 'application/json';
  const how = {headers, cache: 'no-store', redirect: 'error', signal: AbortSignal.timeout(wait)};
  if (body !== undefined) Object.assign(how, {method: 'POST', body: JSON.stringify(body)});
  let reply;
  let said;
  try {
    reply = await fetch(path, how);
    said = await reply.text();
  } catch {
    throw new Silence('the node does not answer');
  }
  let json = {};
  try {
    json = JSON.parse(said);
  } catch {
    json = {error: {text: said.trim().slice(0, 300)}};
  }
  if (reply.ok || (json.siblings && reply.status !== 413)) return json;
  throw new Refusal(reply.status, json.error);
}
const call = (name, behind = '') => ask(`/admin/v1/${name}${behind}`);
const order = (name, body = {}) => ask(`/admin/v1/${name}`, body, 20000);

// What stands in the place of an answer that did not come.
function whyNot(error) {
  if (error instanceof Refusal && error.status === 401) {
    $('login').hidden = false;
    return h('p', {class: 'quiet'}, 'This is for those who log in. ', h('button', {type: 'button', class: 'plain', onclick: openLogin}, 'Log in'));
  }
  if (error instanceof Refusal && error.status === 403) {
    return h('p', {class: 'quiet'}, `${login ? login.user : 'Who has not logged in'} may not see or do this: ${error.message}. `,
      !login && h('button', {type: 'button', class: 'plain', onclick: openLogin}, 'Log in'));
  }
  return h('p', {class: 'wrong'}, error instanceof Silence ? 'The node does not answer.' : error.message);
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
    restart();
  } catch (error) {
    login = before;
    say($('who-wrong'), error.message);
  }
}

// ---- What is asked again and again, and only while somebody can see it

const turns = [];
function every(seconds, run) {
  turns.push({seconds, run, timer: 0, under: false});
}
async function take(turn) {
  clearTimeout(turn.timer);
  if (document.hidden || turn.under) return;
  turn.under = true;
  try {
    await turn.run();
  } finally {
    turn.under = false;
  }
  if (!document.hidden) turn.timer = setTimeout(take, turn.seconds() * 1000, turn);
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
