// The table of targets, with search, state filters, sorting and the operator's actions.

import { byId, make, setAttribute, setText } from './dom.js';
import { textOf } from './model.js';
import { Table, lines, pace, showPace } from './table.js';
import { NOTHING, count, rate, span } from './words.js';

const PER_PAGE = 25;

const CHIPS = [
  ['', 'All'],
  ['bad', 'Down'],
  ['warn', 'Warning'],
  ['note', 'Maintenance'],
  ['good', 'Up'],
];

const ORDERS = [
  ['worst', 'worst first', (one, other) => one.proxyRank - other.proxyRank || one.state.rank - other.state.rank],
  ['config', 'as configured', () => 0],
  ['active', 'most connections', (one, other) => (other.active ?? -1) - (one.active ?? -1)],
  ['rate', 'most new connections', (one, other) => (other.rate?.last ?? -1) - (one.rate?.last ?? -1)],
  ['name', 'address', (one, other) => one.target.localeCompare(other.target, 'en', { numeric: true })],
];

const wanted = { text: '', tone: '', order: 'worst' };
let table = null;
let latest = null;
let chips = [];

/** @param act called with a row and 'drain', 'undrain' or 'weigh'; null for read-only access */
export function start(act) {
  table = new Table(byId('target-table'), {
    caption: 'Targets',
    columns: columns(act),
    perPage: PER_PAGE,
    empty: 'No target matches.',
    className: 'target-rows',
    keyOf: (row) => row.key,
    toneOf: (row) => row.state.tone,
  });
  byId('order').replaceChildren(...ORDERS.map(([value, title]) => make('option', { value }, title)));
  chips = CHIPS.map(([tone, title]) => {
    const button = make('button', { type: 'button', 'data-chip': tone || 'all' }, title, make('span', { class: 'count' }));
    button.addEventListener('click', () => choose({ tone }));
    return button;
  });
  byId('chips').replaceChildren(...chips);
  byId('find').addEventListener('input', (event) => choose({ text: event.target.value }));
  byId('order').addEventListener('change', (event) => choose({ order: event.target.value }));
  byId('target-tools').addEventListener('submit', (event) => event.preventDefault());
}

function choose(change) {
  Object.assign(wanted, change);
  table.first();
  if (latest) render(latest.seen, latest.isLive);
}

/** Filters the table by text and tone, and scrolls to it. */
export function find(text, tone) {
  byId('find').value = text;
  choose({ text, tone: tone ?? '' });
  byId('targets').focus({ preventScroll: true });
  byId('targets').scrollIntoView({ block: 'start' });
}

export function render(seen, isLive) {
  latest = { seen, isLive };
  const text = wanted.text.trim().toLowerCase();
  const found = text ? seen.rows.filter((row) => textOf(row).includes(text)) : seen.rows;
  CHIPS.forEach(([tone], index) => {
    setAttribute(chips[index], 'aria-pressed', String(tone === wanted.tone));
    setText(chips[index].lastChild, count(tone ? found.filter((row) => row.state.tone === tone).length : found.length));
  });
  const order = ORDERS.find(([name]) => name === wanted.order)[2];
  // The targets of a proxy stay together, and the proxy with the worst one comes first.
  for (const rows of Map.groupBy(found, (row) => row.proxy).values()) {
    const proxyRank = rows.reduce((worst, row) => Math.min(worst, row.state.rank), Infinity) * seen.rows.length + rows[0].order;
    for (const row of rows) row.proxyRank = proxyRank;
  }
  const ageMs = performance.now() - seen.targetsAt;
  const rows = found
    .filter((row) => !wanted.tone || row.state.tone === wanted.tone)
    .sort((one, other) => order(one, other) || one.order - other.order);
  rows.forEach((row, index) => {
    row.isFirst = index % PER_PAGE === 0 || rows[index - 1].proxy !== row.proxy;
    row.ageMs = ageMs;
    row.isLive = isLive;
  });
  table.show(rows);
}

function columns(act) {
  const state = {
    title: 'State',
    className: '',
    create: (cell) => cell.append(make('span', { class: 'badge' }, make('span', { 'aria-hidden': 'true' }), make('span', {})), make('span', { class: 'sub' })),
    update: (cell, row) => {
      setAttribute(cell.firstChild, 'data-tone', row.state.tone);
      setText(cell.firstChild.firstChild, row.state.mark);
      setText(cell.firstChild.lastChild, row.state.word);
      const since = row.circuit?.['since-ms'] ?? null; // the health column shows the age of the health status
      setText(cell.lastChild, since === null ? '' : `for ${span(since + row.ageMs)}`);
    },
  };
  const first = (text) => (row) => (row.isFirst ? text(row) : '');
  const proxy = lines('Proxy', 'proxy wide bare', first((row) => row.proxy), first((row) => row.listen), first((row) => kindsOf(row.unserved)));
  const target = lines('Target', 'where wide bare', (row) => row.target, (row) => [row.name, row.route].filter(Boolean).join(', '));
  const weight = lines('Weight', 'number', (row) => count(row.weight), (row) => (row.weight === row.configured ? '' : `configured ${count(row.configured)}`));
  const failed = lines('Failed', 'failed', (row) => kindsOf(row.failures) || '0');
  const rates = {
    title: 'New',
    className: '',
    create: pace,
    update: (cell, row) => {
      showPace(cell, rate(row.isLive ? (row.rate?.last ?? null) : null, ' /s'), row.rate);
    },
  };
  const open = lines('Open', 'number', (row) => (row.active === null || !row.isLive ? NOTHING : count(row.active)));
  const health = lines('Health and weight reason', 'why wide', (row) => [healthOf(row), errorOf(row)].filter(Boolean).join(': '), reasonOf);
  return [proxy, target, state, weight, open, rates, failed, health, ...(act ? [actions(act)] : [])];
}

const kindsOf = (failures) => failures.map((one) => `${count(one.connections)}\u00a0${one.failure}`).join(', ');

const reasonOf = (row) => (row.isReasonObvious ? '' : row.reason);

function healthOf(row) {
  const word = row.status === 'unknown' ? 'not checked' : row.status;
  const since = row.since === null ? '' : ` for ${span(row.since + row.ageMs)}`;
  return row.forced === null ? word + since : `forced ${row.forced ? 'up' : 'down'}; health check: ${word}`;
}

function errorOf(row) {
  if (!row.error) return '';
  return row.status === 'unhealthy' ? row.error : `last error was ${row.error}`;
}

/** A finished drain still withholds the target's weight until it is undrained. */
export const isDrained = (row) => row.drain !== undefined && row.drain.status !== 'cancelled';

function actions(act) {
  return {
    title: 'Change',
    className: 'do wide bare',
    create: (cell) => {
      const button = make('button', { type: 'button' });
      button.addEventListener('click', () => act(cell.row, isDrained(cell.row) ? 'undrain' : 'drain'));
      const weigh = make('button', { type: 'button' }, 'Weight');
      weigh.addEventListener('click', () => act(cell.row, 'weigh'));
      cell.append(button, weigh);
    },
    update: (cell, row) => {
      cell.row = row;
      const word = isDrained(row) ? 'Undrain' : 'Drain';
      setText(cell.firstChild, word);
      setAttribute(cell.firstChild, 'aria-label', `${word} ${row.target} in ${row.proxy}`);
      setAttribute(cell.lastChild, 'aria-label', `Weight of ${row.target} in ${row.proxy}`);
      for (const button of cell.children) button.disabled = !row.isLive;
      // A discovered target gets its weight from its source.
      cell.lastChild.disabled ||= /^(srv|file):(?!(\d+|any)$)/.test(row.destination);
    },
  };
}
