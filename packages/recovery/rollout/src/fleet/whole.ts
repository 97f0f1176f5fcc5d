// Joins what the hosts have answered into one declaration and one view, so that the rollout machine plans for a fleet as it does for
// a host. The name of an instance is unique in a fleet.
import { assert } from '@reknit/base';
import type { SubjectStatus } from '@reknit/health';
import { bare, type Component, type ComponentRules, type Declaration, type InstanceDrift, type Share } from '../components.js';
import type { Effect, Input, Response, RolloutView } from '../contract.js';
import { RolloutMachine } from '../machine.js';
import { type Change, numberOf, type RolloutRecord } from '../record.js';
import { restraintOn } from '../restraint.js';
import type { HostSurvey } from './protocol.js';

/** A database has another instance on each host, and so has its proxy. */
export function wholeOf(shares: readonly Share[]): Declaration {
  const components = new Map<string, Component>();
  for (const { firstInstance, ...each } of shares.flatMap((share) => share.components)) {
    const known = components.get(each.name) ?? each;
    const own = firstInstance === undefined || each.instances === 0 ? [] : numbersOf(each, firstInstance);
    const numbers = [...new Set([...(known.numbers ?? []), ...own])].sort((a, b) => a - b);
    const instances = Math.max(known.instances, each.instances, numbers.length);
    components.set(each.name, { ...known, instances, ...(numbers.length > 0 && { numbers }) });
  }
  const complete = shares.find(({ isPartial }) => isPartial !== true);
  return { ...bare({ pages: [], ...complete, components: [...components.values()] }), shares };
}

const numbersOf = ({ replication }: Component, own: number): readonly number[] =>
  replication?.peers.map(({ subject }) => numberOf(subject)) ?? [own];

export const statusOn = (host: HostSurvey | undefined, subject: string): SubjectStatus | undefined =>
  host?.subjects.find((each) => each.subject === subject);

export const driftOn = (host: HostSurvey | undefined, subject: string): InstanceDrift | undefined =>
  host?.drift.find((each) => each.subject === subject);

/** Until a new instance has its place, several hosts wait to start it. */
export function ownerOf(hosts: readonly HostSurvey[], subject: string): HostSurvey | undefined {
  const claiming = hosts.filter((host) => (statusOn(host, subject)?.state ?? 'elsewhere') !== 'elsewhere');
  return claiming.find((host) => statusOn(host, subject)?.process !== undefined) ?? claiming[0];
}

export function subjectsAmong(hosts: readonly HostSurvey[]): readonly SubjectStatus[] {
  const any = new Map(hosts.flatMap(({ subjects }) => subjects.map((each) => [each.subject, each] as const)));
  return [...any].map(([subject, status]) => statusOn(ownerOf(hosts, subject), subject) ?? status);
}

export const restraintAmong = (hosts: readonly HostSurvey[], subjects: readonly string[]): string | undefined =>
  hosts.map(({ host, restraints }) => restraintOn(restraints, subjects, host)).find((text) => text !== undefined);

export const isMovable = (component: Component | undefined): boolean => (component?.policy.hosts?.length ?? 0) > 1;

function driftAmong(hosts: readonly HostSurvey[], before: readonly Component[], after: readonly Component[]): InstanceDrift[] {
  const all = hosts.flatMap(({ drift }) => drift);
  return [...new Set(all.map(({ subject }) => subject))].map((subject) => {
    const own = all.filter((each) => each.subject === subject);
    const declared = own.find(({ presence }) => presence === 'kept') ?? own.find(({ presence }) => presence === 'added');
    const drift = driftOn(ownerOf(hosts, subject), subject) ?? declared ?? own[0]!;
    if (drift.presence !== 'surplus' || declared === undefined) return drift;
    const [old, next] = [before, after].map((components) => components.find(({ name }) => name === drift.component));
    const unplaced = next?.policy.whenCutOff === 'run' ? 'start-first' : 'stop-first';
    return {
      ...declared,
      presence: 'kept',
      outdatedFields: ['hosts'],
      move: isMovable(old) && isMovable(next) ? 'placed' : unplaced,
    };
  });
}

export interface Situation {
  readonly rules: ComponentRules;
  /** Their drift must be that from the declaration which the input leads to. */
  readonly hosts: readonly HostSurvey[];
  /** What changes for hosts that do not answer. */
  readonly unseen?: readonly Change[];
  /** The highest revision that any host may have. */
  readonly highest: number;
}

export interface Decision {
  /** This is absent if nothing changes. */
  readonly record?: RolloutRecord | undefined;
  readonly response?: Response | undefined;
  readonly logs: readonly Extract<Effect, { readonly kind: 'log' }>[];
}

/** Gives the machine one input. The hosts make the attempts, so its record is all the state that it has here. */
export function decide(before: RolloutRecord, input: Input, situation: Situation): Decision {
  const view = viewOf(before, situation);
  const machine = new RolloutMachine(before);
  const effects = machine.step(input, view).flatMap((effect) => {
    if (effect.kind !== 'command') return [effect];
    assert(effect.command.kind === 'commit', 'the controller touches no instance itself');
    return machine.step({ kind: 'answer', id: effect.id, result: undefined }, view);
  });
  const record = effects.findLast((effect) => effect.kind === 'publish')?.record;
  return {
    record: record && (record.revision > before.revision ? numberedAbove(situation.highest, record) : record),
    response: effects.find((effect) => effect.kind === 'respond')?.response,
    logs: effects.filter((effect) => effect.kind === 'log'),
  };
}

/** A number that one host has used keeps its meaning there. */
function numberedAbove(highest: number, { rollout, ...record }: RolloutRecord): RolloutRecord {
  const revision = Math.max(record.revision, highest + 1);
  return { ...record, revision, rollout: rollout?.revision === record.revision ? { ...rollout, revision } : rollout };
}

function viewOf({ declaration }: RolloutRecord, { rules, hosts, unseen = [] }: Situation): RolloutView {
  const status = { observer: '', since: 0, subjects: subjectsAmong(hosts), open: [], pauses: [], modes: [] };
  const restarting = hosts.flatMap((each) => each.restarting ?? []);
  const onHostOnly = (): never => {
    throw new Error('only the host of an instance attempts its step');
  };
  return {
    now: 0,
    soakMs: 0,
    rules,
    status: () => status,
    beside: { steps: [...new Map(restarting.map((step) => [step.subject, step])).values()], drained: [] },
    instances: () => ({
      drift: (components) => driftAmong(hosts, declaration.components, components),
      // Each host has checked its share.
      whyNotStartable: () => undefined,
      policy: onHostOnly,
      lastLines: onHostOnly,
      isAnsweringBadly: onHostOnly,
    }),
    fleet: {
      changes: [...hosts.flatMap(({ changes }) => changes), ...unseen],
      restraintOn: (subjects) => restraintAmong(hosts, subjects),
    },
  };
}
