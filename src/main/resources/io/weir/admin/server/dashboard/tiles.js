// The node's total traffic: four current values, each with its graph and its total.

import { byId, createElement, setText } from './dom.js';
import { lastOf, peakOf, seriesOf } from './history.js';
import { draw, graph } from './series.js';
import { NO_VALUE, bits, bytes, count, rate, compact } from './words.js';

const direction = (title, to) => ({
  title,
  key: `bytes-to-${to}`,
  value: (series) => bits(lastOf(series)),
  note: (_, traffic) => `${bytes(traffic.volume[`bytes-to-${to}`])} total`,
  detail: () => rate(lastOf(seriesOf(`packets-to-${to}`)), ' packets/s'),
});

const TILES = [
  {
    title: 'New connections',
    key: 'opened',
    value: (series) => rate(lastOf(series), ' /s'),
    note: (_, traffic) => `${compact(traffic.opened)} total`,
    detail: (series) => `peak ${rate(peakOf(series), ' /s')}`,
  },
  {
    title: 'Open connections',
    key: 'open',
    value: (_, traffic) => count(traffic.volume.open),
    note: () => '',
    detail: (series) => `peak ${count(peakOf(series))}`,
  },
  direction('In, from clients', 'target'),
  direction('Out, to clients', 'client'),
];

let parts = [];

function build() {
  parts = TILES.map(({ title }) => {
    const part = { value: createElement('p', { class: 'value' }), note: createElement('p', { class: 'note' }), detail: createElement('p', { class: 'detail' }), graph: graph() };
    part.element = createElement('article', { class: 'tile' }, createElement('h3', {}, title), part.note, part.value, part.detail, part.graph);
    return part;
  });
  byId('tiles').append(...parts.map((part) => part.element));
}

/** @param isLive whether the node is reachable; otherwise no current values are shown */
export function render(snapshot, isLive) {
  if (!parts.length) build();
  TILES.forEach(({ key, value, note, detail }, index) => {
    const series = seriesOf(key);
    setText(parts[index].value, isLive ? value(series, snapshot.traffic) : NO_VALUE);
    setText(parts[index].note, isLive ? note(series, snapshot.traffic) : '');
    setText(parts[index].detail, isLive ? detail(series) : '');
    draw(parts[index].graph, series);
  });
}
