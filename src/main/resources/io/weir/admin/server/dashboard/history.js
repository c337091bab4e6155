// The last minutes of the node's counters. They are kept in the tab's sessionStorage, so that they survive a page reload.
//
// All times are the node's uptime, so a slow response or a sleeping browser cannot distort a rate. The history belongs
// to one run of one node. It is discarded when the node restarts, or when another node answers at the same address.

/** Increase the number in this key when the stored format changes, so that old data is ignored. */
const STORAGE_KEY = 'weir-history-1';

export const WINDOW_MS = 5 * 60 * 1000;

/** The minimum time between samples. Events trigger extra polls, so this limit keeps a series to 200 samples. */
const MIN_STEP_MS = 1500;

/** A longer time between two samples is a gap: the rate is unknown, and the graph is interrupted. */
export const GAP_MS = 15000;

/** Only the most recently shown series are stored, which limits the stored data to about half a megabyte. */
const STORED_SERIES = 300;

let runId = null;
let times = [];

/**
 * Maps a key to its series. A series has `values` (null where unknown), the last `counter` reading, and `shownAt`, the
 * time when it was last drawn. The last value belongs to the last entry of `times`.
 */
let seriesByKey = new Map();

export const sampleTimes = () => times;

/** @return the series; null if it has no samples */
export const seriesOf = (key) => seriesByKey.get(key) ?? null;

/** @return the latest value; null if it is unknown */
export const lastOf = (series) => series?.values.at(-1) ?? null;

export const peakOf = (series) => (series?.values ?? []).reduce((peak, value) => Math.max(peak, value ?? 0), 0);

/**
 * Adds one sample to each series. Series that are no longer reported are removed.
 *
 * @param counters pairs of key and counter, which are recorded as rates per second
 * @param gauges pairs of key and value, which are recorded as they are
 */
export function record(run, uptimeMs, counters, gauges) {
  if (run !== runId) clear(run);
  const elapsedMs = uptimeMs - (times.at(-1) ?? -Infinity);
  if (elapsedMs < MIN_STEP_MS) return;
  times = [...times.filter((time) => uptimeMs - time <= WINDOW_MS), uptimeMs];
  const before = seriesByKey;
  seriesByKey = new Map();
  const add = (key, counter, toValue) => {
    const series = before.get(key) ?? { values: [], counter: null, shownAt: 0 };
    series.values.push(toValue(series.counter));
    series.values.splice(0, series.values.length - times.length);
    series.counter = counter;
    seriesByKey.set(key, series);
  };
  for (const [key, value] of gauges) add(key, null, () => value);
  for (const [key, counter] of counters) {
    // A counter that decreases has been reset.
    add(key, counter, (last) => (last === null || counter < last || elapsedMs > GAP_MS ? null : Math.round(((counter - last) * 1e5) / elapsedMs) / 100));
  }
}

export function clear(run = null) {
  runId = run;
  times = [];
  seriesByKey = new Map();
}

export function save() {
  const series = [...seriesByKey].sort(([, a], [, b]) => b.shownAt - a.shownAt).slice(0, STORED_SERIES);
  try {
    sessionStorage.setItem(STORAGE_KEY, JSON.stringify({ runId, times, series }));
  } catch {
    // The storage is full, so the graphs will restart after the reload.
  }
}

export function restore() {
  try {
    const stored = JSON.parse(sessionStorage.getItem(STORAGE_KEY));
    times = [...stored.times];
    seriesByKey = new Map(stored.series.map(([key, series]) => [key, { ...series, values: [...series.values] }]));
    runId = stored.runId;
  } catch {
    clear(); // nothing is stored, or the data is damaged
  }
}
