// Formats numbers and times for display.

const integerFormat = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const decimalFormat = new Intl.NumberFormat('en', { maximumFractionDigits: 1 });
const UNITS = ['', ' k', ' M', ' G', ' T', ' P'];

export const NO_VALUE = '–';

export function count(number) {
  return integerFormat.format(number);
}

/** A short number with an SI prefix. */
export function compact(number) {
  let rest = Math.abs(number);
  let unit = 0;
  while (rest >= 9999.5 && unit < UNITS.length - 1) {
    rest /= 1000;
    unit++;
  }
  const digits = unit === 0 ? (rest < 10 && !Number.isInteger(rest) ? decimalFormat : integerFormat) : rest < 100 ? decimalFormat : integerFormat;
  return (number < 0 ? '−' : '') + digits.format(rest) + UNITS[unit];
}

/** @param number the rate; null if unknown */
export function rate(number, unit) {
  return number === null ? NO_VALUE : compact(number) + unit;
}

export function bits(bytesPerSecond) {
  if (bytesPerSecond === null) return NO_VALUE;
  const text = compact(bytesPerSecond * 8);
  return text + (text.includes(' ') ? 'b/s' : ' b/s');
}

export function bytes(number) {
  const text = compact(number);
  return text + (text.includes(' ') ? 'B' : ' B');
}

/** A short duration, such as that of a health check. */
export function latency(ms) {
  return ms < 0.1 ? '<0.1 ms' : `${(ms < 10 ? decimalFormat : integerFormat).format(ms)} ms`;
}

export function plural(number, singular, many = `${singular}s`) {
  return `${count(number)} ${number === 1 ? singular : many}`;
}

const NBSP = '\u00a0';

export function duration(milliseconds) {
  const seconds = Math.max(0, Math.floor(milliseconds / 1000));
  const minutes = Math.floor(seconds / 60);
  const hours = Math.floor(minutes / 60);
  if (minutes < 1) return `${seconds}${NBSP}s`;
  if (hours < 1) return `${minutes}${NBSP}min`;
  if (hours < 24) return twoUnits(hours, 'h', minutes % 60, 'min');
  return twoUnits(Math.floor(hours / 24), 'd', hours % 24, 'h');
}

function twoUnits(number, unit, rest, smaller) {
  return `${number}${NBSP}${unit}${rest ? ` ${rest}${NBSP}${smaller}` : ''}`;
}

export function percent(part, all) {
  if (all <= 0) return '0 %';
  const share = (100 * part) / all;
  return share > 0 && share < 1 ? '<1 %' : `${Math.round(share)} %`;
}

/** The local time of day of an RFC 3339 timestamp. */
export function timeOfDay(timestamp) {
  const date = new Date(timestamp);
  return Number.isNaN(date.getTime()) ? '' : date.toLocaleTimeString('en-GB');
}
