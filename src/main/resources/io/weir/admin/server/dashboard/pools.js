// The rows of totals in the table of targets. They cover all targets, whatever the filter and the page show.

import { lastOf, seriesOf } from './history.js';
import { NO_COUNTERS, countersOf, groupsOf } from './model.js';
import { count, plural } from './words.js';

/**
 * Returns the rows of totals above each pool, by the pool's key. The first row is the proxy's. A proxy with routes has
 * several pools, and then each pool has a second row.
 */
export function totalsOf(seen) {
  const traffic = new Map(seen.traffic.proxies.map((proxy) => [proxy['proxy-name'], proxy]));
  const failures = Map.groupBy(seen.traffic.failures, (one) => one['proxy-name']);
  const totals = new Map();
  for (const [name, rows] of Map.groupBy(seen.rows, (row) => row.proxy)) {
    const pools = groupsOf(rows);
    const series = seriesOf(`proxy|${name}`);
    const proxy = {
      key: `proxy|${name}`,
      level: 'proxy',
      title: name,
      detail: seen.listeners.get(name) ?? '',
      state: stateOf(rows),
      weight: pools.length === 1 ? sum(rows, (row) => row.weight) : null,
      counters: countersOf(traffic.get(name)),
      series,
      rate: lastOf(series),
      failures: byKind(failures.get(name) ?? []),
    };
    const uses = Map.groupBy(rows, (row) => row.target);
    for (const pool of pools) totals.set(pool[0].group, pools.length === 1 ? [proxy] : [proxy, poolOf(pool, uses)]);
  }
  return totals;
}

/**
 * The data path counts by proxy and target, not by route. If a target is also in another pool of the same proxy, the
 * pool's sums are therefore upper bounds.
 *
 * @param uses the rows of each target of the proxy
 */
function poolOf(pool, uses) {
  const rows = [...new Map(pool.map((row) => [row.target, row])).values()];
  const shared = rows.filter((row) => uses.get(row.target).some((other) => other.group !== row.group)).length;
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
  return { tone, mark, word: `${count(up)} of ${count(distinctTargets(rows))} up` };
}

function byKind(failures) {
  return [...Map.groupBy(failures, (one) => one.failure)].map(([failure, alike]) => ({ failure, connections: sum(alike, (one) => one.connections) }));
}
