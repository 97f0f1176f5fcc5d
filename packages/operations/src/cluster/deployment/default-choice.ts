// Chooses the deployment that a command gets by default: that of the current project, or else the one that this user has started last.
// A command names its choice if others run, and changes nothing if it cannot tell which of them is meant.
import { existsSync, readdirSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { shellWord } from '@reknit/base';
import { orElse } from '../../common/files.js';
import { invalidError, type OperationError } from '../../common/operation-error.js';
import { warnings } from '../../common/progress.js';
import { readAgentConfig } from '../layout/agent-config.js';
import { hasLivingAgent, type LastUp, readLastUp, readStarts } from './last-up.js';
import { locateDirectory, movedFrom } from './moved-directory.js';
import { NoDeployment, nearbyFleetFolder } from './nearby-fleet.js';
import { currentProject, DATA_DEFAULT, type Project, real } from './project-folder.js';
import { isWatch, runningWatch } from './running-watch.js';

/** A command that saves something, such as a backup, counts as one that changes. */
type Intent = 'reads' | 'changes' | 'stops-all';

interface Made {
  readonly choice?: LastUp | undefined;
  readonly refusal?: OperationError | undefined;
}

let command: { readonly intent: Intent; made?: Made } | undefined;

/** Runs the one command of this process with that check. The library makes none. */
export async function checkingDefaultChoice<Result>(intent: Intent, run: () => Promise<Result>): Promise<Result> {
  command = { intent };
  try {
    return await run();
  } catch (error) {
    // Some operations take the refusal to mean that no cluster is known, and fail later for that.
    throw command?.made?.refusal ?? error;
  } finally {
    command = undefined;
  }
}

/** Call it only if neither a flag nor a variable names a deployment. @throws OperationError */
export function chooseDefault(): LastUp | undefined {
  if (command === undefined) return readLastUp();
  command.made ??= choose(command.intent);
  if (command.made.refusal !== undefined) throw command.made.refusal;
  return command.made.choice;
}

function choose(intent: Intent): Made {
  const remembered = readLastUp();
  const last = remembered && { ...remembered, dataDir: locateDirectory(remembered.dataDir) };
  const project = orElse(currentProject, undefined);
  if (project === undefined) return { choice: last };
  const own = orElse(() => insteadOfLast(project, last), undefined);
  const watch = own === undefined ? orElse(() => watchInsteadOf(last, project), undefined) : undefined;
  if (watch !== undefined) return { choice: { dataDir: watch, endpoints: [] } };
  if (own === undefined) return { choice: last, refusal: last && check(project, real(last.dataDir), intent) };
  const other = last !== undefined && hasLivingAgent(last.dataDir) ? `add  --data ${shellWord(last.dataDir)}` : undefined;
  const endpoints = readAgentConfig(own)?.clientEndpoints;
  if (endpoints === undefined) {
    const cause = `nothing was started in ${own}, because  reknit up  has failed in ${project.folder}`;
    const cure = `run that again${other === undefined ? '' : `, or ${other}  for the deployment that was started last`}`;
    return { refusal: new NoDeployment(cause, cure, 'unreachable') };
  }
  if (other !== undefined) warnings.publish(`reknit: using ${own} of this folder; for the one that was started last, ${other}`);
  return { choice: { dataDir: locateDirectory(own), endpoints } };
}

/** A running watch is the default unless something else runs, or the last deployment is that of this folder. */
function watchInsteadOf(last: LastUp | undefined, project: Project): string | undefined {
  if (last === undefined) return runningWatch();
  const isFromHere = [...project.ownDirectories, ...directoriesStartedIn(project)].includes(real(last.dataDir));
  return isFromHere || hasLivingAgent(last.dataDir) ? undefined : runningWatch();
}

/** Returns the data directory of the project, unless the last deployment has as good a claim. */
function insteadOfLast(project: Project, last: LastUp | undefined): string | undefined {
  const [own, startedHere] = [project.ownDirectories.filter(isOfThisUser), directoriesStartedIn(project).filter(isOfThisUser)];
  const latest = last && real(last.dataDir);
  const unlessLatest = (dataDir: string | undefined): string | undefined => (dataDir === latest ? undefined : dataDir);
  const failed = own.some(hasLivingAgent) ? undefined : directoryOfFailedStart(project);
  if (failed !== undefined) return unlessLatest(failed);
  const isRunning = latest !== undefined && hasLivingAgent(latest);
  const isStoppedDemo = latest !== undefined && !isRunning && readAgentConfig(latest)?.dashboard?.isDemo === true;
  const isFromHere = latest !== undefined && !isStoppedDemo && [...own, ...startedHere].includes(latest);
  if (isFromHere && isRunning) return undefined;
  // Without a file, a directory that nothing runs in may be left over from a trial.
  const stopped = project.files.length > 0 ? (own[0] ?? startedHere[0]) : isRunning ? undefined : own[0];
  return unlessLatest(own.find(hasLivingAgent) ?? (isFromHere ? undefined : (startedHere.find(hasLivingAgent) ?? stopped)));
}

/** A failure does not hide a running deployment of the same file. With a wrong name of the file, it hides none of this folder. */
function directoryOfFailedStart({ failedStart, starts }: Project): string | undefined {
  if (failedStart === undefined) return undefined;
  const { dataDir, file } = failedStart;
  const meant = file && existsSync(file) ? readStarts().filter((each) => each.file && real(each.file) === real(file)) : starts;
  return meant.some((each) => hasLivingAgent(each.dataDir)) ? undefined : real(locateDirectory(dataDir));
}

/** A copy of a directory still has the configuration of its original. */
const isOfThisUser = (directory: string): boolean =>
  orElse(
    () =>
      statSync(directory).uid === process.geteuid?.() &&
      (real(readAgentConfig(directory)!.dataDir) === directory ||
        movedFrom(directory) !== undefined ||
        hasLivingAgent(directory)),
    false,
  );

const directoriesStartedIn = ({ starts }: Project): readonly string[] => starts.map(({ dataDir }) => real(dataDir));

function check(project: Project, choice: string, intent: Intent): OperationError | undefined {
  const nearby = orElse(() => rivalInFolder(project, choice), undefined);
  if (nearby !== undefined && intent !== 'reads')
    return invalidError(
      'nothing was done, because the deployment that runs in this folder is not the one that was started last',
      `add  --data ${shellWord(nearby)}  for this folder's, or  --data ${shellWord(choice)}  for the last`,
    );
  const origin = nearby === undefined ? orElse(() => foreignOrigin(project, choice), undefined) : undefined;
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
  const isOther = (dataDir: string): boolean => real(dataDir) !== choice && hasLivingAgent(dataDir) && !isWatch(dataDir);
  const other = nearby ?? readStarts().find(({ dataDir }) => isOther(dataDir))?.dataDir;
  const watch = other === undefined && !isWatch(choice) ? runningWatch() : undefined;
  if (watch !== undefined)
    warnings.publish(`reknit: using ${choice}; "reknit watch" runs too, and ends with  reknit down --data ${shellWord(watch)}`);
  if (other !== undefined)
    warnings.publish(
      `reknit: using ${choice}, which was started last; for ${nearby === undefined ? 'another that runs' : 'the one in this folder'}, add  --data ${shellWord(other)}`,
    );
  return undefined;
}

/** If the current folder has a file that the running choice does not come from, returns the folder that it does come from. */
function foreignOrigin({ folder, files, ownDirectories }: Project, choice: string): string | undefined {
  if (files.length === 0 || ownDirectories.includes(choice) || !hasLivingAgent(choice) || isWatch(choice)) return undefined;
  const start = readStarts().find(({ dataDir }) => real(dataDir) === choice);
  // An older version may have started this very file, and the hosts of a fleet run copies of the operator's file.
  if (start?.file === undefined || readAgentConfig(choice)?.gossip !== undefined) return undefined;
  const origin = start.file === null ? start.folder : dirname(start.file);
  const isFromHere = [origin, start.folder].map(real).includes(folder);
  return isFromHere || (start.file !== null && files.includes(real(start.file))) ? undefined : origin;
}

/** The folder's own deployment comes before others that were started from it, such as those of `reknit run`. */
function rivalInFolder(project: Project, choice: string): string | undefined {
  const ofRun = resolve(project.folder, DATA_DEFAULT, 'run');
  const startedHere = [
    ...directoriesStartedIn(project),
    ...orElse(() => readdirSync(ofRun), []).map((name) => resolve(ofRun, name)),
  ];
  for (const directories of [project.ownDirectories, startedHere.map(real)]) {
    if (directories.includes(choice)) return undefined;
    const running = directories.find(hasLivingAgent);
    if (running !== undefined) return running;
  }
  return undefined;
}
