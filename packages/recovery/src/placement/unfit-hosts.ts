// Finds the hosts that would take an instance by their declaration, but would run an old release or hold its start back.
import type { HostEvidence } from '../health/evidence.js';
import { lastHostOf } from './declarations.js';
import type { Place } from './place.js';

interface Candidacy {
  readonly component: string | undefined;
  /** The host that has had the instance. Its last report counts even if it is lost. */
  readonly from: string | undefined;
  readonly to: string;
}

const reportOf = (hosts: readonly HostEvidence[], host: string | undefined): HostEvidence['report'] =>
  hosts.find(({ name }) => name === host)?.report;

/** A release behind a link is not part of the digest, so a host that has missed one still declares the instance alike. */
export function whyOutdated({ component, from, to }: Candidacy, hosts: readonly HostEvidence[]): string | undefined {
  const [source, target] = [from, to].map((host) => reportOf(hosts, host)?.declaration);
  if (target?.problem === undefined) return undefined;
  const [own, other] = [source, target].map((each) => each?.components.find(({ name }) => name === component)?.mark);
  return own === other ? undefined : `host ${to} is behind, because ${target.problem}`;
}

/** A job that has not finished since its host was started holds back every start of its dependants there. */
const awaitsJob = (host: string, jobs: readonly string[], hosts: readonly HostEvidence[]): boolean =>
  reportOf(hosts, host)?.subjects.some(({ component = '', isAwaited }) => isAwaited === true && jobs.includes(component)) ===
  true;

/** @param jobs those that the instance depends on */
export function isUnfit({ subject, where }: Place, to: string, jobs: readonly string[], hosts: readonly HostEvidence[]): boolean {
  const { component } = hosts.flatMap(({ report }) => report?.subjects ?? []).find((each) => each.subject === subject) ?? {};
  return whyOutdated({ component, from: lastHostOf(where), to }, hosts) !== undefined || awaitsJob(to, jobs, hosts);
}
