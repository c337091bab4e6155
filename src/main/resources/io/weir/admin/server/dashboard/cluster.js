// The panel for cluster nodes and this node's VIPs. It is hidden if there is no cluster and no VIP.

import { byId, createElement, setAttribute, setText, show, updateList } from './dom.js';
import { NO_VALUE, count, plural, duration } from './words.js';

const TONES = { alive: 'good', suspected: 'warn', dead: 'bad', left: 'none' };
const ROLES = { master: 'good', backup: 'note', fault: 'bad', stopped: 'warn' };

export function render(snapshot, isLive) {
  const ageMs = performance.now() - snapshot.clusterAt;
  const nodes = Object.entries(snapshot.nodes).map(([id, node]) => ({ id, ...node }));
  const vips = [...snapshot.status.vips.map(role), ...snapshot.status.announcements.map(announcement), ...snapshot.status['bgp-sessions'].map(session)];
  const isEnabled = snapshot.cluster !== null && snapshot.cluster.status !== 'disabled';
  show(byId('cluster'), isEnabled || vips.length > 0);
  setText(byId('cluster-text'), isEnabled ? summary(snapshot.cluster.sync) : '');
  badge(byId('role'), isLive, roleOf(snapshot.status));
  badge(byId('failover'), isLive, failoverOf(isEnabled ? snapshot.cluster : null));
  updateList(byId('node-list'), nodes, (node) => node.id, nodeItem, (element, node) => fillNode(element, node, ageMs));
  updateList(byId('vip-list'), vips, (vip) => vip.title, vipItem, fillVip);
}

/** Badges are hidden while the node is unreachable, because its role may have changed. */
function badge(element, isLive, [tone, text]) {
  show(element, isLive);
  setAttribute(element, 'data-tone', tone);
  setText(element, text);
}

function roleOf(status) {
  const roles = [...new Set(status.vips.map((vip) => vip.role))];
  if (status.outages.some((outage) => outage.kind === 'standby')) return ['warn', 'standby'];
  if (roles.length) return [roles.length === 1 ? (ROLES[roles[0]] ?? 'none') : 'note', roles.join(' and ')];
  if (status.announcements.length) return status.announcements.some((vip) => vip.announced) ? ['good', 'announced over BGP'] : ['warn', 'withdrawn from BGP'];
  return ['none', 'no VRRP or BGP'];
}

/** @param cluster the cluster status; null without a cluster */
function failoverOf(cluster) {
  if (cluster === null) return ['none', 'Single node: no failover'];
  const sync = cluster.sync;
  if (cluster['cluster-size'] < 2) return ['bad', 'No peer: if this node fails, all connections are lost'];
  if (sync.capacity === 0) return ['warn', 'Connections are not replicated: a failover can lose them'];
  if (!sync['in-sync']) return ['warn', 'Still synchronizing: a failover can lose connections'];
  return sync.unprotected ? ['note', `A failover now would lose ${count(sync.unprotected)} of ${plural(sync.own, 'connection')}`] : ['good', 'A failover would lose no connections'];
}

function summary(sync) {
  return `${count(sync.own - sync.unprotected)} of ${plural(sync.own, 'connection')} replicated to a peer; ${count(sync.promoted)} taken over from peers; replication lag ${sync['lag-p99-ms'].toFixed(1)} ms (p99)`;
}

function nodeItem() {
  return createElement('li', {}, createElement('div', { class: 'line' }, createElement('span', { class: 'strong' }), createElement('span', {})), createElement('span', {}), createElement('span', { class: 'muted' }));
}

function fillNode(element, node, ageMs) {
  const [head, replicas, detailLine] = element.children;
  const isPresent = node.state === 'alive' || node.state === 'suspected';
  setAttribute(element, 'data-tone', node.state === 'alive' && !node['in-sync'] ? 'warn' : TONES[node.state]);
  setText(head.firstChild, node.name);
  setText(head.lastChild, node.self ? 'this node' : `${node.state}${isPresent && !node['in-sync'] ? ', not synchronized' : ''}`);
  setText(replicas, node.self ? NO_VALUE : `${count(node.shadows)} of its connections replicated here`);
  setText(detailLine, `${node.address}, for ${duration(node['since-ms'] + ageMs)}`);
}

function vipItem() {
  return createElement('li', {}, createElement('div', { class: 'line' }, createElement('span', { class: 'strong' }), createElement('span', {})), createElement('span', { class: 'muted' }));
}

function role(vip) {
  return { title: `VIPs of ${vip.instance}`, state: vip.role, tone: ROLES[vip.role] ?? 'none', detail: `for ${duration(vip['since-ms'])}` };
}

function announcement(vip) {
  return { title: `VIP ${vip.vip}`, state: vip.announced ? 'announced' : 'withdrawn', tone: vip.announced ? 'good' : 'warn', detail: vip.why };
}

function session(bgp) {
  const isUp = bgp.state === 'established';
  return { title: `BGP ${bgp.name}`, state: bgp.state, tone: isUp ? 'good' : 'bad', detail: `${bgp.neighbor}: ${isUp ? plural(bgp.exported.length, 'route') : bgp.error}` };
}

function fillVip(element, vip) {
  const [head, detail] = element.children;
  setAttribute(element, 'data-tone', vip.tone);
  setText(head.firstChild, vip.title);
  setText(head.lastChild, vip.state);
  setText(detail, vip.detail);
}
