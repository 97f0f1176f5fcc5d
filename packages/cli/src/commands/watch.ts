// `reknit watch`: what is broken among the units and containers of this machine, and then the ordinary agent on what was found.
import { join, resolve } from 'node:path';
import { printable, shellWord } from '@reknit/base';
import { isHeartbeat } from '@reknit/config';
import { readFound } from '@reknit/host/agent';
import {
  deploymentIn,
  isAgentRunning,
  isOnlyRootWatching,
  isWatch,
  nearbyFleetFolder,
  pathToStart,
  readAgentConfig,
  requireLinux,
  SupervisedCluster,
  watchDirectory,
  watchingDeployment,
} from '@reknit/operations/cluster';
import { invalidError, poll } from '@reknit/operations/common';
import {
  claimWatch,
  declarationText,
  enableWatchUnit,
  type Look,
  layoutOfWatch,
  lookAtMachine,
  removeWatchUnit,
  requireUnitAccess,
  requireWatchDirectory,
  settingsOfWatch,
  WATCH_UNIT_PATH,
  watchedByFile,
  watchingAlready,
} from '@reknit/operations/watch';
import type { Runtime } from '@reknit/runtime';
import { createNodeRuntime } from '@reknit/runtime/node';
import { EXIT } from '../exit-codes.js';
import { onlyWatches, WATCH_ENDED } from '../output/components.js';
import { jsonDocument, jsonLine } from '../output/json.js';
import { lookLines } from '../output/look.js';
import { createTerminal, succeed, terminalFor } from '../output/terminal.js';
import { userName } from '../user-name.js';
import { runDetached } from './detach.js';
import { runInForeground } from './foreground.js';
import { mayBecomeDefault } from './run.js';
import { changeSettings, editOf, type SettingFlags, withoutSettings } from './watch-settings.js';

interface StartOptions {
  readonly json?: boolean;
  readonly data?: string;
  readonly dashboardPort?: number;
  readonly metricsPort?: number;
  /** This process was started by `--detach`. */
  readonly inBackground?: boolean;
  /** A unit must have the agent among its own processes, so it ends a watch that was started by hand. */
  readonly takeOver?: boolean;
}

export interface WatchOptions extends StartOptions, SettingFlags {
  readonly once?: boolean;
  readonly print?: boolean;
  readonly detach?: boolean;
  readonly enable?: boolean;
  readonly disable?: boolean;
}

/** A command in the foreground ends a moment after its agent. */
const HANDED_OVER_WITHIN_MS = 10_000;

const NOT_RUNNING = '  The watch is not running. It uses these settings from its next start, and  reknit watch --once  does now.';

const quietRuntime = (): Runtime => createNodeRuntime({ log: { log: () => undefined } });

export async function watch({ once, print, detach, enable, disable, ...flags }: WatchOptions): Promise<number> {
  requireLinux();
  // Every user can read the arguments of a process, and this one may run for months.
  if (flags.page || flags.heartbeat) process.title = 'reknit watch';
  const ofFile = flags.data === undefined ? watchingDeployment() : undefined;
  const directory = flags.data ?? watchDirectory();
  if (print === true) return await printDeclaration(ofFile ?? directory);
  if (once === true) return await lookOnce(ofFile ?? directory, flags);
  const dataDir = pathToStart(directory);
  if (disable === true) return await disableUnit(dataDir, ofFile);
  if (ofFile !== undefined && !(await isAgentRunning(dataDir))) throw watchedByFile(ofFile);
  if (enable === true) requireUnitAccess('--enable');
  await requireWatchDirectory(dataDir);
  const edit = editOf(flags);
  if (edit !== undefined && flags.data === undefined && !(detach || enable || isWatch(dataDir))) refuseEditOfOtherWatch();
  if (edit !== undefined) await changeSettings(dataDir, edit, flags);
  const options = withoutSettings(flags);
  if (enable === true) return await enableUnit(dataDir, options);
  if (edit !== undefined && (await endsAfterEdit(dataDir, { ...flags, detach }))) return EXIT.ok;
  return detach === true ? await startDetached(dataDir, options) : await start(dataDir, options);
}

/** This user has no watch, so an edit would change nothing of the one that is meant. @throws OperationError */
function refuseEditOfOtherWatch(): void {
  if (isOnlyRootWatching())
    throw invalidError(
      'nothing was changed, because "reknit watch" runs here as root',
      'use sudo, or add -d to start a watch of your own',
    );
  const fleet = nearbyFleetFolder();
  if (fleet !== undefined)
    throw invalidError(
      'nothing was changed, because this machine has no watch',
      `for the fleet, edit ${join(fleet, 'reknit.yaml')} and run  reknit apply --fleet ; or add -d to watch this machine`,
    );
}

async function startDetached(dataDir: string, options: StartOptions): Promise<number> {
  const code = await runDetached(options, 'watch');
  // After a failed start systemd would kill the agent, which is paging for the program that has failed.
  return options.takeOver === true && code === EXIT.failed && (await isAgentRunning(dataDir)) ? EXIT.ok : code;
}

/** A new channel starts a stopped watch, and an ignored name does not. */
async function endsAfterEdit(
  dataDir: string,
  flags: Pick<WatchOptions, 'page' | 'heartbeat' | 'json'> & { readonly detach: boolean | undefined },
): Promise<boolean> {
  const isRunning = await isAgentRunning(dataDir);
  const starts = !isRunning && Boolean(flags.detach || flags.page || flags.heartbeat);
  if (!starts) terminalFor(flags).line(isRunning ? '  The running watch uses these settings now.' : NOT_RUNNING);
  return !starts;
}

async function start(dataDir: string, options: StartOptions): Promise<number> {
  const { json = false, inBackground = false, takeOver = false, dashboardPort, metricsPort } = options;
  const runtime = quietRuntime();
  if (takeOver && isWatch(dataDir))
    await SupervisedCluster.shutDown(deploymentIn(dataDir), 'the unit of the watch', () => undefined);
  // At a boot no owner may answer yet, and the agent keeps asking.
  const look = takeOver ? undefined : await lookIn(dataDir, runtime);
  let isClaimed = claimWatch(dataDir, runtime.disk);
  if (!isClaimed && takeOver) await poll(HANDED_OVER_WITHIN_MS, () => (isClaimed = claimWatch(dataDir, runtime.disk)));
  if (!isClaimed) throw watchingAlready(dataDir);
  const terminal = terminalFor({ json });
  if (look !== undefined && json) jsonLine<'watch'>({ format: 1, kind: 'look', ...look });
  if (look !== undefined) for (const line of [...lookLines(terminal.paint, look, Date.now(), 'start'), '']) terminal.line(line);
  const settings = settingsOfWatch(readAgentConfig(dataDir));
  const repairs = settings.components?.some(({ policy }) => policy.mode !== 'observe') === true;
  const pages = settings.pages.some((each) => !isHeartbeat(each)) ? 'pages what fails' : 'pages nobody without --page';
  return await runInForeground(
    {
      dataDir,
      layout: layoutOfWatch(dataDir),
      settings: { ...settings, dashboardPort, metricsPort, remember: await mayBecomeDefault(dataDir) },
    },
    {
      command: 'reknit watch',
      about: `${repairs ? 'repairs what is declared' : 'restarts nothing'}, and ${pages} · ${dataDir}`,
      terminal,
      json,
      isDetached: inBackground,
      isBrief: inBackground && !json,
      onlyWatches: onlyWatches(settings),
    },
  );
}

/** What the watch in this directory has found keeps its name, and what it ignores is left out. */
function lookIn(dataDir: string, runtime: Runtime, handshakes?: boolean): Promise<Look> {
  const config = readAgentConfig(dataDir);
  return lookAtMachine(runtime, {
    known: readFound(dataDir).services,
    watch: { ...settingsOfWatch(config).watch, ...(handshakes !== undefined && { handshakes }) },
    host: config?.gossip?.host,
  });
}

async function lookOnce(dataDir: string, { json, handshakes }: WatchOptions): Promise<number> {
  const look = await lookIn(dataDir, quietRuntime(), handshakes);
  if (json === true) jsonDocument<'watch'>({ format: 1, kind: 'look', ...look });
  const terminal = terminalFor({ json });
  for (const line of lookLines(terminal.paint, look, Date.now(), 'once')) terminal.line(line);
  return look.isWell ? EXIT.ok : EXIT.failed;
}

async function printDeclaration(dataDir: string): Promise<number> {
  const { text, warnings } = await declarationText(resolve(dataDir), quietRuntime());
  for (const warning of warnings) console.error(printable(`reknit: ${warning}`));
  process.stdout.write(text);
  return EXIT.ok;
}

async function enableUnit(dataDir: string, { data, dashboardPort, metricsPort }: StartOptions): Promise<number> {
  const terminal = createTerminal();
  for (const line of [...lookLines(terminal.paint, await lookIn(dataDir, quietRuntime()), Date.now(), 'start'), ''])
    terminal.line(line);
  const outcome = await enableWatchUnit(dataDir, { dashboardPort, metricsPort });
  const done = { new: 'wrote and enabled', changed: 'replaced and restarted', unchanged: 'kept' }[outcome];
  succeed(terminal, `${done} ${WATCH_UNIT_PATH}: the watch runs, and starts at every boot`);
  const where = data === undefined ? '' : ` --data ${shellWord(dataDir)}`;
  const pages = readAgentConfig(dataDir)?.pages ?? [];
  if (pages.every(isHeartbeat)) terminal.line(`  It pages nobody; add a channel with  reknit watch --page URL${where}`);
  else if (!pages.some(isHeartbeat))
    terminal.line(`  Nobody is told if this machine dies; add a dead man's switch with  reknit watch --heartbeat URL${where}`);
  terminal.line(`  Next:  reknit status${where}    reknit dashboard${where}`);
  terminal.line(`  Undo:  reknit watch --disable${where}`);
  return EXIT.ok;
}

async function disableUnit(dataDir: string, ofFile: string | undefined): Promise<number> {
  requireUnitAccess('--disable');
  const terminal = createTerminal();
  const config = isWatch(dataDir) ? readAgentConfig(dataDir) : undefined;
  const wasRunning = config !== undefined && (await isAgentRunning(dataDir));
  if (await removeWatchUnit()) succeed(terminal, `stopped and removed ${WATCH_UNIT_PATH}`);
  else if (ofFile !== undefined && !wasRunning) throw watchedByFile(ofFile);
  else terminal.line('  The watch has no unit.');
  if (config === undefined) return EXIT.ok;
  await SupervisedCluster.shutDown(deploymentIn(dataDir), `reknit watch --disable (${userName()})`, () => undefined);
  if (wasRunning) terminal.line(`  ${onlyWatches(config) ? WATCH_ENDED : 'The watch has ended, and its programs have stopped.'}`);
  if (wasRunning && config.pages?.some(isHeartbeat))
    terminal.line('  Its heartbeat has ended too, so pause that check at its service.');
  terminal.line(`  Its channels and incidents stay in ${dataDir}, until you delete that.`);
  return EXIT.ok;
}
