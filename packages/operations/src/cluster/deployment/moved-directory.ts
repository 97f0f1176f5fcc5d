// A deployment is its data directory, which may be reached through a link, or be renamed while it runs. Its processes know it only
// by the path that it had at their start.
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { shellWord } from '@reknit/base';
import { agentConfigPath, directoryHeldBy, isSameDirectory } from '@reknit/host/agent';
import { invalidError } from '../../common/operation-error.js';
import { readAgentConfig } from '../layout/agent-config.js';
import { agentStartedIn, hasRunningPrograms } from '../layout/left-running.js';
import { hasLivingAgent } from './last-up.js';

/** Returns the path at which the directory was last started, unless it is still there or is a copy. */
export function movedFrom(dataDir: string): string | undefined {
  const former = readAgentConfig(dataDir)?.dataDir;
  if (former === undefined || isSameDirectory(former, dataDir)) return undefined;
  const present = movedTo(former);
  return (present === undefined ? !existsSync(agentConfigPath(former)) : isSameDirectory(present, dataDir)) ? former : undefined;
}

function movedTo(former: string): string | undefined {
  const pid = agentStartedIn(former);
  return pid === undefined ? undefined : directoryHeldBy(pid);
}

const isInUse = (dataDir: string, startedAs: string): boolean =>
  hasLivingAgent(dataDir) || hasRunningPrograms(dataDir, startedAs);

/** Returns the absolute path that commands use. While something runs, it is the one that the agent has, unless that is gone. */
export function locateDirectory(named: string): string {
  const path = resolve(named);
  const startedAs = readAgentConfig(path)?.dataDir;
  if (startedAs === undefined) return movedTo(path) ?? path;
  return startedAs !== path && isSameDirectory(startedAs, path) && isInUse(path, startedAs) ? startedAs : path;
}

/** The old agent can store no revision, and a new one would not know the programs. @throws OperationError */
export function refuseMovedWhileRunning(dataDir: string): void {
  const former = movedFrom(dataDir);
  if (former === undefined || !isInUse(dataDir, former)) return;
  throw invalidError(
    `${dataDir} was moved from ${former} while its deployment runs`,
    `run  reknit down --data ${shellWord(dataDir)}  and start it again`,
  );
}

/** An agent in the copy would take the original's processes for its own. @throws OperationError */
export function refuseCopyOfRunning(dataDir: string): void {
  const startedAs = readAgentConfig(dataDir)?.dataDir;
  const original = startedAs && locateDirectory(startedAs);
  if (original === undefined || isSameDirectory(original, dataDir) || !hasLivingAgent(original)) return;
  if (!hasRunningPrograms(dataDir)) return;
  throw invalidError(
    `${dataDir} is a copy of ${original}, which runs`,
    `remove the copy to start afresh, or first run  reknit down --data ${shellWord(original)}`,
  );
}
