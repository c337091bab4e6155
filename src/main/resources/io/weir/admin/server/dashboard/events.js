// The list of events about targets, nodes and VIPs. The stream reconnects whenever it ends.

import { byId, make, show } from './dom.js';
import { get, Refused, stream } from './api.js';
import { clock } from './words.js';

const KEPT = 100;
// Route events have their own limit. Otherwise a reload that changes thousands of routes would evict all other events.
const KEPT_ROUTES = 20;
const FIRST_PAUSE_MS = 1000;
const MAX_PAUSE_MS = 15000;
const SAME_MS = 1000;

const TONES = {
  unhealthy: 'bad',
  open: 'bad',
  'half-open': 'warn',
  timeout: 'warn',
  healthy: 'good',
  closed: 'good',
  draining: 'note',
  completed: 'note',
  cancelled: 'note',
  alive: 'good',
  suspected: 'warn',
  dead: 'bad',
  left: 'note',
  'left-out': 'warn',
  master: 'good',
  backup: 'note',
  fault: 'bad',
  stopped: 'warn',
  added: 'note',
  replaced: 'note',
  removed: 'note',
};

const pause = (milliseconds) => new Promise((resume) => setTimeout(resume, milliseconds));

/** Passes each event to `onEvent`. Returns when the node rejects the API key. */
export async function listen(onEvent) {
  let wait = FIRST_PAUSE_MS;
  for (;;) {
    try {
      const reader = await stream('events?kinds=health,circuit,drain,vip,cluster,routes');
      wait = FIRST_PAUSE_MS;
      const before = await get('events/recent');
      byId('event-list').replaceChildren();
      [...before].reverse().forEach(add);
      await read(reader, (event) => {
        if (!before.some((one) => isSame(one, event))) onEvent(event);
      });
    } catch (failed) {
      if (failed instanceof Refused && failed.status === 401) return;
    }
    await pause(wait);
    wait = Math.min(2 * wait, MAX_PAUSE_MS);
  }
}

/** Detects an event that arrives both in the list of recent events and on the newly opened stream. */
function isSame(one, other) {
  const isOf = ['type', 'proxy', 'target-id', 'detail'].every((name) => one[name] === other[name]);
  return isOf && Math.abs(Date.parse(one.time) - Date.parse(other.time)) < SAME_MS;
}

/** Parses the subset of text/event-stream that the node sends. */
async function read(reader, onEvent) {
  let rest = '';
  for (;;) {
    const { value, done } = await reader.read();
    if (done) return;
    const blocks = (rest + value).split('\n\n');
    rest = blocks.pop();
    for (const block of blocks) {
      const data = block.split('\n').filter((line) => line.startsWith('data: ')).map((line) => line.slice(6));
      if (data.length) onEvent(JSON.parse(data.join('\n')));
    }
  }
}

function titleOf(event) {
  if (event.route) return `route ${event.state}`;
  if (event.kind === 'drain') return { draining: 'drain started', timeout: 'drain timed out' }[event.state] ?? `drain ${event.state}`;
  return `${{ health: 'target', cluster: 'node', vip: 'VRRP' }[event.kind] ?? event.kind} ${event.state}`;
}

/** Puts an event at the top of the list. */
export function add(event) {
  const list = byId('event-list');
  show(byId('no-event'), false);
  const about = [event['target-id'], event.proxy && `in ${event.proxy}`].filter(Boolean).join(' ');
  const [of, kept] = event.route ? ['route', KEPT_ROUTES] : ['other', KEPT];
  const detail = event['node-name'] ? [event['node-name'], event['node-detail']].filter(Boolean).join(', ') : event.detail;
  list.prepend(
    make(
      'li',
      { 'data-tone': TONES[event.state] ?? 'none', 'data-of': of },
      make('time', { datetime: event.time }, clock(event.time)),
      make('span', {}, make('span', { class: 'what' }, titleOf(event)), ` ${about}`),
      make('span', { class: 'detail' }, detail ?? ''),
    ),
  );
  list.querySelectorAll(`[data-of="${of}"]`)[kept]?.remove();
}
