// The table of targets, with search, state filters, sorting and the operator's actions.

import { byId, make, setAttribute, setText } from './dom.js';
import { textOf } from './model.js';
import { totalsOf } from './pools.js';
import { Table, lines, pace, showPace } from './table.js';
import { NOTHING, bytes, count, latency, rate, short, span } from './words.js';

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
  ['worst', 'worst first', (one, other) => one.proxyRank - other.proxyRank || one.poolRank - other.poolRank || one.state.rank - other.state.rank],
  ['config', 'as configured', () => 0],
  ['active', 'open connections', (one, other) => (other.counters.open ?? -1) - (one.counters.open ?? -1)],
  ['rate', 'connection rate', (one, other) => (other.rate ?? -1) - (one.rate ?? -1)],
  ['downtime', 'downtime', (one, other) => other.downtimeMs - one.downtimeMs],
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
    columns: targetColumns(act),
    headingColumns: totalColumns(act),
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

/** Filters the table by a search text and a severity (`tone`, such as 'bad' or 'warn'), and scrolls to the table. */
export function find(text, tone) {
  byId('find').value = text;
  choose({ text, tone: tone ?? '' });
  byId('targets').focus({ preventScroll: true });
  byId('targets').scrollIntoView({ block: 'start' });
}

export function render(seen, isLive) {
  latest = { seen, isLive, ageMs: performance.now() - seen.targetsAt };
  const text = wanted.text.trim().toLowerCase();
  const found = text ? seen.rows.filter((row) => textOf(row).includes(text)) : seen.rows;
  CHIPS.forEach(([tone], index) => {
    setAttribute(chips[index], 'aria-pressed', String(tone === wanted.tone));
    setText(chips[index].lastChild, count(tone ? found.filter((row) => row.state.tone === tone).length : found.length));
  });
  const order = ORDERS.find(([name]) => name === wanted.order)[2];
  rankTogether(found, 'proxy', 'proxyRank', seen.rows.length);
  rankTogether(found, 'group', 'poolRank', seen.rows.length);
  const rows = found
    .filter((row) => !wanted.tone || row.state.tone === wanted.tone)
    .sort((one, other) => order(one, other) || one.order - other.order);
  const totals = isGrouped() ? totalsOf(seen) : new Map();
  table.show(rows, (row) => totals.get(row.group) ?? []);
}

const isGrouped = () => GROUPED_ORDERS.includes(wanted.order);

/** Gives rows with the same `field` the same sort rank, so that they stay together. Their worst state sets the rank. */
function rankTogether(rows, field, rankField, rowCount) {
  for (const alike of Map.groupBy(rows, (row) => row[field]).values()) {
    const rank = alike.reduce((worst, row) => Math.min(worst, row.state.rank), Infinity) * rowCount + alike[0].order;
    for (const row of alike) row[rankField] = rank;
  }
}

function targetColumns(act) {
  return [
    lines('Target', 'where wide bare', (row) => row.target, (row) => [row.name, isGrouped() ? '' : `in ${row.where}`].filter(Boolean).join(', ')),
    STATE,
    lines('Weight', 'number', (row) => count(row.weight), (row) => (row.weight === row.configured ? '' : `from ${count(row.configured)}`)),
    ...TRAFFIC,
    lines('Health', 'why wide', (row) => [healthOf(row), errorOf(row)].filter(Boolean).join(': '), reasonOf),
    lines('Check', 'number', (row) => (row.checkMs === null ? NOTHING : latency(row.checkMs))),
    lines('Downtime', 'number wide', downtimeOf, lastChangeOf),
    ...(act ? [actions(act)] : []),
  ];
}

function totalColumns(act) {
  return [
    lines('Totals', 'where wide bare', (total) => total.title),
    STATE,
    lines('Weight', 'number', (total) => (total.weight === null ? NOTHING : count(total.weight))),
    ...TRAFFIC,
    { ...lines('', 'why wide bare muted', (total) => total.detail), span: act ? '4' : '3' },
  ];
}

const STATE = {
  title: 'State',
  className: '',
  create: (cell) => cell.append(make('span', { class: 'badge' }, make('span', { 'aria-hidden': 'true' }), make('span', {})), make('span', { class: 'sub' })),
  update: (cell, row) => {
    setAttribute(cell.firstChild, 'data-tone', row.state.tone);
    setText(cell.firstChild.firstChild, row.state.mark);
    setText(cell.firstChild.lastChild, row.state.word);
    const since = row.circuit?.['since-ms'] ?? null; // only a circuit's age; the health status has its own column
    setText(cell.lastChild, since === null ? '' : `for ${span(since + latest.ageMs)}`);
  },
};

/** Formats a counter, with "≤" if it is an upper bound. `number` is null if the counter is unknown. */
function amount(row, number, format) {
  return number === null ? NOTHING : (row.isUpperBound && number > 0 ? '≤\u00a0' : '') + format(number);
}

const ifLive = (number) => (latest.isLive ? number : null);

/** The columns that targets and totals have in common. */
const TRAFFIC = [
  lines('Open', 'number', (row) => amount(row, ifLive(row.counters.open), count)),
  {
    title: 'New',
    className: '',
    create: pace,
    update: (cell, row) => showPace(cell, amount(row, ifLive(row.rate), (number) => rate(number, ' /s')), row.series),
  },
  lines('Total', 'number', (row) => amount(row, row.counters.opened, short)),
  lines('Bytes in', 'number', (row) => amount(row, row.counters.bytesIn, bytes)),
  lines('Bytes out', 'number', (row) => amount(row, row.counters.bytesOut, bytes)),
  lines('Failed', 'failed', (row) => kindsOf(row) || '0'),
];

const downtimeOf = (row) => span(row.downtimeMs + (row.isDown ? latest.ageMs : 0));

const lastChangeOf = (row) => (row.lastChangeMs === null ? '' : `${row.isDown ? 'down' : 'up'} for ${span(row.lastChangeMs + latest.ageMs)}`);

const kindsOf = (row) => row.failures.map((one) => `${amount(row, one.connections, count)}\u00a0${one.failure}`).join(', ');

const reasonOf = (row) => (row.isReasonObvious ? '' : row.reason);

function healthOf(row) {
  const word = row.status === 'unknown' ? 'not checked' : row.status;
  const since = row.since === null ? '' : ` for ${span(row.since + latest.ageMs)}`;
  return row.forced === null ? word + since : `forced ${row.forced ? 'up' : 'down'}; health check: ${word}`;
}

function errorOf(row) {
  if (!row.error) return '';
  return row.status === 'unhealthy' ? row.error : `last error was ${row.error}`;
}

/** Whether a drain keeps new connections away from the target. A finished drain does so too, until it is cancelled. */
export const isDrained = (row) => row.drain !== undefined && row.drain.status !== 'cancelled';

function actions(act) {
  return {
    title: 'Actions',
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
      for (const button of cell.children) button.disabled = !latest.isLive;
      // A discovered target's weight cannot be edited, because it comes from an SRV record or a file.
      cell.lastChild.disabled ||= row.isDiscovered;
    },
  };
}
