// The outcomes of TLS hellos on proxies with SNI routes.

import { byId, show } from './dom.js';
import { Table, textColumn } from './table.js';
import { count } from './words.js';

const FALLBACK = 'source routes or default target';

/** What each outcome means, and where its connections went. */
const OUTCOMES = {
  routed: ['The server name matches a route.', 'the SNI route'],
  unknown_name: ['The server name matches no route.', FALLBACK],
  no_name: ['The client sent no server name, as when it connects to an IP address.', FALLBACK],
  unreadable: ['The hello is malformed, or the server name is too far into it.', FALLBACK],
  not_tls: ['The client uses another protocol.', FALLBACK],
  silent: ['The client sent nothing in time.', FALLBACK],
  incomplete: ['The hello began, but the server name did not arrive in time.', FALLBACK],
  abandoned: ['The client closed the connection before it sent a server name.', 'no target'],
  evicted: ['Too many hellos were waiting, so a newer one evicted this one.', 'no target'],
};

let table = null;

export function render(snapshot) {
  table ??= build();
  show(byId('hellos'), snapshot.status.hellos.length > 0);
  table.show(snapshot.status.hellos);
}

function build() {
  return new Table(byId('hello-table'), {
    caption: 'TLS hellos by outcome',
    columns: [
      textColumn('Outcome', 'wide', (row) => row.outcome, (row) => OUTCOMES[row.outcome]?.[0] ?? ''),
      textColumn('Proxy', '', (row) => row['proxy-name']),
      textColumn('Connections', 'number', (row) => count(row.connections)),
      textColumn('Routed to', '', (row) => OUTCOMES[row.outcome]?.[1] ?? ''),
    ],
    perPage: 12,
    empty: 'None yet.',
    className: 'verdict-rows',
    keyOf: (row) => `${row['proxy-name']}|${row.outcome}`,
    toneOf: (row) => (row.outcome === 'evicted' ? 'warn' : null),
  });
}
