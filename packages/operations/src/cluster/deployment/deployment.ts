// The data directory that `apply`, `scale` and `down` are about. They change what runs, so the directory here comes before the one that
// was last started elsewhere.
import { resolve } from 'node:path';
import type { AgentConfig } from '@reknit/host/agent';
import { environment } from '../../common/platform.js';
import { warnings } from '../../common/progress.js';
import { readAgentConfig } from '../layout/agent-config.js';
import { type Layout, readLayout } from '../layout/layout.js';
import { refuseOrphanedAgent } from '../layout/left-running.js';
import { readSettingsFile } from '../layout/settings.js';
import { chooseDefault } from './default-choice.js';
import { hasLivingAgent, readStarts, rememberTry } from './last-up.js';
import { locateDirectory, refuseCopyOfRunning, refuseMovedWhileRunning } from './moved-directory.js';
import { NoDeployment } from './nearby-fleet.js';
import { DATA_DEFAULT, dataNamedIn, real } from './project-folder.js';
import { adviceToStart } from './require-linux.js';

export { DATA_DEFAULT };

export interface Deployment {
  readonly dataDir: string;
  readonly layout: Layout;
  readonly config: AgentConfig;
}

/** @param given the value of --data */
export const namedDirectory = (given: string | undefined): string | undefined =>
  given ?? (environment().REKNIT_DATA || undefined);

export const directoryOfFile = async (file: string): Promise<string> =>
  namedDirectory(undefined) ??
  (await readSettingsFile(file, 'correct it, or name the directory with --data')).data ??
  DATA_DEFAULT;

/**
 * The directory of `reknit up`. Version 0.2 ignored REKNIT_DATA here, and its units set that. So the variable never makes a start leave
 * existing data behind for an empty directory.
 */
export function directoryToStart(
  given: string | undefined,
  { data: usual = DATA_DEFAULT }: { readonly data?: string | undefined },
): string {
  const named = namedDirectory(given) ?? usual;
  if (given !== undefined || named === usual || readLayout(named) !== undefined || readLayout(usual) === undefined) return named;
  warnings.publish(
    `reknit: warning: using ${resolve(usual)}, because it has data and REKNIT_DATA has none; to start there, add  --data "$REKNIT_DATA"`,
  );
  return usual;
}

/** Notes that `up` is tried here, so that the next commands in this folder address no other deployment if it fails. */
export function rememberTryHere({
  data,
  file,
}: {
  readonly data?: string | undefined;
  readonly file?: string | undefined;
}): void {
  const directory = namedDirectory(data) ?? (file === undefined ? undefined : dataNamedIn(file)) ?? DATA_DEFAULT;
  rememberTry(resolve(directory), file === undefined ? null : resolve(file));
}

/** Returns the path under which `up` starts in a directory, or attaches. @throws OperationError */
export function pathToStart(directory: string): string {
  const dataDir = locateDirectory(directory);
  refuseMovedWhileRunning(dataDir);
  refuseCopyOfRunning(dataDir);
  return dataDir;
}

/** Returns the file's usual directory, or if nothing was started there, the only one of a single machine in which the file runs. */
export function directoryRunning(file: string, usual: string = DATA_DEFAULT): string {
  if (readLayout(usual) !== undefined) return usual;
  const [only, second] = readStarts().filter(
    (start) =>
      typeof start.file === 'string' &&
      real(start.file) === real(file) &&
      readAgentConfig(start.dataDir)?.gossip === undefined &&
      hasLivingAgent(start.dataDir),
  );
  return only !== undefined && second === undefined ? only.dataDir : usual;
}

export const nearestDirectory = (given: string | undefined): string =>
  namedDirectory(given) ?? (readLayout(DATA_DEFAULT) === undefined ? chooseDefault()?.dataDir : undefined) ?? DATA_DEFAULT;

/** @throws OperationError if nothing was ever started there */
export function deploymentIn(directory: string): Deployment {
  const dataDir = locateDirectory(directory);
  const [layout, config] = [readLayout(dataDir), readAgentConfig(dataDir)];
  if (layout !== undefined && config !== undefined) return { dataDir, layout, config };
  if (layout === undefined) refuseOrphanedAgent(dataDir, 'unreachable');
  throw new NoDeployment(
    `nothing was started in ${dataDir}`,
    adviceToStart('name the data directory with --data, or start one with  reknit up -f FILE'),
    'unreachable',
  );
}
