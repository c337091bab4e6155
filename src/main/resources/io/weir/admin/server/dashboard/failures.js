// The latest failed connections. They are fetched only on request, because the node must scan its flow table.

import { get, Unreachable } from './api.js';
import { byId, setText } from './dom.js';
import { Table, lines } from './table.js';
import { NOTHING, clock } from './words.js';

export function start() {
  const table = new Table(byId('failed-table'), {
    caption: 'Failed connections',
    columns: [
      lines('Time', '', (one) => clock(one.time)),
      lines('Client', 'wide', (one) => one.client),
      lines('Proxy', 'wide', (one) => one.proxy ?? NOTHING, (one) => `${one.vip} ${one.protocol}`),
      lines('Target', 'wide', (one) => one.target ?? NOTHING),
      lines('Reason', 'wide', (one) => one.failure + (one.pending ? ' so far' : ''), (one) => one.meaning),
    ],
    perPage: 10,
    empty: 'No connection has failed.',
    keyOf: (one) => one.order,
  });
  const load = async () => {
    try {
      const { connections } = await get('connections/failed?limit=100');
      table.show(connections.map((one, order) => ({ ...one, order })));
      setText(byId('failed-error'), '');
    } catch (failed) {
      setText(byId('failed-error'), `The list is not available: ${failed instanceof Unreachable ? 'the node ' : ''}${failed.message}`);
    }
  };
  byId('failed').addEventListener('toggle', () => byId('failed').open && load());
  byId('failed-again').addEventListener('click', load);
}
