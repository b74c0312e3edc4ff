'use strict';

// ---- Elements. Text only ever becomes text: nothing here reads markup.

const $ = (id) => document.getElementById(id);

function fill(element, given, inside) {
  for (const [name, value] of Object.entries(given)) {
    if (value === undefined || value === null || value === false) continue;
    if (name.startsWith('on')) element.addEventListener(name.slice(2), value);
    else element.setAttribute(name, value === true ? '' : value);
  }
  element.append(...inside.flat().filter((each) => each !== null && each !== undefined && each !== false));
  return element;
}
const h = (name, given = {}, ...inside) => fill(document.createElement(name), given, inside);
const svg = (name, given = {}, ...inside) =>
  fill(document.createElementNS('http://www.w3.org/2000/svg', name), given, inside);

function say(element, text) {
  if (element.textContent !== text) element.textContent = text;
}
// Builds anew only where `of` is not what it was, so that what people hold or read stays.
function render(element, of, build) {
  const key = JSON.stringify(of);
  if (element.shownOf === key) return;
  element.shownOf = key;
  element.replaceChildren(...[build()].flat(2).filter(Boolean));
}
// In its place, until there is something to render again.
function instead(element, node) {
  element.shownOf = null;
  element.replaceChildren(node);
}

// `columns`: [heading, CSS class]. `rows`: arrays of cell contents.
const table = (columns, rows) => h('div', {class: 'wide'}, h('table', {},
  h('thead', {}, h('tr', {}, columns.map(([heading, kind]) => h('th', {scope: 'col', class: kind}, heading)))),
  h('tbody', {}, rows.map((row) => h('tr', {}, row.map((cell, i) => h('td', {class: columns[i][1]}, cell)))))));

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
const digits = (byte, base, width) => byte.charCodeAt(0).toString(base).padStart(width, '0');
const hex = (raw) => Array.from(raw, (byte) => digits(byte, 16, 2)).join(' ');
const urlEncoded = (raw) => raw.replace(/[^\w.~-]/g, (byte) => '%' + digits(byte, 16, 2));

// Returns null for invalid UTF-8, and for text with characters that are invisible, reorder their
// neighbours or control a terminal.
function printable(raw) {
  try {
    const text = new TextDecoder('utf-8', {fatal: true, ignoreBOM: true}).decode(Uint8Array.from(raw, (byte) => byte.charCodeAt(0)));
    return /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u.test(text) ? null : text;
  } catch {
    return null;
  }
}
const readable = (raw) => printable(raw) ?? raw.replace(/[^ -[\]-~]/g, (byte) => '\\x' + digits(byte, 16, 2));

function shellQuoted(raw) {
  if (/^[\w@%+=:,./-]+$/.test(raw)) return raw;
  const text = printable(raw);
  if (text !== null) return `'${text.replaceAll("'", "'\\''")}'`;
  return `$'${raw.replace(/[^\w @%+=:,./-]/g, (byte) => '\\' + digits(byte, 8, 3))}'`;
}

// ---- Commands with a Copy button. A command comes from a finding's `commands` field or is built here
// with shellQuoted. It is never extracted from a sentence, because sentences contain users' names.

async function copy(button, text) {
  try {
    await navigator.clipboard.writeText(text);
  } catch {
    // Browsers keep the clipboard for pages that came by TLS or from their own machine.
    const range = document.createRange();
    range.selectNodeContents(button.previousSibling);
    getSelection().removeAllRanges();
    getSelection().addRange(range);
    if (!document.execCommand('copy')) return say(button, 'Selected');
  }
  say(button, 'Copied');
  setTimeout(() => say(button, 'Copy'), 1500);
}
const command = (text) =>
  h('span', {class: 'command'}, h('code', {}, text),
    h('button', {type: 'button', class: 'plain', 'aria-label': `Copy ${text}`, onclick: (event) => copy(event.target, text)}, 'Copy'));
