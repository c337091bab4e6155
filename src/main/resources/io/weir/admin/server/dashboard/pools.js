// The rows of totals in the targets table. Totals include targets that are filtered out or on another page.

import { lastOf, seriesOf } from './history.js';
import { NO_COUNTERS, countersOf, groupsOf } from './model.js';
import { count, plural } from './words.js';

/**
 * Maps each pool (a group of targets) to the rows of totals that are shown above it. The first row has the proxy's
 * totals. If the proxy has several pools, a second row has the pool's own totals.
 */
export function totalsOf(snapshot) {
  const traffic = new Map(snapshot.traffic.proxies.map((proxy) => [proxy['proxy-name'], proxy]));
  const failures = Map.groupBy(snapshot.traffic.failures, (entry) => entry['proxy-name']);
  const totals = new Map();
  for (const [name, rows] of Map.groupBy(snapshot.rows, (row) => row.proxy)) {
    const pools = groupsOf(rows);
    const series = seriesOf(`proxy|${name}`);
    const proxy = {
      key: `proxy|${name}`,
      level: 'proxy',
      title: name,
      detail: snapshot.listeners.get(name) ?? '',
      state: stateOf(rows),
      weight: pools.length === 1 ? sum(rows, (row) => row.weight) : null,
      counters: countersOf(traffic.get(name)),
      series,
      rate: lastOf(series),
      failures: byKind(failures.get(name) ?? []),
    };
    const rowsByTarget = Map.groupBy(rows, (row) => row.target);
    for (const pool of pools) totals.set(pool[0].group, pools.length === 1 ? [proxy] : [proxy, poolOf(pool, rowsByTarget)]);
  }
  return totals;
}

/**
 * Builds a pool's row of totals. The data path counts by proxy and target, not by route. So the totals are only upper
 * bounds if the pool shares a target with another pool of the same proxy.
 *
 * @param rowsByTarget maps each of the proxy's targets to its rows, one for each pool that contains it
 */
function poolOf(pool, rowsByTarget) {
  const rows = [...new Map(pool.map((row) => [row.target, row])).values()];
  const shared = rows.filter((row) => rowsByTarget.get(row.target).some((other) => other.group !== row.group)).length;
  const rates = rows.map((row) => row.rate).filter((rate) => rate !== null);
  return {
    key: `pool|${pool[0].group}`,
    level: 'pool',
    title: pool[0].route || 'default pool',
    detail: shared ? `shares ${plural(shared, 'target')}` : '',
    isUpperBound: shared > 0,
    state: stateOf(pool),
    weight: sum(pool, (row) => row.weight),
    counters: Object.fromEntries(Object.keys(NO_COUNTERS).map((name) => [name, sum(rows, (row) => row.counters[name])])),
    series: null,
    rate: rates.length ? sum(rates, (rate) => rate) : null,
    failures: byKind(rows.flatMap((row) => row.failures)),
  };
}

const sum = (items, numberOf) => items.reduce((total, item) => total + (numberOf(item) ?? 0), 0);

const distinctTargets = (rows) => new Set(rows.map((row) => row.target)).size;

function stateOf(rows) {
  const up = distinctTargets(rows.filter((row) => row.state.tone === 'good' || row.state.tone === 'warn'));
  const [tone, mark] = up === 0 ? ['bad', '✕'] : rows.some((row) => row.state.tone === 'bad') ? ['warn', '▲'] : ['good', '●'];
  return { tone, mark, label: `${count(up)} of ${count(distinctTargets(rows))} up` };
}

function byKind(failures) {
  return [...Map.groupBy(failures, (entry) => entry.failure)].map(([failure, grouped]) => ({ failure, connections: sum(grouped, (entry) => entry.connections) }));
}
