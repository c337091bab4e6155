// Two panels: one for drains, and one for open or half-open circuit breakers. An empty panel is hidden.

import { byId, createElement, setAttribute, setText, show, updateList } from './dom.js';
import { isDrained } from './targets.js';
import { plural, duration } from './words.js';

const MAX_SHOWN = 24;

/** @param onAction handles an operator's action, as in targets.js; null for read-only access */
export function render(snapshot, isLive, onAction) {
  const ageMs = performance.now() - snapshot.targetsAt;
  const drained = unique(snapshot.rows.filter(isDrained));
  drained.sort((a, b) => (a.state.name === 'draining' ? 0 : 1) - (b.state.name === 'draining' ? 0 : 1));
  show(byId('drains'), drained.length > 0);
  setText(byId('drains-title'), drained.length > MAX_SHOWN ? `Drains: ${MAX_SHOWN} of ${drained.length}` : 'Drains');
  updateList(byId('drain-list'), drained.slice(0, MAX_SHOWN), (row) => row.pair, (row) => drainItem(row, onAction), (element, row) => fillDrain(element, row, ageMs, isLive, snapshot.nodes));
  const open = unique(snapshot.rows.filter((row) => row.circuit && row.circuit.state !== 'closed'));
  show(byId('circuits'), open.length > 0);
  updateList(byId('circuit-list'), open.slice(0, MAX_SHOWN), (row) => row.pair, circuitItem, (element, row) => fillCircuit(element, row, ageMs));
}

/**
 * Removes duplicate rows. A target has a row for each group that it is in, but its drain and its circuit breaker apply
 * to the whole proxy.
 */
function unique(rows) {
  return [...new Map(rows.map((row) => [row.pair, row])).values()];
}

function drainItem(row, onAction) {
  const progress = createElement('div', { class: 'meter', role: 'progressbar', 'aria-valuemin': '0', 'aria-valuemax': '100', 'aria-label': `Drain of ${row.target} in ${row.proxy}` }, createElement('span', { class: 'bar-fill' }));
  const head = createElement('div', { class: 'line' }, createElement('span', { class: 'strong' }, `${row.target} in ${row.proxy}`));
  const item = createElement('li', {}, head, progress, createElement('div', { class: 'line' }, createElement('span', { class: 'muted' }), createElement('span', { class: 'strong' })));
  if (onAction) {
    const button = createElement('button', { type: 'button', 'aria-label': `Undrain ${row.target} in ${row.proxy}` }, 'Undrain');
    button.addEventListener('click', () => onAction(item.row, 'undrain'));
    head.append(button);
  }
  return item;
}

const END_LABELS = { completed: 'drained', timeout: 'timed out' };

function fillDrain(element, row, ageMs, isLive, nodes) {
  const drain = row.drain;
  const isRunning = drain.status === 'draining';
  const remaining = drain['current-connections'];
  const closedShare = drain['initial-connections'] > 0 ? Math.max(0, 1 - remaining / drain['initial-connections']) : 1;
  const percent = Math.floor(100 * (drain.status === 'completed' ? 1 : closedShare));
  const [head, progress, foot] = element.children;
  element.row = row;
  setAttribute(element, 'data-tone', drain.status === 'timeout' ? 'warn' : isRunning ? 'note' : 'good');
  setText(foot.lastChild, isRunning ? `${percent} %` : END_LABELS[drain.status]);
  setAttribute(progress, 'aria-valuenow', String(percent));
  progress.firstChild.style.width = `${percent}%`;
  const elapsed = drain['elapsed-ms'] + (isRunning && isLive ? ageMs : 0);
  const time = isRunning ? `${duration(elapsed)} of ${duration(drain['timeout-ms'])}` : `took ${duration(elapsed)}`;
  const peers = drain['uncounted-peers'].map((id) => nodes[id]?.name ?? id);
  const uncounted = peers.length > 0 ? ` (not yet counting those on ${peers.join(', ')})` : '';
  setText(foot.firstChild, `${plural(remaining, 'connection')} left of ${drain['initial-connections']}${uncounted}, ${time}`);
  if (head.childElementCount > 1) head.lastChild.disabled = !isLive;
}

function circuitItem(row) {
  return createElement('li', {}, createElement('div', { class: 'line' }, createElement('span', { class: 'strong' }, `${row.target} in ${row.proxy}`), createElement('span', {})), createElement('span', {}), createElement('span', { class: 'muted' }));
}

function fillCircuit(element, row, ageMs) {
  const circuit = row.circuit;
  const [head, why, since] = element.children;
  setAttribute(element, 'data-tone', circuit.held ? 'note' : circuit.state === 'open' ? 'bad' : 'warn');
  setText(head.lastChild, circuit.held ? 'forced open' : circuit.state);
  setText(why, circuit.why);
  setText(since, circuit['since-ms'] === null ? '' : `for ${duration(circuit['since-ms'] + ageMs)}`);
}
