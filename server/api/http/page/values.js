// ---- One value of a key: shown, copied and downloaded

// Larger values are cut until the user asks for all, because a browser takes seconds to lay them out.
const kCharactersShownMax = 1 << 18;
const kHexBytesShownMax = 4096;
const kElementsShownMax = 200;

const isStructured = (sibling) => typeof sibling.value === 'object';
const firstPart = (sibling, all, most) => (sibling.isShownWhole ? all : all.slice(0, most));
const elementText = (value) => (typeof value === 'object' ? readable(atob(value.base64)) : visible(String(value), true));

// A counter reads as text, and only the replicas' records tell it from a plain value.
function sayType(subject, {type, value}) {
  if (!type) return subject.explained?.nodes.some((node) => node.record?.type === 'string') && 'counter';
  return ['stream', 'hyperloglog'].includes(type) ? type : `${type} of ${plural(Object.keys(value).length, 'element')}`;
}

// Null for a binary value.
function textOfValue(sibling) {
  if (isStructured(sibling)) return JSON.stringify(sibling.value, null, 2);
  return sibling.value ?? textOf(atob(sibling.value_base64));
}

// The functions below return {content, cut}, where `cut` says which part is shown, if not all.

function showString(sibling) {
  const text = textOfValue(sibling);
  if (text === '') return {content: h('p', {class: 'quiet'}, 'The value is empty.')};
  const whole = text ?? atob(sibling.value_base64);
  const part = firstPart(sibling, whole, text === null ? kHexBytesShownMax : kCharactersShownMax).replace(/[\ud800-\udbff]$/, '');
  return {
    content: h('pre', {class: text === null ? 'hex' : '', tabindex: 0}, text === null ? hex(part) : visible(part, true)),
    cut: part.length < whole.length && `The first ${bytes(text === null ? part.length : new Blob([part]).size)} of ${bytes(sibling.bytes)}.`};
}

function showElements(sibling) {
  const all = Array.isArray(sibling.value) ? sibling.value : Object.entries(sibling.value);
  const part = firstPart(sibling, all, kElementsShownMax);
  const hasPairs = sibling.type === 'hash' || sibling.type === 'zset';
  const rowOf = (each, i) => h('tr', {}, h('th', {scope: 'row'}, hasPairs ? elementText(each[0]) : sibling.type === 'list' ? i : '·'),
    h('td', {}, elementText(hasPairs ? each[1] : each)));
  return {
    content: h('div', {class: 'wide'}, h('table', {class: hasPairs ? 'elements named' : 'elements'}, h('tbody', {}, part.map(rowOf)))),
    cut: part.length < all.length && `The first ${count(part.length)} of ${plural(all.length, 'element')}.`};
}

function showStream(sibling) {
  const {entries, groups, last_id: lastId} = sibling.value;
  const part = firstPart(sibling, entries.toReversed(), kElementsShownMax);
  const fieldsOf = (entry) => h('ul', {class: 'pairs'}, entry.fields.map(([name, value]) => h('li', {}, elementText(name), ' ', h('b', {}, elementText(value)))));
  return {
    content: [
      entries.length > 0 && table([['Id'], ['Fields']], part.map((entry) => [entry.id, fieldsOf(entry)])),
      h('p', {class: 'quiet'}, `${plural(entries.length, 'entry', 'entries')}; the last id is ${lastId}`),
      groups.length > 0 && table([['Consumer group'], ['Last delivered'], ['Consumers', 'n'], ['Pending', 'n']],
        groups.map((group) => [elementText(group.name), group.last_delivered_id, count(group.consumers), count(group.pending)]))],
    cut: part.length < entries.length && `The newest ${count(part.length)} entries.`};
}

function contentOfValue(sibling) {
  if (!hasValue(sibling)) return {cut: `The value of ${bytes(sibling.bytes)} has not been loaded.`};
  if (sibling.type === 'stream') return showStream(sibling);
  if (sibling.type === 'hyperloglog') return {content: h('p', {}, `About ${plural(sibling.value.count, 'distinct element')}`)};
  return isStructured(sibling) ? showElements(sibling) : showString(sibling);
}

// Adds the value to a sibling of which only the size was read.
async function loadValue(subject, sibling) {
  if (hasValue(sibling)) return;
  const dot = subject.read.siblings.length > 1 ? sibling.dot : undefined;
  const loaded = (await ask(keyPath(subject, {all: true, dot}), undefined, 60000)).siblings.find((each) => each.dot === sibling.dot);
  if (!loaded) throw new Error('This value has been replaced or deleted meanwhile. Read the key again.');
  Object.assign(sibling, loaded);
}

function downloadValue({key, sort}, sibling) {
  const content = sibling.value_base64 === undefined ? textOfValue(sibling) : byteArrayOf(atob(sibling.value_base64));
  const href = URL.createObjectURL(new Blob([content], {type: 'application/octet-stream'}));
  h('a', {href, download: readable(sort ? `${key}-${sort}` : key).slice(0, 100) + (isStructured(sibling) ? '.json' : '')}).click();
  setTimeout(() => URL.revokeObjectURL(href), 60000);
}

// `subject`: the open key, of whose read the sibling is a part.
function showValue(subject, sibling) {
  const {content, cut} = contentOfValue(sibling);
  const withValue = (use) => () => act(subject, showKey, async () => {
    await loadValue(subject, sibling);
    use();
  });
  const text = hasValue(sibling) ? textOfValue(sibling) : null;
  return [content, showMetadata(sibling), h('p', {class: 'line tools'},
    cut && [h('span', {class: 'quiet'}, cut), action('Show all', withValue(() => Object.assign(sibling, {isShownWhole: true})), {class: 'plain'})],
    hasValue(sibling) && copyButton(text ?? sibling.value_base64, text === null ? 'Copy as Base64' : isStructured(sibling) ? 'Copy as JSON' : 'Copy'),
    action('Download', withValue(() => downloadValue(subject, sibling)), {class: 'plain'}))];
}
