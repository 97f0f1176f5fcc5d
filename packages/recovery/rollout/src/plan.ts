// Plans the way to a declaration and the way back, and decides whether a request to apply one is accepted.
import { isWell, type SubjectStatus } from '@reknit/health';
import { componentOf } from '@reknit/model';
import type { Component, Declaration, InstanceDrift } from './components.js';
import type { ApplyAnswer, ApplyRequest, Response, RestartRequest, RolloutView } from './contract.js';
import { findDatabaseConflict, whyErased, whyKeptCopyBlocks } from './database-changes.js';
import { whyPlanLoses, withConfirmedLosses } from './database-stop.js';
import { difference, isSame } from './difference.js';
import { isPlainJob } from './jobs/migrations.js';
import { findPortConflict, planSteps } from './plan-steps.js';
import {
  type Change,
  currentStep,
  inheritedFrom,
  isUnderWay,
  nameOfRollout,
  openSteps,
  processToReplace,
  type Rollout,
  type RolloutRecord,
  type Step,
} from './record.js';
import { isRollback } from './releases.js';
import { restraintOn } from './restraint.js';
import { datasetsIn, servedDatasets, withWriteChecks } from './write-proof.js';

interface Plan {
  readonly changes: readonly Change[];
  readonly steps: readonly Step[];
  readonly drift: readonly InstanceDrift[];
}

/** What earlier rollouts have left. */
interface Remains {
  /** The open steps of a rollout that this plan replaces. */
  readonly leftOver?: readonly Step[] | undefined;
  /** They get no requests, so they count as instances that do not serve. */
  readonly drained?: readonly string[] | undefined;
  /** A rollback runs no plain job, and leaves a migration as an undone deploy has left it. */
  readonly sparesJobs?: boolean;
}

/** @param scope `declaration` leaves out what `config` files and env files contain */
export function plan(
  view: RolloutView,
  before: Declaration,
  after: Declaration,
  scope: ApplyRequest['scope'] | 'declaration',
  { leftOver = [], drained = [], sparesJobs = false }: Remains = {},
): Plan {
  const { subjects } = view.status();
  const isUnchanged = isSame(view.rules, before, after);
  // An instance that has moved to another host needs no update, whatever it last ran here.
  const isLeftAlone = ({ subject }: InstanceDrift): boolean =>
    scope === 'instances' || (isUnchanged && subjects.some((each) => each.subject === subject && each.state === 'elsewhere'));
  const isSpared = (subject: string): boolean => sparesJobs && subjects.some((each) => each.spentJob && each.subject === subject);
  // The last run of such a job differs from its declaration until the next release.
  const isPassed = ({ subject, component }: InstanceDrift): boolean => {
    if (sparesJobs && after.components.some((each) => each.name === component && isPlainJob(each, after.components))) return true;
    if (!isSpared(subject) && !subjects.some((each) => each.isPassedJob && each.subject === subject)) return false;
    const [old, next] = [before, after].map(({ components }) => components.find(({ name }) => name === component));
    return old !== undefined && next !== undefined && view.rules.changedFields(old, next).every(({ cost }) => cost === 'refresh');
  };
  const drift = view
    .instances()
    .drift(after.components)
    .map((each) => (isPassed(each) ? { ...each, outdatedFields: [], outdatedFiles: [], outdatedEnvFiles: [] } : each))
    .map((each) => (isLeftAlone(each) ? { ...each, outdatedFields: [] } : each))
    .map((each) => (isLeftAlone(each) || scope === 'declaration' ? { ...each, outdatedFiles: [], outdatedEnvFiles: [] } : each));
  const changes = difference(view.rules, before, after, drift);
  const unwell = subjects.filter((each) => !isWell(each) || drained.includes(each.subject));
  const unverified = new Set([
    ...leftOver.filter(({ action }, at) => at === 0 || action === 'start' || action === 'probe').map(({ subject }) => subject),
    ...(scope === 'everything' ? [...unfinishedJobs(view, after, changes), ...failingSiblings(unwell, changes, drift)] : []),
  ]);
  const interrupted = leftOver[0]?.subject;
  const primaries = new Set(subjects.filter(({ isPrimary }) => isPrimary).map(({ subject }) => subject));
  const situation = { primaries, before: before.components, after: after.components, changes, drift, interrupted, unverified };
  const ofHosts = (view.fleet?.changes ?? []).filter((each) => each.kind !== 'restarted' || !each.subjects.some(isSpared));
  return {
    changes: withChangesOfHosts(changes, ofHosts),
    drift,
    steps: planSteps(view.rules, { ...situation, unwell: new Set(unwell.map(({ subject }) => subject)) }),
  };
}

/** A host that differs from the others has to change even if no instance does. */
function withChangesOfHosts(planned: readonly Change[], ofHosts: readonly Change[]): readonly Change[] {
  const nameOf = ({ component, causes }: Change): string => component ?? causes.join();
  const others = ofHosts.filter((change) => planned.every((each) => nameOf(each) !== nameOf(change)));
  const inPlace = ({ instances: _, causes, ...change }: Change): Change => ({
    ...change,
    kind: 'refreshed',
    subjects: [],
    causes: causes.length === 0 ? ['instances'] : causes,
  });
  return [...planned, ...new Map(others.map((change) => [nameOf(change), inPlace(change)])).values()];
}

const restraintIn = (view: RolloutView, subjects: readonly string[]): string | undefined =>
  view.fleet?.restraintOn(subjects) ?? restraintOn(view.status(), subjects);

/**
 * An instance that has taken a changed file already gets no restart, although that file may be why it fails. It must serve again before
 * another instance of its component is stopped.
 */
function failingSiblings(
  unwell: readonly SubjectStatus[],
  changes: readonly Change[],
  drift: readonly InstanceDrift[],
): readonly string[] {
  const touched = changes.filter(({ kind }) => kind === 'restarted' || kind === 'reloaded').map(({ component }) => component);
  return unwell
    .filter(({ state }) => state !== 'elsewhere' && state !== 'finished' && state !== 'parked')
    .map(({ subject }) => subject)
    .filter((subject) => drift.some((each) => each.subject === subject && touched.includes(each.component)));
}

/** Returns the jobs that the changed components need. */
export function neededJobs({ components }: Declaration, changes: readonly Change[]): readonly Component[] {
  const changed = changes.filter(({ kind }) => kind === 'added' || kind === 'restarted' || kind === 'reloaded');
  // Iterating over a set also visits what is added meanwhile, which finds the indirect dependencies.
  const needed = new Set(changed.map(({ component }) => component));
  for (const name of needed)
    for (const need of components.find((each) => each.name === name)?.policy.dependsOn ?? []) needed.add(need);
  return components.filter(({ name, policy }) => needed.has(name) && policy.oneShot === true);
}

/** Returns the needed jobs whose last run has failed or is not over. */
function unfinishedJobs(view: RolloutView, declaration: Declaration, changes: readonly Change[]): readonly string[] {
  const jobs = neededJobs(declaration, changes);
  const unfinished = view.status().subjects.filter(({ state }) => state !== 'finished' && state !== 'elsewhere');
  return jobs.flatMap((job) => view.rules.subjectsOf(job)).filter((job) => unfinished.some(({ subject }) => subject === job));
}

/** Returns the steps that lead back to `previous` after `failed`. */
export function planRestore(
  view: RolloutView,
  { declaration, rollout }: RolloutRecord,
  previous: Declaration,
  failed: Step,
): readonly Step[] {
  // The instance may be down or drained without ever having taken up the new declaration, so it gets a step in any case.
  const { steps } = plan(view, declaration, previous, 'declaration', { leftOver: [failed] });
  // A new instance that has failed is removed first, because the engine keeps starting it until then.
  const isUrgent = ({ action, subject }: Step): boolean => action === 'remove' && subject === failed.subject;
  const roomMade = steps.filter(({ action }) => action === 'make-room');
  const back = new Set([...roomMade, ...steps.filter(isUrgent), ...steps]);
  const checked = withWriteChecks(view, { steps: [...back], declaration: previous }, datasetsIn(rollout?.steps), 'last');
  return checked.map((step) => ({ ...step, isRestoring: true }));
}

/** After a failed hand-over the new declaration has not taken effect, so the instances that made room for it are merely stopped. */
export const undoRoomMade = (past: readonly Step[], failed: Step): readonly Step[] =>
  past
    .filter(({ action, outcome }) => failed.action === 'make-room' && action === 'make-room' && outcome === 'done')
    .map(({ subject }) => ({ action: 'restart', subject, replaces: '', isRestoring: true }));

export interface Standing {
  readonly record: RolloutRecord;
  readonly hasEnded: boolean;
  /** The rollout that is under way cannot be interrupted at this moment. */
  readonly isBusy: boolean;
}

const BEING_STOPPED = 'everything is being stopped; start it again with  reknit up -f FILE';

export const stillUnderWay = (rollout: Rollout): Response => ({
  refusal: `${nameOfRollout(rollout)} by ${rollout.by} is still under way; try again when  reknit status  no longer shows it`,
});

/** The request starts a rollout, in place of one that is under way, if the answer names a later revision than the record. */
export function admit(
  view: RolloutView,
  { record, hasEnded, isBusy }: Standing,
  { declaration, by, code, scope, dryRun, basedOn, confirm }: ApplyRequest,
): Response {
  const { revision, rollout: latest } = record;
  const active = isUnderWay(latest) ? latest : undefined;
  const inherited = inheritedFrom(latest, declaration.components, view.rules);
  const remains = { drained: drainedIn(view, inherited), sparesJobs: isRollback({ code }) };
  const planAfter = (open: readonly Step[]): Plan =>
    plan(view, record.declaration, declaration, scope, { ...remains, leftOver: open });
  const { changes, drift, leftOver, ...unconfirmed } = planBesideRestarts(view, openSteps(active), planAfter);
  const steps = withConfirmedLosses(unconfirmed.steps, confirm);
  const isNew = (): boolean => !isSame(view.rules, record.declaration, declaration) || hasNewerFiles(view, active!, drift);
  const ofActive = active && unlessReplaced(view, active, { isNew: isNew(), canReplace: scope !== 'instances' && !isBusy });
  if (ofActive !== undefined && !dryRun) return ofActive;
  const ofDatabase =
    findDatabaseConflict(view.rules, record.declaration.components, declaration.components, view.status().subjects) ??
    whyKeptCopyBlocks(changes, view.status().subjects) ??
    whyErased(declaration.components, changes, view.status().subjects) ??
    whyPlanLoses(steps, view.status().subjects, drift);
  if (ofDatabase !== undefined) return { refusal: ofDatabase };
  // Ports conflict only within a host, and each has checked its own.
  const conflict = view.fleet === undefined ? findPortConflict(drift) : undefined;
  if (conflict !== undefined)
    return { refusal: `${conflict}, which cannot be done in place; choose unused ports, or use  reknit down  and  reknit up` };
  const answer = { changes, newPorts: newPortsIn(drift), revision };
  if (changes.length === 0) return answer;
  const hindrance =
    whyNotNow(ofActive, { hasEnded, isOvertaken: (basedOn ?? revision) !== revision }) ??
    restraintIn(
      view,
      changes.flatMap(({ subjects }) => subjects),
    ) ??
    (steps.some(({ action }) => action === 'make-room') ? whyNoSuccessor(view, declaration, drift) : undefined);
  if (hindrance !== undefined && !dryRun) return { refusal: hindrance };
  const datasets = new Map([...datasetsIn(leftOver), ...servedDatasets(view, changes)]);
  const planned = { changes, steps: withWriteChecks(view, { steps, declaration }, datasets, 'at once'), ...inherited };
  if (dryRun) return { ...answer, preview: { steps: planned.steps, hindrance } };
  const rollout: Rollout = {
    revision: revision + 1,
    by,
    ...(code && { code }),
    phase: 'applying',
    onFailure: 'restore',
    ...planned,
  };
  return { ...answer, revision: rollout.revision, rollout };
}

function whyNotNow(
  ofActive: Response | undefined,
  { hasEnded, isOvertaken }: Record<'hasEnded' | 'isOvertaken', boolean>,
): string | undefined {
  if (ofActive !== undefined && 'refusal' in ofActive) return ofActive.refusal;
  if (hasEnded) return BEING_STOPPED;
  return isOvertaken ? 'another change came first; run the command again' : undefined;
}

const drainedIn = ({ beside }: RolloutView, { drained = [] }: Pick<Rollout, 'drained'>): readonly string[] => [
  ...drained,
  ...(beside?.drained ?? []),
];

/** A plan ends the restarts of the components for which it has steps. Their instances are verified before the next one stops. */
function planBesideRestarts(
  { beside }: RolloutView,
  open: readonly Step[],
  planAfter: (leftOver: readonly Step[]) => Plan,
): Plan & { readonly leftOver: readonly Step[] } {
  const alone = planAfter(open);
  const isEnded = (step: Step): boolean => alone.steps.some(({ subject }) => componentOf(subject) === componentOf(step.subject));
  const leftOver = [...open, ...(beside?.steps ?? []).filter(isEnded)];
  return { ...(leftOver.length === open.length ? alone : planAfter(leftOver)), leftOver };
}

/** Returns undefined if the request may replace the rollout that is under way. */
function unlessReplaced(
  view: RolloutView,
  active: Rollout,
  { isNew, canReplace }: Record<'isNew' | 'canReplace', boolean>,
): Response | undefined {
  // A caller that asks for the change that is already under way may follow it.
  if (!isNew && active.phase === 'applying')
    return { changes: active.changes, newPorts: [], revision: active.revision, rollout: active };
  if (!isNew || !canReplace) return stillUnderWay(active);
  // Without a controller that rollout stands still, and an operator must be able to mend this host.
  if (active.isOfFleet === true && view.status().controller !== undefined)
    return {
      refusal: `revision ${active.revision} is under way on all hosts; replace it with --fleet, or use  reknit apply --cancel`,
    };
  return undefined;
}

/** Plans a restart of each instance of a component. The declaration stays, so there is nothing to restore. */
export function admitRestart(view: RolloutView, { record, hasEnded }: Standing, request: RestartRequest): Response {
  const { component: name, by, confirm, isOrder = false } = request;
  if (hasEnded) return { refusal: BEING_STOPPED };
  const other = isUnderWay(record.rollout) ? record.rollout : view.beside?.deploy;
  if (other !== undefined) return stillUnderWay(other);
  const component = record.declaration.components.find((each) => each.name === name);
  if (component === undefined) return { refusal: `there is no component "${name}"` };
  const subjects = view.rules.subjectsOf(component);
  const restraint = restraintIn(view, subjects);
  if (restraint !== undefined) return { refusal: restraint };
  const inherited = inheritedFrom(record.rollout, record.declaration.components, view.rules);
  const turnOf = (each: SubjectStatus): number => {
    if (each.restartsInPlace === true) return 1;
    if (each.isPrimary === true) return 3;
    return isWell(each) && !drainedIn(view, inherited).includes(each.subject) ? 2 : 0;
  };
  const restarts = view
    .status()
    .subjects.filter(({ subject }) => subjects.includes(subject))
    .toSorted((a, b) => turnOf(a) - turnOf(b))
    .map((each): Step => ({ action: 'restart', subject: each.subject, replaces: processToReplace(each) }));
  // The new processes read the files that were edited meanwhile. That is a deploy, which a later rollback must know.
  const edited = view
    .instances()
    .drift(record.declaration.components)
    .flatMap((each) => (each.component === name ? [...each.outdatedEnvFiles, ...each.outdatedFiles] : []));
  const changes: readonly Change[] = [{ kind: 'restarted', component: name, subjects, causes: [...new Set(edited)] }];
  if (isOrder && edited.length > 0 && component.policy.oneShot !== true)
    return { changes, newPorts: [], revision: record.revision };
  const confirmed = withConfirmedLosses(restarts, confirm);
  const ofDatabase = whyKeptCopyBlocks(changes, view.status().subjects) ?? whyPlanLoses(confirmed, view.status().subjects, []);
  if (ofDatabase !== undefined) return { refusal: ofDatabase };
  // An operator who restarts the only copy in memory gives its data up.
  const isErased = component.policy.state === 'volatile' && component.replication?.peers.length === 1;
  const datasets = servedDatasets(view, isErased ? [] : changes);
  const steps = withWriteChecks(view, { steps: confirmed, declaration: record.declaration }, datasets, 'at once');
  const revision = record.revision + 1;
  return {
    changes,
    newPorts: [],
    revision,
    rollout: {
      revision,
      by,
      phase: 'applying',
      onFailure: 'stop',
      changes,
      steps,
      ...inherited,
      ...(isOrder && { restartOf: name }),
    },
  };
}

/** Whether files have changed again since this rollout has started an instance with them. */
function hasNewerFiles(view: RolloutView, rollout: Rollout, drift: readonly InstanceDrift[]): boolean {
  const current = view.status().subjects.find(({ subject }) => subject === currentStep(rollout)?.subject);
  const hasStarted = (subject: string): boolean =>
    subject === current?.subject
      ? current.state === 'starting' || (current.state === 'living' && current.incident !== undefined)
      : rollout.steps?.some((step) => step.subject === subject && step.outcome === 'done') === true;
  return drift.some((each) => each.outdatedFiles.length + each.outdatedEnvFiles.length > 0 && hasStarted(each.subject));
}

/** Instances are stopped to make room before their successors are declared, so these are checked in advance. */
function whyNoSuccessor(view: RolloutView, { components }: Declaration, drift: readonly InstanceDrift[]): string | undefined {
  for (const { subject, component: name, port, nextPort } of drift) {
    const component = components.find((each) => each.name === name);
    if (component === undefined || nextPort === undefined || nextPort === port) continue;
    const obstacle = view.instances().whyNotStartable(subject, component);
    if (obstacle !== undefined) return `${subject} cannot be started: ${obstacle}`;
  }
  return undefined;
}

const newPortsIn = (drift: readonly InstanceDrift[]): ApplyAnswer['newPorts'] =>
  drift.flatMap(({ subject, nextPort: port }) =>
    port === undefined || drift.some((each) => each.port === port) ? [] : [{ subject, port }],
  );
