// The condition of each component, over its instances on all hosts.
import { joined, type Message, means, type Said, say, type Wording } from '@reknit/base/codes';
import { conditionOf, type HealthCondition, type Judgement, STORE_ID } from './condition.js';
import { type HealthEvidence, type HostEvidence, isInMaintenance, isReporting } from './evidence.js';
import { withRoles } from './roles.js';
import { serves, stateByClients } from './subject-state.js';
import type { KnownSubject } from './subjects.js';

/** A reason names this many instances, so that it fits into a page. */
const NAMED_MAX = 3;

/** @param known the conditions of hosts, the store and the members */
export function componentConditions(
  subjects: readonly KnownSubject[],
  known: readonly HealthCondition[],
  evidence: HealthEvidence,
): readonly HealthCondition[] {
  const names = [...new Set(subjects.flatMap(({ component }) => component ?? []))];
  const hosts = known.filter(({ kind }) => kind === 'host');
  const done = new Map<string, HealthCondition | undefined>();
  const lookUp = (name: string): HealthCondition | undefined => {
    if (!names.includes(name)) return name === STORE_ID ? known.find(({ id }) => id === STORE_ID) : undefined;
    if (done.has(name)) return done.get(name);
    // The files of two hosts could form a circle of dependencies, which ends at this entry.
    done.set(name, undefined);
    const instances = subjects
      .filter(({ component }) => component === name)
      .map((each) => withCause(each, causeOf(each), subjects, evidence));
    const judgement = withRoles(judgeComponent(instances, hosts), name, evidence);
    done.set(name, conditionOf('component', name, withLostStore(judgement, instances, known)));
    return done.get(name);
  };
  // A dependency explains a failure if it serves nobody, or if it is a job that has not finished.
  const causeOf = (instance: KnownSubject): HealthCondition | undefined =>
    instance.needs
      .flatMap((name) => lookUp(name) ?? [])
      .find(({ name, outage }) => outage || subjects.some((each) => each.component === name && isAwaitedJob(each, instance)));
  return names.flatMap((name) => lookUp(name) ?? []);
}

/** No primary is elected without the store, which explains the outage of a database whose instances have no fault of their own. */
function withLostStore(judgement: Judgement, instances: readonly KnownSubject[], known: readonly HealthCondition[]): Judgement {
  const { roles, outage, expected, refusesWrites } = judgement;
  if (roles === undefined || !outage || expected || refusesWrites) return judgement;
  const isStoreLost = known.some((each) => each.id === STORE_ID && each.outage && !each.expected);
  return isStoreLost && instances.every((each) => isWell(each) || each.isExpected)
    ? { ...judgement, causedBy: STORE_ID }
    : judgement;
}

const isWell = ({ state }: KnownSubject): boolean => state === 'running' || state === 'finished';

/** Nothing waits for a job that was stopped, or lost in a maintenance, on another host. */
const isAwaitedJob = (job: KnownSubject, { host }: KnownSubject): boolean =>
  job.isJob === true && !isWell(job) && (job.host === host || job.state === 'starting' || !job.isExpected);

const hasStopped = (host: HostEvidence): boolean =>
  !isReporting(host) && host.report?.isStopping === true && !isInMaintenance(host.report, host);

function withCause(
  instance: KnownSubject,
  cause: HealthCondition | undefined,
  all: readonly KnownSubject[],
  { hosts }: HealthEvidence,
): KnownSubject {
  if (isWell(instance) || instance.isExpected || cause === undefined) return instance;
  // A lost host is news even while the store is expected to be away.
  if (cause.expected === true && instance.causedBy !== undefined) return instance;
  // Whoever stops hosts until the quorum is gone has not asked for an outage on the others.
  const isSideEffect = cause.id === STORE_ID && hosts.some(hasStopped);
  // Whoever orders a start has not asked for a long outage of the programs that were serving.
  const isOverlong =
    instance.isLasting === true &&
    all.some(({ component, state, isLasting }) => component === cause.name && state === 'starting' && isLasting);
  const isExpected = cause.expected === true && !isSideEffect && !isOverlong && !isStoppedAtOwner(cause, hosts);
  return { ...instance, causedBy: cause.id, isExpected };
}

/** systemd and Docker do not warn that others need what they stop. Only a maintenance says that somebody knows. */
const isStoppedAtOwner = ({ name, isStopped }: HealthCondition, hosts: readonly HostEvidence[]): boolean =>
  isStopped === true &&
  hosts.some((host) =>
    host.report?.subjects.some((each) => each.component === name && each.isOwned && !isInMaintenance(each, host)),
  );

function judgeComponent(instances: readonly KnownSubject[], hosts: readonly HealthCondition[]): Judgement {
  const times = instances.flatMap(({ evidenceAt }) => evidenceAt ?? []);
  const evidenceAt = times.length === 0 ? undefined : Math.min(...times);
  const serving = instances.filter((each) => serves(each.state)).length;
  const unwell = instances.filter((each) => !isWell(each));
  const count = say(instances.length === 1 ? 'component.count-of-one' : 'component.count', { serving, all: instances.length });
  if (unwell.length === 0) return { state: 'ok', reason: describeWell(instances, count, hosts.length > 1), evidenceAt };
  const unexpected = unwell.filter(({ isExpected }) => !isExpected);
  const leading = [...unexpected, ...unwell.filter(({ isExpected }) => isExpected)];
  const first = leading.find(({ next }) => next !== undefined);
  const isJob = instances.some((each) => each.isJob === true);
  const isBackground = instances.every((each) => each.isBackground === true);
  // An instance that the store has not given to this host may run on one that has never reported.
  const mayRunElsewhere = ({ needs }: KnownSubject): boolean =>
    needs.includes(STORE_ID) && hosts.some(({ state }) => state === 'unknown');
  // A fence is first-hand knowledge that the service is down on this side of the fleet, as the store is.
  const isUnknown =
    !unwell.some(({ isFenced }) => isFenced) && unwell.some((each) => each.state === 'unknown' || mayRunElsewhere(each));
  const causes = (unexpected.length > 0 ? unexpected : unwell).map(({ causedBy }) => causedBy);
  const state =
    serving > 0 || (isJob && unwell.every((each) => each.state === 'starting')) ? 'degraded' : isUnknown ? 'unknown' : 'down';
  // A job may have finished before it was stopped.
  const ofJob = unwell.every((each) => each.state === 'stopped') ? [] : [say('component.unfinished')];
  const reason = describeUnwell(isJob ? ofJob : [count], leading, {
    isAlone: instances.length === 1,
    hasFleet: hosts.length > 1,
  });
  return {
    state,
    reason: say(`component.${state}`, { reason }),
    evidenceAt,
    since: onsetOf(unwell, serving === 0),
    next: commandForAll(instances) ?? first?.next,
    nextOn: first?.nextOn,
    outage: serving === 0 && !isJob && !isBackground,
    isBackground,
    failsClients: unexpected.some(({ clients }) => stateByClients(clients) !== undefined),
    expected: unexpected.length === 0,
    isStopped: unexpected.length === 0 && instances.every((each) => each.state === 'stopped'),
    // An instance that fails by itself is a cause of its own.
    causedBy: causes.includes(undefined) ? undefined : causes[0],
  };
}

function describeWell(instances: readonly KnownSubject[], count: Message, hasFleet: boolean): Said {
  const logging = instances.filter(({ reason }) => means(reason, 'instance.logs-errors'));
  if (logging.length > 0)
    return say('component.logs-errors', { reason: joined([count, ...describeInstances(logging, hasFleet)]) });
  const unprobed = instances.filter(({ isUnprobed, state }) => isUnprobed && serves(state));
  if (unprobed.length > 0)
    return say(unprobed.every(({ clients }) => clients === 'serves') ? 'component.serving' : 'component.unprobed');
  if (instances.some(({ state }) => serves(state))) return say('component.ok', { reason: count });
  const { isOwned, reason } = instances[0]!;
  return isOwned && typeof reason !== 'string' ? reason : say('component.finished');
}

/** A component is degraded from its first failure on, and is down only from its last. */
function onsetOf(unwell: readonly KnownSubject[], isDown: boolean): number | undefined {
  const onsets = unwell.flatMap(({ since }) => since ?? []);
  if (onsets.length < unwell.length) return undefined;
  return isDown ? Math.max(...onsets) : Math.min(...onsets);
}

/** On one machine, a unit or a container has no instances to count or to tell apart. */
function describeUnwell(
  count: readonly Message[],
  unwell: readonly KnownSubject[],
  { isAlone, hasFleet }: Readonly<Record<'isAlone' | 'hasFleet', boolean>>,
): Wording {
  if (isAlone && !hasFleet && unwell[0]!.isOwned === true) return unwell[0]!.reason;
  return joined([...count, ...describeInstances(unwell, hasFleet)]);
}

/** One command undoes `reknit stop` of a component. Across hosts it would need `fleet.remoteCommands`. */
function commandForAll(instances: readonly KnownSubject[]): string | undefined {
  const { component, host } = instances[0]!;
  const isStopped = instances.every((each) => each.host === host && each.next === `reknit start ${each.subject}`);
  return isStopped ? `reknit start ${component}` : undefined;
}

function describeInstances(instances: readonly KnownSubject[], hasFleet: boolean): readonly Message[] {
  const described = instances.slice(0, NAMED_MAX).map(({ subject, host, state, reason }) => {
    const name = hasFleet && host !== undefined ? say('instance.on-host', { subject, host }) : subject;
    return say(state === 'down' ? 'instance.down' : 'instance.named', { name, reason });
  });
  return [
    ...described,
    ...(instances.length > NAMED_MAX ? [say('component.more', { count: instances.length - NAMED_MAX })] : []),
  ];
}
