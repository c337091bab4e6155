// Draws a series of history.js as a sparkline.

import { GAP_MS, WINDOW_MS, peakOf, sampleTimes } from './history.js';

const SVG = 'http://www.w3.org/2000/svg';
const WIDTH = 100;
const HEIGHT = 24;

/** The time axis starts with this length, and grows with the history. */
const MIN_WINDOW_MS = 60 * 1000;

/** Creates an empty graph. It is hidden from screen readers, because its value is shown as text beside it. */
export function graph() {
  const svg = document.createElementNS(SVG, 'svg');
  svg.setAttribute('class', 'spark');
  svg.setAttribute('viewBox', `0 0 ${WIDTH} ${HEIGHT}`);
  svg.setAttribute('preserveAspectRatio', 'none');
  svg.setAttribute('aria-hidden', 'true');
  for (const part of ['area', 'line']) {
    const path = document.createElementNS(SVG, 'path');
    path.setAttribute('class', part);
    svg.append(path);
  }
  return svg;
}

/** @param series the samples; null if there are none */
export function draw(svg, series) {
  if (series) series.shownAt = Date.now();
  const segments = series ? segmentsOf(series) : [];
  const line = segments.map((points) => `M${points.join('L')}`).join('');
  const area = segments.map((points) => `M${points[0][0]},${HEIGHT}L${points.join('L')}V${HEIGHT}Z`).join('');
  if (svg.firstChild.getAttribute('d') !== area) svg.firstChild.setAttribute('d', area);
  if (svg.lastChild.getAttribute('d') !== line) svg.lastChild.setAttribute('d', line);
}

/** Converts the samples to runs of points, with the latest at the right edge. A gap or an unknown value ends a run. */
function segmentsOf(series) {
  const allTimes = sampleTimes();
  const end = allTimes.at(-1);
  const windowMs = Math.min(WINDOW_MS, Math.max(MIN_WINDOW_MS, end - allTimes[0]));
  const times = allTimes.slice(-series.values.length);
  const peak = peakOf(series) || 1;
  const segments = [];
  series.values.forEach((value, index) => {
    if (value === null) return;
    if (index === 0 || series.values[index - 1] === null || times[index] - times[index - 1] > GAP_MS) segments.push([]);
    const x = WIDTH * (1 - (end - times[index]) / windowMs);
    segments.at(-1).push([x.toFixed(1), (HEIGHT - 1.5 - (value / peak) * (HEIGHT - 3)).toFixed(1)]);
  });
  return segments;
}
