// A recorded run of the recovery engine as plain data, and the figures that follow from it.
import type { Said } from '@reknit/base/codes';
import type { Diagnosis, Hypothesis, Incident, ProbeOutcome } from '@reknit/model';

/** Each calls the next one. Faults number them from 1. */
export const SERVICES: readonly string[] = ['web', 'api', 'db'];
/** These times are shorter than Reknit's defaults, so that a whole incident fits on the time line. */
export const PROBING = { everyMs: 500, timeoutMs: 500, failures: 3 } as const;
export const START_MS = 1500;
/** The init system starts a killed agent again after this time. */
export const AGENT_RESTART_MS = 2000;

export const serviceOf = (member: number): string => SERVICES[member - 1]!;

/** What is true of a service, whether the agent knows it or not. A `waiting` one is well, but what it calls is not. */
export type ServiceState = 'serving' | 'waiting' | 'failing' | 'frozen' | 'starting' | 'crashed';

export interface ServiceView {
  readonly name: string;
  readonly state: ServiceState;
  readonly pid: number | undefined;
  /** The last answer to its probe. Failures are counted up to the threshold. */
  readonly probe: { readonly outcome: ProbeOutcome; readonly failures: number } | undefined;
  /** Its newest incident. */
  readonly incident: Incident | undefined;
  /** Why the engine does not take its next step. */
  readonly heldBy: readonly Said[];
}

export interface RecoveryFrame {
  readonly at: number;
  /** The wall-clock time at 0, for the times in incidents. */
  readonly origin: number;
  /** It is undefined while the agent is dead. */
  readonly agentPid: number | undefined;
  readonly mode: 'active' | 'passive';
  readonly services: readonly ServiceView[];
}

export const isServed = ({ services }: RecoveryFrame): boolean => services[0]!.state === 'serving';

/** Returns the verdict, and the strongest other class that something speaks for. */
export const leadingHypotheses = ({ verdict, hypotheses }: Diagnosis): readonly Hypothesis[] =>
  hypotheses
    .filter((each) => each.for.length > 0)
    .toSorted((left, right) => Number(right.fault === verdict) - Number(left.fault === verdict))
    .slice(0, 2);

/** A time in which clients got no good answer. */
export interface Outage {
  readonly from: number;
  detectedAt?: number;
  to?: number;
}

/** A failure that is already known counts from the start of the outage, and one that is only being verified does not count. */
const isKnownToFail = ({ incident }: ServiceView): boolean =>
  incident !== undefined && !['suspected', 'verifying', 'resolved', 'expired'].includes(incident.phase.kind);

export function outagesUntil(frames: readonly RecoveryFrame[], now: number): readonly Outage[] {
  const outages: Outage[] = [];
  let open: Outage | undefined;
  for (const frame of frames.filter(({ at }) => at <= now)) {
    if (isServed(frame)) {
      if (open !== undefined) open.to = frame.at;
      open = undefined;
      continue;
    }
    if (open === undefined) {
      open = { from: frame.at };
      outages.push(open);
    }
    if (frame.services.some(isKnownToFail)) open.detectedAt ??= frame.at;
  }
  return outages;
}

export type Figures = Readonly<Record<'mttd' | 'mttr' | 'mttf', number | undefined>> & { readonly availability: number };

/** An outage that still lasts counts with its length so far, so the availability is always MTTF / (MTTF + MTTR). */
export function figuresOf(outages: readonly Outage[], now: number): Figures {
  const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);
  const mean = (total: number, count: number): number | undefined => (count === 0 ? undefined : total / count);
  const downMs = sum(outages.map(({ from, to = now }) => to - from));
  const detections = outages.flatMap(({ from, detectedAt }) => (detectedAt === undefined ? [] : [detectedAt - from]));
  return {
    mttd: mean(sum(detections), detections.length),
    mttr: mean(downMs, outages.length),
    mttf: mean(now - downMs, outages.length),
    availability: now === 0 ? 1 : 1 - downMs / now,
  };
}
