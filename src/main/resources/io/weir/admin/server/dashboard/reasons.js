// Explains the reason codes and verdicts of the data path.

// biome-ignore lint/correctness/noUnresolvedImports: the build generates reason-table.js from bpf/abi/reason.h
import { REASONS } from './reason-table.js';

/** Returns [severity, explanation] for a verdict's reason. An unknown reason has severity 'bad' if it drops packets. */
function lookup(verdict) {
  return REASONS[verdict.reason] ?? [verdict.verdict === 'dropped' ? 'bad' : null, ''];
}

/** The severity to show while a reason's packet counter is rising; null if the reason is harmless. */
export const toneOf = (verdict) => lookup(verdict)[0];

export const meaningOf = (verdict) => lookup(verdict)[1];

/** The display text of each verdict. */
export const OUTCOMES = {
  forwarded: 'forwarded anyway',
  passed: 'passed to the kernel',
  passed_rewritten: 'forwarded by the kernel',
  dropped: 'dropped',
};
