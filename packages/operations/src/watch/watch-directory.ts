// Takes the directory in which `reknit watch` keeps its state.
import { join } from 'node:path';
import { shellWord } from '@reknit/base';
import type { Disk } from '@reknit/runtime';
import { readAgentConfig } from '../cluster/layout/agent-config.js';
import { cannotWrite, hasCluster, readLayout } from '../cluster/layout/layout.js';
import { invalidError } from '../common/operation-error.js';

/** Refuses a directory that runs anything else than a watch, and holds it until this command ends. @throws OperationError */
export function claimWatch(dataDir: string, disk: Disk): void {
  const [layout, config] = [readLayout(dataDir), readAgentConfig(dataDir)];
  const hasPrograms = config?.components?.some(({ policy }) => policy.isOwned !== true) === true;
  if ((layout !== undefined && hasCluster(layout)) || config?.gossip !== undefined || hasPrograms)
    throw invalidError(`${dataDir} holds a cluster or programs of Reknit's own`, 'choose another directory with --data');
  let isFree: boolean;
  try {
    disk.makeDirectory(dataDir);
    isFree = disk.lock(join(dataDir, 'command'));
  } catch (error) {
    throw cannotWrite(dataDir, error);
  }
  if (!isFree)
    throw invalidError(
      '"reknit watch" is running already',
      `see  reknit status --data ${shellWord(dataDir)} , or look with  reknit watch --once`,
    );
}
