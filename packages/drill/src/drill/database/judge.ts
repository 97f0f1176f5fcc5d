// Compares three records of a round: the fault, the engine's incidents, and what the clients saw.
import type { Millis } from '@reknit/base';
import { NO_LOSS } from '@reknit/failover';
import { type Incident, isFailover, verdictOf } from '@reknit/model';
import { judgeWrites, longestPauseMs, objectionsTo, type Write } from '../../kit/index.js';
import { COMPONENT } from './declare.js';

export const DATABASE_FAULTS = ['crash', 'hang', 'switchover'] as const;

export type DatabaseFault = (typeof DATABASE_FAULTS)[number];

export interface Witnessed {
  readonly fault: DatabaseFault;
  /** The primary before the fault. */
  readonly victim: string;
  /** After its second failure, a primary that was promoted in place hands its role over. */
  readonly hasFailedBefore?: boolean;
  readonly isSynchronous: boolean;
  /** There is at least one from before the fault, and one from after the repair. */
  readonly acknowledged: readonly Write[];
  /** The numbers that the primary has at the end. */
  readonly kept: ReadonlySet<number>;
  readonly incidents: readonly Incident[];
}

export interface DatabaseRound {
  readonly fault: DatabaseFault;
  readonly victim: string;
  /** The instance that acknowledged the last write. */
  readonly primary: string;
  /** The verdict on the victim, and what the database's own incident calls itself. */
  readonly recordedAs: readonly string[];
  /** The longest time between two acknowledged writes. */
  readonly pauseMs: Millis;
  readonly acknowledged: number;
  readonly lost: number;
  readonly objections: readonly string[];
}

export interface TableRound {
  /** The wall-clock time that was restored. */
  readonly moment: number;
  readonly acknowledged: number;
  /** The rows that the table has again. */
  readonly restored: number;
  readonly restoreMs: Millis;
  readonly objections: readonly string[];
}

export function judgeRound(witnessed: Witnessed): DatabaseRound {
  const { fault, victim, hasFailedBefore, isSynchronous, acknowledged, kept, incidents } = witnessed;
  const primary = acknowledged.at(-1)?.target ?? victim;
  const findings = judgeWrites({ writes: acknowledged, kept, primaries: [victim, primary] });
  // The restart of a crashed primary ends unverified if its data must be rewound first.
  const real = incidents.filter(({ phase, attempt, subject }) => phase.kind !== 'expired' || (subject === victim && attempt > 0));
  const all = real.filter(isFailover);
  const hasDeparted =
    hasFailedBefore === true && all.length === 2 && all[0]!.id.startsWith(`${victim}-`) && verdictOf(all[1]!) === undefined;
  const promotions = hasDeparted ? all.slice(0, 1) : all;
  const verdicts = real.filter(({ subject }) => subject === victim).flatMap((each) => verdictOf(each) ?? []);
  const recordedAs = [...verdicts, ...promotions.map((each) => verdictOf(each) ?? 'switchover')];
  const expected = fault === 'switchover' ? [fault] : [fault, 'failover'];
  const isReplica = (subject: string): boolean => subject.startsWith(`${COMPONENT}-`) && subject !== victim;
  const bystander = real.find(({ subject, diagnosis }) => diagnosis !== undefined && isReplica(subject));
  const [promotion] = promotions;
  const final = hasDeparted ? all[1] : promotion;
  const mayLose = !isSynchronous && fault !== 'switchover' && promotion?.plan?.expectedLoss !== NO_LOSS;
  const objections = [
    ...objectionsTo(findings, mayLose ? 'lossy' : 'lossless'),
    fault === 'switchover' && primary === victim && `${victim} is still the primary`,
    recordedAs.join() !== expected.join() &&
      `it was recorded as ${recordedAs.join(', ') || 'nothing'}, not as ${expected.join(', ')}`,
    // The id of a failover begins with the instance that is promoted.
    final?.id.startsWith(`${primary}-`) === false &&
      `${primary} takes the writes, but incident ${final.id} names another instance`,
    final !== undefined && final.phase.kind !== 'resolved' && `incident ${final.id} is ${final.phase.kind}`,
    bystander !== undefined && `nothing was done to ${bystander.subject}, but it has incident ${bystander.id}`,
  ].filter((objection) => objection !== false);
  const pauseMs = Math.round(longestPauseMs(acknowledged, acknowledged[0]?.acknowledgedAt ?? 0));
  return {
    fault,
    victim,
    primary,
    recordedAs,
    pauseMs,
    acknowledged: acknowledged.length,
    lost: findings.lost.length,
    objections,
  };
}
