// The process of `reknit agent --config FILE`.
import { fstatSync, readFileSync, writeSync } from 'node:fs';
import { attempt, messageOf, printable, printableJson } from '@reknit/base';
import type { Problem } from '@reknit/health';
import type { Logger } from '@reknit/runtime';
import { createNodeRuntime, nodePath, supervisionObstacle } from '@reknit/runtime/node';
import { takeSystemd } from '../systemd.js';
import { parseAgentConfig } from './agent-config.js';
import { AgentError } from './agent-error.js';
import type { LoadDashboard } from './dashboard/listener.js';
import { Installation } from './guards/installation.js';
import { type Keeper, startKeeper, takeKeeperRequest } from './keeper.js';
import { runAgent } from './run-agent.js';
import { noteVersion, replaceAgent, takeSuccessionRequest, versionOf } from './succession.js';
import { startWatchdog } from './watchdog.js';

export interface AgentCommandOptions {
  /** Prints messages on the standard streams as one JSON object per line. Log lines always have that form. */
  readonly json?: boolean;
  /** Without it no dashboard is served. */
  readonly loadDashboard?: LoadDashboard;
  /** The version of this program, by which `reknit upgrade` knows that the agent needs no replacement. */
  readonly release?: string;
}

/** Runs until a signal or a stop of all; the result is the exit code. Errors are told on standard error. */
export async function runAgentCommand(
  configFile: string,
  { json = false, loadDashboard, release = '' }: AgentCommandOptions = {},
): Promise<number> {
  let endWatchdog = (): void => undefined;
  let keeper: Keeper | undefined;
  let isSignalled = false;
  // Only `reknit up` speaks to systemd. A program that inherited its socket could declare the whole service stopped.
  takeSystemd(process.env);
  const inherited = takeKeeperRequest(process.env);
  const predecessor = takeSuccessionRequest(process.env);
  try {
    const obstacle = supervisionObstacle();
    if (obstacle !== undefined) throw new AgentError('refused', `${obstacle.cause}; ${obstacle.cure}`);
    const stored = parseAgentConfig(readConfig(configFile));
    const runtime = createNodeRuntime({ log: stderrLogger() });
    const { dataDir } = stored;
    process.execPath = nodePath();
    const program = [process.execPath, process.argv[1] ?? ''] as const;
    const version = attempt(() => versionOf(program[1], release));
    const config =
      predecessor === undefined ? stored : await replaceAgent(predecessor, { runtime, dataDir, configFile, program });
    const command = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
    const onLocked = (): void => {
      if (version !== undefined) noteVersion(dataDir, runtime.processes.self, version);
      endWatchdog = startWatchdog({ runtime, dataDir, command, environment: process.env, inherited });
    };
    const installation = attempt(() => new Installation(program[1]));
    const check = (): readonly Problem[] => [...(installation?.check() ?? []), ...(keeper?.problems() ?? [])];
    const agent = await runAgent(
      config,
      runtime,
      undefined,
      onLocked,
      configFile,
      loadDashboard && afterCheck(check, loadDashboard),
      check,
    );
    if (inherited !== undefined) {
      const commands = { start: command, stop: [...process.argv.slice(0, 2), 'down', '--on-signal', '--data', dataDir] };
      keeper = startKeeper({ runtime, dataDir, commands, environment: { ...process.env, ...inherited } });
    }
    for (const signal of ['SIGTERM', 'SIGINT'] as const)
      process.on(signal, () => {
        isSignalled = true;
        // A primary whose agent stays away is fenced, so it hands over first.
        void agent.engine.handOverPrimaries('a stop of the agent').then(agent.stop);
      });
    const [nodes, components] = [config.nodes, config.components ?? []].map((each) => each.map(({ name }) => name));
    const ready = { kind: 'ready', nodes, components, pid: process.pid };
    const what = `${config.nodes.length} nodes, ${config.components?.length ?? 0} components`;
    writeLine(STDOUT, json ? printableJson(ready) : `agent ready: ${what}, pid ${process.pid}`);
    await agent.ended;
    // Everything has stopped, and a full disk may have had no room for the mark of that.
    if (!isSignalled || keeper?.wasKilled() === true) keeper?.dismiss();
    return 0;
  } catch (error) {
    if (!(error instanceof AgentError)) throw error;
    const { code, message } = error;
    console.error(json ? printableJson({ kind: 'error', code, message }) : `reknit agent: ${printable(message)}`);
    return error.code === 'bad-config' ? 2 : 1;
  } finally {
    // After a signal the watchdog ends by itself. It may still have to record that the signal reached it too.
    if (!isSignalled) endWatchdog();
  }
}

/** The package may have been replaced a moment ago, and a module that has failed to load is never tried again. */
const afterCheck =
  (check: () => unknown, load: LoadDashboard): LoadDashboard =>
  (sources) => {
    check();
    return load(sources);
  };

function readConfig(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (cause) {
    throw new AgentError('bad-config', `cannot read ${path}: ${messageOf(cause)}`, { cause });
  }
}

/** Writes JSON lines without a logging library, to keep the agent small. */
function stderrLogger(): Logger {
  return {
    log: (level, message, fields) => {
      if (level === 'debug') return;
      writeLine(STDERR, printableJson({ level, ts: new Date().toISOString(), msg: message, ...fields }));
    },
  };
}

const [STDOUT, STDERR] = [1, 2];

/** A line that a log file has no room for is dropped. Through Node's stream the error would end the agent. */
function writeLine(descriptor: number, line: string): void {
  try {
    if (fstatSync(descriptor).isFile()) writeSync(descriptor, `${line}\n`);
    else (descriptor === STDOUT ? process.stdout : process.stderr).write(`${line}\n`);
  } catch {
    // There is no other place to report it.
  }
}
