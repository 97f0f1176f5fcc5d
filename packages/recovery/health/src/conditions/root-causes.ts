// Adds what the examinations have found to the conditions of the components. A dependency that passes its own probes, but is the
// confirmed cause of a caller's failure, is degraded and explains that failure, so that all its callers share one page.
import { codeAndValues, joined, say } from '@reknit/base/codes';
import { accountOf } from '../account.js';
import { withPresentErrors } from './ceased-errors.js';
import { withBlamedChanges } from './changes.js';
import { conditionId, type HealthCondition, reasonIn } from './condition.js';
import { withJointOutages } from './joint-outages.js';
import type { KnownSubject } from './subjects.js';

const ABOUT_ABSENCE: ReadonlySet<unknown> = new Set([
  'cause.dependency-down',
  'cause.dependency-down.unreachable',
  'cause.chain.absent',
]);

export function withRootCauses(
  components: readonly HealthCondition[],
  subjects: readonly KnownSubject[],
): readonly HealthCondition[] {
  const callers = subjects.filter((each) => components.some(({ name }) => name === blamedBy(each)));
  const found = components.map((condition) => {
    const instances = subjects.filter(({ component }) => component === condition.name);
    const own = withFindings(condition, instances);
    if (own.state === 'ok')
      return withBlame(
        own,
        callers.filter((each) => blamedBy(each) === own.name && isCertain(each) && !awaitsNextClient(each)),
      );
    const failing = instances.filter(isFailing);
    // An instance that has not been examined yet is taken to fail like the others.
    const isExplained = failing.every((each) => each.rootCause === undefined || callers.includes(each));
    const [blamed] = isExplained ? failing.flatMap((each) => blamedBy(each) ?? []) : [];
    if (blamed !== undefined) return { causedBy: conditionId('component', blamed), ...own };
    const { causedBy, ...alone } = own;
    const cause = subjects.filter(({ component = '' }) => conditionId('component', component) === causedBy);
    return cause.length > 0 && failing.some((each) => failsApart(each, cause)) ? alone : own;
  });
  return withJointOutages(found)
    .map((each) => withPresentErrors(each, found))
    .map((each) => withBlamedChanges(each, found))
    .map((each) => (each.rootCause === undefined ? each : { ...each, ...accountOf(each, found) }));
}

/** A chain that is only likely joins the pages, but marks no healthy dependency as degraded. */
const isCertain = ({ rootCause }: KnownSubject): boolean =>
  rootCause?.confidence === 'confirmed' || (rootCause?.chain?.length === 2 && rootCause.chain[0]?.confidence === 'confirmed');

/** It could not reach a dependency that is back, and only its next clients will show that it is well too. */
const awaitsNextClient = ({ clients, rootCause }: KnownSubject): boolean =>
  clients !== undefined &&
  clients !== 'serves' &&
  [rootCause?.code, ...(rootCause?.chain ?? []).map(({ code }) => code)].some((code) => ABOUT_ABSENCE.has(code));

/** It would still fail if its dependency came back, so it needs a page of its own. A job may be what creates a missing file. */
const failsApart = ({ rootCause: own }: KnownSubject, dependency: readonly KnownSubject[]): boolean =>
  own?.confidence === 'confirmed' &&
  (own.location === 'host' || own.location === 'deployment') &&
  dependency.every(({ rootCause, isJob }) => !isJob && rootCause?.name !== own.name);

const isFailing = ({ state, clients }: KnownSubject): boolean => state === 'down' || clients === 'fails-some';

function blamedBy(subject: KnownSubject): string | undefined {
  const { rootCause, component, isExpected } = subject;
  if (!isFailing(subject) || isExpected || rootCause === undefined) return undefined;
  if (rootCause.confidence !== 'confirmed' && rootCause.chain === undefined) return undefined;
  const { location, blamed } = rootCause;
  return location === 'dependency' && blamed?.kind === 'component' && blamed.name !== component ? blamed.name : undefined;
}

function withFindings(condition: HealthCondition, instances: readonly KnownSubject[]): HealthCondition {
  const causes = instances.flatMap((each) => each.rootCause ?? []);
  const rootCause = causes.find(({ confidence }) => confidence === 'confirmed') ?? causes[0];
  const observed = instances.filter(({ facts = [] }) => facts.length > 0);
  const facts = (observed.find((each) => each.rootCause === rootCause) ?? observed[0])?.facts;
  const calls = [...new Set(instances.flatMap((each) => each.calls ?? []))];
  const notices = instances.flatMap((each) => each.notices ?? []);
  return {
    ...condition,
    ...(rootCause && { rootCause }),
    ...(facts && { facts }),
    ...(calls.length > 0 && { calls }),
    ...(notices.length > 0 && { notices }),
    ...(instances.some(({ keepsCrashing }) => keepsCrashing) && { keepsCrashing: true }),
  };
}

function withBlame(condition: HealthCondition, callers: readonly KnownSubject[]): HealthCondition {
  if (callers.length === 0) return condition;
  const names = [...new Set(callers.map(({ component }) => component))].join(', ');
  const reason = joined([say('component.fails-callers', { callers: names }), reasonIn(condition)]);
  return {
    ...condition,
    state: 'degraded',
    reason: reason.text,
    ...codeAndValues(reason),
    next: `reknit why ${callers[0]?.component}`,
  };
}
