// Everything that a plan warns of, or is refused for, once the hosts have accepted it.
import { statSync } from 'node:fs';
import { basename } from 'node:path';
import { attempt } from '@reknit/base';
import { type Said, say } from '@reknit/base/codes';
import { subjectsOf } from '@reknit/config';
import { isFailedJob, isGivenUp, stateOf } from '@reknit/health';
import { asRunnable, isStartedByAgent, type ProcessComponent } from '@reknit/kinds';
import { instantiate, limitWarnings } from '@reknit/launch';
import { containerWarnings, outputWarning } from '@reknit/programs';
import { isFront } from '@reknit/proxy';
import { componentsOfRevision, type Revision } from '../desired/history.js';
import {
  type Finding,
  type PlannedRelease,
  type PlanRefusal,
  type PlanRequest,
  refusal,
  type Target,
  type WantedChange,
} from './contract.js';
import { checkWithdrawn } from './releases.js';
import type { ChangedSetting } from './settings.js';
import { componentsIn, type HostsAnswer, type Running, type Scope, type Share } from './shares.js';

/** The preview of the hosts, and all else that is known of the change. */
interface Facts extends HostsAnswer {
  readonly scope: Scope;
  readonly request: PlanRequest;
  readonly present: HostsAnswer;
  readonly target: Target;
  readonly history: readonly Revision[];
  readonly releases: readonly PlannedRelease[];
  readonly settings: readonly ChangedSetting[];
}

type Components = Running['components'];

export function checkPlan(facts: Facts): readonly Finding[] {
  const { request, changes, subjects, present, shares } = facts;
  const running = { components: componentsIn(shares), subjects };
  const isOfFile = request.change.kind === 'apply';
  const restarted = running.components.filter(({ name }) =>
    changes.some((each) => each.kind === 'restarted' && each.component === name),
  );
  const started = changes.flatMap(({ kind, instances, subjects: changed }) =>
    kind === 'added' || kind === 'restarted' || (instances !== undefined && instances.to > instances.from) ? changed : [],
  );
  return [
    ...checkLinks(isOfFile ? present.shares : [], shares),
    ...checkRemovals(facts),
    ...checkModes(facts),
    ...checkSchedules(componentsIn(present.shares), running.components),
    ...checkFailedJobs(running, started),
    ...checkDependencies(running, started),
    ...machineWarnings(running.components).map((reason) => say('change.machine', { reason })),
    ...restarted.flatMap((each) => [
      ...checkMove(each, facts),
      ...checkRestart(each, facts),
      ...(isOfFile ? checkJobVersion(each, facts) : []),
    ]),
    ...checkLeavingPrimaries(facts),
    ...checkPrimaries({ components: restarted, subjects }, request.confirm),
    // A deploy that has failed by itself may be tried again, because its checks would stop it again.
    ...checkWithdrawn(facts.releases, isOfFile && request.yes !== true ? 'refuse' : 'warn'),
  ];
}

/**
 * A host whose link was forgotten would go on serving the old release, and skip the migration if that runs there. A fleet whose hosts
 * have never agreed may name its releases on each host, so it is only warned. Only the name of a release counts.
 */
export function checkLinks(present: readonly Share[], wanted: readonly Share[]): readonly Finding[] {
  const placesIn = (shares: readonly Share[], name: string) =>
    shares.flatMap(({ host, components }) =>
      components.filter((each) => each.name === name).map(({ release, cwd }) => ({ host, release, path: release ?? cwd })),
    );
  const differ = (places: readonly { readonly path: string }[]): boolean =>
    new Set(places.map(({ path }) => basename(path))).size > 1;
  return componentsIn(wanted).flatMap(({ name }) => {
    const [before, after] = [placesIn(present, name), placesIn(wanted, name)];
    if (!differ(after)) return [];
    const difference = say('change.links-differ', { name, places: after.map((each) => say('change.link', each)) });
    const hadAgreed = before.some(({ release }) => release !== undefined) && !differ(before);
    return hadAgreed ? refusal('impossible', say('change.split-release', { difference })) : difference;
  });
}

/**
 * Returns the names of the removed databases, or all names if no component stays. A file or a revision that lacks them is more often the
 * wrong one than a decision. With `host`, the other declared components may run elsewhere already, so only an empty file removes all.
 */
export function graveRemovals({
  present,
  declared,
  of,
}: {
  readonly present: Components;
  readonly declared: Components;
  readonly of: 'deployment' | 'host';
}): readonly string[] {
  // A proxy goes with its component, and what others have started is not stopped.
  const own = present.filter((each) => !isFront(each) && isStartedByAgent(each));
  const isDeclared = ({ name }: ProcessComponent): boolean => declared.some((each) => each.name === name);
  const staysAny = of === 'host' ? declared.length > 0 : present.some(isDeclared);
  return own.filter((each) => !isDeclared(each) && (!staysAny || each.replication !== undefined)).map(({ name }) => name);
}

function checkRemovals({ scope, request, present, target: { declared, earlier }, changes, behind }: Facts): readonly Finding[] {
  // The changes do not show what a host that is away will remove when it returns.
  if (declared === undefined || (behind.length === 0 && changes.every(({ kind }) => kind !== 'removed'))) return [];
  const of = scope.isFleet || scope.config.gossip === undefined ? 'deployment' : 'host';
  const names = graveRemovals({ present: componentsIn(present.shares), declared, of });
  if (names.every((name) => request.confirm?.includes(name))) return [];
  const values = { names, confirm: names.join(',') };
  return [
    refusal(
      'unconfirmed',
      earlier === undefined ? say('change.file-lacks', values) : say('change.revision-lacks', { ...values, revision: earlier }),
    ),
  ];
}

/** Whoever edits a file sees its mode. Whoever rolls back may mean another component. */
const checkModes = ({ target, settings }: Facts): readonly Said[] =>
  settings
    .filter(({ field, to }) => target.earlier !== undefined && field === 'recover.mode' && to === 'active')
    .map(({ component: name, from: mode }) => say('change.repairs-unasked', { name, mode }));

/** Whoever drops a schedule may mean to end the runs, and whoever adds one may mean to restart the service at those times. */
export function checkSchedules(present: Components, wanted: Components): readonly Said[] {
  const isService = ({ schedule, policy }: ProcessComponent): boolean => schedule === undefined && policy.oneShot !== true;
  const removed = present.filter(({ name, schedule }) => schedule !== undefined && wanted.every((each) => each.name !== name));
  const ofKept = wanted.flatMap((next) => {
    const { name } = next;
    const old = present.find((each) => each.name === name);
    if (old?.schedule !== undefined && isService(next)) return say('change.job-becomes-service', { name });
    return old !== undefined && isService(old) && next.schedule !== undefined ? say('change.service-becomes-job', { name }) : [];
  });
  return [...ofKept, ...removed.map(({ name }) => say('change.ends-runs', { name }))];
}

const isNamed = (component: ProcessComponent, names: readonly string[]): boolean =>
  [component.name, ...subjectsOf(component)].some((name) => names.includes(name));

/**
 * The engine starts a program after the failure of its job on an operator's order, and once the job has succeeded in any version.
 * @param started components or instances; a job among them runs again, and needs no warning
 */
export function checkFailedJobs({ components, subjects }: Running, started: readonly string[]): readonly Said[] {
  return components
    .filter((job) => job.policy.oneShot === true && !isNamed(job, started))
    .filter((job) => subjects.some((each) => subjectsOf(job).includes(each.subject) && isFailedJob(each)))
    .flatMap((job) => {
      const names = components
        .filter((each) => isNamed(each, started) && isNamed(job, each.policy.dependsOn))
        .map(({ name }) => name);
      return [...new Set(names)].map((name) => say('change.job-failed', { name, job: job.name }));
    });
}

/** While a dependency is down, probes may fail in both directions of the rollout. One that the change starts gets its own step first. */
function checkDependencies({ components, subjects }: Running, started: readonly string[]): readonly Said[] {
  return components.flatMap((needed) => {
    const { name, policy } = needed;
    const names = components
      .filter((each) => isNamed(each, started) && each.policy.dependsOn.includes(name))
      .map((each) => each.name);
    const states = subjects.filter(({ subject }) => subjectsOf(needed).includes(subject)).map(stateOf);
    const isOut = states.length > 0 && states.every((each) => each === 'stopped' || each === 'down');
    if (names.length === 0 || policy.oneShot === true || !isOut || isNamed(needed, started)) return [];
    return say(states.includes('down') ? 'change.dependency-down' : 'change.dependency-stopped', { names, name });
  });
}

export const unenforcedLimits = (components: Components): readonly string[] =>
  components.flatMap(({ name, limits }) => limitWarnings(limits).map((warning) => `${name}: ${warning}`));

/** Finds doubtful content in the commands and files that a declaration names. */
export const fileWarnings = (components: Components): readonly string[] =>
  components.flatMap((component) => {
    const { name, ports, config } = component;
    const isEmpty = (path: string): boolean => attempt(() => statSync(path).isFile() && statSync(path).size === 0) === true;
    return [
      ...config
        .filter(isEmpty)
        .map((path) => `${path}, a configuration file of ${name}, is empty; check that it was written completely`),
      ...containerWarnings(component),
      ...(asRunnable(component).instances === 0
        ? []
        : [outputWarning(instantiate(component, { instance: 1, port: ports[0] })) ?? []].flat()),
    ];
  });

const machineWarnings = (components: Components): readonly string[] => [
  ...unenforcedLimits(components),
  ...fileWarnings(components),
];

/** An instance with a single host has no placement record, so all that move from or to one stop before any starts. */
function checkMove({ name, instances, policy, replication }: ProcessComponent, { changes, hosts }: Facts): readonly Said[] {
  const moving = changes.find(
    ({ kind, component, causes }) => kind === 'restarted' && component === name && causes.includes('hosts'),
  );
  if (moving?.subjects.length !== instances || policy.whenCutOff === 'run' || policy.oneShot || replication) return [];
  const left = hosts.flatMap((host) => host.changes).filter(({ kind, component }) => kind === 'removed' && component === name);
  return policy.hosts?.length === 1 || left.length === 1 ? [say('change.outage-by-move', { name })] : [];
}

function checkRestart(component: ProcessComponent, { subjects }: Facts): readonly Said[] {
  const { name, ports, detect, verify } = component;
  const own = subjects.filter(({ subject }) => subjectsOf(component).includes(subject));
  const stopped = own.filter((each) => stateOf(each) === 'stopped').map(({ subject }) => subject);
  const isUnprobed = ports.length > 0 && verify.probes.length === 0 && !detect.some(({ kind }) => kind === 'probe');
  return [
    ...(isUnprobed ? [say('change.no-probe', { name, probe: `detect: [{ tcp: "127.0.0.1:\${port}" }]` })] : []),
    ...(stopped.length > 0 && own.length - stopped.length === 1 ? [say('change.outage-by-stop', { name, stopped })] : []),
  ];
}

/** A deploy runs an earlier version of a job that runs once for the fleet if the last run has not succeeded. */
function checkJobVersion(job: ProcessComponent, { changes, subjects, history }: Facts): readonly Said[] {
  const { name, policy, cwd, release = cwd } = job;
  if (!policy.oncePerFleet) return [];
  const versionOf = (each: ProcessComponent): string => JSON.stringify([each.command, each.env, each.release ?? each.cwd]);
  const restarted = changes.flatMap((each) => (each.kind === 'restarted' && each.component === name ? each.subjects : []));
  const runs = subjects.some((each) => restarted.includes(each.subject) && !['finished', 'elsewhere'].includes(stateOf(each)));
  const past = history.flatMap(componentsOfRevision).filter((each) => each.name === name);
  const isEarlier = [...new Set(past.map(versionOf))].slice(0, -1).includes(versionOf(job));
  return runs && isEarlier ? [say('change.earlier-job', { name, release })] : [];
}

function checkLeavingPrimaries({ changes, subjects }: Facts): readonly Said[] {
  const leaving = changes.flatMap((change) => ((change.instances?.to ?? 0) > 0 ? change.subjects : []));
  return subjects
    .filter(({ subject, isPrimary }) => isPrimary === true && leaving.includes(subject))
    .map(({ subject }) => say('change.switchover-first', { subject }));
}

/** Says how the restart of these components treats their primaries. The hosts refuse a loss that is not confirmed. */
export function checkPrimaries({ components, subjects }: Running, confirm: readonly string[] = []): readonly Finding[] {
  return components.flatMap(({ name, replication }) =>
    subjects
      .filter((each) => replication?.peers.some(({ subject }) => subject === each.subject))
      .flatMap(({ subject, whyUnsaved, process, isPrimary, unreplicated, keepsUnreplicated }): readonly Finding[] => {
        if (whyUnsaved !== undefined)
          return [refusal('impossible', say('change.unsaved-writes', { subject, reason: whyUnsaved, pid: process?.pid }))];
        if (isPrimary !== true || unreplicated === undefined) return [];
        if (keepsUnreplicated === true && !confirm.includes(name))
          return [say('change.restart-in-place', { subject, kept: unreplicated.join(', and ') })];
        return unreplicated.map((lost) => say('change.unreplicated', { name, lost }));
      }),
  );
}

/** The same declaration again must not look like a success while a program is given up, or the engine has gone back from its release. */
export async function whyUnchangedFails(
  { call }: Scope,
  { kind }: WantedChange,
  { shares, subjects }: HostsAnswer,
): Promise<readonly PlanRefusal[]> {
  const declared = shares.flatMap(({ components }) =>
    components.filter(({ observe }) => observe === undefined).flatMap(subjectsOf),
  );
  const down = subjects.find((each) => isGivenUp(each) && declared.includes(each.subject));
  if (down !== undefined) {
    const { subject, next, spentJob, reason } = down;
    const problem =
      reason === undefined ? say('change.not-running', { subject }) : say('change.not-running-for', { subject, reason });
    const ofJob = spentJob === 'superseded' ? 'change.halted-spent-job' : 'change.halted-job';
    return [refusal('not-now', say(next === `reknit logs ${subject}` ? ofJob : 'change.halted', { problem, subject }))];
  }
  const { releases = [] } = kind === 'apply' ? await call('status', {}) : {};
  const fallen = releases.find(({ insteadOf }) => insteadOf !== undefined);
  return fallen === undefined
    ? []
    : [refusal('not-now', say('change.fallen-back', { name: fallen.component, release: fallen.name, failed: fallen.insteadOf }))];
}
