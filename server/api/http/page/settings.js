// ---- Settings, which a majority of the members decides on

async function lookAtSettings() {
  let settings;
  try {
    settings = await call('settings.show');
  } catch (error) {
    return instead($('settings-all'), whyNot(error));
  }
  buckets.configured = Object.keys(settings.values).filter((name) => name.startsWith('bucket/')).map((name) => bytesOf(name.slice(7)));
  showBuckets();
  noteDecisions(settings.made ?? []);
  const made = new Map();
  for (const each of settings.made ?? []) for (const change of each.changes) made.set(change.name, each);
  const shown = (value) => (value !== null && typeof value === 'object' ?
    h('ul', {class: 'pairs'}, Object.entries(value).map(([name, of]) => h('li', {}, name, ' ', h('b', {}, typeof of === 'string' ? of : JSON.stringify(of))))) : String(value));
  const shownValues = Object.entries(settings.values).filter(([name]) => !isInternalSetting(name) && name !== 'lost_buckets' && !/^(table|record)\//.test(name));
  render($('settings-all'), settings.values, () => [
    shownValues.length === 0 ? h('p', {}, 'All buckets use the default settings, and no users are defined.') : h('div', {class: 'wide'}, h('table', {class: 'settings'}, h('thead', {}, h('tr', {}, ['Applies to', 'Settings', 'Last changed'].map((name) => h('th', {scope: 'col'}, name)))),
      h('tbody', {}, shownValues.map(([name, {value}]) => h('tr', {},
        h('th', {scope: 'row'}, settingName(name)),
        h('td', {}, name.startsWith('user/') ? rulesOf(value) : shown(value)),
        h('td', {}, made.has(name) ? `${moment(made.get(name).at_ms)}, ${made.get(name).by}` : 'never')))))),
    bucketForm(settings.values),
    h('p', {class: 'quiet'}, 'To manage users, see ', command('eddyctl user --help'))]);
}

// ---- A change of a bucket: first shown as what it would be, then ordered

const kBucketSettings = ['ttl_ms', 'conflict', 'r', 'w', 'pr', 'pw', 'sloppy', 'durability', 'reap_minutes', 'siblings_max', 'bytes_max', 'eviction', 'staleness',
  'metadata', 'home', 'failover', 'w_regions', 'w_zones'];

// One sentence for each bucket that loses values, including the Redis databases that inherit from the bucket redis.
async function sayLosses(bucket, setting, value) {
  const run = seen.status && ring.partitions ? await countBuckets() : null;
  const losses = run?.left.size === 0 ? [] : ['This may delete keys, which could not all be counted.'];
  const [, number, unit, binary] = /^([\d.]+) ?([KMGTP])?(iB|i|B)?$/i.exec(value) ?? [];
  const limit = number * (binary ? 1024 : 1000) ** (1 + 'KMGTP'.indexOf(unit?.toUpperCase()));
  for (const [name, held] of run?.usage ?? []) {
    const inherits = bucket === 'redis' && /^redis:\d+$/.test(name) && !buckets.configured.includes(name);
    if (name !== bytesOf(bucket) && !inherits) continue;
    const holds = `Bucket ${readable(name)} holds ${plural(held.keys, 'key')} (${bytes(held.stored_bytes)})`;
    const excess = held.stored_bytes - limit;
    if (setting === 'conflict' && held.keys_with_siblings > 0) {
      losses.push(`${holds}, ${count(held.keys_with_siblings)} of them with siblings: lww discards all but the latest value of each.`);
    } else if (setting === 'bytes_max' && excess > 0) {
      losses.push(`${holds}: this deletes about ${plural(Math.ceil(held.keys * excess / held.stored_bytes), 'key')} (${bytes(excess)}) at once.`);
    }
  }
  return losses;
}

function bucketForm(values) {
  const staged = h('div', {'aria-live': 'polite'});
  const form = h('form', {class: 'line', autocomplete: 'off', onsubmit: async (event) => {
    event.preventDefault();
    const name = 'bucket/' + form.bucket.value;
    const setting = form.setting.value;
    const text = form.value.value;
    const value = /^(\d+|true|false)$/.test(text) ? JSON.parse(text) : text;
    const before = values[name] ?? {value: {}, version: 0};
    const change = {name, value: {...before.value, [setting]: value}, seen: before.version};
    const was = before.value[setting] === undefined ? 'the default' : before.value[setting];
    const plan = h('p', {}, `In bucket ${form.bucket.value}, change ${setting} from ${was} to ${value}.`);
    const limits = {...values[name.startsWith('bucket/redis:') ? 'bucket/redis' : 'bucket_defaults']?.value, ...change.value};
    const evicts = ['bytes_max', 'eviction'].includes(setting) && parseFloat(limits.bytes_max) > 0 && limits.eviction !== 'noeviction';
    const deletes = evicts || (setting === 'conflict' && value === 'lww');
    const counting = h('p', {}, 'Counting the keys that this may delete.');
    staged.replaceChildren(counting);
    const losses = deletes ? await sayLosses(form.bucket.value, ...(evicts ? ['bytes_max', limits.bytes_max] : [setting, value])) : [];
    // Another change may have been staged meanwhile.
    counting.replaceWith(h('div', {class: 'plan'}, plan, losses.map((loss) => h('p', {class: 'wrong'}, loss)),
      h('p', {class: 'line'}, h('button', {type: 'button', onclick: () => changeSetting(change, staged)}, 'Commit this change'),
        h('button', {type: 'button', class: 'plain', onclick: () => staged.replaceChildren()}, 'Discard'))));
  }},
  h('label', {}, 'Bucket ', h('input', {name: 'bucket', list: 'bucket-names', required: true, spellcheck: 'false', autocapitalize: 'none'})),
  h('label', {}, 'Setting ', h('select', {name: 'setting'}, kBucketSettings.map((name) => h('option', {}, name)))),
  h('label', {}, 'Value ', h('input', {name: 'value', required: true, spellcheck: 'false', autocapitalize: 'none'})), h('button', {}, 'Stage'));
  return [staged, form];
}

async function changeSetting(change, place) {
  try {
    await order('settings.change', {changes: [change], by: login?.user ?? 'web console', wait: true});
    place.replaceChildren();
  } catch (error) {
    place.replaceChildren(whyNot(error));
  }
  lookAtSettings();
}
// Hashed passwords are for nobody's screen.
const rulesOf = (rules) => String(rules).split(' ').map((word) => (/^[#$]/.test(word) ? '(password)' : word)).join(' ');
