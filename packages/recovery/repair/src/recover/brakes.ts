// Brakes hold back an action on a subject that still serves: too many repairs at a time, too much of its group unwell, or
// too soon after the last one. All brakes that hold are named, not only the first.
//
// They never apply to a subject that is proven to be down. Starting a dead child, or ending a process that the kernel
// reports as stopped, takes no service away, so only the back-off applies. A cooldown goes by class and severity, so that
// a recent minor repair never delays a more severe one.

import type { Millis } from '@reknit/base';
import { type Message, say } from '@reknit/base/codes';
import type { Action, FaultName, Policy, QuorumView } from '@reknit/model';

export interface BrakeSettings {
  /** The limit for concurrent repairs of serving subjects over all groups. The default is 2, which an operator can follow. */
  readonly concurrentMax: number;
  /** If a larger share of a group is unwell at once, the observer or something shared is sick. The default is two thirds. */
  readonly unwellShareMax: number;
}

export const BRAKE_DEFAULTS: BrakeSettings = { concurrentMax: 2, unwellShareMax: 0.67 };

/** The policy of a subject that declares none, such as the store's own members. */
export const DEFAULT_POLICY: Policy = { mode: 'active', dependsOn: [], maxConcurrent: 1, group: 'store', voters: true };

/** In a smaller group the unwell share means nothing. */
const GROUP_MIN = 3;

export interface Kin {
  readonly subject: string;
  readonly group: string;
  /** It lives, and has proven itself since it began. */
  readonly isUp: boolean;
  /** It answers, and nothing is known against it. */
  readonly isWell: boolean;
  /** The engine is at work on it now. */
  readonly isUnderRepair: boolean;
  /** Its repair only waits, so it takes none of the host's slots. */
  readonly isWaiting?: boolean;
}

export interface PastRepair {
  readonly fault: FaultName;
  readonly severity: number;
  readonly closedAt: number;
  readonly cooldownMs: Millis;
}

export interface BrakeQuestion {
  readonly subject: string;
  readonly action: Action;
  readonly severity: number;
  readonly at: number;
  readonly policy: Policy;
  /** A voter's own report of how many voters it reaches, itself included. */
  readonly quorum?: Pick<QuorumView, 'voters' | 'reachable'> | undefined;
  /** Every subject of this agent. */
  readonly kin: readonly Kin[];
  /** The repairs of this subject that the engine has carried out. */
  readonly past: readonly PastRepair[];
  /** A trial on one instance takes the place of the brake for widespread failure. */
  readonly hasTrial?: boolean;
}

/** These actions take the subject out of service for a while. */
export const DISRUPTIVE: ReadonlySet<Action> = new Set<Action>([
  'fence',
  'stop',
  'restart',
  'rebuild',
  'replace',
  'relocate',
  'roll-back',
]);
/** These actions either affect no subject, or affect one that serves nobody and were decided by a human. */
const UNBRAKED: ReadonlySet<Action> = new Set<Action>(['wait', 'page', 'suspend-accusations', 'alarm', 'unsafe-recover']);

/** Describes every brake that holds. An empty result means that the action may go ahead. */
export function brakesOn(question: BrakeQuestion, settings: BrakeSettings = BRAKE_DEFAULTS): readonly string[] {
  return [...paceBrakes(question, settings), majorityBrake(question)].flatMap((brake) => brake?.text ?? []);
}

export interface Brake extends Message {
  /** The time at which it ends, if that is known. */
  readonly until?: number;
}

/** Returns the brakes that limit how much is repaired at once, and how soon again. */
export function paceBrakes(question: BrakeQuestion, settings: BrakeSettings = BRAKE_DEFAULTS): readonly Brake[] {
  if (UNBRAKED.has(question.action)) return [];
  const unwell = DISRUPTIVE.has(question.action) && question.hasTrial !== true ? tooManyUnwell(question, settings) : undefined;
  return [tooMuchAtOnce(question, settings), groupBusy(question), cooling(question), unwell].filter(
    (brake) => brake !== undefined,
  );
}

const others = ({ kin, subject }: BrakeQuestion): readonly Kin[] => kin.filter((each) => each.subject !== subject);
const ofGroup = ({ policy }: BrakeQuestion, kin: readonly Kin[]): readonly Kin[] =>
  kin.filter(({ group }) => group === policy.group);
const names = (kin: readonly Kin[]): string => kin.map(({ subject }) => subject).join(', ');

function tooMuchAtOnce(question: BrakeQuestion, { concurrentMax }: BrakeSettings): Message | undefined {
  const busy = others(question).filter(({ isUnderRepair, isWaiting }) => isUnderRepair && isWaiting !== true);
  return busy.length < concurrentMax
    ? undefined
    : say('restraint.too-many-repairs', { count: busy.length, subjects: names(busy) });
}

function groupBusy(question: BrakeQuestion): Message | undefined {
  const { group, maxConcurrent } = question.policy;
  const busy = ofGroup(question, others(question)).filter(({ isUnderRepair }) => isUnderRepair);
  return busy.length < maxConcurrent
    ? undefined
    : say('restraint.group-busy', { subjects: names(busy), group, limit: maxConcurrent });
}

function tooManyUnwell(question: BrakeQuestion, { unwellShareMax }: BrakeSettings): Message | undefined {
  const group = ofGroup(question, question.kin);
  const unwell = group.filter(({ isWell }) => !isWell);
  if (group.length < GROUP_MIN || unwell.length <= group.length * unwellShareMax) return undefined;
  return say('restraint.too-many-unhealthy', { count: unwell.length, all: group.length, group: question.policy.group });
}

/** A serving voter is not taken out of service if the rest would be no majority. */
export function majorityBrake(question: BrakeQuestion): Message | undefined {
  if (question.policy.voters !== true || !DISRUPTIVE.has(question.action)) return undefined;
  const { quorum } = question;
  const ownOthers = ofGroup(question, others(question));
  const well = ownOthers.filter(({ isWell }) => isWell).length;
  const ownAll = ownOthers.length + 1;
  // If other agents supervise the other voters, the subject's own report counts. A voter that it reaches may still be
  // unwell.
  const [all, left] =
    quorum !== undefined && quorum.voters > ownAll
      ? [quorum.voters, Math.min(quorum.reachable - 1, quorum.voters - ownAll + well)]
      : [ownAll, well];
  if (all === 1 || left * 2 > all) return undefined;
  return say('restraint.too-few-voters', { left, all });
}

/** A spent budget does not delay the ladder but ends it, because more of the same would not help. */
export function spentBudget({ policy, past, at }: Pick<BrakeQuestion, 'policy' | 'past' | 'at'>): Message | undefined {
  const { budget } = policy;
  if (budget === undefined) return undefined;
  const within = past.filter(({ closedAt }) => isWithin(budget.withinMs, closedAt, at));
  return within.length < budget.repairs
    ? undefined
    : say('restraint.repair-budget', { repairs: budget.repairs, seconds: Math.round(budget.withinMs / 1000) });
}

/** A time that was noted by a clock far ahead does not count until that time comes. */
const isWithin = (ms: Millis, then: number, at: number): boolean => Math.abs(at - then) < ms;

function cooling({ past, severity, at, policy }: BrakeQuestion): Brake | undefined {
  const left = past.flatMap(({ closedAt, cooldownMs, fault, severity: its }) => {
    const lasts = policy.cooldownMs ?? cooldownMs;
    return its >= severity && isWithin(lasts, closedAt, at) ? [{ fault, ms: closedAt + lasts - at }] : [];
  });
  const longest = left.reduce((longer, each) => (each.ms > longer.ms ? each : longer), { fault: '', ms: 0 });
  return longest.ms <= 0
    ? undefined
    : {
        ...say('restraint.cooldown', { fault: longest.fault, seconds: Math.ceil(longest.ms / 1000) }),
        until: at + longest.ms,
      };
}
