// How the root cause, and the outcome of a trial on another instance, decide whether a living process is restarted. Pure.
// A process that has exited is started again whatever the cause.
import type { Millis } from '@reknit/base';
import type { RootCause } from '../causes/root-cause.js';
import { breached } from '../faults/shared/current-signals.js';
import { computes } from '../faults/shared/silence.js';
import type { Incident } from '../incidents/incident.js';
import type { Policy } from './actions.js';

/** After the cause is gone, a program gets this long to reconnect and to pass its probes again. */
const RECOVERY_MS: Millis = 15_000;
/** The diagnosis may be wrong, so a restart is tried after this time in any case. */
export const WITHHELD_MS_MAX: Millis = 15 * 60_000;

/** A confirmed cause that a restart would not remove. Times are in the agent's stamp. */
export interface OutsideCause {
  readonly rootCause: RootCause;
  readonly since: number;
  /** The time since which it is no longer confirmed. */
  readonly goneAt?: number;
}

/**
 * Where the restart of one instance stands, when several fail alike. `due`: none of them serves, and none was tried.
 * `unproven`: `subject` was restarted and has not recovered. `helped`: one has recovered.
 */
export type Trial = { readonly kind: 'due' | 'helped' } | { readonly kind: 'unproven'; readonly subject: string };

export const isOutside = ({ confidence, restartCures }: RootCause): boolean => confidence === 'confirmed' && !restartCures;

/** Members and databases have rules of their own. */
export const isPlainProgram = ({ voters, replication }: Policy): boolean => voters !== true && replication === undefined;

/** Returns undefined if the cause is no reason to leave the process running. */
export function whyLeftRunning(
  { rootCause, since, goneAt }: OutsideCause,
  incident: Incident | undefined,
  at: number,
): { readonly text: string; readonly until: number } | undefined {
  const until = Math.min(since + WITHHELD_MS_MAX, (goneAt ?? Number.POSITIVE_INFINITY) + RECOVERY_MS);
  if (at >= until || hasFaultOfItsOwn(rootCause, incident)) return undefined;
  if (goneAt !== undefined) return { text: 'the cause is gone, and it is restarted unless it recovers by itself', until };
  return { text: 'a restart would not remove the cause, so it is left running', until };
}

/** A silent process may be waiting for its dependency. No other outside cause explains a silence, a spin or a declared limit. */
function hasFaultOfItsOwn({ location }: RootCause, incident: Incident | undefined): boolean {
  const facts = incident?.diagnosis?.facts;
  if (facts === undefined) return false;
  if (facts.processState === 'stopped' || computes(facts) || breached(facts).length > 0) return true;
  return facts.silence !== undefined && location !== 'dependency';
}
