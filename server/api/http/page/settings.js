// ---- Settings, which a majority of the members decides on

const settingsAddress = (bucket) => addressOf('settings', {bucket});

// Hashed passwords are for nobody's screen.
const rulesOf = (rules) => String(rules).split(' ').map((word) => (/^[#$]/.test(word) ? '(password)' : word)).join(' ');
const settingText = (value) => visible(typeof value === 'string' ? value : JSON.stringify(value));

function settingsTable(settings) {
  const made = new Map();
  for (const each of settings.made ?? []) for (const change of each.changes) made.set(change.name, each);
  const shown = (value) => (value !== null && typeof value === 'object' ?
    h('ul', {class: 'pairs'}, Object.entries(value).map(([name, of]) => h('li', {}, name, ' ', h('b', {}, settingText(of))))) : String(value));
  const subject = (name) => (/^bucket(\/|_defaults$)/.test(name) ?
    linkTo(settingsAddress(name === 'bucket_defaults' ? '' : bytesOf(name.slice(7))), {}, settingName(name)) : settingName(name));
  const values = Object.entries(settings.values).filter(([name]) => !isInternalSetting(name) && name !== 'lost_buckets' && !/^(table|record)\//.test(name));
  if (values.length === 0) return h('p', {}, 'All buckets use the default settings, and no users are defined.');
  return table([['Applies to', 'name'], ['Settings'], ['Last changed']], values.map(([name, {value}]) => [
    subject(name), name.startsWith('user/') ? rulesOf(value) : shown(value), made.has(name) ? `${moment(made.get(name).at_ms)}, ${made.get(name).by}` : '–']));
}

async function lookAtSettings() {
  let settings;
  try {
    settings = await call('settings.show');
  } catch (error) {
    return patch($('settings-all'), whyNot(error));
  }
  buckets.configured = Object.keys(settings.values).filter((name) => name.startsWith('bucket/')).map((name) => bytesOf(name.slice(7)));
  showBuckets();
  noteDecisions(settings.made ?? []);
  render($('settings-all'), settings.values, () => [
    settingsTable(settings), h('p', {class: 'quiet'}, 'To manage users, see ', command('eddyctl user --help'))]);
}
