// The list of problems, worst first, each with its cause and advice.

import { byId, createElement, setAttribute, setText, show, updateList } from './dom.js';
import { lastOf, seriesOf } from './history.js';
import { groupsOf } from './model.js';
import { OUTCOMES, meaningOf, toneOf } from './reasons.js';
import { failureKey } from './poll.js';
import { plural, compact, duration } from './words.js';

const MAX_SHOWN = 4;
const MAX_CAUSES = 3;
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
  table_full: 'The flow table is full',
  targets_differ: 'The nodes discover different targets',
};

function* nodeProblems(snapshot) {
  const status = snapshot.status;
  if (!status.synchronised) {
    yield problem('bad', 'node', 'The configuration is not fully applied', status['last-error'] ?? 'a change is in progress');
  } else if (status['last-error']) {
    yield problem('warn', 'node', 'Unresolved error', status['last-error']);
  }
  for (const hook of status.interfaces.filter((entry) => entry.mode === null)) {
    const isBad = hook.purposes.includes('listen');
    yield problem(isBad ? 'bad' : 'warn', `hook ${hook.name}`, `${hook.name} is not attached`, hook.why);
  }
  for (const [name, table] of Object.entries(snapshot.traffic.tables)) {
    const share = table.capacity > 0 ? table.entries / table.capacity : 0;
    if (name === 'flows' && share >= NEARLY_FULL) {
      yield problem('warn', 'full', `The flow table is ${Math.floor(share * 100)} % full`, meaningOf({ reason: 'table_full' }));
    }
  }
  for (const name of snapshot.dns.filter((entry) => entry['last-error'])) {
    yield problem('warn', `name ${name.hostname}`, `${name.hostname} does not resolve`, name['last-error']);
  }
}

/** The problems in the node's status, except dead peers (see clusterProblems) and groups without a target (see groupProblems). */
function* statusProblems(snapshot) {
  for (const outage of snapshot.status.outages.filter((entry) => !['peer_dead', 'no_target'].includes(entry.kind))) {
    const tone = outage['stops-traffic'] ? 'bad' : 'warn';
    const title = OUTAGES[outage.kind] ?? outage.kind;
    yield { ...problem(tone, `outage ${outage.kind} ${outage.subject}`, title, outage.message), since: outage['since-ms'] };
  }
}

function* clusterProblems(snapshot) {
  const cluster = snapshot.cluster;
  if (cluster === null || cluster.status === 'disabled') return;
  if (cluster.trouble !== null) {
    const isExcluded = cluster.status === 'stood-back';
    const title = isExcluded ? 'This node is excluded from the cluster' : 'This node is alone in the cluster';
    yield problem(isExcluded ? 'bad' : 'warn', 'cluster', title, cluster.trouble);
  }
  for (const node of Object.values(snapshot.nodes)) {
    const name = node.name;
    const since = node['since-ms'];
    if (node.state === 'dead') yield { ...problem('warn', `node ${name}`, `${name} is dead`, `was at ${node.address}; its peers take over its connections`), since };
    if (node.state === 'suspected') yield { ...problem('warn', `node ${name}`, `${name} is not responding`, `at ${node.address}`), since };
    if (node.state === 'alive' && !node['in-sync']) yield problem('warn', `node ${name}`, `${name} is not synchronized`, 'its target states and connections are not fully replicated yet');
  }
}

function* packetProblems(snapshot) {
  for (const verdict of snapshot.status.verdicts) {
    const now = lastOf(seriesOf(`verdict|${verdict.reason}`)) ?? 0;
    const tone = toneOf(verdict);
    if (now > 0 && tone !== null) {
      const title = `${verdict.reason}: ${compact(now)} ${compact(now) === '1' ? 'packet' : 'packets'} per second ${OUTCOMES[verdict.verdict] ?? verdict.verdict}`;
      yield { ...problem(tone, `packets ${verdict.reason}`, title, ''), advice: meaningOf(verdict) };
    }
  }
}

function* groupProblems(snapshot) {
  for (const rows of groupsOf(snapshot.rows)) {
    const { proxy, where } = rows[0];
    if (rows.every((row) => row.weight === 0)) {
      yield { ...problem('bad', `none ${rows[0].group}`, `${where}: no target takes new connections`, rows.length === 1 ? 'the only target is unavailable' : `all ${plural(rows.length, 'target')} are unavailable`), find: proxy };
    } else if (rows.some((row) => row.state.name === 'failing')) {
      const causes = [...new Set(rows.map(causeOf).filter(Boolean))].slice(0, MAX_CAUSES).join('; ');
      const title = `${where}: all targets are failing, so they keep their configured weights`;
      yield { ...problem('bad', `all ${rows[0].group}`, title, causes), find: proxy };
    }
  }
}

/** Problems of single targets. Targets of a proxy with the same state and cause are merged into one problem. */
function* targetProblems(snapshot) {
  const grouped = new Map();
  for (const row of snapshot.rows) {
    if (row.state.tone === 'good' || row.state.name === 'failing') continue;
    const key = `${row.proxy}|${row.state.name}|${causeOf(row)}`;
    if (!grouped.has(key)) grouped.set(key, new Map());
    grouped.get(key).set(row.target, row); // a target in several routes counts once
  }
  for (const [key, targets] of grouped) {
    const rows = [...targets.values()];
    const row = rows[0];
    const subject = rows.length === 1 ? `${row.target} in ${row.proxy}` : `${plural(rows.length, 'target')} of ${row.proxy}`;
    const since = rows.map(sinceOf).reduce((longest, entry) => (entry === null ? longest : Math.max(longest ?? 0, entry)), null);
    yield { ...problem(row.state.tone, key, `${subject}: ${row.state.label.toLowerCase()}`, causeOf(row)), since, find: rows.length === 1 ? row.target : `${row.proxy}`, state: row.state.tone };
  }
}

/** Problems from failed connections. Health checks can miss these, as when a target has no route to some clients. */
function* failureProblems(snapshot) {
  const isRecent = (entry) => snapshot.traffic['uptime-ms'] - snapshot.failureCounts.get(failureKey(entry)).increasedAt < RECENT_MS;
  const recent = snapshot.traffic.failures.filter((entry) => TARGET_FAILURES.includes(entry.failure) && isRecent(entry));
  for (const [key, grouped] of Map.groupBy(recent, (entry) => `${entry['proxy-name']}|${entry.failure}`)) {
    const { 'proxy-name': proxy, 'target-id': target, failure, meaning } = grouped[0];
    const subject = grouped.length === 1 ? `${target} in ${proxy}` : `${plural(grouped.length, 'target')} of ${proxy}`;
    yield { ...problem('warn', `failed ${key}`, `${subject}: connections ${failure} in the last two minutes`, meaning), find: proxy };
  }
}

function causeOf(row) {
  const isTripped = row.circuit !== undefined && row.circuit.state !== 'closed';
  if (row.state.name === 'open' || row.state.name === 'trial' || (row.state.name === 'failing' && isTripped)) return row.circuit.why;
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

function problemsOf(snapshot) {
  return [...statusProblems(snapshot), ...nodeProblems(snapshot), ...clusterProblems(snapshot), ...groupProblems(snapshot), ...packetProblems(snapshot), ...targetProblems(snapshot), ...failureProblems(snapshot)].sort(
    (a, b) => RANKS[a.tone] - RANKS[b.tone],
  );
}

function headline(problems, rows) {
  const bad = problems.filter((entry) => entry.tone === 'bad').length;
  const warn = problems.filter((entry) => entry.tone === 'warn').length;
  if (bad) return ['bad', `${plural(bad, 'problem')}${warn ? `, ${plural(warn, 'warning')}` : ''}`];
  if (warn) return ['warn', `${plural(warn, 'warning')}, nothing is down`];
  const inMaintenance = rows.filter((row) => row.state.tone === 'note').length;
  if (inMaintenance) return ['good', `No problems; ${plural(inMaintenance, 'target is', 'targets are')} in maintenance`];
  const unchecked = rows.filter((row) => row.status === 'unknown').length;
  if (unchecked) return ['good', `No known problems; ${plural(unchecked, 'target is', 'targets are')} not checked`];
  return ['good', rows.length === 1 ? 'No problems: the target is up' : `No problems: all ${plural(rows.length, 'target')} are up`];
}

let showAll = false;

/**
 * Shows the list of problems.
 *
 * @param find a callback `(text, severity)` that filters the targets table; called when the user clicks a problem
 */
export function render(snapshot, isLive, find) {
  const problems = problemsOf(snapshot);
  const [tone, title] = headline(problems, snapshot.rows);
  setAttribute(byId('problems'), 'data-tone', tone);
  setText(byId('problems-title'), isLive ? title : `Last known: ${title}`);
  const ageMs = performance.now() - snapshot.targetsAt;
  const shown = showAll ? problems : problems.slice(0, MAX_SHOWN);
  updateList(byId('problem-list'), shown, (entry) => entry.key, (entry) => item(entry, find), (element, entry) => fill(element, entry, ageMs));
  const more = byId('more-problems');
  show(more, problems.length > MAX_SHOWN);
  setText(more, showAll ? 'Show fewer' : `Show ${problems.length - MAX_SHOWN} more`);
  more.onclick = () => {
    showAll = !showAll;
    render(snapshot, isLive, find);
  };
  return bad(problems);
}

const bad = (problems) => problems.filter((entry) => entry.tone === 'bad').length;

function item(entry, find) {
  const title = entry.find === null ? createElement('span', { class: 'title' }) : createElement('button', { type: 'button', class: 'link title' });
  if (entry.find !== null) title.addEventListener('click', () => find(entry.find, entry.state));
  return createElement(
    'li',
    {},
    createElement('span', { class: 'mark', 'aria-hidden': 'true' }),
    title,
    createElement('span', { class: 'since' }),
    createElement('span', { class: 'why' }),
    createElement('span', { class: 'advice' }),
  );
}

function fill(element, entry, ageMs) {
  const [symbol, title, since, why, advice] = element.children;
  setAttribute(element, 'data-tone', entry.tone);
  setText(symbol, MARKS[entry.tone]);
  setText(title, entry.title);
  setText(since, entry.since === null ? '' : `for ${duration(entry.since + ageMs)}`);
  setText(why, entry.why ?? '');
  setText(advice, entry.advice);
}
