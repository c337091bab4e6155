// Polls the node's state, and tracks when the node last answered.

import { get } from './api.js';
import * as history from './history.js';

const PERIOD_MS = 2000;
const LOST_MS = 6000;

/** The poll period while the tab is hidden. Polling continues because the tab's title shows problems. */
const HIDDEN_PERIOD_MS = 10000;
const HIDDEN_LOST_MS = 90000;

/**
 * The longest time between two fetches of the targets. They are fetched sooner if the node's status signals a change.
 */
const SLOW_MS = 10000;

/** The poll period for the configuration, which is large and rarely changes. */
const CONFIG_MS = 30000;

/** The latest data from the node. */
export const seen = {
  status: null,
  traffic: null,
  health: [],
  drains: [],
  circuits: [],
  dns: [],
  listeners: new Map(),
  /** The cluster status; null until it has been fetched. */
  cluster: null,
  /** The cluster's nodes, by id. */
  nodes: {},
  /** When the cluster status was last fetched, by performance.now(). */
  clusterAt: 0,
  /** When the targets were last fetched, by performance.now(). */
  targetsAt: 0,
  /**
   * The counters of failed connections, by failureKey(). Each value is `{ connections, increasedAt }`. `increasedAt` is
   * the node's uptime when the counter last rose.
   */
  failureCounts: new Map(),
};

let lastSeen = null;
let error = null;
let generation = null;
let listenersAt = -CONFIG_MS;
let clusterAskedAt = -CONFIG_MS;
let timer = null;
let round = null;

/** Milliseconds since the last answer if the node is unreachable; otherwise null. */
export function lostFor() {
  const silence = lastSeen === null ? null : performance.now() - lastSeen;
  return silence !== null && (error !== null || silence > (document.hidden ? HIDDEN_LOST_MS : LOST_MS)) ? silence : null;
}

export const lastError = () => error;

export const isKnown = () => lastSeen !== null;

/** Starts polling. Calls `onPoll` after each round, and `refused` if the node denies access. */
export function start(onPoll, refused) {
  const again = async () => {
    clearTimeout(timer);
    round ??= fetchState().finally(() => (round = null));
    try {
      await round;
      error = null;
      lastSeen = performance.now();
    } catch (failed) {
      error = failed;
      if (failed.status === 401 || failed.status === 403) {
        refused(failed);
        return;
      }
    }
    onPoll();
    clearTimeout(timer);
    timer = setTimeout(again, document.hidden ? HIDDEN_PERIOD_MS : PERIOD_MS);
  };
  document.addEventListener('visibilitychange', again);
  again();
  return again;
}

async function fetchState() {
  const [status, traffic] = await Promise.all([get('status'), get('traffic')]);
  const now = performance.now();
  const isOld = now - seen.targetsAt > SLOW_MS;
  const isNewRun = traffic['run-id'] !== seen.traffic?.['run-id'];
  if (isNewRun || generation !== status.generation || isOld || seen.drains.some((drain) => drain.status === 'draining')) {
    const [health, drains, circuits, dns] = await Promise.all(['health', 'drains', 'circuits', 'dns'].map(get));
    Object.assign(seen, { health, drains, circuits, dns, targetsAt: performance.now() });
    if (isNewRun || hasNewProxies(health) || now - listenersAt > CONFIG_MS) await fetchListeners(now);
  }
  if (isNewRun || isClustered() || now - clusterAskedAt > CONFIG_MS) await fetchCluster(now);
  generation = status.generation;
  Object.assign(seen, { status, traffic });
  recordFailures(traffic, isNewRun);
  recordHistory(status, traffic);
}

export const isClustered = () => seen.cluster !== null && seen.cluster.status !== 'disabled';

async function fetchCluster(now) {
  clusterAskedAt = now;
  const [cluster, nodes] = await Promise.all([get('cluster/status'), get('cluster/nodes')]);
  Object.assign(seen, { cluster, nodes, clusterAt: performance.now() });
}

const hasNewProxies = (health) => health.some((proxy) => !seen.listeners.has(proxy['proxy-name']));

async function fetchListeners(now) {
  listenersAt = now;
  const config = await get('config');
  seen.listeners = new Map((config.proxies ?? []).map((proxy) => [proxy.name, listenerOf(proxy.listen ?? {})]));
}

function listenerOf(listen) {
  const ports = listen.port ?? (listen.ports ?? []).join(','); // a single port, or a list of ports and ranges
  const places = (listen.addresses ?? [listen.address ?? '*']).map((address) => (address.includes(':') ? `[${address}]:${ports}` : `${address}:${ports}`));
  return `${places.join(' ')} ${(listen.protocols ?? ['tcp', 'udp']).join('+')}`;
}

export const failureKey = (one) => `${one['proxy-name']}|${one['target-id']}|${one.failure}`;

/** Records when each failure count last rose. The first counts from a node have an unknown age, and count as old. */
function recordFailures(traffic, isNewRun) {
  const entries = traffic.failures.map((one) => {
    const before = seen.failureCounts.get(failureKey(one));
    const increasedAt = one.connections > (before?.connections ?? 0) ? traffic['uptime-ms'] : before?.increasedAt;
    return [failureKey(one), { connections: one.connections, increasedAt: isNewRun ? -Infinity : increasedAt }];
  });
  seen.failureCounts = new Map(entries);
}

function recordHistory(status, traffic) {
  const counters = [
    ['opened', traffic.opened],
    ...['bytes-to-target', 'bytes-to-client', 'packets-to-target', 'packets-to-client'].map((key) => [key, traffic.volume[key]]),
    ...status.verdicts.map((verdict) => [`verdict|${verdict.reason}`, verdict.packets]),
    ...traffic.proxies.map((proxy) => [`proxy|${proxy['proxy-name']}`, proxy.opened]),
    ...traffic.targets.map((target) => [`target|${target['proxy-name']}|${target['target-id']}`, target.opened]),
  ];
  history.record(traffic['run-id'], traffic['uptime-ms'], counters, [['open', traffic.volume.open]]);
}
