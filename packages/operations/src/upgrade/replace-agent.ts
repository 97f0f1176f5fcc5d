// Replaces the running agent of a directory by one of this installation, and leaves its programs running.
import { spawn } from 'node:child_process';
import { closeSync, existsSync, openSync, realpathSync } from 'node:fs';
import { FLOOR_LEVEL } from '@reknit/base';
import { subjectsOf } from '@reknit/config';
import {
  AgentError,
  type AgentStatus,
  agentConfigPath,
  agentLogPath,
  hasKeeper,
  isStopping,
  isUnderWay,
  noteOlderCommand,
  readAgentFile,
  readVersion,
  runsDirectory,
  successionEnvironment,
  versionOf,
} from '@reknit/host/agent';
import { RunBook } from '@reknit/model';
import type { ProcessIdentity, SpawnOptions } from '@reknit/runtime';
import { createNodeDisk, createNodeProcesses } from '@reknit/runtime/node';
import { SMALL_HEAP } from '@reknit/runtime/save-memory';
import { findAgent, isAgentRunning } from '../cluster/agent/agent-launcher.js';
import type { AgentProcess } from '../cluster/agent/agent-process.js';
import { hasLivingAgent } from '../cluster/deployment/last-up.js';
import { readAgentConfig } from '../cluster/layout/agent-config.js';
import { MAIN } from '../cluster/layout/installation.js';
import { lastLineOf, orElse, textOf } from '../common/files.js';
import { OperationError } from '../common/operation-error.js';
import { poll } from '../common/sleep.js';
import { adoptSettings, readSettings } from './inherited-settings.js';
import { compareVersions, describeVersion } from './order.js';

/** What starts the next agent when this one dies. A service is a `reknit up` that systemd runs. */
export type Owner = 'keeper' | 'command' | 'service';

const POLL_MS = 50;
/** These count the replacements of the old agent. */
const OF_ONE_AGENT: readonly string[] = ['REKNIT_KEEPER_EXITS', 'REKNIT_WATCHDOG_REPLACED', 'REKNIT_REPLACES'];

const real = (path: string): string => orElse(() => realpathSync(path), path);

/** The script from which it was started. */
export const mainOf = ({ words }: AgentProcess): string => words[words.indexOf('agent') - 1] ?? '';

export const isOfThisPath = (agent: AgentProcess): boolean => real(mainOf(agent)) === real(MAIN);

const hasThisNode = (agent: AgentProcess): boolean => real(`/proc/${agent.process.pid}/exe`) === real(process.execPath);

export function ownerOf(dataDir: string, { process: { pid } }: AgentProcess): Owner {
  if (hasKeeper(dataDir, createNodeProcesses())) return 'keeper';
  const unit = unitIn(textOf(`/proc/${pid}/cgroup`));
  // A terminal or a CI job may be a service too. This command then runs in it as well.
  return unit?.endsWith('.service') === true && unit !== unitIn(textOf('/proc/self/cgroup')) ? 'service' : 'command';
}

/** Tells the next upgrade of the `reknit up` that has started this agent. */
export function noteCommandOf(dataDir: string, agent: AgentProcess): void {
  const parent = Number(/^PPid:\s*(\d+)/m.exec(textOf(`/proc/${agent.process.pid}/status`))?.[1] ?? 0);
  // An agent whose command has exited belongs to some other process.
  const isCommand = textOf(`/proc/${parent}/cmdline`).split('\0').includes('up');
  const command = isCommand ? createNodeProcesses().identify(parent) : undefined;
  if (command !== undefined)
    noteOlderCommand(dataDir, { process: command, knows: readVersion(dataDir, agent.process)?.knows ?? FLOOR_LEVEL });
}

/** Returns the innermost unit of systemd in the text of /proc/PID/cgroup. */
const unitIn = (cgroups: string): string | undefined =>
  /^(?:0:|\d+:name=systemd):(.*\.(?:service|scope))(?:\/|$)/m.exec(cgroups)?.[1];

/** Whether it runs the code and the Node.js of this command. @throws OperationError if it is newer */
export function isCurrent(dataDir: string, agent: AgentProcess, release: string): boolean {
  const [running, own] = [readVersion(dataDir, agent.process), versionOf(MAIN, release)];
  if (running !== undefined && compareVersions(running, own) > 0)
    throw new OperationError(
      `the agent runs ${describeVersion(running)}, and this command is ${describeVersion(own)}`,
      'use the command of the newer version',
    );
  if (running === undefined || compareVersions(running, own) !== 0 || running.digest !== own.digest) return false;
  // A unit names its own Node.js.
  return (ownerOf(dataDir, agent) === 'service' || hasThisNode(agent)) && isOfThisPath(agent);
}

/** @throws OperationError if it could not be replaced without harm */
export function requireReplaceable(dataDir: string, agent: AgentProcess): void {
  if (agent.environment.REKNIT_WATCHDOG === undefined)
    throw new OperationError(
      'the agent was not started by  reknit up , so its end may stop its programs',
      'start the new version of  reknit agent  in the way in which the old one was started',
    );
  if (ownerOf(dataDir, agent) === 'service' && !isOfThisPath(agent))
    throw new OperationError(
      `a service runs Reknit from ${mainOf(agent)}, and would start that version again`,
      'install the new version in its place, and run that  reknit upgrade',
    );
}

/** The next agent would not learn the exit code of a job, and would run it again. */
export function requireQuiet(dataDir: string, { declaration, restarts = [], subjects }: AgentStatus): void {
  if ([declaration, ...restarts].some(({ rollout }) => isUnderWay(rollout)))
    throw new OperationError('nothing was changed, because a rollout is under way', 'wait for it; see  reknit status');
  const { components = [] } = readAgentConfig(dataDir) ?? {};
  const jobs = components.filter(({ policy }) => policy.oneShot === true);
  const book = new RunBook(createNodeDisk(), runsDirectory(dataDir));
  const running =
    subjects.find(({ subject, process }) => process !== undefined && jobs.flatMap(subjectsOf).includes(subject))?.subject ??
    components.find(
      ({ name, schedule }) =>
        schedule &&
        book
          .list(name)
          .slice(0, 1)
          .some(({ outcome }) => !outcome),
    )?.name;
  if (running !== undefined)
    throw new OperationError(`nothing was changed, because the job ${running} is running`, 'wait until it has finished');
}

/** Resolves once the new agent answers. @throws OperationError */
export async function replaceRunningAgent(dataDir: string, agent: AgentProcess, timeoutMs: number): Promise<void> {
  const processes = createNodeProcesses();
  const settings = readSettings(agent.process.pid);
  const next = await startSuccessor(dataDir, agent);
  if (next === undefined) processes.signal(agent.process, 'SIGTERM');
  const hasExited = (): boolean => next !== undefined && processes.state(next) === 'gone';
  const answers = async (): Promise<boolean> =>
    readAgentFile(dataDir)?.process.pid !== agent.process.pid && (await isAgentRunning(dataDir));
  if ((await poll(timeoutMs, async () => (hasExited() ? 'exited' : await answers()), POLL_MS)) === true) return;
  const log = agentLogPath(dataDir);
  if (!hasExited()) throw new OperationError('the new agent has not answered in time', `see ${log}`);
  const cause = `the new agent has exited: ${lastLineOf(log).replace(/^reknit agent: /, '')}`;
  if (hasLivingAgent(dataDir) || isStopping(dataDir)) throw new OperationError(cause, `see ${log}`);
  if (isOfThisPath(agent))
    throw new OperationError(
      cause,
      'the programs keep running; correct that or install the older version, and run  reknit up  again',
    );
  adoptSettings(settings);
  orElse(() => startHere(dataDir, startOf(dataDir, agent, [agent.words[0]!, mainOf(agent)])), undefined);
  throw new OperationError(cause, 'the older agent is being started again; see  reknit status');
}

type AgentStart = Required<Pick<SpawnOptions, 'command' | 'env' | 'cwd'>> & { readonly args: string[] };

/**
 * Programs inherit from the agent, so it must not get the settings of this command's shell.
 * @returns undefined if the owner of the old agent will start it @throws OperationError
 */
async function startSuccessor(dataDir: string, old: AgentProcess): Promise<ProcessIdentity | undefined> {
  // The agent of a service must stay in its cgroup.
  if (ownerOf(dataDir, old) === 'service') return undefined;
  const start = startOf(dataDir, old, [process.execPath, MAIN]);
  using connection = await findAgent(dataDir);
  if (connection === undefined) throw new OperationError('the agent does not answer', 'see  reknit logs agent');
  return await connection.call('start-successor', start).catch((cause: unknown) => {
    if (!(cause instanceof AgentError) || cause.code === 'too-old') throw cause;
    throw new OperationError(`the agent has started no successor: ${cause.message}`, 'see  reknit logs agent');
  });
}

/** It gets the environment and the directory of its predecessor, because programs inherit them. */
function startOf(dataDir: string, old: AgentProcess, [node, main]: readonly [string, string]): AgentStart {
  const kept = Object.entries(old.environment)
    .filter(([name]) => !OF_ONE_AGENT.includes(name))
    // Another version may pass this on to the programs.
    .filter(([name, value]) => main === MAIN || name !== SMALL_HEAP.name || value !== SMALL_HEAP.value);
  return {
    command: node,
    args: [main, 'agent', '--config', agentConfigPath(dataDir)],
    env: { ...Object.fromEntries(kept), ...(main === MAIN && successionEnvironment(old.process)) },
    cwd: old.cwd !== undefined && existsSync(old.cwd) ? old.cwd : dataDir,
  };
}

function startHere(dataDir: string, { command, args, env, cwd }: AgentStart): ProcessIdentity {
  const log = openSync(agentLogPath(dataDir), 'a', 0o600);
  try {
    const child = spawn(command, args, { env, cwd, detached: true, stdio: ['ignore', log, log] }).on('error', () => undefined);
    child.unref();
    const started = child.pid === undefined ? undefined : createNodeProcesses().identify(child.pid);
    if (started === undefined) throw new OperationError(`${command} cannot be started`, 'check the limit on processes');
    return started;
  } finally {
    closeSync(log);
  }
}
