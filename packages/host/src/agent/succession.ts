// Lets a new agent take the place of a running one. The programs keep running.
//
// It announces itself as the watchdog does before that replaces a hung agent. The old keeper then ends, and a `reknit up` in the
// foreground waits for it, so neither starts the old version again.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { attempt, type Millis, messageOf, newestLevel, readJson } from '@reknit/base';
import { type ProcessIdentity, type Runtime, sleep } from '@reknit/runtime';
import { replaceNodeFile } from '@reknit/runtime/node';
import * as v from 'valibot';
import { type AgentConfig, parseAgentConfig } from './agent-config.js';
import { AgentError } from './agent-error.js';
import { agentDirectory } from './agent-files.js';
import { updateConfigFile } from './desired/config-file.js';
import { PROCESS_IDENTITY } from './process-identity.js';
import { replaceSmallFile } from './small-file.js';
import { isStopping } from './stop-mark.js';
import { SUCCESSOR } from './watchdog.js';

const VERSION = v.object({ process: PROCESS_IDENTITY, release: v.string(), knows: v.number(), digest: v.string() });
const OLDER_COMMAND = v.object({ process: PROCESS_IDENTITY, knows: v.number() });
export type AgentVersion = Omit<v.InferOutput<typeof VERSION>, 'process'>;

/** The third word of a successor that comes for an upgrade. */
const FOR_UPGRADE = 'upgrade';
const POLL_MS: Millis = 10;
/** An agent hands its primaries over before it exits. One that takes longer is killed, which its programs survive as well. */
const EXITS_WITHIN_MS: Millis = 45_000;

const pathOf = (dataDir: string, name: string): string => join(agentDirectory(dataDir), name);

/** @param main the script of the command, which names the other modules of a package by their hashes */
export const versionOf = (main: string, release: string): AgentVersion => ({
  release,
  knows: newestLevel(),
  digest: createHash('sha256').update(readFileSync(main)).digest('hex'),
});

/** A failure is ignored, and the agent then counts as older. */
export function noteVersion(dataDir: string, process: ProcessIdentity, version: AgentVersion): void {
  attempt(() => replaceSmallFile(pathOf(dataDir, 'version.json'), JSON.stringify({ process, ...version }), ' '));
}

/** Returns undefined if this agent has noted none. */
export function readVersion(dataDir: string, { pid, startTime }: ProcessIdentity): AgentVersion | undefined {
  const noted = readJson(VERSION, () => readFileSync(pathOf(dataDir, 'version.json'), 'utf8'));
  return noted?.process.pid === pid && noted.process.startTime === startTime ? noted : undefined;
}

/** A `reknit up` in the foreground that has outlasted an upgrade. It replaces a dead agent by one that `knows` only this level. */
type OlderCommand = v.InferOutput<typeof OLDER_COMMAND>;

/** A failure is ignored, because the upgrade also warns of that command. */
export function noteOlderCommand(dataDir: string, command: OlderCommand): void {
  attempt(() => replaceSmallFile(pathOf(dataDir, 'older-command.json'), JSON.stringify(command), ' '));
}

/** Returns undefined once it has exited. */
export function readOlderCommand(dataDir: string, processes: Runtime['processes']): OlderCommand | undefined {
  const noted = readJson(OLDER_COMMAND, () => readFileSync(pathOf(dataDir, 'older-command.json'), 'utf8'));
  return noted !== undefined && processes.state(noted.process) !== 'gone' ? noted : undefined;
}

/** Asks an agent to replace this one. */
export const successionEnvironment = (predecessor: ProcessIdentity): Readonly<Record<string, string>> => ({
  REKNIT_REPLACES: JSON.stringify(predecessor),
});

/** Removes the request from the environment, so that no program and no later agent inherits it. */
export function takeSuccessionRequest(environment: NodeJS.ProcessEnv): ProcessIdentity | undefined {
  const request = environment.REKNIT_REPLACES;
  delete environment.REKNIT_REPLACES;
  return request === undefined ? undefined : readJson(PROCESS_IDENTITY, () => request);
}

export const isSuccessionForUpgrade = (dataDir: string): boolean =>
  attempt(() => readFileSync(pathOf(dataDir, SUCCESSOR), 'utf8').trim().endsWith(FOR_UPGRADE)) === true;

interface Succession {
  readonly runtime: Pick<Runtime, 'clock' | 'processes' | 'log'>;
  readonly dataDir: string;
  readonly configFile: string;
  /** The Node.js and the script from which members start from now on. */
  readonly program: readonly [string, string];
}

/** Resolves with the configuration as the predecessor has left it. @throws AgentError */
export async function replaceAgent(predecessor: ProcessIdentity, succession: Succession): Promise<AgentConfig> {
  const { runtime, dataDir, configFile, program } = succession;
  const { clock, processes, log } = runtime;
  try {
    replaceNodeFile(pathOf(dataDir, SUCCESSOR), `${processes.self.pid} ${processes.self.startTime} ${FOR_UPGRADE}\n`);
  } catch (cause) {
    throw new AgentError('refused', `the running agent is left alone: ${messageOf(cause)}`, { cause });
  }
  log.log('info', `replacing the agent with pid ${predecessor.pid} for an upgrade`);
  processes.signal(predecessor, 'SIGTERM');
  const deadline = clock.now() + EXITS_WITHIN_MS;
  while (processes.state(predecessor) !== 'gone') {
    if (clock.now() > deadline) processes.signal(predecessor, 'SIGKILL');
    await sleep(clock, POLL_MS);
  }
  if (isStopping(dataDir)) throw new AgentError('refused', 'everything is being stopped, so no agent is needed');
  const config = parseAgentConfig(readFileSync(configFile, 'utf8'));
  const [command, main] = program;
  const nodes = config.nodes.map((node) => ({ ...node, command, args: [main, ...node.args.slice(1)] }));
  // Without room for the file, this agent still starts the right members.
  if (nodes.length > 0) attempt(() => updateConfigFile(configFile, { nodes }));
  return { ...config, nodes };
}
