// The table of targets, with search, state filters, sorting and the operator's actions.

import { byId, createElement, setAttribute, setText } from './dom.js';
import { textOf } from './model.js';
import { totalsOf } from './pools.js';
import { Table, textColumn, createRateCell, updateRateCell } from './table.js';
import { NO_VALUE, bytes, count, latency, rate, compact, duration } from './words.js';

const PER_PAGE = 25;

const CHIPS = [
  ['', 'All'],
  ['bad', 'Down'],
  ['warn', 'Warning'],
  ['note', 'Maintenance'],
  ['good', 'Up'],
];

/** The sort orders that keep the targets of a pool together, below their totals. Other orders mix the pools. */
const GROUPED_ORDERS = ['worst', 'config'];

const ORDERS = [
  ['worst', 'worst first', (a, b) => a.proxyRank - b.proxyRank || a.poolRank - b.poolRank || a.state.rank - b.state.rank],
  ['config', 'as configured', () => 0],
  ['active', 'open connections', (a, b) => (b.counters.open ?? -1) - (a.counters.open ?? -1)],
  ['rate', 'connection rate', (a, b) => (b.rate ?? -1) - (a.rate ?? -1)],
  ['downtime', 'downtime', (a, b) => b.downtimeMs - a.downtimeMs],
  ['name', 'address', (a, b) => a.target.localeCompare(b.target, 'en', { numeric: true })],
];

const view = { text: '', tone: '', order: 'worst' };
let table = null;
let latest = null;
let chips = [];

/** @param onAction called with a row and 'drain', 'undrain' or 'weigh'; null for read-only access */
export function start(onAction) {
  table = new Table(byId('target-table'), {
    caption: 'Targets',
    columns: targetColumns(onAction),
    headingColumns: totalColumns(onAction),
    perPage: PER_PAGE,
    empty: 'No target matches.',
    className: 'target-rows',
    keyOf: (row) => row.key,
    toneOf: (row) => row.state.tone,
  });
  byId('order').replaceChildren(...ORDERS.map(([value, title]) => createElement('option', { value }, title)));
  chips = CHIPS.map(([tone, title]) => {
    const button = createElement('button', { type: 'button', 'data-chip': tone || 'all' }, title, createElement('span', { class: 'count' }));
    button.addEventListener('click', () => updateView({ tone }));
    return button;
  });
  byId('chips').replaceChildren(...chips);
  byId('find').addEventListener('input', (event) => updateView({ text: event.target.value }));
  byId('order').addEventListener('change', (event) => updateView({ order: event.target.value }));
  byId('target-tools').addEventListener('submit', (event) => event.preventDefault());
}

function updateView(change) {
  Object.assign(view, change);
  table.first();
  if (latest) render(latest.snapshot, latest.isLive);
}

/** Filters the table by a search text and a severity (`tone`, such as 'bad' or 'warn'), and scrolls to the table. */
export function find(text, tone) {
  byId('find').value = text;
  updateView({ text, tone: tone ?? '' });
  byId('targets').focus({ preventScroll: true });
  byId('targets').scrollIntoView({ block: 'start' });
}

export function render(snapshot, isLive) {
  latest = { snapshot, isLive, ageMs: performance.now() - snapshot.targetsAt };
  const text = view.text.trim().toLowerCase();
  const found = text ? snapshot.rows.filter((row) => textOf(row).includes(text)) : snapshot.rows;
  CHIPS.forEach(([tone], index) => {
    setAttribute(chips[index], 'aria-pressed', String(tone === view.tone));
    setText(chips[index].lastChild, count(tone ? found.filter((row) => row.state.tone === tone).length : found.length));
  });
  const order = ORDERS.find(([name]) => name === view.order)[2];
  rankTogether(found, 'proxy', 'proxyRank', snapshot.rows.length);
  rankTogether(found, 'group', 'poolRank', snapshot.rows.length);
  const rows = found
    .filter((row) => !view.tone || row.state.tone === view.tone)
    .sort((a, b) => order(a, b) || a.order - b.order);
  const totals = isGrouped() ? totalsOf(snapshot) : new Map();
  table.show(rows, (row) => totals.get(row.group) ?? []);
}

const isGrouped = () => GROUPED_ORDERS.includes(view.order);

/** Gives rows with the same `field` the same sort rank, so that they stay together. Their worst state sets the rank. */
function rankTogether(rows, field, rankField, rowCount) {
  for (const grouped of Map.groupBy(rows, (row) => row[field]).values()) {
    const rank = grouped.reduce((worst, row) => Math.min(worst, row.state.rank), Infinity) * rowCount + grouped[0].order;
    for (const row of grouped) row[rankField] = rank;
  }
}

function targetColumns(onAction) {
  return [
    textColumn('Target', 'where wide bare', (row) => row.target, (row) => [row.name, isGrouped() ? '' : `in ${row.where}`].filter(Boolean).join(', ')),
    STATE,
    textColumn('Weight', 'number', (row) => count(row.weight), (row) => (row.weight === row.configured ? '' : `from ${count(row.configured)}`)),
    ...TRAFFIC,
    textColumn('Health', 'why wide', (row) => [healthOf(row), errorOf(row)].filter(Boolean).join(': '), reasonOf),
    textColumn('Check', 'number', (row) => (row.checkMs === null ? NO_VALUE : latency(row.checkMs))),
    textColumn('Downtime', 'number wide', downtimeOf, lastChangeOf),
    ...(onAction ? [actions(onAction)] : []),
  ];
}

function totalColumns(onAction) {
  return [
    textColumn('Totals', 'where wide bare', (total) => total.title),
    STATE,
    textColumn('Weight', 'number', (total) => (total.weight === null ? NO_VALUE : count(total.weight))),
    ...TRAFFIC,
    { ...textColumn('', 'why wide bare muted', (total) => total.detail), span: onAction ? '4' : '3' },
  ];
}

const STATE = {
  title: 'State',
  className: '',
  create: (cell) => cell.append(createElement('span', { class: 'badge' }, createElement('span', { 'aria-hidden': 'true' }), createElement('span', {})), createElement('span', { class: 'sub' })),
  update: (cell, row) => {
    setAttribute(cell.firstChild, 'data-tone', row.state.tone);
    setText(cell.firstChild.firstChild, row.state.mark);
    setText(cell.firstChild.lastChild, row.state.label);
    const since = row.circuit?.['since-ms'] ?? null; // only a circuit's age; the health status has its own column
    setText(cell.lastChild, since === null ? '' : `for ${duration(since + latest.ageMs)}`);
  },
};

/** Formats a counter, with "≤" if it is an upper bound. `number` is null if the counter is unknown. */
function amount(row, number, format) {
  return number === null ? NO_VALUE : (row.isUpperBound && number > 0 ? '≤\u00a0' : '') + format(number);
}

const ifLive = (number) => (latest.isLive ? number : null);

/** The columns that targets and totals have in common. */
const TRAFFIC = [
  textColumn('Open', 'number', (row) => amount(row, ifLive(row.counters.open), count)),
  {
    title: 'New',
    className: '',
    create: createRateCell,
    update: (cell, row) => updateRateCell(cell, amount(row, ifLive(row.rate), (number) => rate(number, ' /s')), row.series),
  },
  textColumn('Total', 'number', (row) => amount(row, row.counters.opened, compact)),
  textColumn('Bytes in', 'number', (row) => amount(row, row.counters.bytesIn, bytes)),
  textColumn('Bytes out', 'number', (row) => amount(row, row.counters.bytesOut, bytes)),
  textColumn('Failed', 'failed', (row) => kindsOf(row) || '0'),
];

const downtimeOf = (row) => duration(row.downtimeMs + (row.isDown ? latest.ageMs : 0));

const lastChangeOf = (row) => (row.lastChangeMs === null ? '' : `${row.isDown ? 'down' : 'up'} for ${duration(row.lastChangeMs + latest.ageMs)}`);

const kindsOf = (row) => row.failures.map((entry) => `${amount(row, entry.connections, count)}\u00a0${entry.failure}`).join(', ');

const reasonOf = (row) => (row.isReasonObvious ? '' : row.reason);

function healthOf(row) {
  const label = row.status === 'unknown' ? 'not checked' : row.status;
  const since = row.since === null ? '' : ` for ${duration(row.since + latest.ageMs)}`;
  return row.forced === null ? label + since : `forced ${row.forced ? 'up' : 'down'}; health check: ${label}`;
}

function errorOf(row) {
  if (!row.error) return '';
  return row.status === 'unhealthy' ? row.error : `last error was ${row.error}`;
}

/** Whether a drain keeps new connections away from the target. A finished drain does so too, until it is cancelled. */
export const isDrained = (row) => row.drain !== undefined && row.drain.status !== 'cancelled';

function actions(onAction) {
  return {
    title: 'Actions',
    className: 'do wide bare',
    create: (cell) => {
      const button = createElement('button', { type: 'button' });
      button.addEventListener('click', () => onAction(cell.row, isDrained(cell.row) ? 'undrain' : 'drain'));
      const weightButton = createElement('button', { type: 'button' }, 'Weight');
      weightButton.addEventListener('click', () => onAction(cell.row, 'weigh'));
      cell.append(button, weightButton);
    },
    update: (cell, row) => {
      cell.row = row;
      const label = isDrained(row) ? 'Undrain' : 'Drain';
      setText(cell.firstChild, label);
      setAttribute(cell.firstChild, 'aria-label', `${label} ${row.target} in ${row.proxy}`);
      setAttribute(cell.lastChild, 'aria-label', `Weight of ${row.target} in ${row.proxy}`);
      for (const button of cell.children) button.disabled = !latest.isLive;
      // A discovered target's weight cannot be edited, because it comes from an SRV record or a file.
      cell.lastChild.disabled ||= row.isDiscovered;
    },
  };
}
