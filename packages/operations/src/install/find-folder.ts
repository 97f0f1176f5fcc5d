// Decides whether a command with --fleet is typed on the operator's machine, beside the folder of `reknit init`.
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { readAgentConfig } from '../cluster/agent-config.js';
import { directoryOfFile, namedDirectory, nearestDirectory } from '../cluster/deployment.js';

const isFleetFolder = (dir: string): boolean => ['init.json', 'machines'].every((name) => existsSync(join(dir, name)));

/** Returns undefined if the command is for a fleet that this machine is a host of, or if there is no such folder. */
export async function findFleetFolder(
  command: string,
  { file, data, cancel }: { readonly file?: string; readonly data?: string; readonly cancel?: boolean },
): Promise<string | undefined> {
  if (namedDirectory(data) !== undefined) return undefined;
  const dir = (file === undefined ? ['.', 'fleet'] : [dirname(file), join(file, '../../..')]).find(isFleetFolder);
  // The paths in the folder's own file are those of the configuration directory, so no host can apply it where it lies.
  const usesOwnFile = file === undefined ? command === 'apply' && cancel !== true : dir === dirname(file);
  if (dir === undefined || usesOwnFile) return dir;
  const local = file === undefined ? nearestDirectory(undefined) : await directoryOfFile(file);
  return readAgentConfig(local)?.gossip === undefined ? dir : undefined;
}
