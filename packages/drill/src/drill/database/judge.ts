// Compares three records of a round: the fault, the engine's incidents, and what the clients saw.
import type { Millis } from '@reknit/base';
import { plural } from '@reknit/operations/common';
import { type Incident, isFailover, NO_LOSS, verdictOf } from '@reknit/recovery';
import { COMPONENT } from './declare.js';
import type { Acknowledged } from './writers.js';

export const DATABASE_FAULTS = ['crash', 'hang', 'switchover'] as const;

export type DatabaseFault = (typeof DATABASE_FAULTS)[number];

export interface Witnessed {
  readonly fault: DatabaseFault;
  /** The primary before the fault. */
  readonly victim: string;
  readonly isSynchronous: boolean;
  /** There is at least one from before the fault, and one from after the repair. */
  readonly acknowledged: readonly Acknowledged[];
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

export function judgeRound(witnessed: Witnessed): DatabaseRound {
  const { fault, victim, isSynchronous, acknowledged, kept, incidents } = witnessed;
  const primary = acknowledged.at(-1)?.subject ?? victim;
  const lost = acknowledged.filter(({ id }) => !kept.has(id)).length;
  const real = incidents.filter(({ phase }) => phase.kind !== 'expired');
  const promotions = real.filter(isFailover);
  const verdicts = real.filter(({ subject }) => subject === victim).flatMap((each) => verdictOf(each) ?? []);
  const recordedAs = [...verdicts, ...promotions.map((each) => verdictOf(each) ?? 'switchover')];
  const expected = fault === 'switchover' ? [fault] : [fault, 'failover'];
  const isReplica = (subject: string): boolean => subject.startsWith(`${COMPONENT}-`) && subject !== victim;
  const bystander = real.find(({ subject, diagnosis }) => diagnosis !== undefined && isReplica(subject));
  const rival = rivalOf(witnessed, primary);
  const [promotion] = promotions;
  const mayLose = !isSynchronous && fault !== 'switchover' && promotion?.plan?.expectedLoss !== NO_LOSS;
  const objections = [
    lost > 0 && !mayLose && `it lost ${plural(lost, 'acknowledged write')}, and must lose none`,
    rival !== undefined && `${rival} acknowledged a write beside the primary`,
    fault === 'switchover' && primary === victim && `${victim} is still the primary`,
    recordedAs.join() !== expected.join() &&
      `it was recorded as ${recordedAs.join(', ') || 'nothing'}, not as ${expected.join(', ')}`,
    // The id of a failover begins with the instance that is promoted.
    promotion?.id.startsWith(`${primary}-`) === false &&
      `${primary} takes the writes, but incident ${promotion.id} names another instance`,
    promotion !== undefined && promotion.phase.kind !== 'resolved' && `incident ${promotion.id} is ${promotion.phase.kind}`,
    bystander !== undefined && `nothing was done to ${bystander.subject}, but it has incident ${bystander.id}`,
  ].filter((objection) => objection !== false);
  const pauseMs = acknowledged.reduce((longest, { at }, index) => Math.max(longest, at - (acknowledged[index - 1]?.at ?? at)), 0);
  return {
    fault,
    victim,
    primary,
    recordedAs,
    pauseMs: Math.round(pauseMs),
    acknowledged: acknowledged.length,
    lost,
    objections,
  };
}

/** The answer to a write that the victim got in time may arrive late, so what counts is when a write was sent. */
function rivalOf({ victim, acknowledged }: Witnessed, primary: string): string | undefined {
  const takenOverAt = acknowledged.find(({ subject }) => subject === primary)?.at ?? 0;
  return acknowledged.find(({ subject, sentAt }) => subject !== primary && (subject !== victim || sentAt > takenOverAt))?.subject;
}
