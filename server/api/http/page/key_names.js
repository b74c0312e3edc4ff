// ---- The names of keys and rows. A name is {bucket, key}, and that of a row also has its `sort` key.

// As in base/rows/row_key.h.
const kRowPrefix = '\xf7\x9c\x1e\xd3\x52\xa8\x0b\xe6\x74\xc1\x3d\x8f\xb5\x29\x6a\x90';

const keyNameOf = ({bucket, key, sort}) => ({bucket, key, sort});
const isRow = ({sort}) => sort !== undefined;
const keyOrRow = (name) => (isRow(name) ? 'row' : 'key');
const keyAddress = (name) => addressOf('keys', keyNameOf(name));
const keyLink = (name) => linkTo(keyAddress(name), {class: 'key'},
  h('bdi', {}, readable(name.key)), isRow(name) && [h('small', {}, ' row '), h('bdi', {}, readable(name.sort))]);

// A browser resolves "." and ".." in a URL path even if they are percent-encoded, so a request for
// such a name would go to another route.
function pathSegment(name) {
  if (name === '.' || name === '..') throw new Error('A browser cannot request a bucket or index with the name "." or "..". Use eddyctl.');
  return urlEncoded(name);
}

// The key is in the query, where neither a browser nor a proxy changes it. Without a key, this is the path of a listing.
const keyPath = ({bucket, key, sort}, more = {}) => `/kv/${pathSegment(bucket)}/?${queryOf({key, sort, ...more})}`;

// ---- Admin calls know a row only by the key under which the nodes store it.

function storedKeyOf({key, sort}) {
  if (sort === undefined) return key;
  const varint = (number) => (number < 128 ? String.fromCharCode(number) : String.fromCharCode(128 + number % 128) + varint(number >> 7));
  return `${kRowPrefix}r${varint(key.length)}${key}${sort.replaceAll('\0', '\0\xff')}\0\x01`;
}

// Null for an index entry. `stored` may be only the beginning of a key, and then the name is cut too.
function nameOfStoredKey(bucket, stored) {
  if (!stored.startsWith(kRowPrefix)) return {bucket, key: stored};
  const [, varint, rest] = stored.slice(kRowPrefix.length).match(/^r([\x80-\xff]*.)(.*)/s) ?? [];
  if (varint === undefined) return null;
  const length = byteArrayOf(varint).reduceRight((higher, byte) => higher * 128 + byte % 128, 0);
  return {bucket, key: rest.slice(0, length), sort: rest.slice(length).split('\0\x01')[0].replaceAll('\0\xff', '\0')};
}

function storedKeyLink(bucket, stored) {
  const name = nameOfStoredKey(bucket, stored);
  return name ? keyLink(name) : h('span', {class: 'quiet'}, 'an index entry');
}
