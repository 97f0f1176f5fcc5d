// `reknit run`: one component in the foreground, healed, without any file.

import {
  acquireRunLock,
  completeSettings,
  isAgentRunning,
  pathToStart,
  planLayout,
  readLastUp,
  readLayout,
  requireLinux,
} from '@reknit/operations/cluster';
import { invalidError, plural } from '@reknit/operations/common';
import type { Processes } from '@reknit/runtime';
import { createNodeRuntime } from '@reknit/runtime/node';
import { serviceOfProcess } from '@reknit/services';
import { terminalFor } from '../output/terminal.js';
import { runInForeground } from './foreground.js';
import { componentOf, NAME_DEFAULT, type RunOptions } from './run-component.js';

const DATA_DEFAULT = '.reknit/run';
/** A program that runs alone is verified after this short soak. */
const SOAK_MS = 3000;

export async function run(command: readonly string[], options: RunOptions): Promise<number> {
  requireLinux();
  const { name = NAME_DEFAULT, json = false, observe } = options;
  const runtime = createNodeRuntime({ log: { log: () => undefined } });
  requireEither(command, observe, runtime.processes);
  const service = observe === undefined ? undefined : await serviceOfProcess(observe);
  const component = componentOf(command, { ...options, service });
  const dataDir = pathToStart(options.data ?? `${DATA_DEFAULT}/${name}`);
  const layout = readLayout(dataDir) ?? planLayout({ ...completeSettings({ nodes: 1 }), nodes: 0 }, 'cluster');
  if (layout.nodes.length > 0) throw invalidError(`${dataDir} holds a cluster`, 'choose another directory with --data');
  await acquireRunLock(dataDir, component, runtime.disk);
  const observed = service === undefined ? `pid ${observe}` : `${service.kind} ${service.name} (pid ${observe})`;
  const what = observe === undefined ? command.join(' ') : `${observed}, only observed`;
  return await runInForeground(
    { dataDir, layout, settings: { components: [component], soakMs: SOAK_MS, remember: await mayBecomeDefault(dataDir) } },
    {
      command: observe === undefined ? 'reknit run' : 'reknit run --observe',
      about: `${name} · ${what}${component.instances === 1 ? '' : ` · ${plural(component.instances, 'instance')}`} · ${dataDir}`,
      terminal: terminalFor({ json }),
      json,
    },
  );
}

function requireEither(command: readonly string[], observe: number | undefined, processes: Processes): void {
  const [first] = command;
  if (observe === undefined && first === undefined)
    throw invalidError('there is nothing to run', 'put the command after two dashes:  reknit run -- node server.js');
  if (observe !== undefined && first !== undefined)
    throw invalidError(`--observe ${observe} and a command contradict each other`, 'leave one of them out');
  if (observe !== undefined && processes.identify(observe) === undefined)
    throw invalidError(`no process has pid ${observe}`, 'find it with  pgrep -f NAME');
}

/** If a cluster runs, it stays the default of later commands. */
export async function mayBecomeDefault(dataDir: string): Promise<boolean> {
  const last = readLastUp();
  return last === undefined || last.dataDir === dataDir || !(await isAgentRunning(last.dataDir).catch(() => false));
}
