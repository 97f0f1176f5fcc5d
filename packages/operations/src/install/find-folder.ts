// Decides whether a command with --fleet is typed on the operator's machine, beside the folder of `reknit init`.
import { dirname, join } from 'node:path';
import { DATA_DEFAULT, directoryOfFile, namedDirectory } from '../cluster/deployment/deployment.js';
import { readLastUp } from '../cluster/deployment/last-up.js';
import { isFleetFolder, nearbyFleetFolder } from '../cluster/deployment/nearby-fleet.js';
import { readAgentConfig } from '../cluster/layout/agent-config.js';

/** Returns undefined if the command is for a fleet that this machine is a host of, or if there is no such folder. */
export async function findFleetFolder(
  command: string,
  { file, data, cancel }: { readonly file?: string; readonly data?: string; readonly cancel?: boolean },
): Promise<string | undefined> {
  if (namedDirectory(data) !== undefined) return undefined;
  const dir = file === undefined ? nearbyFleetFolder() : [dirname(file), join(file, '../../..')].find(isFleetFolder);
  // The paths in the folder's own file are those of the configuration directory, so no host can apply it where it lies.
  const usesOwnFile = file === undefined ? command === 'apply' && cancel !== true : dir === dirname(file);
  if (dir === undefined || usesOwnFile) return dir;
  const local = file === undefined ? [DATA_DEFAULT, readLastUp()?.dataDir ?? DATA_DEFAULT] : [await directoryOfFile(file)];
  return local.map((each) => readAgentConfig(each)).find(Boolean)?.gossip === undefined ? dir : undefined;
}

/** Without `--fleet` or `--host`, a deployment on this machine comes first, as do endpoints and a data directory. */
export async function findFolderToQuery(
  flags: Partial<Readonly<Record<'file' | 'data' | 'host' | 'endpoints', string>>> & { readonly fleet?: boolean },
): Promise<string | undefined> {
  const dir = flags.endpoints === undefined ? await findFleetFolder('query', flags) : undefined;
  if (dir === undefined || flags.fleet === true || flags.host !== undefined) return dir;
  if (flags.file !== undefined) return dir === dirname(flags.file) ? dir : undefined;
  return process.env.REKNIT_ENDPOINTS || readLastUp() || readAgentConfig(DATA_DEFAULT) ? undefined : dir;
}
