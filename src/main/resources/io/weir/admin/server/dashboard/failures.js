// The latest failed connections. They are fetched only on request, because the node must scan its flow table.

import { get, UnreachableError } from './api.js';
import { byId, setText } from './dom.js';
import { Table, textColumn } from './table.js';
import { NO_VALUE, timeOfDay } from './words.js';

export function start() {
  const table = new Table(byId('failed-table'), {
    caption: 'Failed connections',
    columns: [
      textColumn('Time', '', (row) => timeOfDay(row.time)),
      textColumn('Client', 'wide', (row) => row.client),
      textColumn('Proxy', 'wide', (row) => row.proxy ?? NO_VALUE, (row) => `${row.vip} ${row.protocol}`),
      textColumn('Target', 'wide', (row) => row.target ?? NO_VALUE),
      textColumn('Reason', 'wide', (row) => row.failure + (row.pending ? ' so far' : ''), (row) => row.meaning),
    ],
    perPage: 10,
    empty: 'No connection has failed.',
    keyOf: (row) => row.order,
  });
  const load = async () => {
    try {
      const { connections } = await get('connections/failed?limit=100');
      table.show(connections.map((row, order) => ({ ...row, order })));
      setText(byId('failed-error'), '');
    } catch (error) {
      setText(byId('failed-error'), `The list is not available: ${error instanceof UnreachableError ? 'the node ' : ''}${error.message}`);
    }
  };
  byId('failed').addEventListener('toggle', () => byId('failed').open && load());
  byId('failed-again').addEventListener('click', load);
}
