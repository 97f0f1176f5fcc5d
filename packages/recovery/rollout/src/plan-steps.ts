// Orders the steps of a change, without side effects. Dependencies come before their dependants, new instances before
// restarts, and removals last, so that after a failure everything that was to be removed still runs.
import type { Component, ComponentRules, InstanceDrift } from './components.js';
import { withHandOvers } from './database-changes.js';
import type { Change, Step } from './record.js';
import { secondLooksAfter } from './second-looks.js';

export interface Situation {
  readonly before: readonly Component[];
  readonly after: readonly Component[];
  readonly changes: readonly Change[];
  readonly drift: readonly InstanceDrift[];
  /** Subjects that do not serve. They go first, so that those that do serve are not put at risk. */
  readonly unwell: ReadonlySet<string>;
  /** The instance at which an earlier plan was given up. It may have been out a moment ago, so it goes before those that serve. */
  readonly interrupted?: string | undefined;
  /** The primary of a database goes last, so that it changes only once. */
  readonly primaries?: ReadonlySet<string>;
  /** Instances that are verified even if nothing about them changes. */
  readonly unverified?: ReadonlySet<string>;
}

export function planSteps(rules: ComponentRules, situation: Situation): readonly Step[] {
  const { before, after, changes, drift, unwell, interrupted, unverified, primaries } = situation;
  // Only instances that do not serve come before such a primary.
  const ofPrimary = (subject: string): number =>
    drift.some((each) => each.subject === subject && each.update === 'restart-primary-first') ? 1 : -1;
  const urgency = (subject: string): number =>
    primaries?.has(subject) === true ? ofPrimary(subject) : 2 * Number(unwell.has(subject)) + Number(subject === interrupted);
  const wantedPorts = new Set(drift.flatMap(({ nextPort }) => nextPort ?? []));
  const oldOrder = dependenciesFirst(before).flatMap((each) => rules.subjectsOf(each));
  const removals = drift
    .filter(({ presence }) => presence === 'surplus')
    .toSorted((a, b) => oldOrder.indexOf(b.subject) - oldOrder.indexOf(a.subject))
    .map(
      ({ subject, port }): Step => ({ action: port !== undefined && wantedPorts.has(port) ? 'make-room' : 'remove', subject }),
    );
  const updates = dependenciesFirst(after).flatMap(({ name }) => {
    const own = changes.filter(({ component }) => component === name);
    const touched = (kind: Change['kind']): readonly string[] =>
      own.flatMap((change) => (change.kind === kind ? change.subjects : [])).toSorted((a, b) => urgency(b) - urgency(a));
    const hasNewProbes = own.some(({ causes }) => causes.includes('detect') || causes.includes('verify'));
    const probed = hasNewProbes ? touched('refreshed').filter((subject) => !unwell.has(subject)) : [];
    const hasStep = new Set([...probed, ...touched('restarted'), ...touched('reloaded')]);
    const isStarted = ({ subject, presence }: InstanceDrift): boolean =>
      presence === 'added' || (presence === 'kept' && unverified?.has(subject) === true && !hasStep.has(subject));
    const started = drift.filter((each) => each.component === name && isStarted(each)).map(({ subject }) => subject);
    return [
      ...stepsOf('probe', probed),
      ...stepsOf('start', started),
      ...touched('restarted').flatMap((subject) => restartOf(subject, drift)),
      ...stepsOf('reload', touched('reloaded')),
    ];
  });
  const secondLooks = secondLooksAfter(updates, after);
  const ordered = [...removals.filter(makesRoom), ...updates, ...secondLooks, ...removals.filter((step) => !makesRoom(step))];
  const steps = withHandOvers(ordered, after, primaries ?? new Set());
  return [...steps.filter(makesRoom), ...steps.filter((step) => !makesRoom(step))];
}

const makesRoom = ({ action }: Step): boolean => action === 'make-room';

const MOVES = { placed: ['remove', 'start'], 'start-first': ['start', 'remove'], 'stop-first': ['make-room', 'start'] } as const;

function restartOf(subject: string, drift: readonly InstanceDrift[]): readonly Step[] {
  const move = drift.find((each) => each.subject === subject)?.move;
  return move === undefined ? [{ action: 'restart', subject }] : MOVES[move].map((action) => ({ action, subject }));
}

/** A port cannot pass from an instance that stays to another one, because both would need it at the same time. */
export function findPortConflict(drift: readonly InstanceDrift[]): string | undefined {
  const holders = new Map(drift.filter(({ presence }) => presence === 'kept').map((kept) => [kept.port, kept]));
  for (const { subject, nextPort, port } of drift) {
    if (nextPort === undefined || nextPort === port) continue;
    const holder = holders.get(nextPort);
    if (holder !== undefined) return `port ${nextPort} would pass from ${holder.subject} to ${subject}`;
  }
  return undefined;
}

const stepsOf = (action: Step['action'], subjects: readonly string[]): readonly Step[] =>
  subjects.map((subject) => ({ action, subject }));

/** Sorts dependencies first and otherwise keeps the order of the file. */
function dependenciesFirst(components: readonly Component[]): readonly Component[] {
  const visited = new Set<Component>();
  const visit = (component: Component): readonly Component[] => {
    if (visited.has(component)) return [];
    visited.add(component);
    return [...components.filter(({ name }) => component.policy.dependsOn.includes(name)).flatMap(visit), component];
  };
  return components.flatMap(visit);
}
