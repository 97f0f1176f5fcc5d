// Compares the engine's records of one round with the fault that was injected. It is pure, so that tests can show that a wrong
// diagnosis, a lost write or an action on a healthy node fails a round.
import type { Action, Incident, Times } from '@reknit/model';
import { type Diagnosed, judgeHandling } from '@reknit/simulator';
import { describeViolations, type LoadVerdict } from '../load/checked-load.js';
import type { DrillFault } from './faults/drill-fault.js';

export interface RoundObservations {
  readonly fault: DrillFault;
  readonly victim: string;
  /** The wall-clock time of the injection. */
  readonly struckAt: number;
  /** The incidents that the engine has opened since, of any subject, in the order in which they were reported. */
  readonly incidents: readonly Incident[];
  /** Milliseconds from the fault to the first write that was begun after it and acknowledged. */
  readonly firstAcceptedWriteMs: number | undefined;
  readonly load: LoadVerdict;
  /** Other errors during the round. */
  readonly errors: readonly string[];
}

export interface Finding {
  readonly diagnosedAs: Diagnosed;
  readonly rightlyNamed: boolean;
  readonly incident: string | null;
  /** The incident's phase, or 'none' if there is no incident. */
  readonly end: Incident['phase']['kind'] | 'none';
  /** Each time is in milliseconds from the injection, which the engine does not know. A phase that was not reached is absent. */
  readonly times: Times;
  /** The actions taken, in order. */
  readonly actions: readonly Action[];
  readonly firstAcceptedWriteMs: number | null;
  readonly acknowledged: number;
  /** The number of writes that were definitely refused. */
  readonly refused: number;
  /** Writes whose outcome their client never learnt. */
  readonly unknown: number;
  readonly lost: number;
  readonly stale: number;
  /** Steps taken on a subject that nothing had happened to. */
  readonly falseActions: number;
  readonly objections: readonly string[];
}

export function findingOf(witnessed: RoundObservations): Finding {
  const { fault, victim, struckAt, load, firstAcceptedWriteMs, errors } = witnessed;
  const { diagnosedAs, rightlyNamed, incidents, decisive, falseActions, objections } = judgeHandling(
    fault,
    victim,
    witnessed.incidents,
  );
  return {
    diagnosedAs,
    rightlyNamed,
    incident: decisive?.id ?? null,
    end: decisive?.phase.kind ?? 'none',
    times: timesFrom(struckAt, incidents),
    actions: incidents.flatMap(({ runs }) => runs.map(({ action }) => action)),
    firstAcceptedWriteMs: firstAcceptedWriteMs === undefined ? null : tenths(firstAcceptedWriteMs),
    acknowledged: load.writes.acknowledged,
    refused: load.writes.failed,
    unknown: load.writes.unknown,
    lost: load.writes.lost,
    stale: load.writes.stale,
    falseActions,
    objections: [...objections, ...describeViolations(load), ...errors],
  };
}

/** A recurring fault has several incidents. The first gives the time of detection, and the last the time of recovery. */
function timesFrom(struckAt: number, incidents: readonly Incident[]): Times {
  const first = incidents[0]?.moments;
  const last = incidents.at(-1)?.moments;
  const since = (moment: number | undefined): number | undefined =>
    moment === undefined ? undefined : tenths(Math.max(0, moment - struckAt));
  return present({
    mttd: since(first?.detected),
    mtta: since(first?.firstAction),
    mttm: since(last?.servedAgain),
    mttr: since(last?.redundancyRestored),
  });
}

const tenths = (ms: number): number => Math.round(ms * 10) / 10;

const present = (times: { readonly [Key in keyof Times]-?: number | undefined }): Times =>
  Object.fromEntries(Object.entries(times).filter(([, value]) => value !== undefined));
