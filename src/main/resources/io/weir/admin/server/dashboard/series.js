// Time series of counter rates, and the sparklines that show them.

/** The number of samples in a graph. */
export const LENGTH = 60;

/** After a gap of two missed polls, the rate counts as unknown. */
const GAP_MS = 7000;

export class Series {
  constructor() {
    this.values = [];
  }

  /** @param value the sample; null if unknown */
  add(value) {
    this.values.push(value);
    if (this.values.length > LENGTH) this.values.shift();
  }

  get last() {
    return this.values.length ? this.values[this.values.length - 1] : null;
  }

  get peak() {
    return this.values.reduce((most, value) => Math.max(most, value ?? 0), 0);
  }
}

/** The per-second rate of a counter. A decrease means that the counter was reset. */
export class Rate extends Series {
  constructor() {
    super();
    this.before = null;
  }

  count(counter, now) {
    const before = this.before;
    this.before = { counter, now };
    const passed = before === null ? 0 : now - before.now;
    const isKnown = passed > 0 && passed < GAP_MS && counter >= before.counter;
    this.add(isKnown ? ((counter - before.counter) * 1000) / passed : null);
  }
}

/** Rates by key. Keys that are no longer reported are removed. */
export class Rates {
  constructor() {
    this.all = new Map();
  }

  /** @param counters pairs of key and counter */
  count(counters, now) {
    const present = new Set();
    for (const [key, counter] of counters) {
      present.add(key);
      let rate = this.all.get(key);
      if (!rate) {
        rate = new Rate();
        this.all.set(key, rate);
      }
      rate.count(counter, now);
    }
    for (const key of this.all.keys()) if (!present.has(key)) this.all.delete(key);
  }

  of(key) {
    return this.all.get(key) ?? null;
  }
}

const SVG = 'http://www.w3.org/2000/svg';
const HEIGHT = 24;

/** Creates an empty graph. It is hidden from screen readers, because its value is shown as text beside it. */
export function graph() {
  const svg = document.createElementNS(SVG, 'svg');
  svg.setAttribute('class', 'spark');
  svg.setAttribute('viewBox', `0 0 ${LENGTH - 1} ${HEIGHT}`);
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
  const [area, line] = linesOf(series ? series.values : []);
  if (svg.firstChild.getAttribute('d') !== area) svg.firstChild.setAttribute('d', area);
  if (svg.lastChild.getAttribute('d') !== line) svg.lastChild.setAttribute('d', line);
}

/** Builds the SVG paths, with the latest sample at the right edge. Unknown samples leave a gap. */
function linesOf(values) {
  const most = values.reduce((peak, value) => Math.max(peak, value ?? 0), 0) || 1;
  const shift = LENGTH - values.length;
  let area = '';
  let line = '';
  let from = -1;
  values.forEach((value, index) => {
    if (value === null) {
      from = -1;
      return;
    }
    const x = index + shift;
    const point = `${x} ${(HEIGHT - 1.5 - (value / most) * (HEIGHT - 3)).toFixed(2)}`;
    const isFirst = from < 0;
    if (isFirst) from = x;
    line += (isFirst ? 'M' : 'L') + point;
    area += (isFirst ? `M${x} ${HEIGHT}L` : 'L') + point;
    const isLast = index === values.length - 1 || values[index + 1] === null;
    if (isLast) area += `L${x} ${HEIGHT}Z`;
  });
  return [area, line];
}
