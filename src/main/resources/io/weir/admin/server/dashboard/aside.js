// Two panels: one for drains, and one for open or half-open circuit breakers. An empty panel is hidden.

import { byId, make, setAttribute, setText, show, updateList } from './dom.js';
import { isDrained } from './targets.js';
import { plural, span } from './words.js';

const SHOWN = 24;

/** @param act handles an operator's action, as in targets.js; null for read-only access */
export function render(seen, isLive, act) {
  const ageMs = performance.now() - seen.targetsAt;
  const drained = unique(seen.rows.filter(isDrained));
  drained.sort((one, other) => (one.state.name === 'draining' ? 0 : 1) - (other.state.name === 'draining' ? 0 : 1));
  show(byId('drains'), drained.length > 0);
  setText(byId('drains-title'), drained.length > SHOWN ? `Drains: ${SHOWN} of ${drained.length}` : 'Drains');
  updateList(byId('drain-list'), drained.slice(0, SHOWN), (row) => row.pair, (row) => drainItem(row, act), (element, row) => fillDrain(element, row, ageMs, isLive, seen.nodes));
  const open = unique(seen.rows.filter((row) => row.circuit && row.circuit.state !== 'closed'));
  show(byId('circuits'), open.length > 0);
  updateList(byId('circuit-list'), open.slice(0, SHOWN), (row) => row.pair, circuitItem, (element, row) => fillCircuit(element, row, ageMs));
}

/**
 * Removes duplicate rows. A target has a row for each group that it is in, but its drain and its circuit breaker apply
 * to the whole proxy.
 */
function unique(rows) {
  return [...new Map(rows.map((row) => [row.pair, row])).values()];
}

function drainItem(row, act) {
  const progress = make('div', { class: 'meter', role: 'progressbar', 'aria-valuemin': '0', 'aria-valuemax': '100', 'aria-label': `Drain of ${row.target} in ${row.proxy}` }, make('span', { class: 'bar-fill' }));
  const head = make('div', { class: 'line' }, make('span', { class: 'strong' }, `${row.target} in ${row.proxy}`));
  const item = make('li', {}, head, progress, make('div', { class: 'line' }, make('span', { class: 'muted' }), make('span', { class: 'strong' })));
  if (act) {
    const button = make('button', { type: 'button', 'aria-label': `Undrain ${row.target} in ${row.proxy}` }, 'Undrain');
    button.addEventListener('click', () => act(item.row, 'undrain'));
    head.append(button);
  }
  return item;
}

const ENDS = { completed: 'drained', timeout: 'timed out' };

function fillDrain(element, row, ageMs, isLive, nodes) {
  const drain = row.drain;
  const isRunning = drain.status === 'draining';
  const left = drain['current-connections'];
  const gone = drain['initial-connections'] > 0 ? Math.max(0, 1 - left / drain['initial-connections']) : 1;
  const percent = Math.floor(100 * (drain.status === 'completed' ? 1 : gone));
  const [head, progress, foot] = element.children;
  element.row = row;
  setAttribute(element, 'data-tone', drain.status === 'timeout' ? 'warn' : isRunning ? 'note' : 'good');
  setText(foot.lastChild, isRunning ? `${percent} %` : ENDS[drain.status]);
  setAttribute(progress, 'aria-valuenow', String(percent));
  progress.firstChild.style.width = `${percent}%`;
  const elapsed = drain['elapsed-ms'] + (isRunning && isLive ? ageMs : 0);
  const time = isRunning ? `${span(elapsed)} of ${span(drain['timeout-ms'])}` : `took ${span(elapsed)}`;
  const peers = drain['uncounted-peers'].map((id) => nodes[id]?.name ?? id);
  const uncounted = peers.length > 0 ? ` (not yet counting those on ${peers.join(', ')})` : '';
  setText(foot.firstChild, `${plural(left, 'connection')} left of ${drain['initial-connections']}${uncounted}, ${time}`);
  if (head.childElementCount > 1) head.lastChild.disabled = !isLive;
}

function circuitItem(row) {
  return make('li', {}, make('div', { class: 'line' }, make('span', { class: 'strong' }, `${row.target} in ${row.proxy}`), make('span', {})), make('span', {}), make('span', { class: 'muted' }));
}

function fillCircuit(element, row, ageMs) {
  const circuit = row.circuit;
  const [head, why, since] = element.children;
  setAttribute(element, 'data-tone', circuit.held ? 'note' : circuit.state === 'open' ? 'bad' : 'warn');
  setText(head.lastChild, circuit.held ? 'forced open' : circuit.state);
  setText(why, circuit.why);
  setText(since, circuit['since-ms'] === null ? '' : `for ${span(circuit['since-ms'] + ageMs)}`);
}
