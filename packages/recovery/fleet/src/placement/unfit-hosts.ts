// Finds the hosts that would take an instance by their declaration, but would run an old release or hold its start back.

import type { HostEvidence } from '@reknit/health';
import { componentOf } from '@reknit/model';
import { lastHostOf } from './declarations.js';
import type { Place } from './place.js';

const reportOf = (hosts: readonly HostEvidence[], host: string): HostEvidence['report'] =>
  hosts.find(({ name }) => name === host)?.report;

/** A release behind a link is not part of the digest, so a host that has missed one still declares the instance alike. */
export function whyOutdated({ subject, where }: Place, to: string, hosts: readonly HostEvidence[]): string | undefined {
  // The last report of its host counts even if that is lost.
  const [source, target] = [lastHostOf(where), to].map((host) => reportOf(hosts, host)?.declaration);
  if (target?.problem === undefined) return undefined;
  const component = componentOf(subject);
  const [own, other] = [source, target].map((each) => each?.components.find(({ name }) => name === component)?.mark);
  return own === other ? undefined : `host ${to} is behind, because ${target.problem}`;
}

/** A job that has not finished since its host was started holds back every start of its dependants there. */
const awaitsJob = (host: string, jobs: readonly string[], hosts: readonly HostEvidence[]): boolean =>
  reportOf(hosts, host)?.subjects.some(({ component = '', isAwaited }) => isAwaited === true && jobs.includes(component)) ===
  true;

/** @param jobs those that the instance depends on */
export const isUnfit = (place: Place, to: string, jobs: readonly string[], hosts: readonly HostEvidence[]): boolean =>
  whyOutdated(place, to, hosts) !== undefined || awaitsJob(to, jobs, hosts);
