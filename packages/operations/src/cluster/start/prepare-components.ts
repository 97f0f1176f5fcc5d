// What `up` and `run` do about components before they start an agent: they stop instances that are no longer declared, and say which
// components cannot start. A component that cannot start is an error only if nothing else could run.

import { subjectsOf } from '@reknit/config';
import { stopDependantsFirst } from '@reknit/engine';
import { fileWarnings, unenforcedLimits } from '@reknit/host/agent';
import { asRunnable, type ProcessComponent } from '@reknit/kinds';
import type { RunningInstance } from '@reknit/programs';
import { isFront } from '@reknit/proxy';
import type { Runtime } from '@reknit/runtime';
import { OperationError } from '../../common/operation-error.js';
import { requireExecutables } from '../checks/executables.js';
import { requireFreeForComponents, requireListenable } from '../checks/ports.js';
import { leftInstances } from '../deployment/earlier-runs.js';
import { readAgentConfig } from '../layout/agent-config.js';

export interface Preparation {
  readonly dataDir: string;
  readonly runtime: Runtime;
  /** This is undefined if the command got no declaration. Nothing is stopped then. */
  readonly components: readonly ProcessComponent[] | undefined;
  /** The agent also has nodes, or the watch. */
  readonly runsMore: boolean;
  readonly tell: (text: string) => void;
  /** Gets what will keep a component from starting. */
  readonly tellObstacle?: ((text: string) => void) | undefined;
}

/** @returns what will keep a component from starting, by its name @throws OperationError */
export async function prepareComponents(preparation: Preparation): Promise<Readonly<Record<string, string>>> {
  const { dataDir, runtime, components, runsMore, tell, tellObstacle = tell } = preparation;
  const running = leftInstances(dataDir, runtime);
  if (components === undefined) {
    for (const { subject, pids } of running)
      tell(`${subject} (pid ${pids[0]}) still runs and is not watched; to watch it, start with  reknit up -f FILE`);
    return {};
  }
  const ours = new Set(running.flatMap(({ pids }) => pids));
  const obstacles = new Map<string, OperationError>();
  for (const component of components) {
    try {
      requireExecutables([component], tell);
      await requireListenable(component);
      await requireFreeForComponents([component], (pid) => ours.has(pid));
    } catch (error) {
      if (!(error instanceof OperationError)) throw error;
      obstacles.set(component.name, error);
    }
  }
  if (!runsMore && obstacles.size > 0 && obstacles.size === components.length) throw [...obstacles.values()][0];
  await requireDatabasePorts(components, { isFirstStart: readAgentConfig(dataDir) === undefined, runsMore, ours });
  for (const [name, { message }] of obstacles) {
    // A start runs no scheduled job, so its summary would not name this failure.
    if (components.some((each) => each.name === name && each.schedule !== undefined))
      tell(`${message}. Until then its runs will fail.`);
    else tellObstacle(`${message}. Everything else is started.`);
  }
  for (const warning of [...unenforcedLimits(components), ...fileWarnings(components)]) tell(warning);
  const declared = new Set(components.map(asRunnable).flatMap(subjectsOf));
  await stopSurplus(
    running.filter(({ subject }) => !declared.has(subject)),
    preparation,
  );
  return Object.fromEntries([...obstacles].map(([name, { message }]) => [name, message]));
}

/**
 * On a single machine, a database whose port is taken ends the first start, because its clients would reach the other server. Later it
 * does so only if everything else would wait for it.
 */
async function requireDatabasePorts(
  components: readonly ProcessComponent[],
  { isFirstStart, runsMore, ours }: Record<'isFirstStart' | 'runsMore', boolean> & { readonly ours: ReadonlySet<number> },
): Promise<void> {
  for (const { name, replication, policy } of components) {
    if (replication === undefined || policy.hosts !== undefined) continue;
    const parts = components.filter((each) => each.name === name || (isFront(each) && each.name.replace(/-\w+$/, '') === name));
    const waiting = new Set(parts);
    for (const needed of waiting)
      for (const each of components) if (each.policy.dependsOn.includes(needed.name)) waiting.add(each);
    if (isFirstStart || (!runsMore && ours.size === 0 && waiting.size === components.length))
      await requireFreeForComponents(parts, (pid) => ours.has(pid));
  }
}

/** Stops undeclared instances with the signal, grace period and order of their last declaration. @returns the pids that remain */
export async function stopSurplus(
  surplus: readonly RunningInstance[],
  { dataDir, tell }: Pick<Preparation, 'dataDir' | 'tell'>,
): Promise<readonly number[]> {
  const survivors: number[] = [];
  const config = readAgentConfig(dataDir);
  const previous = [...(config?.components ?? []), ...(config?.previous?.components ?? [])];
  const all = surplus.map((instance) => {
    const component = previous.find((each) => subjectsOf(asRunnable(each)).includes(instance.subject));
    return { group: instance.subject, dependsOn: [], ...component?.policy, ...instance, how: component?.stop };
  });
  await stopDependantsFirst(all, async ({ subject, pids, stop, how }) => {
    tell(`${subject} (pid ${pids[0]}) is no longer declared: stopping it`);
    if ((await stop(how)) !== 'still-there') return;
    survivors.push(...pids);
    tell(`${subject} was killed and has not exited; see  ps -lp ${pids.join(',')}`);
  });
  return survivors;
}
