// Tells the loss of a host as one event. It compares the host's last report with what the others report now, so every agent tells
// the same, without a quorum.
import { labelOf } from '../../databases/replication/step.js';
import { conditionId, type HealthCondition, type HostLoss, STORE_ID } from './condition.js';
import { type HealthEvidence, type HostReport, isReporting } from './evidence.js';
import type { KnownSubject } from './subjects.js';

type Outcome = readonly [part: 'done' | 'underWay' | 'left' | 'waits', text: string];

interface Present {
  readonly conditions: readonly HealthCondition[];
  readonly subjects: readonly KnownSubject[];
  readonly evidence: HealthEvidence;
}

export function withHostLosses(present: Present): readonly HealthCondition[] {
  return present.conditions.map((condition) => {
    if (condition.kind !== 'host' || condition.state !== 'down' || condition.expected) return condition;
    const host = present.evidence.hosts.find(({ name }) => name === condition.name);
    if (host?.report === undefined || host.isLocal === true) return condition;
    return { ...condition, loss: lossOf(host.name, host.report, present) };
  });
}

function lossOf(host: string, last: HostReport, present: Present): HostLoss {
  const ran = last.subjects.filter(
    ({ activity, isUnplaced }) => !isUnplaced && !['elsewhere', 'stopped', 'finished'].includes(activity),
  );
  const affected = present.subjects.filter(({ subject }) => ran.some((each) => each.subject === subject));
  const primaries = (last.replicas ?? []).filter(({ term }) => term?.serves === true);
  const outcomes = [
    ...primaries.map(({ component, subject }) => failoverOf(component, subject, present)),
    ...affected.map((each) => outcomeOf(each, present)),
  ];
  const texts = (wanted: Outcome[0]): string[] => outcomes.flatMap(([part, text]) => (part === wanted ? [text] : []));
  const waiting = texts('waits').length === 0 ? '' : ` for ${texts('waits').join(', ')}`;
  return {
    affected: affected.map(nameOf),
    done: texts('done'),
    underWay: texts('underWay'),
    left: [...texts('left'), `bring host ${host} back${waiting}, or see  reknit host replace --help`],
  };
}

const nameOf = ({ subject, component }: KnownSubject): string => (component === undefined ? `member ${subject}` : subject);

const hasStore = ({ conditions }: Present): boolean => !conditions.some(({ id, outage }) => id === STORE_ID && outage);

function outcomeOf(known: KnownSubject, present: Present): Outcome {
  const { activity, host, move, reason, isExpected } = known;
  const name = nameOf(known);
  if (activity === 'unknown') {
    if (move === 'held') return ['left', `${name} is not moved: ${reason}`];
    return move === 'due' && !isExpected && hasStore(present)
      ? ['underWay', `${name} is moving to another host`]
      : ['waits', name];
  }
  if (activity !== 'starting' && activity !== 'failing') return ['done', `${name} has moved to ${host}`];
  return hasStore(present) ? ['underWay', `${name} has moved to ${host}, but does not serve yet`] : ['waits', name];
}

function failoverOf(component: string, from: string, present: Present): Outcome {
  const { roles = [] } = present.conditions.find(({ id }) => id === conditionId('component', component)) ?? {};
  const primary = roles.find(({ role }) => role === 'primary');
  if (primary !== undefined) return ['done', `${component} has failed over from ${from} to ${labelOf(primary)}`];
  const others = present.evidence.hosts
    .filter(isReporting)
    .flatMap(({ report }) => report.replicas ?? [])
    .filter((each) => each.component === component);
  const isHeld = others.some(
    ({ restraint, whyNotPromoted }) => restraint !== undefined || /approval|rejected/.test(whyNotPromoted ?? ''),
  );
  return hasStore(present) && !isHeld && roles.some(({ role }) => role === 'replica')
    ? ['underWay', `${component} is electing a new primary`]
    : ['left', `${component} has no primary: see  reknit why ${component}`];
}
