// Explains the reason codes and verdicts of the data path.

// biome-ignore lint/correctness/noUnresolvedImports: the build generates this file from bpf/abi/reason.h
import { REASONS } from './reason-table.js';

/** Looks up a reason. An unknown reason counts as bad if its packets are dropped. */
function of(verdict) {
  return REASONS[verdict.reason] ?? [verdict.verdict === 'dropped' ? 'bad' : null, ''];
}

/** The severity to show while a reason's packet counter is rising; null if the reason is harmless. */
export const toneOf = (verdict) => of(verdict)[0];

export const meaningOf = (verdict) => of(verdict)[1];

/** The display text of each verdict. */
export const OUTCOMES = {
  forwarded: 'forwarded anyway',
  passed: 'passed to the kernel',
  passed_rewritten: 'forwarded by the kernel',
  dropped: 'dropped',
};
