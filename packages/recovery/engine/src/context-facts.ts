// Gathers the facts beyond a subject's own process: the agent's other subjects, the members' reports on each other, and
// earlier repairs. Unknown facts are left out.

import { sampleNeighbours } from '@reknit/diagnosis';
import type { ContextFacts, Neighbour, PastIncident, PeerVitals, QuorumView } from '@reknit/model';
import { alarmedAt, closedAt, type Incident, isClosed, isFinal } from '@reknit/model';
import { illDependencies, isOnlyAccused } from './dependencies.js';
import type { HostContext } from './host-context.js';

/**
 * Returns the facts that can show a fault in a subject that answers and whose detectors are quiet. It is called in every
 * round.
 */
export function clusterFactsOf(
  host: HostContext,
  subject: string,
): Pick<ContextFacts, 'quorum' | 'claims' | 'lag' | 'locks' | 'complaint'> {
  const { quorum, claims = [], lag, locks = [] } = host.driver.surroundings(subject);
  const complaint = host.complaints?.against(subject);
  return {
    quorum: quorumOf(host, subject, quorum ?? ownViewOfQuorum(host, subject)),
    claims,
    lag,
    locks,
    ...(complaint && { complaint }),
  };
}

/** A plain program seldom has any of these facts, so no rule needs to be tried on them. */
export const isBlank = ({ quorum, claims, lag, locks, complaint }: ReturnType<typeof clusterFactsOf>): boolean =>
  quorum === undefined && lag === undefined && complaint === undefined && claims.length + locks.length === 0;

export function contextFactsOf(host: HostContext, subject: string, servesSince: number | undefined): Partial<ContextFacts> {
  const kin = host.kin();
  const onset = onsetOf(host, subject);
  return {
    servesSince,
    onset,
    reach: host.peerViews.reach(groupOf(host, subject)),
    peers: peersOf(host, subject),
    neighbours: sampleNeighbours(neighboursOf(host, subject), onset ?? host.stamp()),
    recentIncidents: recentOf(host, subject),
    fleet: {
      total: kin.length,
      unwell: kin.filter(({ isWell, subject: name }) => name === subject || (!isWell && !host.complaints?.against(name))).length,
    },
    ...host.driver.surroundings(subject),
    ...clusterFactsOf(host, subject),
    signals: host.signals(subject),
    ...(host.policy(subject).isOwned && { isOwned: true }),
  };
}

/** Returns the subjects of its own store or component, itself included. Reports on peers say nothing about other groups. */
export function groupOf(host: HostContext, subject: string): readonly string[] {
  const { group } = host.policy(subject);
  return host.driver.subjects.filter((name) => host.policy(name).group === group);
}

function peersOf(host: HostContext, subject: string): readonly PeerVitals[] {
  const others = groupOf(host, subject).filter((name) => name !== subject);
  return host.peerViews.peers(others).map((peer) => {
    const disk = host.driver.signals(peer.name).find(({ kind }) => kind === 'disk-latency');
    return disk?.kind === 'disk-latency' ? { ...peer, syncP99Ms: disk.p99Ms } : peer;
  });
}

/** A member that is down on purpose will be back, so it does not count as lost. */
function quorumOf(host: HostContext, subject: string, seen: QuorumView | undefined): QuorumView | undefined {
  if (seen === undefined || seen.reachable * 2 > seen.voters) return seen;
  const planned = groupOf(host, subject).filter((name) => name !== subject && host.isPlannedDown(name)).length;
  return (seen.reachable + planned) * 2 > seen.voters ? undefined : seen;
}

/**
 * If no member reports whom it reaches, the quorum is judged by whom this agent hears, but only if all voters are its
 * own. The time counts from when the subject itself has been heard without a break, because an agent that stood still has
 * observed nothing meanwhile.
 */
function ownViewOfQuorum(host: HostContext, subject: string): QuorumView | undefined {
  if (!host.role(subject).servesStore || host.otherMembers.length > 0) return undefined;
  const seen = host.peerViews.quorum(groupOf(host, subject));
  return { ...seen, forMs: Math.min(seen.forMs, host.peerViews.heardFor(subject)) };
}

function neighboursOf(host: HostContext, subject: string): readonly Neighbour[] {
  const { group } = host.policy(subject);
  const ill = illDependencies(host, subject);
  // An ill dependency remains the cause after a human was paged for it, and when an operator's restart made it ill.
  const counts = (incident: Incident): boolean =>
    ill.includes(incident.subject) ||
    ill.includes(host.policy(incident.subject).group) ||
    (!isClosed(incident) && incident.request === undefined);
  // An incident of the backup or of a condition causes no fault, and no driver knows its subject.
  const isOther = (incident: Incident): boolean => incident.subject !== subject && host.supervisors.has(incident.subject);
  const open = host
    .incidents()
    .filter((incident) => isOther(incident) && !isFinal(incident) && !isOnlyAccused(host, incident) && counts(incident));
  const needed = neededBy(host, subject, open);
  return open.map(({ id, subject: other, diagnosis, moments, phase }) => {
    const theirs = host.policy(other).group;
    // A failed order or a refused start is paged without a diagnosis, so a dependant must not wait for one.
    const verdict = diagnosis?.verdict ?? (phase.kind === 'escalated' ? 'unhealthy' : undefined);
    return {
      subject: other,
      incident: id,
      since: alarmedAt(moments),
      sameHost: true,
      sameGroup: theirs === group,
      dependsOn: needed.has(other) || needed.has(theirs),
      ...(verdict === undefined || verdict === 'not-enough-evidence' ? {} : { verdict }),
    };
  });
}

/** Returns the names that the subject depends on, directly or through others that fail. */
function neededBy(host: HostContext, subject: string, open: readonly Incident[]): ReadonlySet<string> {
  const needed = new Set(host.policy(subject).dependsOn);
  for (const name of needed) {
    const failing = open.find(({ subject: other }) => other === name || host.policy(other).group === name);
    if (failing !== undefined) for (const further of host.policy(failing.subject).dependsOn) needed.add(further);
  }
  return needed;
}

function onsetOf(host: HostContext, subject: string): number | undefined {
  const open = host.incidents().find((incident) => incident.subject === subject && !isClosed(incident));
  return open && alarmedAt(open.moments);
}

const recentOf = (host: HostContext, subject: string): readonly PastIncident[] =>
  host.incidents().flatMap((incident) => {
    const { subject: of, phase, diagnosis } = incident;
    const fault = diagnosis?.verdict;
    const isPast = of === subject && phase.kind === 'resolved' && fault !== undefined && fault !== 'not-enough-evidence';
    return isPast ? [{ fault, closedAt: closedAt(host.journal.memory, incident) }] : [];
  });
