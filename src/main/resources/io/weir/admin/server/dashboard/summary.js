// The summary beside the list of problems. It shows the peers and the running configuration revision.

import { byId, createElement, setAttribute, setText, show, updateList } from './dom.js';
import { isClustered } from './poll.js';
import { plural, duration } from './words.js';

/** The summary shows only this many peers, because the cluster panel lists them all. */
const SHOWN_PEERS = 3;
const RANKS = { bad: 0, warn: 1, good: 2, none: 3 };

export function render(snapshot) {
  renderPeers(snapshot);
  renderRevision(snapshot.status.revision);
}

function renderPeers(snapshot) {
  const peers = Object.entries(snapshot.nodes)
    .filter(([, node]) => !node.self)
    .map(([id, node]) => ({ id, name: node.name, roles: node['peer-roles'].join(' and '), ...stateOf(node) }))
    .sort((a, b) => RANKS[a.tone] - RANKS[b.tone]);
  show(byId('peers'), isClustered());
  setText(byId('peers-title'), peers.length > 1 ? 'Peers' : 'Peer');
  setText(byId('peers-note'), peers.length > SHOWN_PEERS ? `and ${plural(peers.length - SHOWN_PEERS, 'other')}` : peers.length ? '' : 'None has joined.');
  updateList(byId('peer-list'), peers.slice(0, SHOWN_PEERS), (peer) => peer.id, peerItem, fillPeer);
}

function stateOf(node) {
  if (node.state === 'alive') return node['in-sync'] ? { tone: 'good', state: 'alive, synchronized' } : { tone: 'warn', state: 'alive, not synchronized' };
  if (node.state === 'suspected') return { tone: 'warn', state: 'not responding' };
  return node.state === 'dead' ? { tone: 'bad', state: 'dead' } : { tone: 'none', state: 'shut down' };
}

const peerItem = () => createElement('li', {}, createElement('span', { class: 'strong' }), createElement('span', {}), createElement('span', { class: 'badge' }));

function fillPeer(element, peer) {
  const [name, roles, state] = element.children;
  setText(name, peer.name);
  setText(roles, peer.roles);
  setAttribute(state, 'data-tone', peer.tone);
  setText(state, peer.state);
}

/** @param revision the running revision; null if revisions are off */
function renderRevision(revision) {
  setText(byId('revision-number'), revision ? String(revision.number) : 'Off');
  setText(byId('revision-origin'), revision ? `${duration(Date.now() - revision['time-ms'])} ago, by ${revision.author} on ${revision.node}` : 'This node uses its own file.');
  setAttribute(byId('revision'), 'title', revision ? `${revision.id}: ${revision.note}` : null);
}
