// The list of problems, worst first, each with its cause and advice.

import { byId, make, setAttribute, setText, show, updateList } from './dom.js';
import { lastOf, seriesOf } from './history.js';
import { groupsOf } from './model.js';
import { OUTCOMES, meaningOf, toneOf } from './reasons.js';
import { failureKey } from './poll.js';
import { plural, short, span } from './words.js';

const SHOWN = 4;
const CAUSES = 3;
const RANKS = { bad: 0, warn: 1, note: 2 };
const MARKS = { bad: '✕', warn: '▲', note: '◌' };
const NEARLY_FULL = 0.9;
const RECENT_MS = 2 * 60 * 1000;

/**
 * The connection failures that are shown as problems of a target. Other failures are left out: incomplete handshakes
 * are normal on the Internet, and Weir's own rejections are already shown as dropped packets.
 */
const TARGET_FAILURES = ['refused', 'unanswered'];

const OUTAGES = {
  vip_missing: 'A VIP is missing',
  forwarding_off: 'IP forwarding is disabled',
  program_refused: 'The kernel rejected a BPF program',
  no_source_port: 'Source ports are exhausted',
  connections_fail: 'All connections of a proxy fail',
  address_hook_failed: 'The address hook fails',
  bgp_down: 'A BGP session is down',
  standby: 'This node is in standby',
  traffic_on_backup: 'This backup node is receiving traffic',
  role_unknown: 'No VRRP state from keepalived',
  health_disputed: 'Nodes disagree about a target’s health',
  state_not_stored: 'Drains would not survive a restart',
  access_log_loss: 'The access log is losing lines',
  reload_failed: 'The last reload failed',
  config_differs: 'The nodes’ configurations differ',
  config_unsaved: 'Changes are not saved in the configuration file',
  revision_refused: 'This node runs an earlier revision',
  revision_fork: 'A revision was discarded after a network partition',
  revision_unconfirmed: 'A revision is waiting for confirmation',
  discovery_failed: 'Target discovery failed',
  targets_differ: 'The nodes discover different targets',
};

function* ofNode(seen) {
  const status = seen.status;
  if (!status.synchronised) {
    yield problem('bad', 'node', 'The configuration is not fully applied', status['last-error'] ?? 'a change is in progress');
  } else if (status['last-error']) {
    yield problem('warn', 'node', 'Unresolved error', status['last-error']);
  }
  for (const hook of status.interfaces.filter((one) => one.mode === null)) {
    const isBad = hook.purposes.includes('listen');
    yield problem(isBad ? 'bad' : 'warn', `hook ${hook.name}`, `${hook.name} is not attached`, hook.why);
  }
  for (const [name, table] of Object.entries(seen.traffic.tables)) {
    const share = table.capacity > 0 ? table.entries / table.capacity : 0;
    if (name === 'flows' && share >= NEARLY_FULL) {
      yield problem('warn', 'full', `The flow table is ${Math.floor(share * 100)} % full`, meaningOf({ reason: 'table_full' }));
    }
  }
  for (const name of seen.dns.filter((one) => one['last-error'])) {
    yield problem('warn', `name ${name.hostname}`, `${name.hostname} does not resolve`, name['last-error']);
  }
}

/** The problems in the node's status, except dead peers (see ofCluster) and groups without a target (see ofGroups). */
function* ofOutages(seen) {
  for (const outage of seen.status.outages.filter((one) => !['peer_dead', 'no_target'].includes(one.kind))) {
    const tone = outage['stops-traffic'] ? 'bad' : 'warn';
    const title = OUTAGES[outage.kind] ?? outage.kind;
    yield { ...problem(tone, `outage ${outage.kind} ${outage.subject}`, title, outage.message), since: outage['since-ms'] };
  }
}

function* ofCluster(seen) {
  const cluster = seen.cluster;
  if (cluster === null || cluster.status === 'disabled') return;
  if (cluster.trouble !== null) {
    const isOut = cluster.status === 'stood-back';
    const title = isOut ? 'This node is excluded from the cluster' : 'This node is alone in the cluster';
    yield problem(isOut ? 'bad' : 'warn', 'cluster', title, cluster.trouble);
  }
  for (const node of Object.values(seen.nodes)) {
    const name = node.name;
    const since = node['since-ms'];
    if (node.state === 'dead') yield { ...problem('warn', `node ${name}`, `${name} is dead`, `was at ${node.address}; its peers take over its connections`), since };
    if (node.state === 'suspected') yield { ...problem('warn', `node ${name}`, `${name} is not responding`, `at ${node.address}`), since };
    if (node.state === 'alive' && !node['in-sync']) yield problem('warn', `node ${name}`, `${name} is not synchronized`, 'its target states and connections are not fully replicated yet');
  }
}

function* ofPackets(seen) {
  for (const verdict of seen.status.verdicts) {
    const now = lastOf(seriesOf(`verdict|${verdict.reason}`)) ?? 0;
    const tone = toneOf(verdict);
    if (now > 0 && tone !== null) {
      const title = `${verdict.reason}: ${short(now)} ${short(now) === '1' ? 'packet' : 'packets'} per second ${OUTCOMES[verdict.verdict] ?? verdict.verdict}`;
      yield { ...problem(tone, `packets ${verdict.reason}`, title, ''), advice: meaningOf(verdict) };
    }
  }
}

function* ofGroups(seen) {
  for (const rows of groupsOf(seen.rows)) {
    const { proxy, where } = rows[0];
    if (rows.every((row) => row.weight === 0)) {
      yield { ...problem('bad', `none ${rows[0].group}`, `${where}: no target takes new connections`, rows.length === 1 ? 'the only target is unavailable' : `all ${plural(rows.length, 'target')} are unavailable`), find: proxy };
    } else if (rows.some((row) => row.state.name === 'failing')) {
      const causes = [...new Set(rows.map(causeOf).filter(Boolean))].slice(0, CAUSES).join('; ');
      const title = `${where}: all targets are failing, so they keep their configured weights`;
      yield { ...problem('bad', `all ${rows[0].group}`, title, causes), find: proxy };
    }
  }
}

/** Problems of single targets. Targets of a proxy with the same state and cause are merged into one problem. */
function* ofTargets(seen) {
  const alike = new Map();
  for (const row of seen.rows) {
    if (row.state.tone === 'good' || row.state.name === 'failing') continue;
    const key = `${row.proxy}|${row.state.name}|${causeOf(row)}`;
    if (!alike.has(key)) alike.set(key, new Map());
    alike.get(key).set(row.target, row); // a target in several routes counts once
  }
  for (const [key, targets] of alike) {
    const rows = [...targets.values()];
    const row = rows[0];
    const what = rows.length === 1 ? `${row.target} in ${row.proxy}` : `${plural(rows.length, 'target')} of ${row.proxy}`;
    const since = rows.map(sinceOf).reduce((longest, one) => (one === null ? longest : Math.max(longest ?? 0, one)), null);
    yield { ...problem(row.state.tone, key, `${what}: ${row.state.word.toLowerCase()}`, causeOf(row)), since, find: rows.length === 1 ? row.target : `${row.proxy}`, state: row.state.tone };
  }
}

/** Problems from failed connections. Health checks can miss these, as when a target has no route to some clients. */
function* ofFailures(seen) {
  const isRecent = (one) => seen.traffic['uptime-ms'] - seen.failureCounts.get(failureKey(one)).increasedAt < RECENT_MS;
  const recent = seen.traffic.failures.filter((one) => TARGET_FAILURES.includes(one.failure) && isRecent(one));
  for (const [key, alike] of Map.groupBy(recent, (one) => `${one['proxy-name']}|${one.failure}`)) {
    const { 'proxy-name': proxy, 'target-id': target, failure, meaning } = alike[0];
    const what = alike.length === 1 ? `${target} in ${proxy}` : `${plural(alike.length, 'target')} of ${proxy}`;
    yield { ...problem('warn', `failed ${key}`, `${what}: connections ${failure} in the last two minutes`, meaning), find: proxy };
  }
}

function causeOf(row) {
  const isCutOff = row.circuit !== undefined && row.circuit.state !== 'closed';
  if (row.state.name === 'open' || row.state.name === 'trial' || (row.state.name === 'failing' && isCutOff)) return row.circuit.why;
  if (['failing', 'unhealthy', 'heldUp'].includes(row.state.name)) return row.error;
  return row.state.name === 'recovering' ? row.reason : '';
}

/** @return how long the target has been in its state, in milliseconds; null if unknown */
function sinceOf(row) {
  if (row.state.name === 'open' || row.state.name === 'heldOpen' || row.state.name === 'trial') return row.circuit['since-ms'];
  return ['failing', 'unhealthy', 'heldUp', 'recovering'].includes(row.state.name) ? row.since : null;
}

function problem(tone, key, title, why) {
  return { tone, key, title, why, since: null, advice: '', find: null, state: null };
}

function problemsOf(seen) {
  return [...ofOutages(seen), ...ofNode(seen), ...ofCluster(seen), ...ofGroups(seen), ...ofPackets(seen), ...ofTargets(seen), ...ofFailures(seen)].sort(
    (one, other) => RANKS[one.tone] - RANKS[other.tone],
  );
}

function headline(problems, rows) {
  const bad = problems.filter((one) => one.tone === 'bad').length;
  const warn = problems.filter((one) => one.tone === 'warn').length;
  if (bad) return ['bad', `${plural(bad, 'problem')}${warn ? `, ${plural(warn, 'warning')}` : ''}`];
  if (warn) return ['warn', `${plural(warn, 'warning')}, nothing is down`];
  const aside = rows.filter((row) => row.state.tone === 'note').length;
  if (aside) return ['good', `No problems; ${plural(aside, 'target is', 'targets are')} in maintenance`];
  const unchecked = rows.filter((row) => row.status === 'unknown').length;
  if (unchecked) return ['good', `No known problems; ${plural(unchecked, 'target is', 'targets are')} not checked`];
  return ['good', rows.length === 1 ? 'No problems: the target is up' : `No problems: all ${plural(rows.length, 'target')} are up`];
}

let all = false;

/**
 * Shows the list of problems.
 *
 * @param find a callback `(text, severity)` that filters the targets table; called when the user clicks a problem
 */
export function render(seen, isLive, find) {
  const problems = problemsOf(seen);
  const [tone, title] = headline(problems, seen.rows);
  setAttribute(byId('problems'), 'data-tone', tone);
  setText(byId('problems-title'), isLive ? title : `Last known: ${title}`);
  const ageMs = performance.now() - seen.targetsAt;
  const shown = all ? problems : problems.slice(0, SHOWN);
  updateList(byId('problem-list'), shown, (one) => one.key, (one) => item(one, find), (element, one) => fill(element, one, ageMs));
  const more = byId('more-problems');
  show(more, problems.length > SHOWN);
  setText(more, all ? 'Show fewer' : `Show ${problems.length - SHOWN} more`);
  more.onclick = () => {
    all = !all;
    render(seen, isLive, find);
  };
  return bad(problems);
}

const bad = (problems) => problems.filter((one) => one.tone === 'bad').length;

function item(one, find) {
  const title = one.find === null ? make('span', { class: 'title' }) : make('button', { type: 'button', class: 'link title' });
  if (one.find !== null) title.addEventListener('click', () => find(one.find, one.state));
  return make(
    'li',
    {},
    make('span', { class: 'mark', 'aria-hidden': 'true' }),
    title,
    make('span', { class: 'since' }),
    make('span', { class: 'why' }),
    make('span', { class: 'advice' }),
  );
}

function fill(element, one, ageMs) {
  const [symbol, title, since, why, advice] = element.children;
  setAttribute(element, 'data-tone', one.tone);
  setText(symbol, MARKS[one.tone]);
  setText(title, one.title);
  setText(since, one.since === null ? '' : `for ${span(one.since + ageMs)}`);
  setText(why, one.why ?? '');
  setText(advice, one.advice);
}
