// Takes the directory in which `reknit watch` keeps its state.
import { join } from 'node:path';
import { shellWord } from '@reknit/base';
import type { Disk } from '@reknit/runtime';
import { isAgentRunning } from '../cluster/agent/agent-launcher.js';
import { readAgentConfig } from '../cluster/layout/agent-config.js';
import { cannotWrite, hasCluster, readLayout } from '../cluster/layout/layout.js';
import { invalidError, type OperationError } from '../common/operation-error.js';

/** A file is read again at each start, and would undo what a flag has changed. */
export const watchedByFile = (dataDir: string): OperationError =>
  invalidError(
    `the agent in ${dataDir} watches this machine, as its reknit.yaml says`,
    `change  watch:  or  pages:  there, such as  watch: { ignore: [NAME] } , and use  reknit apply ${readAgentConfig(dataDir)?.gossip ? '--fleet' : '-f FILE'}`,
  );

/** Refuses a directory that runs anything else than a watch. @throws OperationError */
export async function requireWatchDirectory(dataDir: string): Promise<void> {
  const [layout, config] = [readLayout(dataDir), readAgentConfig(dataDir)];
  if (config?.isOfWatch === true) return;
  if (await isAgentRunning(dataDir))
    throw config?.watch === undefined
      ? invalidError(
          `the agent in ${dataDir} runs what a file declares`,
          'look with  reknit watch --once , or choose another directory with --data',
        )
      : watchedByFile(dataDir);
  const hasPrograms = config?.components?.some(({ policy }) => policy.isOwned !== true) === true;
  if ((layout !== undefined && hasCluster(layout)) || config?.gossip !== undefined || hasPrograms)
    throw invalidError(`${dataDir} holds a cluster or programs of Reknit's own`, 'choose another directory with --data');
}

/** Holds the directory until this command ends. Returns false if another command does. @throws OperationError */
export function claimWatch(dataDir: string, disk: Disk): boolean {
  try {
    disk.makeDirectory(dataDir);
    return disk.lock(join(dataDir, 'command'));
  } catch (error) {
    throw cannotWrite(dataDir, error);
  }
}

export const watchingAlready = (dataDir: string): OperationError =>
  invalidError(
    '"reknit watch" is running already',
    `see  reknit status --data ${shellWord(dataDir)} , or look with  reknit watch --once`,
  );
