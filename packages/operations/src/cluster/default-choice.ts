// Chooses the deployment that a command gets by default: that of the current folder, or else the one that this user has started last.
// A command names its choice if others run, and changes nothing if it cannot tell which of them is meant.
import { existsSync, readdirSync, realpathSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { shellWord } from '@reknit/base';
import { orElse, textOf } from '../common/files.js';
import { invalidError, type OperationError } from '../common/operation-error.js';
import { warnings } from '../common/progress.js';
import { readAgentConfig } from './agent-config.js';
import { hasLivingAgent, type LastUp, readLastUp, readStarts } from './last-up.js';
import { nearbyFleetFolder } from './nearby-fleet.js';

export const DATA_DEFAULT = '.reknit';

/** A command that saves something, such as a backup, counts as one that changes. */
type Intent = 'reads' | 'changes' | 'stops-all';

const FILE_NAMES: readonly string[] = ['reknit.yaml', 'reknit.yml'];

let command:
  | { readonly intent: Intent; made?: { readonly choice: LastUp | undefined }; refusal?: OperationError | undefined }
  | undefined;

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
export function chooseDefault(): LastUp | undefined {
  const last = readLastUp();
  if (command === undefined) return last;
  if (command.made === undefined) {
    const own = orElse(() => insteadOfLast(last), undefined);
    command.made = { choice: own ?? last };
    if (own === undefined && last !== undefined) command.refusal = check(real(last.dataDir), command.intent);
    if (own !== undefined && last !== undefined && hasLivingAgent(last.dataDir))
      warnings.publish(
        `reknit: using ${own.dataDir} of this folder; for the one that was started last, add  --data ${shellWord(last.dataDir)}`,
      );
  }
  if (command.refusal !== undefined) throw command.refusal;
  return command.made.choice;
}

/** Returns the deployment of the current folder, unless the last one has as good a claim. */
function insteadOfLast(last: LastUp | undefined): LastUp | undefined {
  const [own, startedHere] = [ownDirectories().filter(isOfThisUser), directoriesStartedHere().filter(isOfThisUser)];
  const latest = last && real(last.dataDir);
  const isRunning = latest !== undefined && hasLivingAgent(latest);
  const isStoppedDemo = latest !== undefined && !isRunning && readAgentConfig(latest)?.dashboard?.isDemo === true;
  const isFromHere = latest !== undefined && !isStoppedDemo && [...own, ...startedHere].includes(latest);
  if (isFromHere && isRunning) return undefined;
  // Without a file, a directory that nothing runs in may be left over from a trial.
  const stopped = !isRunning || FILE_NAMES.some((name) => existsSync(name)) ? own[0] : undefined;
  const dataDir = own.find(hasLivingAgent) ?? (isFromHere ? undefined : (startedHere.find(hasLivingAgent) ?? stopped));
  return dataDir === undefined || dataDir === latest
    ? undefined
    : { dataDir, endpoints: readAgentConfig(dataDir)!.clientEndpoints };
}

/** A copy of a directory still names the agent of its original. */
const isOfThisUser = (directory: string): boolean =>
  orElse(() => statSync(directory).uid === process.geteuid?.() && real(readAgentConfig(directory)!.dataDir) === directory, false);

const ownDirectories = (): readonly string[] => [...FILE_NAMES.flatMap(dataNamedIn), DATA_DEFAULT].map(real);

const directoriesStartedHere = (): readonly string[] =>
  readStarts().flatMap(({ dataDir, folder }) => (folder === process.cwd() ? real(dataDir) : []));

function check(choice: string, intent: Intent): OperationError | undefined {
  const nearby = orElse(() => rivalInFolder(choice), undefined);
  if (nearby !== undefined && intent !== 'reads')
    return invalidError(
      'nothing was done, because the deployment that runs in this folder is not the one that was started last',
      `add  --data ${shellWord(nearby)}  for this folder's, or  --data ${shellWord(choice)}  for the last`,
    );
  const origin = nearby === undefined ? orElse(() => foreignOrigin(choice), undefined) : undefined;
  if (origin !== undefined && intent === 'stops-all')
    return invalidError(
      `nothing was stopped, because the reknit.yaml of this folder was never started, and what runs belongs to ${origin}`,
      `to stop that, add  --data ${shellWord(choice)}`,
    );
  // The file may be a copy of the one that runs, as in a checkout from which a script deploys. So other commands go on.
  if (origin !== undefined) warnings.publish(`reknit: using ${choice}, because the reknit.yaml of this folder was never started`);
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

/** If the current folder has a file that the running choice does not come from, returns the folder that it does come from. */
function foreignOrigin(choice: string): string | undefined {
  const files = FILE_NAMES.filter((name) => existsSync(name)).map(real);
  if (files.length === 0 || ownDirectories().includes(choice) || !hasLivingAgent(choice)) return undefined;
  const start = readStarts().find(({ dataDir }) => real(dataDir) === choice);
  // An older version may have started this very file, and the hosts of a fleet run copies of the operator's file.
  if (start?.file === undefined || readAgentConfig(choice)?.gossip !== undefined) return undefined;
  const origin = start.file === null ? start.folder : dirname(start.file);
  const isFromHere = [origin, start.folder].map(real).includes(process.cwd());
  return isFromHere || (start.file !== null && files.includes(real(start.file))) ? undefined : origin;
}

/** The folder's own deployment comes before others that were started from it, such as those of `reknit run`. */
function rivalInFolder(choice: string): string | undefined {
  const startedHere = [
    ...directoriesStartedHere(),
    ...orElse(() => readdirSync(resolve(DATA_DEFAULT, 'run')), []).map((name) => resolve(DATA_DEFAULT, 'run', name)),
  ];
  for (const directories of [ownDirectories(), startedHere.map(real)]) {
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
