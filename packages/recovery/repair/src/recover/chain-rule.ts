// Decides who is restarted when a failure runs through several supervised programs: only the last one gets the trial. Pure.
// A restart of a proxy cuts off every site behind it, and cures nothing if the application is at fault.
import type { Millis } from '@reknit/base';
import { type Message, say } from '@reknit/base/codes';
import type { ChainEnd } from '@reknit/diagnosis';
import type { Chain, Complaint, Incident } from '@reknit/model';
import { type CauseView, EARLY_SHARE, hasFaultOfItsOwn, RECOVERY_MS, TRIAL_CAP_MS, WITHHELD_MS_MAX } from './cause-rules.js';

/** A weak link may be a coincidence, so it holds a restart back for less than a firm one. */
const WEAK_LINK_MS_MAX: Millis = 5 * 60_000;
/** A short failure ends within this time, and a callee that has a fault of its own fails its probes by then. */
const TRIAL_AFTER_MS: Millis = 5000;

export interface ChainView extends CauseView {
  /** The complaint of a caller, if nothing else is held against its present process. */
  readonly complaint?: Complaint | undefined;
}

export type ChainRepair =
  /** No chain has a say. */
  | { readonly kind: 'own-rules' }
  /** It is the last program of a caller's chain. It is restarted under its own mode and brakes, or only after an approval. */
  | { readonly kind: 'trial' | 'offer'; readonly caller: string }
  /** It is in front of the last program, or its caller may be served again. */
  | { readonly kind: 'spare'; readonly reason: Message; readonly until?: number }
  /** It is in front, but nothing else has helped, so it gets a trial although that component still fails. */
  | { readonly kind: 'last-resort'; readonly component: string };

const OWN_RULES: ChainRepair = { kind: 'own-rules' };

export function repairInChain(view: ChainView, incident: Incident | undefined): ChainRepair {
  const inFront = repairInFront(view, incident);
  if (inFront.kind === 'spare' || view.complaint === undefined) return inFront;
  const { caller, link, isInDoubt } = view.complaint;
  if (link !== 'firm') return { kind: 'offer', caller };
  return isInDoubt ? { kind: 'spare', reason: say('restraint.cause-gone') } : { kind: 'trial', caller };
}

function repairInFront({ at, policy, findings, restarts }: ChainView, incident: Incident | undefined): ChainRepair {
  const { chain, hasNewSettings } = findings ?? {};
  if (chain === undefined || hasNewSettings || policy.ladder !== undefined) return OWN_RULES;
  if (hasFaultOfItsOwn({ location: 'dependency' }, incident)) return OWN_RULES;
  const { subject, component, recoveredAt, isWhollyStopped } = chain;
  if (recoveredAt !== undefined) {
    const until = recoveredAt + RECOVERY_MS;
    return at < until ? { kind: 'spare', reason: say('restraint.cause-gone'), until } : OWN_RULES;
  }
  if (chain.state === 'stopped')
    return { kind: 'spare', reason: say('restraint.callee-stopped', { callee: isWhollyStopped ? component : subject }) };
  // After a restart of last resort the wait begins again.
  const until =
    Math.max(chain.since, restarts?.budget.lastAt ?? 0) + (chain.link === 'firm' ? WITHHELD_MS_MAX : WEAK_LINK_MS_MAX);
  return at < until ? { kind: 'spare', reason: whyLeftRunning(chain), until } : { kind: 'last-resort', component };
}

function whyLeftRunning(chain: Chain): Message {
  const { subject: callee, state, link } = chain;
  if (state === 'unproven') return say('restraint.fault-behind');
  if (link === 'firm') return say('restraint.callee-fails', { callee });
  return say(isAccused(chain) ? 'restraint.callee-offered' : 'restraint.callee-suspected', { callee });
}

const isAccused = ({ state, takesTrial, recoveredAt }: Chain): boolean =>
  takesTrial && recoveredAt === undefined && (state === 'erring' || state === 'named');

/** Follows the last program from one trace to the next. @param isPartial some instance could not be examined in full */
export function chainAfter(
  known: Chain | undefined,
  { last, isImplicated, troubled, stopped, isPartial }: ChainEnd & { readonly isPartial: boolean },
  now: number,
): Chain | undefined {
  if (isImplicated) return undefined;
  // However long a callee was stopped, it gets the usual time to start.
  const isStarted = known?.state === 'stopped' && !stopped.includes(known.subject);
  const before: Chain | undefined = isStarted ? { ...known, state: 'failing', isWhollyStopped: false, since: now } : known;
  if (last === undefined) {
    // A restart along the chain hides the link for a while, but not that the last program still fails. A database is the last one
    // only until it is started.
    const isHidden = before !== undefined && !isStarted && (isPartial || troubled.includes(before.subject));
    if (before === undefined || isHidden) return before;
    return { ...before, recoveredAt: before.recoveredAt ?? now };
  }
  const same = before?.component === last.component ? before : undefined;
  const hadFailed = same !== undefined && !same.hasPassed;
  // The caller may go on repeating an old error.
  const hasRecovered = hadFailed && last.state === 'named';
  const isDown = last.state === 'failing' || last.state === 'stopped';
  return {
    ...last,
    link: same?.link === 'firm' ? 'firm' : last.link,
    // A fault that comes and goes must not hold a restart back for ever.
    since: before?.since ?? now,
    hasPassed: same?.hasPassed ?? !isDown,
    recoveredAt: hasRecovered ? (same.recoveredAt ?? now) : undefined,
  };
}

export interface FailingCaller {
  readonly subject: string;
  readonly chain: Chain;
  /** When it was last well. */
  readonly onset: number;
  /** A declared probe fails. Otherwise only its log or a metric tells of the failure. */
  readonly failsProbe: boolean;
}

/** Returns what the last program's agent is told, if anything. */
export function complaintOf({ subject: caller, chain, onset, failsProbe }: FailingCaller, now: number): Complaint | undefined {
  const link = failsProbe ? chain.link : 'weak';
  if (!isAccused(chain) || now - chain.since < TRIAL_AFTER_MS) return undefined;
  return { caller, subject: chain.subject, link, agoMs: Math.round(now - onset) };
}

interface AccusedProcess {
  readonly servingMs: Millis;
  /** How long ago its caller was last well. */
  readonly agoMs: Millis;
  readonly hasNewSettings: boolean;
}

/**
 * Whether a trial is worth it for a process of this age. One that was started during the failure has had its trial, or is still
 * warming up, so it gets the longest pause between two trials, unless its settings have changed since.
 */
export const isDueForTrial = ({ servingMs, agoMs, hasNewSettings }: AccusedProcess): boolean =>
  servingMs > Math.min(agoMs, hasNewSettings ? EARLY_SHARE * TRIAL_CAP_MS : TRIAL_CAP_MS);
