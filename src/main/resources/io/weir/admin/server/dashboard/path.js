// The data path panel: attached interfaces, table usage, and packets that were not forwarded normally.

import { byId, createElement, setText } from './dom.js';
import { lastOf, seriesOf } from './history.js';
import { OUTCOMES, meaningOf, toneOf } from './reasons.js';
import { Table, textColumn, createRateCell, updateRateCell } from './table.js';
import { count, percent, plural, rate, compact } from './words.js';

let table = null;

export function render(snapshot, isLive) {
  table ??= build();
  renderDetails(snapshot);
  const rows = snapshot.status.verdicts.map((verdict) => ({
    ...verdict,
    series: seriesOf(`verdict|${verdict.reason}`),
    isLive,
  }));
  rows.forEach((row) => {
    row.now = isLive ? lastOf(row.series) : null;
    row.tone = row.now > 0 ? toneOf(row) : null;
  });
  const weight = (row) => (row.tone === 'bad' ? 2 : row.tone === 'warn' ? 1 : 0);
  table.show(rows.sort((a, b) => weight(b) - weight(a) || (b.now ?? 0) - (a.now ?? 0) || b.packets - a.packets));
}

function renderDetails(snapshot) {
  const status = snapshot.status;
  const pairs = status.interfaces.map((hook) => [hook.name, hook.mode === null ? `not attached: ${hook.why}` : `${hook.mode}, ${hook.why}`]);
  const names = { flows: 'Flow table', half_open_flows: 'Half-open flows' };
  for (const [name, size] of Object.entries(snapshot.traffic.tables)) {
    pairs.push([names[name] ?? name, `${percent(size.entries, size.capacity)} of ${compact(size.capacity)} entries`]);
  }
  if (snapshot.traffic['events-lost'] > 0) {
    pairs.push(['Lost events', `${plural(snapshot.traffic['events-lost'], 'connection event')} lost because the buffer was full`]);
  }
  const list = byId('path-facts');
  if (list.childElementCount !== 2 * pairs.length) {
    list.replaceChildren(...pairs.flatMap(() => [createElement('dt', {}), createElement('dd', {})]));
  }
  pairs.forEach(([name, text], index) => {
    setText(list.children[2 * index], name);
    setText(list.children[2 * index + 1], text);
  });
}

function build() {
  const now = {
    title: 'Rate',
    className: '',
    create: createRateCell,
    update: (cell, row) => {
      updateRateCell(cell, rate(row.now, ' /s'), row.series);
    },
  };
  return new Table(byId('verdict-table'), {
    caption: 'Packets that were not forwarded normally, by reason',
    columns: [
      textColumn('Reason', 'wide', (row) => row.reason, meaningOf),
      textColumn('Verdict', '', (row) => OUTCOMES[row.verdict] ?? row.verdict),
      textColumn('Packets', 'number', (row) => count(row.packets)),
      now,
    ],
    perPage: 12,
    empty: 'None: every packet was forwarded normally.',
    className: 'verdict-rows',
    keyOf: (row) => row.reason,
    toneOf: (row) => row.tone,
  });
}
