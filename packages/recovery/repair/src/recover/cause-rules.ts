// How the root cause, and the outcome of a trial on another instance, decide whether a living process is restarted. Pure.
// A cause outside the process does not prove that a restart is useless, because the process may hold a stale address or password.
// A process that has exited is started again whatever the cause.

import { backOffMs, type Millis } from '@reknit/base';
import { type Message, say } from '@reknit/base/codes';
import { breached, computes } from '@reknit/diagnosis';
import type { Chain, Examination, Incident, Policy, RestartBudget, RootCause } from '@reknit/model';
import { DISRUPTIVE } from './brakes.js';

/** After the cause is gone, a program gets this long to reconnect and to pass its probes again. */
export const RECOVERY_MS: Millis = 15_000;
/** The diagnosis may be wrong, so a restart is tried after this time in any case. */
export const WITHHELD_MS_MAX: Millis = 15 * 60_000;
/** The pause after the first trial. It doubles with each further one. */
const TRIAL_FIRST_MS: Millis = 30_000;
export const TRIAL_CAP_MS: Millis = 5 * 60_000;
/** News shorten the pause to this share. It is not zero, because a program may rewrite its own settings at each start. */
export const EARLY_SHARE = 0.1;
/** A process that recovers by itself once the cause is gone shows that by the next examination. */
const NEXT_EXAMINATION_MS: Millis = 2000;

/** With these causes, the next process would probably not even start. */
const PREVENTS_START: ReadonlySet<string> = new Set([
  'disk-full',
  'inodes-exhausted',
  'read-only-mount',
  'mount-lost',
  'missing-program',
  'missing-library',
]);
const OF_ILL_DEPENDENCY: ReadonlySet<string> = new Set(['dependency-down', 'dependency-slow']);

/** A confirmed cause outside the process. Times are in the agent's stamp. */
export interface OutsideCause {
  readonly rootCause: RootCause;
  readonly since: number;
  /** The time since which it is no longer confirmed. */
  readonly goneAt?: number;
}

/**
 * Where the restart of one instance stands, when several fail alike. `due`: none of them serves, and none was tried.
 * `unproven`: `subject` was restarted and has not recovered. `helped`: one has recovered, at that time.
 */
export type Trial =
  | { readonly kind: 'due' }
  | { readonly kind: 'helped'; readonly at: number }
  | { readonly kind: 'unproven'; readonly subject: string };

/** What the newest examination of the present process has found. */
export interface Findings extends Pick<Examination, 'rootCause' | 'hasNewSettings' | 'answersBadly'> {
  /** The services that it calls are being examined, for the `first` time in this failure or for a `newer` trace. */
  readonly awaitedTrace?: 'first' | 'newer' | undefined;
  /** It is present if the failure of its living process was traced to another supervised program. */
  readonly chain?: Chain | undefined;
  /** When it was last well. */
  readonly onset?: number | undefined;
}

/** The part of the view of one subject that these rules read. */
export interface CauseView {
  readonly at: number;
  readonly policy: Policy;
  /** The confirmed cause for which its present process fails, if that lies outside the process. */
  readonly outsideCause?: OutsideCause | undefined;
  readonly findings?: Findings | undefined;
  readonly trial?: Trial | undefined;
  readonly restarts?: { readonly budget: RestartBudget };
}

export const isOutside = ({ confidence, restartCures }: RootCause): boolean => confidence === 'confirmed' && !restartCures;

/** Members and databases have rules of their own. */
export const isPlainProgram = ({ voters, replication }: Policy): boolean => voters !== true && replication === undefined;

/** A trial would lose data that are only in memory. */
export const allowsTrials = (policy: Policy): boolean => isPlainProgram(policy) && policy.state !== 'volatile';

export const hasTriedRestart = (incident: Incident | undefined): boolean =>
  incident?.runs.some(({ action }) => DISRUPTIVE.has(action)) === true;

/** Whether a restart is worth a trial although a dependency is ill: it has new settings, or holds what the dependency lacks. */
export function mayCureItself({ policy, findings }: CauseView): boolean {
  const { rootCause: cause, hasNewSettings = false } = findings ?? {};
  if (!allowsTrials(policy) || cause?.confidence !== 'confirmed') return false;
  return hasNewSettings || (cause.name === 'database-connections' && cause.restartCures);
}

function rulesOutTrial({ name, blamed }: RootCause, view: CauseView): boolean {
  const isDeclared = blamed?.kind === 'component' && view.policy.dependsOn.includes(blamed.name);
  const isInVain = PREVENTS_START.has(name) || (isDeclared && OF_ILL_DEPENDENCY.has(name));
  return !allowsTrials(view.policy) || (isInVain && !mayCureItself(view));
}

/**
 * Returns when an instance is restarted again after these trials.
 * @param startMs how long a start may take, if its process is not ready yet
 */
export function nextTrialAt(
  { findings, outsideCause, trial }: CauseView,
  { restarts, lastAt }: RestartBudget,
  startMs?: Millis,
): number {
  const doubledMs = backOffMs({ first: TRIAL_FIRST_MS, max: TRIAL_FIRST_MS * 2 ** 20 }, Math.max(0, restarts - 1));
  const pauseMs = Math.min(TRIAL_CAP_MS, doubledMs);
  const earliest = lastAt + EARLY_SHARE * pauseMs;
  if (findings?.hasNewSettings) return findings.rootCause === undefined ? Math.max(earliest, lastAt + (startMs ?? 0)) : earliest;
  const isRefuted = outsideCause?.goneAt !== undefined && findings?.rootCause?.name !== outsideCause.rootCause.name;
  if (isRefuted) return Math.max(earliest, outsideCause.goneAt + Math.max(NEXT_EXAMINATION_MS, startMs ?? 0));
  if (trial?.kind === 'helped' && trial.at > lastAt) return Math.max(earliest, lastAt + (startMs ?? 0));
  // Without any cause it may only be warming up, so the pause grows until it is long enough for that.
  if (startMs !== undefined && outsideCause === undefined)
    return lastAt + Math.max(startMs, findings?.rootCause === undefined ? doubledMs : pauseMs);
  return lastAt + pauseMs;
}

/** Returns undefined if the cause is no reason to leave the process running. */
export function whyInVain(view: CauseView, incident: Incident | undefined): (Message & { readonly until: number }) | undefined {
  const { outsideCause, restarts, at } = view;
  if (outsideCause === undefined || hasFaultOfItsOwn(outsideCause.rootCause, incident)) return undefined;
  const { rootCause, since, goneAt } = outsideCause;
  if (!rulesOutTrial(rootCause, view)) {
    const until = restarts === undefined || restarts.budget.restarts === 0 ? at : nextTrialAt(view, restarts.budget);
    return at < until ? { ...say('restraint.next-trial'), until } : undefined;
  }
  const until = Math.min(since + WITHHELD_MS_MAX, (goneAt ?? Number.POSITIVE_INFINITY) + RECOVERY_MS);
  if (at >= until) return undefined;
  if (goneAt !== undefined) return { ...say('restraint.cause-gone'), until };
  return { ...say('restraint.outside-cause'), until };
}

/** A silent process may be waiting for its dependency. No other outside cause explains a silence, a spin or a declared limit. */
export function hasFaultOfItsOwn({ location }: Pick<RootCause, 'location'>, incident: Incident | undefined): boolean {
  const facts = incident?.diagnosis?.facts;
  if (facts === undefined) return false;
  if (facts.processState === 'stopped' || computes(facts) || breached(facts).length > 0) return true;
  return facts.silence !== undefined && location !== 'dependency';
}
