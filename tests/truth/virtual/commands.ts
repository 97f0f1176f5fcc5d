// The commands of an operator, as `operations` gives them to an agent.
import { RequestRefused } from '@reknit/recovery';
import { type ApplyAnswer, isUnderWay } from '@reknit/recovery/rollout';
import type { Declaration } from '../../../packages/host/src/agent/desired/rollout.js';
import { instancesOf } from '../timeline.js';
import type { Command, Component } from '../world.js';
import type { Agent } from './agent.js';

type Components = Declaration['components'];

const BY = 'operator';
const UNTIL_STARTED_MS = 365 * 24 * 3_600_000;
const LOOK_EVERY_MS = 500;

export interface Terminal {
  readonly agent: Agent;
  /** The components in reknit.yaml. */
  readonly file: Components;
  /** The components before each successful `apply` on this host. It stands for the history on its disk. */
  readonly earlier: Components[];
  readonly wait: (ms: number) => Promise<void>;
  readonly log: (text: string) => void;
}

/** Returns whether the command would exit with 0. */
export async function runCommand(terminal: Terminal, command: Command): Promise<boolean> {
  try {
    return await dispatch(terminal, command);
  } catch (error) {
    if (!(error instanceof RequestRefused)) throw error;
    terminal.log(`${command.name} is refused: ${error.message}`);
    return false;
  }
}

async function dispatch(terminal: Terminal, command: Command): Promise<boolean> {
  const { agent, file, earlier } = terminal;
  const { engine, rollouts, specification } = agent;
  const before = specification.declaration.components;
  const apply = async (components: Components, scope: 'everything' | 'instances'): Promise<boolean> =>
    (await endOf(agent, await rollouts.apply({ declaration: { components, pages: [] }, scope, by: BY, dryRun: false }))) ===
    'applied';
  switch (command.name) {
    case 'stop':
      await Promise.all(here(agent, command.component).map(({ subject }) => engine.plannedStop(subject, UNTIL_STARTED_MS, BY)));
      return true;
    case 'start':
      return await start(terminal, command.component);
    case 'restart':
      return (await endOf(agent, await rollouts.restart(command.component, BY))) === 'applied';
    case 'scale': {
      const { component, instances } = command;
      return await apply(
        before.map((each) => (each.name === component ? { ...each, instances } : each)),
        'instances',
      );
    }
    case 'apply': {
      const isApplied = await apply(file, 'everything');
      if (isApplied) earlier.push(before);
      return isApplied;
    }
    case 'rollback':
      return await apply(earlier.pop()!, 'everything');
    case 'cancel':
      return (await endOf(agent, await rollouts.cancel(BY))) === 'restored';
  }
}

const here = ({ engine }: Agent, component: Component) =>
  engine.status().subjects.filter(({ subject, state }) => instancesOf(component).includes(subject) && state !== 'elsewhere');

async function endOf({ specification }: Agent, { rollout }: ApplyAnswer): Promise<string> {
  if (rollout === undefined) return 'applied';
  let { report } = specification;
  while (isUnderWay(report.rollout)) report = await specification.reportAfter(report.sequence);
  return report.rollout!.phase;
}

async function start({ agent, wait }: Terminal, component: Component): Promise<boolean> {
  const { engine } = agent;
  for (const { subject, state } of here(agent, component)) {
    if (!['parked', 'halted', 'held', 'waiting'].includes(state)) continue;
    const { id } = await engine.restart(subject, { by: BY, force: false });
    while (engine.status().open.some((each) => each.id === id && each.phase.kind !== 'escalated')) await wait(LOOK_EVERY_MS);
  }
  return here(agent, component).every(({ state }) => state === 'living' || state === 'starting');
}
