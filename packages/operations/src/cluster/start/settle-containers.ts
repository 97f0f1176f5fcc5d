// Leaves Docker in order after a stop of everything, and says what stays there.

import { componentsDirectory } from '@reknit/host/agent';
import { aroundStopOfAll } from '@reknit/programs/containers';
import { createNodeRuntime } from '@reknit/runtime/node';
import { OperationError } from '../../common/operation-error.js';
import { readAgentConfig } from '../layout/agent-config.js';

/** Runs `stop`, which ends the agent. @throws OperationError if Docker has not done what was left for it */
export async function withContainersSettled<Result>(
  dataDir: string,
  tell: (text: string) => void,
  stop: () => Promise<Result>,
): Promise<Result> {
  const config = readAgentConfig(dataDir);
  // In a copy of the directory, the records are about the original's containers.
  if (config?.dataDir !== dataDir) return await stop();
  const runtime = createNodeRuntime({ log: { log: () => undefined } });
  const settle = aroundStopOfAll(runtime, componentsDirectory(dataDir), config.components ?? []);
  const result = await stop();
  const { notes, failures } = await settle();
  notes.forEach(tell);
  if (failures.length > 0) throw new OperationError(failures.join('; '), 'start Docker, and run  reknit down  again');
  return result;
}
