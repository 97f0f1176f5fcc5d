// Decides when an open page is followed by another one that names a different cause. Pure.
import type { Millis } from '@reknit/base';
import { isSpecific } from '../../diagnose/chain/links.js';
import type { RootCause } from '../../model/root-cause.js';
import type { HealthCondition } from '../health/condition.js';
import { asOfNow } from '../health/outdated-causes.js';

/** Findings waver around a restart, and a caller needs a moment to notice that its callee is back. */
export const STEADY_MS: Millis = 20_000;

/** A better cause is sent at once. */
export function isBetterCause(cause: RootCause, told: RootCause | undefined): boolean {
  if (told === undefined || (cause.change !== undefined && told.change === undefined)) return true;
  if (told.name === cause.name) return false;
  // The page stands for the whole chain, so it must name what is found there.
  if (cause.chain !== undefined && (cause.chain.at(-1)?.component !== told.chain?.at(-1)?.component || isSpecific(cause)))
    return true;
  return told.chain === undefined && told.confidence === 'likely' && cause.confidence === 'confirmed';
}

/** The callee that the page calls down serves, or the failure has another known cause by now. A mere error refutes nothing. */
export const hasBecomeWrong = (told: RootCause, present: RootCause | undefined, all: readonly HealthCondition[]): boolean =>
  asOfNow(told, all).summary !== told.summary ||
  (present?.name !== told.name && (present?.confidence === 'confirmed' || isSpecific(present)));
