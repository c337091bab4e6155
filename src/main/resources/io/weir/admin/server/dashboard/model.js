// Joins the API's data about each target into one row, and derives the target's overall state.

import { lastOf, seriesOf } from './history.js';

/** The states of a target, worst first, each with its tone (the severity that selects a color), symbol and label. */
const STATES = {
  failing: ['bad', '✕', 'Failing, still used'],
  unresolved: ['bad', '✕', 'No address'],
  unreachable: ['bad', '✕', 'No interface'],
  unhealthy: ['bad', '✕', 'Unhealthy'],
  open: ['bad', '✕', 'Circuit open'],
  trial: ['warn', '▲', 'Circuit half-open'],
  recovering: ['warn', '▲', 'Recovering'],
  heldUp: ['warn', '▲', 'Forced up'],
  draining: ['note', '◐', 'Draining'],
  drained: ['note', '◌', 'Drained'],
  heldOpen: ['note', '◌', 'Circuit forced open'],
  down: ['note', '◌', 'Forced down'],
  serving: ['good', '●', 'Serving'],
  unchecked: ['good', '?', 'Not checked'],
  spare: ['good', '○', 'Standing by'],
};

const RANKS = Object.fromEntries(Object.keys(STATES).map((name, index) => [name, index]));

function state(name) {
  const [tone, mark, label] = STATES[name];
  return { name, tone, mark, label, rank: RANKS[name] };
}

function stateOf(target, drain, circuit) {
  const isFailing = target.status === 'unhealthy';
  if (target.forced === false) return state('down');
  if (drain && drain.status === 'draining') return state('draining');
  if (drain && drain.status !== 'cancelled') return state('drained');
  if (target['reason-kind'] === 'all-failed') return state('failing');
  if (circuit && circuit.state === 'open') return state(circuit.held ? 'heldOpen' : 'open');
  if (isFailing && target.forced !== true) return state('unhealthy');
  if (circuit && circuit.state === 'half-open') return state('trial');
  if (target['reason-kind'] === 'recovering') return state('recovering');
  if (isFailing) return state('heldUp');
  if (target.cause === 'unresolved') return state('unresolved');
  if (target.cause === 'no-interface') return state('unreachable');
  if (target['effective-weight'] === 0) return state('spare');
  return state(target.status === 'unknown' ? 'unchecked' : 'serving');
}

/** Whether the other columns already explain the target's weight, so that its reason text can be omitted. */
function isReasonObvious(target) {
  if (target['max-connections'] !== null) return false;
  return target['reason-kind'] === 'excluded' ? target.cause === 'unhealthy' : target['reason-kind'] === 'configured' && !target.backup;
}

const pair = (proxy, target) => `${proxy}|${target}`;

function byPair(list) {
  return new Map(list.map((entry) => [pair(entry['proxy-name'], entry['target-id']), entry]));
}

/** Describes the route of a target's group; empty for a default target. */
function routeOf(target) {
  if (target['sni-hostname']) return `server name ${target['sni-hostname']}`;
  return target.source ? `clients of ${target.source}` : '';
}

export const NO_COUNTERS = { open: null, opened: null, bytesIn: null, bytesOut: null };

/** @param traffic the API's counters of a target or a proxy; undefined if it has none */
export function countersOf(traffic) {
  if (!traffic) return NO_COUNTERS;
  return { open: traffic.volume.open, opened: traffic.opened, bytesIn: traffic.volume['bytes-to-target'], bytesOut: traffic.volume['bytes-to-client'] };
}

/** One row for each target of each group, in the order of the configuration. */
export function rowsOf(snapshot) {
  const drains = byPair(snapshot.drains);
  const circuits = byPair(snapshot.circuits);
  const traffic = byPair(snapshot.traffic.targets);
  const failures = Map.groupBy(snapshot.traffic.failures, (entry) => pair(entry['proxy-name'], entry['target-id'] ?? ''));
  const rows = [];
  for (const proxy of snapshot.health) {
    const name = proxy['proxy-name'];
    proxy.targets.forEach((target, index) => {
      const key = pair(name, target['target-id']);
      const drain = drains.get(key);
      const circuit = circuits.get(key);
      const route = routeOf(target);
      const series = seriesOf(`target|${key}`);
      rows.push({
        key: `${key}|${route}|${index}`,
        pair: key,
        proxy: name,
        group: pair(name, route),
        route,
        where: route ? `${name}, ${route}` : name,
        target: target['target-id'],
        destination: target.destination,
        name: [target.name, target.destination === target['target-id'] ? '' : target.destination].filter(Boolean).join(', '),
        source: target.source,
        hostname: target['sni-hostname'],
        isDiscovered: target.discovered,
        failures: failures.get(key) ?? [],
        weight: target['effective-weight'],
        configured: target['original-weight'],
        reason: target.reason,
        isReasonObvious: isReasonObvious(target),
        status: target.status,
        forced: target.forced,
        error: target['last-error'],
        since: target['since-ms'],
        drain,
        circuit,
        checkMs: target['check-duration-ms'],
        isDown: target.down,
        downtimeMs: target['downtime-ms'],
        lastChangeMs: target['last-change-ms'],
        counters: countersOf(traffic.get(key)),
        series,
        rate: lastOf(series),
        state: stateOf(target, drain, circuit),
        order: rows.length,
      });
    });
  }
  return rows;
}

/** The text that the search matches a row against. */
export function textOf(row) {
  return [row.target, row.name, row.where, row.reason, row.error, row.state.label].join('\n').toLowerCase();
}

export function groupsOf(rows) {
  const groups = new Map();
  for (const row of rows) {
    if (!groups.has(row.group)) groups.set(row.group, []);
    groups.get(row.group).push(row);
  }
  return [...groups.values()];
}

/** Whether this is the only target of its group that gets new connections. */
export function isLast(row, rows) {
  return row.weight > 0 && !rows.some((other) => other.group === row.group && other !== row && other.weight > 0);
}
