// Finds a `reknit watch` that runs. It is about the whole machine, so it belongs to no folder.

import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { discovers } from '@reknit/config';
import { orElse } from '../../common/files.js';
import { OperationError } from '../../common/operation-error.js';
import { readAgentConfig } from '../layout/agent-config.js';
import { readLayout } from '../layout/layout.js';
import { agentStartedIn } from '../layout/left-running.js';
import { hasLivingAgent, readStarts, statePath } from './last-up.js';

export const ROOT_WATCH_DIRECTORY = '/var/lib/reknit-watch';

export const WATCH_UNIT = 'reknit-watch.service';
export const WATCH_UNIT_PATH: string = `/etc/systemd/system/${WATCH_UNIT}`;

export const watchDirectory = (): string =>
  process.geteuid?.() === 0 ? ROOT_WATCH_DIRECTORY : join(dirname(statePath()), 'watch');

/** Whether `reknit watch` has started it, and not a file. */
export const isWatch = (dataDir: string): boolean => orElse(() => readAgentConfig(dataDir)?.isOfWatch, undefined) === true;

/** A watch that was started by hand beside its unit would run without systemd's supervision. */
export const commandToStartWatch = (dataDir: string): string =>
  dataDir === ROOT_WATCH_DIRECTORY && existsSync(WATCH_UNIT_PATH) ? `systemctl restart ${WATCH_UNIT}` : 'reknit watch -d';

/** Returns the data directory of a running deployment whose file has `watch:`. */
export const watchingDeployment = (): string | undefined =>
  readStarts()
    .map(({ dataDir }) => dataDir)
    .find((each) => hasLivingAgent(each) && !isWatch(each) && discovers(orElse(() => readAgentConfig(each)?.watch, undefined)));

/** Returns the data directory of this user's watch. */
export const runningWatch = (): string | undefined =>
  [watchDirectory(), ...readStarts().map(({ dataDir }) => dataDir)].find((each) => hasLivingAgent(each) && isWatch(each));

/** Only root may read that directory, but anybody may see the agent's command line. */
export const isOnlyRootWatching = (): boolean => process.geteuid?.() !== 0 && agentStartedIn(ROOT_WATCH_DIRECTORY) !== undefined;

/** A file that was written by hand for the watch lacks its directory and its channels. @throws OperationError */
export function refuseBesideWatch(file: string, dataDir: string): void {
  const watch = readLayout(dataDir) === undefined ? runningWatch() : undefined;
  if (watch === undefined) return;
  throw new OperationError(
    `nothing was started in ${dataDir}, and the watch runs in ${watch}`,
    `to add to the watch, put your components into the file that  reknit watch --print  writes; or start ${file} beside it with  reknit up -f FILE`,
    'unreachable',
  );
}
