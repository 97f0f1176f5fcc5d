// Tells the loss of a host as one event. It compares the host's last report with what the others report now, so every agent tells
// the same, without a quorum.
import { codeAndValues, means, say, textOf, type Wording } from '@reknit/base/codes';
import { labelOf } from '@reknit/failover';
import { conditionId, type HealthCondition, type HostLoss, STORE_ID } from './condition.js';
import { type HealthEvidence, type HostReport, isReporting } from './evidence.js';
import { whyNotPromotedIn } from './roles.js';
import { stateIn } from './subject-state.js';
import type { KnownSubject } from './subjects.js';

type Outcome = readonly [part: 'done' | 'underWay' | 'left' | 'waits', text: Wording];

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
  const ran = last.subjects.filter((each) => !each.isUnplaced && !['elsewhere', 'stopped', 'finished'].includes(stateIn(each)));
  const affected = present.subjects.filter(({ subject }) => ran.some((each) => each.subject === subject));
  const primaries = (last.replicas ?? []).filter(({ term }) => term?.serves === true);
  const outcomes = [
    ...primaries.map(({ component, subject }) => failoverOf(component, subject, present)),
    ...affected.map((each) => outcomeOf(each, present)),
  ];
  const texts = (wanted: Outcome[0]): Wording[] => outcomes.flatMap(([part, text]) => (part === wanted ? [text] : []));
  const [names, done, underWay, waiting] = [affected.map(nameOf), texts('done'), texts('underWay'), texts('waits')];
  const left = [
    ...texts('left'),
    waiting.length === 0 ? say('loss.bring-back', { host }) : say('loss.bring-back-for', { host, subjects: waiting }),
  ];
  return {
    affected: names.map(textOf),
    done: done.map(textOf),
    underWay: underWay.map(textOf),
    left: left.map(textOf),
    coded: {
      affected: names.map(codeAndValues),
      done: done.map(codeAndValues),
      underWay: underWay.map(codeAndValues),
      left: left.map(codeAndValues),
    },
  };
}

const nameOf = ({ subject, component }: KnownSubject): Wording =>
  component === undefined ? say('loss.member', { name: subject }) : subject;

const hasStore = ({ conditions }: Present): boolean => !conditions.some(({ id, outage }) => id === STORE_ID && outage);

function outcomeOf(known: KnownSubject, present: Present): Outcome {
  const { state, host, move, reason, isExpected } = known;
  const name = nameOf(known);
  if (state === 'unknown') {
    if (move === 'held') return ['left', say('loss.not-moved', { name, reason })];
    return move === 'due' && !isExpected && hasStore(present) ? ['underWay', say('loss.moving', { name })] : ['waits', name];
  }
  if (state !== 'starting' && state !== 'down') return ['done', say('loss.moved', { name, host })];
  return hasStore(present) ? ['underWay', say('loss.starting', { name, host })] : ['waits', name];
}

function failoverOf(component: string, from: string, present: Present): Outcome {
  const { roles = [] } = present.conditions.find(({ id }) => id === conditionId('component', component)) ?? {};
  const primary = roles.find(({ role }) => role === 'primary');
  if (primary !== undefined) return ['done', say('loss.failed-over', { component, from, to: labelOf(primary) })];
  const others = present.evidence.hosts
    .filter(isReporting)
    .flatMap(({ report }) => report.replicas ?? [])
    .filter((each) => each.component === component);
  const isHeld = others.some(
    (report) =>
      report.restraint !== undefined || means(whyNotPromotedIn(report), 'promotion.needs-approval', 'promotion.rejected'),
  );
  return hasStore(present) && !isHeld && roles.some(({ role }) => role === 'replica')
    ? ['underWay', say('loss.electing', { component })]
    : ['left', say('loss.no-primary', { component })];
}
