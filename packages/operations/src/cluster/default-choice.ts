// Checks the deployment that a command gets by default, which is the one that this user has started last. It may not be the one that is
// meant: a command names it if others run, and changes nothing if one of those belongs to the current folder.
import { readdirSync, realpathSync } from 'node:fs';
import { resolve } from 'node:path';
import { shellWord } from '@reknit/base';
import { orElse, textOf } from '../common/files.js';
import { invalidError, type OperationError } from '../common/operation-error.js';
import { warnings } from '../common/progress.js';
import { readAgentConfig } from './agent-config.js';
import { hasLivingAgent, type LastUp, readLastUp, readStarts } from './last-up.js';
import { nearbyFleetFolder } from './nearby-fleet.js';

export const DATA_DEFAULT = '.reknit';

/** A command that saves something, such as a backup, counts as one that changes. */
type Intent = 'reads' | 'changes';

let command: { readonly intent: Intent; isChecked?: true; refusal?: OperationError | undefined } | undefined;

/** Runs the one command of this process with that check. The library makes none. */
export async function checkingDefaultChoice<Result>(intent: Intent, run: () => Promise<Result>): Promise<Result> {
  command = { intent };
  try {
    return await run();
  } catch (error) {
    // Some operations take the refusal to mean that no cluster is known, and fail later for that.
    throw command?.refusal ?? error;
  } finally {
    command = undefined;
  }
}

/** Call it only if neither a flag nor a variable names a deployment. @throws OperationError */
export function chooseLastUp(): LastUp | undefined {
  const last = readLastUp();
  if (last === undefined || command === undefined) return last;
  if (command.isChecked === undefined) command.refusal = check(real(last.dataDir), command.intent);
  command.isChecked = true;
  if (command.refusal !== undefined) throw command.refusal;
  return last;
}

function check(choice: string, intent: Intent): OperationError | undefined {
  const nearby = orElse(() => rivalInFolder(choice), undefined);
  if (nearby !== undefined && intent === 'changes')
    return invalidError(
      'nothing was done, because the deployment that runs in this folder is not the one that was started last',
      `add  --data ${shellWord(nearby)}  for this folder's, or  --data ${shellWord(choice)}  for the last`,
    );
  const fleet = nearbyFleetFolder();
  if (fleet !== undefined && orElse(() => readAgentConfig(choice)?.gossip, undefined) === undefined)
    warnings.publish(`reknit: using ${choice} on this machine, not the fleet of ${resolve(fleet)}, which needs --fleet or ssh`);
  const other = nearby ?? readStarts().find(({ dataDir }) => real(dataDir) !== choice && hasLivingAgent(dataDir))?.dataDir;
  if (other !== undefined)
    warnings.publish(
      `reknit: using ${choice}, which was started last; for ${nearby === undefined ? 'another that runs' : 'the one in this folder'}, add  --data ${shellWord(other)}`,
    );
  return undefined;
}

/** The folder's own deployment comes before others that were started from it, such as those of `reknit run`. */
function rivalInFolder(choice: string): string | undefined {
  const own = [...['reknit.yaml', 'reknit.yml'].flatMap(dataNamedIn), DATA_DEFAULT];
  const startedHere = [
    ...readStarts().flatMap(({ dataDir, folder }) => (folder === process.cwd() ? dataDir : [])),
    ...orElse(() => readdirSync(resolve(DATA_DEFAULT, 'run')), []).map((name) => resolve(DATA_DEFAULT, 'run', name)),
  ];
  for (const directories of [own.map(real), startedHere.map(real)]) {
    if (directories.includes(choice)) return undefined;
    const running = directories.find(hasLivingAgent);
    if (running !== undefined) return running;
  }
  return undefined;
}

/** The file is not read as a whole, because that loads its drivers, and nobody has named it. */
const dataNamedIn = (file: string): readonly string[] =>
  /^data: +(["']?)(.+?)\1\s*(?: #.*)?$/m.exec(textOf(file))?.slice(2) ?? [];

const real = (path: string): string => orElse(() => realpathSync(path), resolve(path));
