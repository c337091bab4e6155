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
const TARGETS_PERIOD_MS = 10000;

/** The poll period for the configuration, which is large and rarely changes. */
const CONFIG_PERIOD_MS = 30000;

/** The latest data from the node. */
export const snapshot = {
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
let listenersAt = -CONFIG_PERIOD_MS;
let clusterRequestedAt = -CONFIG_PERIOD_MS;
let timer = null;
let pendingPoll = null;

/** Milliseconds since the last answer if the node is unreachable; otherwise null. */
export function unreachableMs() {
  const elapsedMs = lastSeen === null ? null : performance.now() - lastSeen;
  return elapsedMs !== null && (error !== null || elapsedMs > (document.hidden ? HIDDEN_LOST_MS : LOST_MS)) ? elapsedMs : null;
}

export const lastError = () => error;

export const hasData = () => lastSeen !== null;

/** Starts polling. Calls `onPoll` after each round, and `onDenied` if the node denies access. */
export function start(onPoll, onDenied) {
  const refresh = async () => {
    clearTimeout(timer);
    pendingPoll ??= fetchState().finally(() => (pendingPoll = null));
    try {
      await pendingPoll;
      error = null;
      lastSeen = performance.now();
    } catch (cause) {
      error = cause;
      if (cause.status === 401 || cause.status === 403) {
        onDenied(cause);
        return;
      }
    }
    onPoll();
    clearTimeout(timer);
    timer = setTimeout(refresh, document.hidden ? HIDDEN_PERIOD_MS : PERIOD_MS);
  };
  document.addEventListener('visibilitychange', refresh);
  refresh();
  return refresh;
}

async function fetchState() {
  const [status, traffic] = await Promise.all([get('status'), get('traffic')]);
  const now = performance.now();
  const isOld = now - snapshot.targetsAt > TARGETS_PERIOD_MS;
  const isNewRun = traffic['run-id'] !== snapshot.traffic?.['run-id'];
  if (isNewRun || generation !== status.generation || isOld || snapshot.drains.some((drain) => drain.status === 'draining')) {
    const [health, drains, circuits, dns] = await Promise.all(['health', 'drains', 'circuits', 'dns'].map(get));
    Object.assign(snapshot, { health, drains, circuits, dns, targetsAt: performance.now() });
    if (isNewRun || hasNewProxies(health) || now - listenersAt > CONFIG_PERIOD_MS) await fetchListeners(now);
  }
  if (isNewRun || isClustered() || now - clusterRequestedAt > CONFIG_PERIOD_MS) await fetchCluster(now);
  generation = status.generation;
  Object.assign(snapshot, { status, traffic });
  recordFailures(traffic, isNewRun);
  recordHistory(status, traffic);
}

export const isClustered = () => snapshot.cluster !== null && snapshot.cluster.status !== 'disabled';

async function fetchCluster(now) {
  clusterRequestedAt = now;
  const [cluster, nodes] = await Promise.all([get('cluster/status'), get('cluster/nodes')]);
  Object.assign(snapshot, { cluster, nodes, clusterAt: performance.now() });
}

const hasNewProxies = (health) => health.some((proxy) => !snapshot.listeners.has(proxy['proxy-name']));

async function fetchListeners(now) {
  listenersAt = now;
  const config = await get('config');
  snapshot.listeners = new Map((config.proxies ?? []).map((proxy) => [proxy.name, listenerOf(proxy.listen ?? {})]));
}

function listenerOf(listen) {
  const ports = listen.port ?? (listen.ports ?? []).join(','); // a single port, or a list of ports and ranges
  const endpoints = (listen.addresses ?? [listen.address ?? '*']).map((address) => (address.includes(':') ? `[${address}]:${ports}` : `${address}:${ports}`));
  return `${endpoints.join(' ')} ${(listen.protocols ?? ['tcp', 'udp']).join('+')}`;
}

export const failureKey = (entry) => `${entry['proxy-name']}|${entry['target-id']}|${entry.failure}`;

/** Records when each failure count last rose. The first counts from a node have an unknown age, and count as old. */
function recordFailures(traffic, isNewRun) {
  const entries = traffic.failures.map((entry) => {
    const before = snapshot.failureCounts.get(failureKey(entry));
    const increasedAt = entry.connections > (before?.connections ?? 0) ? traffic['uptime-ms'] : before?.increasedAt;
    return [failureKey(entry), { connections: entry.connections, increasedAt: isNewRun ? -Infinity : increasedAt }];
  });
  snapshot.failureCounts = new Map(entries);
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
