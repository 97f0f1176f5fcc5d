// Ensures that one name runs one program. A second `reknit run` under the name is refused, because attaching to the first program
// would look as if the second one ran.

import { join } from 'node:path';
import { shellWord } from '@reknit/base';
import { fillIn } from '@reknit/config';
import { areSameComponents } from '@reknit/host/agent';
import type { ProcessComponent } from '@reknit/kinds';
import type { Disk } from '@reknit/runtime';
import { createNodeRuntime } from '@reknit/runtime/node';
import { invalidError } from '../../common/operation-error.js';
import { isAgentRunning } from '../agent/agent-launcher.js';
import { leftInstances } from '../deployment/earlier-runs.js';
import { configuredComponents } from '../layout/agent-config.js';
import { cannotWrite } from '../layout/layout.js';

/** @throws OperationError when this name is taken by another command, or by what an earlier one left running */
export async function acquireRunLock(dataDir: string, component: ProcessComponent, disk: Disk): Promise<void> {
  const otherwise = 'give this one another name with --name';
  // Two commands at once would write one configuration, and one agent would run whatever was written last.
  if (!claim(dataDir, disk))
    throw invalidError(`another "reknit run" is running in ${dataDir}`, `${otherwise}, or stop that one where it was started`);
  const told = configuredComponents(dataDir)[0];
  if (told === undefined) return;
  const other = `${component.name} runs already: ${spoken(told)}`;
  const isRunning = await isAgentRunning(dataDir);
  if (isRunning && !areSameComponents([told], [component]))
    throw invalidError(other, `${otherwise}, or stop that one:  reknit down --data ${shellWord(dataDir)}`);
  const left = !isRunning && wayOf(told) !== wayOf(component) ? leftOf(dataDir) : undefined;
  if (left !== undefined) throw invalidError(other, `${otherwise}, or end that one:  kill ${left}`);
}

const spoken = ({ command, observe }: ProcessComponent): string =>
  observe === undefined ? fillIn(command, {}).join(' ') : `pid ${observe.pid}, only observed`;

const wayOf = ({ command, cwd, observe }: ProcessComponent): string => JSON.stringify([command, cwd, observe]);

/** Takes the lock for as long as this command runs. */
function claim(dataDir: string, disk: Disk): boolean {
  try {
    disk.makeDirectory(dataDir);
    return disk.lock(join(dataDir, 'command'));
  } catch (error) {
    throw cannotWrite(dataDir, error);
  }
}

/** Finds a process that outlived its agent. */
const leftOf = (dataDir: string): number | undefined =>
  leftInstances(dataDir, createNodeRuntime({ log: { log: () => undefined } }))[0]?.pids[0];
