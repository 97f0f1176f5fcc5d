// Decides from the reports whether an instance can serve reads as a replica, and how far its readers are behind.

import type { HeardReport, RoleReport } from '@reknit/failover';
import { lagBehind } from '@reknit/failover';
import type { Observation } from '@reknit/model';
import { FRESH_MS } from '@reknit/model';

export interface ReadableReplica {
  readonly address: string;
  readonly port: number;
  /** It includes what is received but not applied. It is unknown without fresh news of a serving primary of the same history. */
  readonly lagBytes: number | undefined;
  readonly isStreaming: boolean;
}

const freshObservation = ({ report, ageMs }: HeardReport): Observation | undefined =>
  ageMs + report.observedAgoMs <= FRESH_MS ? report.observation : undefined;

/** A replica stays readable while there is no primary, so that a failover does not interrupt reads. */
export function readableReplica(own: RoleReport, others: readonly HeardReport[]): ReadableReplica | undefined {
  const seen = freshObservation({ report: own, ageMs: 0 });
  if (seen?.role !== 'replica' || seen.data !== 'present' || seen.position === undefined || (own.term ?? own.kept) !== undefined)
    return undefined;
  return { address: own.address, port: own.port, lagBytes: lagOf(own, seen, others), isStreaming: seen.isStreaming === true };
}

function lagOf(own: RoleReport, seen: Observation, others: readonly HeardReport[]): number | undefined {
  const heard = others.find(
    ({ report }) => report.term?.serves === true && report.epoch >= own.epoch && report.name === seen.upstream,
  );
  const { position, forkedFrom, dataset, replicas } = (heard && freshObservation(heard)) ?? {};
  if (position === undefined || dataset !== seen.dataset) return undefined;
  const missing = lagBehind({ position, forkedFrom }, seen.position);
  if (missing === undefined) return undefined;
  // If the primary was observed later than the replica, the writes in between are no lag as far as they are confirmed.
  const confirmed = (seen.isStreaming === true ? replicas : [])?.find(({ name }) => name === own.name)?.offset ?? 0;
  return Math.min(missing, Math.max(0, position.offset - confirmed)) + (seen.unappliedBytes ?? 0);
}
