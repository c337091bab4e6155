// The nodes of the cluster, and which VIPs this one has. Not there while there is neither.

import { byId, keep, make, mark, say, show } from './dom.js';
import { NOTHING, plural, span } from './words.js';

const TONES = { alive: 'good', suspected: 'warn', dead: 'bad', left: 'none' };
const ROLES = { master: 'good', backup: 'note', fault: 'bad', stopped: 'warn' };

export function render(seen) {
  const aged = performance.now() - seen.clusterAt;
  const nodes = Object.entries(seen.nodes).map(([id, node]) => ({ id, ...node }));
  const vips = [...seen.status.vips.map(role), ...seen.status.announcements.map(announcement), ...seen.status['bgp-sessions'].map(session)];
  const isOn = seen.cluster !== null && seen.cluster.status !== 'disabled';
  show(byId('cluster'), isOn || vips.length > 0);
  say(byId('cluster-text'), isOn ? summary(seen.cluster) : '');
  keep(byId('node-list'), nodes, (node) => node.id, nodeItem, (element, node) => fillNode(element, node, aged));
  keep(byId('vip-list'), vips, (vip) => vip.title, vipItem, fillVip);
}

function summary(cluster) {
  const sync = cluster.sync;
  const protection = sync.unprotected ? `${plural(sync.unprotected, 'connection')} not held by a peer yet` : 'every connection is held by a peer';
  const alone = cluster['cluster-size'] < 2 ? 'no peer: nobody holds these connections' : protection;
  return `${plural(sync.own, 'connection')} told, ${alone}; ${plural(sync.promoted, 'connection')} taken over; lag ${sync['lag-p99-ms'].toFixed(1)} ms (p99)`;
}

function nodeItem() {
  return make('li', {}, make('div', { class: 'line' }, make('span', { class: 'strong' }), make('span', {})), make('span', {}), make('span', { class: 'muted' }));
}

function fillNode(element, node, aged) {
  const [head, held, where] = element.children;
  const isPresent = node.state === 'alive' || node.state === 'suspected';
  mark(element, 'data-tone', node.state === 'alive' && !node['in-sync'] ? 'warn' : TONES[node.state]);
  say(head.firstChild, node.name);
  say(head.lastChild, node.self ? 'this node' : `${node.state}${isPresent && !node['in-sync'] ? ', not in sync' : ''}`);
  say(held, node.self ? NOTHING : `${plural(node.shadows, 'connection')} of it held ready here`);
  say(where, `${node.address}, for ${span(node['since-ms'] + aged)}`);
}

function vipItem() {
  return make('li', {}, make('div', { class: 'line' }, make('span', { class: 'strong' }), make('span', {})), make('span', { class: 'muted' }));
}

function role(vip) {
  return { title: `VIPs of ${vip.instance}`, state: vip.role, tone: ROLES[vip.role] ?? 'none', detail: `for ${span(vip['since-ms'])}` };
}

function announcement(vip) {
  return { title: `VIP ${vip.vip}`, state: vip.announced ? 'announced' : 'withdrawn', tone: vip.announced ? 'good' : 'warn', detail: vip.why };
}

function session(bgp) {
  const isUp = bgp.state === 'established';
  return { title: `BGP ${bgp.name}`, state: bgp.state, tone: isUp ? 'good' : 'bad', detail: `${bgp.neighbor}: ${isUp ? plural(bgp.exported.length, 'VIP') : bgp.error}` };
}

function fillVip(element, vip) {
  const [head, detail] = element.children;
  mark(element, 'data-tone', vip.tone);
  say(head.firstChild, vip.title);
  say(head.lastChild, vip.state);
  say(detail, vip.detail);
}
