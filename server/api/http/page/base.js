'use strict';

// ---- Figures

const count = (number) => Math.round(number).toLocaleString('en');
const plural = (number, one, many = one + 's') => `${count(number)} ${number === 1 ? one : many}`;

function bytes(number) {
  if (number === null || number === undefined) return '–';
  let unit = 0;
  for (; number >= 1024 && unit < 5; ++unit) number /= 1024;
  const text = unit === 0 || number >= 100 ? Math.round(number) : number.toFixed(1).replace('.0', '');
  return `${text} ${['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'][unit]}`;
}
function rate(number) {
  if (number === null) return '–';
  if (number > 0 && number < 0.05) return '<0.1';
  if (number > 0 && number < 10) return number.toFixed(1).replace('.0', '');
  return count(number);
}
function took(us) {
  if (us === null) return '–';
  if (us < 1000) return `${Math.round(us / 10) * 10 || 1} µs`;
  if (us < 1e6) return `${us < 1e4 ? (us / 1e3).toFixed(1) : Math.round(us / 1e3)} ms`;
  return `${(us / 1e6).toFixed(1)} s`;
}
function lasting(seconds) {
  if (seconds < 120) return `${Math.round(seconds)} s`;
  if (seconds < 7200) return `${Math.round(seconds / 60)} min`;
  if (seconds < 172800) return `${Math.round(seconds / 3600)} h`;
  return `${Math.round(seconds / 86400)} days`;
}
const clockTime = (ms) => new Date(ms).toLocaleTimeString('en-GB');
const moment = (ms) => new Date(ms).toLocaleString('sv');

// ---- Bucket and key names are arbitrary bytes. The console holds them as byte strings (one
// character per byte, as atob returns them) and escapes them for the place where they go.

const bytesOf = (text) => Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join('');
// Reads the JSON field `name`, which is `name_base64` if it is not valid UTF-8.
const bytesIn = (object, name) => (object[name] === undefined ? atob(object[name + '_base64']) : bytesOf(object[name]));
const optionalBytesIn = (object, name) => (name in object || name + '_base64' in object ? bytesIn(object, name) : undefined);
const digits = (byte, base, width) => byte.charCodeAt(0).toString(base).padStart(width, '0');
const hex = (raw) => Array.from(raw, (byte) => digits(byte, 16, 2)).join(' ');
const urlEncoded = (raw) => raw.replace(/[^\w.~-]/g, (byte) => '%' + digits(byte, 16, 2));
// Leaves out the parameters that are undefined.
const queryOf = (parameters) => Object.entries(parameters).filter(([, raw]) => raw !== undefined).map(([name, raw]) => `${name}=${urlEncoded(String(raw))}`).join('&');
const byteArrayOf = (raw) => Uint8Array.from(raw, (byte) => byte.charCodeAt(0));

// Null for invalid UTF-8.
function textOf(raw) {
  try {
    return new TextDecoder('utf-8', {fatal: true, ignoreBOM: true}).decode(byteArrayOf(raw));
  } catch {
    return null;
  }
}

// Characters that are invisible, reorder their neighbours or control a terminal. The first group has the
// sequences in which they have a visible effect: emoji, and joiners in the scripts that need them.
const kEmoji = String.raw`\p{ExtPict}(?:\p{EMod}|\ufe0f)?`;
const kJoiningLetter = String.raw`[\u0620-\u06d3\u0900-\u0dff]`;
const kSequences = [String.raw`\u{1f3f4}[\u{e0061}-\u{e007a}]{4,6}\u{e007f}`, String.raw`[#*0-9]\ufe0f\u20e3`,
  String.raw`${kEmoji}(?:\u200d${kEmoji})*`, String.raw`${kJoiningLetter}[\u200c\u200d](?=${kJoiningLetter})`];
const kInvisible = new RegExp(String.raw`(${kSequences.join('|')})|[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{DI}]`, 'gu');
const kShortEscapes = {'\n': '\\n', '\t': '\\t', '\r': '\\r'};

// Escapes only what is invisible. `hasLines`: line breaks and tabs are shown as such.
const visible = (text, hasLines = false) => text.replace(kInvisible, (found, sequence) =>
  (sequence || (hasLines && '\n\t'.includes(found)) ? found : kShortEscapes[found] ?? `\\u{${found.codePointAt(0).toString(16)}}`));

// A name as text. It also escapes bytes that are not UTF-8, and spaces at its ends.
function readable(raw) {
  const escaped = (part) => Array.from(part, (byte) => '\\x' + digits(byte, 16, 2)).join('');
  const character = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[\x80-\xff]/g;
  return visible(raw.replace(character, (part) => textOf(part) ?? escaped(part))).replace(/^ | $/g, escaped);
}

// A text field cannot hold line breaks or invalid UTF-8. It shows such a name with escapes, and stands for `raw` until the user edits it.
const fieldText = (raw) => (/[\r\n]/.test(raw) ? null : textOf(raw)) ?? readable(raw);
const fieldBytes = (text, raw = '') => (text === fieldText(raw) ? raw : bytesOf(text));

// Null if the bytes are not text, or some of them are invisible.
function printable(raw) {
  const text = textOf(raw);
  return text !== null && visible(text) === text ? text : null;
}

function shellQuoted(raw) {
  if (/^[\w@%+=:,./-]+$/.test(raw)) return raw;
  const text = printable(raw);
  if (text !== null) return `'${text.replaceAll("'", "'\\''")}'`;
  return `$'${raw.replace(/[^\w @%+=:,./-]/g, (byte) => '\\' + digits(byte, 8, 3))}'`;
}

// ---- Commands with a Copy button. A command comes from a finding's `commands` field or is built here
// with shellQuoted. It is never extracted from a sentence, because sentences contain users' names.

async function copy(button, text) {
  let isCopied = true;
  try {
    await navigator.clipboard.writeText(text);
  } catch {
    // Browsers keep the clipboard for pages that came by TLS or from their own machine.
    document.oncopy = (event) => {
      event.clipboardData.setData('text/plain', text);
      event.preventDefault();
    };
    isCopied = document.execCommand('copy');
    document.oncopy = null;
  }
  say(button, isCopied ? 'Copied' : 'The browser refuses to copy');
  setTimeout(() => say(button, button.dataset.key), 1500);
}
const copyButton = (text, label, more = {}) => action(label, (event) => copy(event.target, text), {class: 'plain', 'data-key': label, ...more});
const command = (text) => h('span', {class: 'command'}, h('code', {}, text), copyButton(text, 'Copy', {'aria-label': `Copy ${text}`}));
