// Three hosts in the small world, and three instances that may run on any of them.
import {
  type Action,
  type ActOutcome,
  type Check,
  type Driver,
  INCIDENT_PREFIX,
  type Incident,
  type Policy,
  type Signal,
} from '@reknit/model';
import { skills } from './skills.js';
import { type Agent, World, type WorldOptions } from './world.js';

export const HOSTS = ['a', 'b', 'c'] as const;

export interface Fleet {
  readonly world: World;
  readonly agents: Map<string, Agent>;
}

interface Trials extends WorldOptions {
  readonly checks?: readonly Check[];
  readonly signals?: (subject: string) => readonly Signal[];
  readonly examine?: Driver['examine'];
  readonly openFiles?: Driver['openFiles'];
  /** What comes of it at the same address. */
  readonly replace?: ActOutcome['kind'];
  readonly actions?: readonly Action[];
}

type Declared = Partial<Omit<Policy, 'voters'>>;

export async function fleet(
  policy: Declared | (() => Declared) = {},
  {
    checks = ['identity', 'probe', 'soak'],
    replace = 'done',
    actions = ['replace'],
    signals = () => [],
    examine,
    openFiles,
    ...options
  }: Trials = {},
): Promise<Fleet> {
  const world: World = new World({
    isFleet: true,
    recordsElsewhere: true,
    settings: { verification: { soakMs: 300, timeoutMs: 10_000, retryMs: 50 }, probeEveryMs: 1000 },
    skills: skills({
      actions,
      outcome: () => replace,
      checks,
      signals,
      examine,
      openFiles,
      policy: (subject) => ({
        group: 'web',
        voters: undefined,
        hosts: inTurn(subject),
        ...(typeof policy === 'function' ? policy() : policy),
      }),
    }),
    ...options,
  });
  const agents = new Map(HOSTS.map((host) => [host as string, world.startAgent(host)]));
  await world.clock.until(() => world.subjects.every((subject) => hostsOf(world, subject).length === 1));
  await world.clock.advance(3000);
  return { world, agents };
}

/** n1 begins on a, n2 on b, n3 on c. */
function inTurn(subject: string): readonly string[] {
  const first = Number(subject.slice(1)) - 1;
  return [...HOSTS.slice(first), ...HOSTS.slice(0, first)];
}

export const hostsOf = (world: World, subject: string): readonly string[] =>
  [...world.processes.values()].filter((process) => process.subject === subject).map(({ host }) => host);

export const stored = (world: World): Incident[] =>
  [...world.store]
    .filter(([name]) => name.startsWith(`_system/${INCIDENT_PREFIX}`))
    .map(([, { value }]) => JSON.parse(value) as Incident);

export const controllerOf = ({ agents }: Fleet): Agent =>
  [...agents.values()].find((agent) => agent.alive && agent.engine.status().controller?.mine === true)!;
