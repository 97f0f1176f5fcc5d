// Compares what each command reported with what it should have done, and with what ran afterwards. Pure.
import { describeStep, isTroubled } from './faults.js';
import type { Timeline, Violation } from './timeline.js';
import {
  type CommandStep,
  type Component,
  FIRST_VERSIONS,
  instancesOf,
  isCommand,
  isFleet,
  type MadeStep,
  type Sample,
  type Step,
} from './world.js';

type Made = MadeStep & { readonly step: CommandStep };

export function judgeCommands(timeline: Timeline): Violation[] {
  const commands = timeline.history.steps.filter((made): made is Made => isCommand(made.step));
  const each = commands.flatMap((made) => judgeCommand(timeline, made).map((text) => violation(made, text)));
  return [...each, ...judgeMigrations(timeline)];
}

const violation = ({ step, to }: Made, text: string): Violation => ({
  kind: 'false-outcome',
  at: to,
  text: `${describeStep(step)}: ${text}`,
});

/** In trouble a command may fail or be refused. A success must be true all the same. */
function judgeCommand(timeline: Timeline, made: Made): string[] {
  const { step, succeeded, unfinished = [] } = made;
  const beside = stepsBeside(timeline, made);
  const isUndisturbed = beside.every((other) => isHarmless(timeline, other, step));
  const faults = timeline.faultsBefore(made);
  // In a passive mode an instance may be down, which holds a rollout up.
  const isHeld = faults.passive !== undefined && AWAITS_INSTANCES.includes(step.kind);
  const isCertain = isUndisturbed && !isHeld && !isTroubled(faults, step.component);
  const expected = outcomeOf(timeline, step);
  const texts = isCertain && succeeded === (expected === 'failure') && expected !== 'either' ? [reported(made)] : [];
  if (step.component === undefined || !(isCertain || (isUndisturbed && succeeded && unfinished.length === 0))) return texts;
  return [...texts, ...judgeEffect(timeline, made, step.component, isCertain)];
}

/** A fault may end a command in the same instant, so the order of the steps decides too. */
function stepsBeside({ history: { steps } }: Timeline, made: Made): readonly Step[] {
  const own = steps.indexOf(made);
  return steps.filter(({ from, to }, at) => (at < own ? to > made.from : at > own && from < made.to)).map(({ step }) => step);
}

const reported = ({ succeeded }: Made): string => `it has reported a ${succeeded ? 'success' : 'failure'}`;

/** Whether a step leaves no excuse for the failure of a command on the hosts that still run. */
function isHarmless({ history }: Timeline, other: Step, { kind, component }: CommandStep): boolean {
  if (other.kind === 'break-program') return kind !== 'drain' && kind !== 'rebalance' && other.component !== component;
  if (other.kind === 'lose-hosts')
    return isFleet(history) && history.workload === 'programs' && (kind === 'apply' || kind === 'restart');
  return other.kind === 'nothing' || other.kind === 'break-place';
}

function outcomeOf({ history }: Timeline, step: CommandStep): 'success' | 'failure' | 'either' {
  if ('how' in step) return 'failure';
  if (isFleet(history)) return 'success';
  // The only member has no peer to copy from, and an instance has no other place.
  if (step.kind === 'repair-member') return 'failure';
  return step.kind === 'recreate' || step.kind === 'restart-member' ? 'either' : 'success';
}

/** The samples between a command and the next step that `ends` accepts. */
function samplesAfter({ history }: Timeline, made: Made, ends: (step: Step) => boolean): readonly Sample[] {
  const later = history.steps.slice(history.steps.indexOf(made) + 1).filter(({ step }) => ends(step));
  const end = Math.min(...later.map(({ from }) => from));
  return history.samples.filter(({ from, to }) => from > made.to && to < end);
}

function judgeEffect(timeline: Timeline, made: Made, component: Component, isCertain: boolean): string[] {
  const { step } = made;
  const instances = instancesOf(component);
  // `reknit up` starts what was stopped on its host.
  const lasting = samplesAfter(timeline, made, (next) =>
    isCommand(next) ? next.component === component : next.kind === 'start-hosts' && !(isCertain && 'version' in step),
  );
  if (step.kind === 'stop' || step.kind === 'scale-to-zero') {
    const running = instances.filter((instance) => lasting.some(({ serving }) => instance in serving));
    return running.length === 0 ? [] : [`${running.join(', ')} served afterwards`];
  }
  const allowed = 'version' in step ? [step.version] : isCertain ? versionsBefore(timeline, made) : undefined;
  const isOther = (version: string | undefined): boolean => version !== undefined && allowed?.includes(version) === false;
  const others = instances.filter((instance) => lasting.some(({ versions }) => isOther(versions?.[instance])));
  return [
    ...judgeFirstSample(timeline, made, isCertain ? instances : []),
    ...others.map((instance) => `${instance} served another version than ${allowed?.join(' or ')} afterwards`),
  ];
}

/** The versions that may run when a step begins. It is undefined if the last change has failed or missed a host. */
function versionsBefore(timeline: Timeline, made: Made): readonly string[] | undefined {
  const { steps } = timeline.history;
  const { component } = made.step;
  const isChange = (each: MadeStep): each is Made => 'version' in each.step && each.step.component === component;
  const last = steps.slice(0, steps.indexOf(made)).findLast(isChange);
  if (last === undefined) return [FIRST_VERSIONS[component!]];
  if (!last.succeeded || (last.unfinished ?? []).length > 0 || !('version' in last.step)) return undefined;
  const beside = last.step.kind === 'rollback' ? stepsBeside(timeline, last) : [];
  const met = steps
    .slice(0, steps.indexOf(last))
    .filter(isChange)
    .find(({ step }) => beside.includes(step));
  if (met === undefined) return [last.step.version];
  // A rollback undoes the rollout that it meets. If that has not begun yet, it goes to the version that the plan had in mind.
  const restored = versionsBefore(timeline, met);
  return restored && [...restored, last.step.version];
}

/** `scale` on one host does not wait for the instances that others start, and a switchover not for the old primary. */
const AWAITS_INSTANCES: readonly Step['kind'][] = ['start', 'restart', 'apply', 'rollback', 'apply-broken', 'cancel'];

function judgeFirstSample(timeline: Timeline, made: Made, instances: readonly string[]): string[] {
  const { step, succeeded } = made;
  const before = timeline.history.samples.findLast(({ to }) => to <= made.from);
  const [first] = samplesAfter(timeline, made, ({ kind }) => kind !== 'nothing');
  if (first === undefined || stepsBeside(timeline, made).some(({ kind }) => kind === 'lose-hosts')) return [];
  if (step.kind === 'switchover' && succeeded && [undefined, before?.data?.primary].includes(first.data?.primary))
    return ['no other instance was the primary afterwards'];
  const ordered = 'instance' in step && succeeded ? [step.instance] : [];
  const awaited = AWAITS_INSTANCES.includes(step.kind) ? instances : ordered;
  const missing = awaited.filter((instance) => !(instance in first.serving));
  if (missing.length > 0) return [`${missing.join(', ')} did not serve afterwards`];
  if (step.kind !== 'restart' && step.kind !== 'restart-instance') return [];
  const kept = awaited.filter((name) => first.processes !== undefined && first.processes[name] === before?.processes?.[name]);
  return kept.length === 0 ? [] : [`${kept.join(', ')} kept its process`];
}

/** A version of `web` may serve only once its migration has finished. */
function judgeMigrations({ history: { samples } }: Timeline): Violation[] {
  const early = samples.flatMap(({ to, versions = {}, migrated }) =>
    instancesOf('web').flatMap((name) =>
      name in versions && migrated?.includes(versions[name]!) === false ? { to, version: versions[name] } : [],
    ),
  );
  return early
    .filter(({ version }, at) => early.findIndex((each) => each.version === version) === at)
    .map(({ to, version }) => ({
      kind: 'false-outcome',
      at: to,
      text: `web served ${version} before its migration had finished`,
    }));
}
