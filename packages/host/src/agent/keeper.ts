// Does for the agent of `reknit up -d` what `reknit up` does in the foreground. The keeper is a shell that sleeps on a pipe from the
// agent. When the agent dies, the pipe closes and the shell becomes the next agent. On a stop signal it becomes `reknit down`.
//
// An agent starts its keeper only once it serves, so one that cannot start is not started in a loop. A killed keeper is replaced after
// a pause. An operator kills it to keep the agent from coming back, so a stop signal to the agent then dismisses the new one.
import { type ChildProcess, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { attempt, backOffMs, type Millis, messageOf, nextBackOffMs, readJson } from '@reknit/base';
import type { Problem } from '@reknit/health';
import type { Processes, Runtime, Timer } from '@reknit/runtime';
import { agentDirectory } from './agent-files.js';
import { PROCESS_IDENTITY } from './process-identity.js';
import { replaceSmallFile } from './small-file.js';
import { STOP_MARK } from './stop-mark.js';
import { BECOME, quoted, SUCCESSOR } from './watchdog.js';

/** A keeper that cannot be started is tried again after this pause, which doubles. */
const RETRY_MS = { first: 500, max: 300_000 };

/** Whoever has killed a keeper gets this time to kill the agent too. */
const REPLACE_AFTER_MS: Millis = 5000;

/** After this many short-lived agents in a row, each further one adds a second before the next start. */
const EXITS_WITHOUT_PAUSE = 3;
const PAUSE_SECONDS_MAX = 10;
const STEADY_MS: Millis = 10_000;

/**
 * An empty line on the pipe dismisses it, and any other says that the agent has lasted. If the file of the successor has changed, the
 * watchdog is becoming the next agent.
 */
const SCRIPT = `${BECOME}
unset REKNIT_KEEPER_SCRIPT
trap 'true >> "$2/${STOP_MARK}"; unset REKNIT_KEEPER REKNIT_KEEPER_EXITS; stop < /dev/null > /dev/null' HUP INT TERM
{ read -r reknit_before < "$2/${SUCCESSOR}"; } 2> /dev/null
while read -r reknit_line; do [ -n "$reknit_line" ] || exit; REKNIT_KEEPER_EXITS=0; done
{ read -r reknit_after < "$2/${SUCCESSOR}"; } 2> /dev/null
[ "$reknit_before" = "$reknit_after" ] || exit
reknit_pause=$(((REKNIT_KEEPER_EXITS += 1) - ${EXITS_WITHOUT_PAUSE}))
[ $reknit_pause -le ${PAUSE_SECONDS_MAX} ] || reknit_pause=${PAUSE_SECONDS_MAX}
[ $reknit_pause -le 0 ] || command eval 'command -p sleep $reknit_pause & wait'
[ -e "$2/${STOP_MARK}" ] || start < /dev/null`;

export interface KeeperOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'processes' | 'log'>;
  readonly dataDir: string;
  /** The programs and arguments that start the next agent, and that stop everything. */
  readonly commands: Readonly<Record<'start' | 'stop', readonly string[]>>;
  readonly environment: NodeJS.ProcessEnv;
}

const recordPath = (dataDir: string): string => join(agentDirectory(dataDir), 'keeper');

/** Asks an agent for a keeper. The value carries the variables that a shell would drop because of their names. */
export const keeperEnvironment = (environment: NodeJS.ProcessEnv): Readonly<Record<string, string>> => ({
  REKNIT_KEEPER: JSON.stringify(Object.fromEntries(Object.entries(environment).filter(([name]) => /^\d|\W/.test(name)))),
});

/**
 * Removes the request from the environment, so that no program inherits it.
 * @returns the variables that a successor needs besides, or undefined if no keeper is wanted
 */
export function takeKeeperRequest(environment: NodeJS.ProcessEnv): Readonly<Record<string, string>> | undefined {
  const { REKNIT_KEEPER, REKNIT_KEEPER_EXITS = '0', REKNIT_WATCHDOG = 'off' } = environment;
  if (REKNIT_KEEPER === undefined) return undefined;
  delete environment.REKNIT_KEEPER;
  delete environment.REKNIT_KEEPER_EXITS;
  const dropped: unknown = attempt(() => JSON.parse(REKNIT_KEEPER));
  Object.assign(environment, dropped);
  return { REKNIT_KEEPER, REKNIT_KEEPER_EXITS, REKNIT_WATCHDOG };
}

export interface Keeper {
  /** It is empty while a keeper runs. */
  problems(): readonly Problem[];
  /** Whether this or an earlier keeper of this agent was killed. */
  wasKilled(): boolean;
  dismiss(): void;
}

export function startKeeper({ runtime, dataDir, commands, environment }: KeeperOptions): Keeper {
  const functions = Object.entries(commands).map(([name, words]) => `${name}() { become ${words.map(quoted).join(' ')}; }`);
  // The script is not in the command line, where a search for the agent would find it too. One for `reknit up` does find it.
  const args = ['-c', 'eval "$REKNIT_KEEPER_SCRIPT"', 'keeper', 'of reknit up -d', agentDirectory(dataDir)];
  const env = { ...environment, REKNIT_KEEPER_SCRIPT: `${functions.join('\n')}${SCRIPT}` };
  let keeper: ChildProcess | undefined;
  let timer: Timer | undefined;
  let whyMissing: string | undefined;
  let kills = 0;
  const replace = (_code: number | null, signal: NodeJS.Signals | null): void => {
    whyMissing = signal === null ? 'has exited' : `was killed by ${signal}`;
    runtime.log.log('warn', `the shell that replaces a dead agent ${whyMissing}; starting another one`);
    timer = runtime.clock.after(backOffMs({ first: REPLACE_AFTER_MS, max: RETRY_MS.max }, kills++), () => start(RETRY_MS.first));
  };
  const start = (retryMs: Millis): void => {
    const retry = (error: unknown): void => {
      whyMissing = `cannot be started (${messageOf(error)})`;
      runtime.log.log('warn', `the shell that replaces a dead agent ${whyMissing}; trying again`);
      timer = runtime.clock.after(retryMs, () => start(nextBackOffMs(RETRY_MS, retryMs)));
    };
    try {
      keeper = spawn('/bin/sh', args, { env, detached: true, stdio: ['pipe', 'inherit', 'inherit'] }).on('error', retry);
      if (keeper.pid !== undefined) whyMissing = undefined;
      keeper.once('exit', replace).stdin?.on('error', () => undefined);
      const identity = keeper.pid && runtime.processes.identify(keeper.pid);
      if (identity) attempt(() => replaceSmallFile(recordPath(dataDir), JSON.stringify(identity), ' '));
    } catch (error) {
      retry(error);
    }
  };
  start(RETRY_MS.first);
  const steady = runtime.clock.after(STEADY_MS, () => keeper?.stdin?.write('steady\n'));
  const describe = (): string =>
    `its keeper ${whyMissing}, so nothing would replace a dead agent until it has started another one`;
  return {
    problems: () => (whyMissing === undefined ? [] : [{ text: describe(), next: 'reknit logs agent' }]),
    wasKilled: () => kills > 0,
    dismiss: () => {
      steady.cancel();
      timer?.cancel();
      keeper?.off('exit', replace).stdin?.write('\n');
    },
  };
}

/** Whether the last keeper of this directory still runs, as a shell or as the agent that it has become. */
export function hasKeeper(dataDir: string, processes: Processes): boolean {
  const keeper = readJson(PROCESS_IDENTITY, () => readFileSync(recordPath(dataDir), 'utf8'));
  return attempt(() => keeper !== undefined && processes.state(keeper) !== 'gone') === true;
}
