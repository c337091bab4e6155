// The list of events about targets, nodes and VIPs. The stream reconnects whenever it ends.

import { byId, createElement, show } from './dom.js';
import { get, ApiError, stream } from './api.js';
import { timeOfDay } from './words.js';

const MAX_EVENTS = 100;
// Route events have their own limit. Otherwise a reload that changes thousands of routes would evict all other events.
const MAX_ROUTE_EVENTS = 20;
const FIRST_PAUSE_MS = 1000;
const MAX_PAUSE_MS = 15000;
const DUPLICATE_WINDOW_MS = 1000;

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
      const recent = await get('events/recent');
      byId('event-list').replaceChildren();
      [...recent].reverse().forEach(add);
      await read(reader, (event) => {
        if (!recent.some((candidate) => isSame(candidate, event))) onEvent(event);
      });
    } catch (error) {
      if (error instanceof ApiError && error.status === 401) return;
    }
    await pause(wait);
    wait = Math.min(2 * wait, MAX_PAUSE_MS);
  }
}

/** Detects an event that arrives both in the list of recent events and on the newly opened stream. */
function isSame(candidate, other) {
  const fieldsMatch = ['type', 'proxy', 'target-id', 'detail'].every((name) => candidate[name] === other[name]);
  return fieldsMatch && Math.abs(Date.parse(candidate.time) - Date.parse(other.time)) < DUPLICATE_WINDOW_MS;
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
  const subject = [event['target-id'], event.proxy && `in ${event.proxy}`].filter(Boolean).join(' ');
  const [of, limit] = event.route ? ['route', MAX_ROUTE_EVENTS] : ['other', MAX_EVENTS];
  const detail = event['node-name'] ? [event['node-name'], event['node-detail']].filter(Boolean).join(', ') : event.detail;
  list.prepend(
    createElement(
      'li',
      { 'data-tone': TONES[event.state] ?? 'none', 'data-of': of },
      createElement('time', { datetime: event.time }, timeOfDay(event.time)),
      createElement('span', {}, createElement('span', { class: 'what' }, titleOf(event)), ` ${subject}`),
      createElement('span', { class: 'detail' }, detail ?? ''),
    ),
  );
  list.querySelectorAll(`[data-of="${of}"]`)[limit]?.remove();
}
