// Keeps one agent alive beside the foreground command: attaches to the one that runs, or starts it; follows its events; and
// when it dies, starts it again. The agent is a process of its own session, so neither Ctrl-C nor the command's end reaches it.

import { resolve } from 'node:path';
import type { EngineEvent } from '@reknit/engine';
import {
  type AgentConnection,
  AgentError,
  agentConfigPath,
  agentLogPath,
  connectAgent,
  hasKeeper,
  isAgentOfOtherContainer,
  isStopping,
  isSuccessionForUpgrade,
  keeperEnvironment,
  readAgentFile,
  watchdogEnvironment,
  watchdogSuccessor,
} from '@reknit/host/agent';
import type { Processes, ProcessIdentity } from '@reknit/runtime';
import { createNodeProcesses } from '@reknit/runtime/node';
import { SMALL_HEAP } from '@reknit/runtime/save-memory';
import { lastLineOf } from '../../common/files.js';
import { invalidError, OperationError, unreachableError } from '../../common/operation-error.js';
import { givenPlatform } from '../../common/platform.js';
import { poll, sleep } from '../../common/sleep.js';
import { readAgentConfig } from '../layout/agent-config.js';
import { MAIN } from '../layout/installation.js';

export interface LauncherCallbacks {
  readonly onEvent: (event: EngineEvent) => void;
  /** Another agent is being started in place of one that died, that its watchdog has killed, or that is upgraded. */
  readonly onAgentLost: (how: 'died' | 'hung' | 'upgraded') => void;
  readonly onAgentBack: (pid: number) => void;
  /** Another command stopped the whole cluster. */
  readonly onStoppedElsewhere: () => void;
  /** No agent can be kept alive. */
  readonly onFailed: (error: OperationError) => void;
}

/** An agent that starts looks for its nodes before it answers, and one that hangs is replaced well within this time. */
const CONNECT_WITHIN_MS = 60_000;
const SILENCE_STEP_MS = 100;
const CONNECT_POLL_MS = 25;
/** An agent that dies again and again is not started in a tight loop. */
const RESTART_PAUSE_MS = 500;

/** No event that an agent remembers comes after this sequence, so only those to come are sent. */
export const ONLY_NEW_EVENTS: number = Number.MAX_SAFE_INTEGER;

/** What starts the next agent when one dies: only this command, or also a shell that outlives it. */
export type KeptBy = 'command' | 'keeper';

type State =
  | { readonly kind: 'new' }
  | { readonly kind: 'connected'; readonly connection: AgentConnection }
  | { readonly kind: 'reconnecting' }
  | { readonly kind: 'released' };

export class AgentLauncher {
  readonly #dataDir: string;
  readonly #processes: Processes;
  readonly #watcher: LauncherCallbacks;
  #state: State = { kind: 'new' };
  #reconnecting: Promise<void> | undefined;

  constructor(dataDir: string, processes: Processes, watcher: LauncherCallbacks) {
    this.#dataDir = dataDir;
    this.#processes = processes;
    this.#watcher = watcher;
  }

  /** This is undefined while no agent is connected. */
  get connection(): AgentConnection | undefined {
    return this.#state.kind === 'connected' ? this.#state.connection : undefined;
  }

  /** @returns whether an agent was there already */
  async begin(keptBy: KeptBy = 'command'): Promise<'attached' | 'started'> {
    const living = await findAgent(this.#dataDir);
    if (living !== undefined) {
      await this.#follow(living, ONLY_NEW_EVENTS);
      return 'attached';
    }
    await this.#follow(await startAgent(this.#dataDir, this.#processes, keptBy));
    return 'started';
  }

  /** Disconnects from the agent and leaves it running. */
  release(): void {
    const { connection } = this;
    this.#state = { kind: 'released' };
    connection?.close();
  }

  /** Stops keeping the agent alive, and connects to it for a last request. Starts one if none runs. */
  async lastConnection(): Promise<AgentConnection> {
    this.release();
    await this.#reconnecting;
    return (await findAgent(this.#dataDir)) ?? (await startAgent(this.#dataDir, this.#processes));
  }

  async #follow(connection: AgentConnection, after = 0): Promise<void> {
    await connection.subscribe((event) => {
      if (this.#state.kind !== 'released') this.#watcher.onEvent(event);
    }, after);
    if (this.#state.kind === 'released') return connection.close();
    this.#state = { kind: 'connected', connection };
    void connection.closed.then(() => {
      this.#reconnecting = this.#lost(connection);
    });
  }

  async #lost(connection: AgentConnection): Promise<void> {
    if (this.connection !== connection) return;
    if (isStopping(this.#dataDir)) return this.#watcher.onStoppedElsewhere();
    this.#state = { kind: 'reconnecting' };
    const replaced = isSuccessionForUpgrade(this.#dataDir) ? 'upgraded' : 'hung';
    this.#watcher.onAgentLost(isBeingReplaced(this.#dataDir) ? replaced : 'died');
    for (;;) {
      try {
        await this.#again();
        return;
      } catch (error) {
        if (error instanceof OperationError) return this.#watcher.onFailed(error);
        await sleep(RESTART_PAUSE_MS);
      }
    }
  }

  async #again(): Promise<void> {
    if (!this.#isReconnecting()) return;
    // A keeper is starting an agent too. Whichever gets the lock must outlast this command.
    const keptBy = hasKeeper(this.#dataDir, this.#processes) ? 'keeper' : 'command';
    const found = (await findAgent(this.#dataDir)) ?? (await startAgent(this.#dataDir, this.#processes, keptBy));
    if (!this.#isReconnecting()) return found.close();
    const { process } = await found.status();
    await this.#follow(found);
    this.#watcher.onAgentBack(process.pid);
  }

  #isReconnecting(): boolean {
    return this.#state.kind === 'reconnecting';
  }
}

const attached: Map<string, () => AgentConnection | undefined> = new Map();

/** Lets the operations reach an agent that runs in this process, without its socket. The result undoes that. */
export function attachAgent(dataDir: string, connect: () => AgentConnection | undefined): () => void {
  attached.set(resolve(dataDir), connect);
  return () => void attached.delete(resolve(dataDir));
}

/**
 * Returns undefined if no agent runs in this directory. Waits while a hung agent is replaced.
 * @throws OperationError if it stays silent
 */
export async function findAgent(dataDir: string): Promise<AgentConnection | undefined> {
  const inProcess = attached.get(resolve(dataDir));
  if (inProcess !== undefined) return inProcess();
  const found = await unlessSilent(connectToLatest(dataDir), CONNECT_WITHIN_MS);
  if (found !== 'silent') return found;
  const pid = readAgentFile(dataDir)?.process.pid;
  throw unreachableError(
    `the agent (pid ${pid}) has not answered for ${CONNECT_WITHIN_MS / 1000} s`,
    `end it with  kill -9 ${pid}  and try again; what it has started runs on`,
  );
}

export async function isAgentRunning(dataDir: string): Promise<boolean> {
  const agent = await findAgent(dataDir);
  agent?.close();
  return agent !== undefined;
}

/** A command that attached to it would stop it, with all that it runs, when its own container ends. @throws OperationError */
export async function refuseAgentOfOtherContainer(dataDir: string): Promise<void> {
  if (isAgentOfOtherContainer(dataDir) && (await isAgentRunning(dataDir)))
    throw invalidError(
      `${dataDir} is in use by the agent of another container`,
      'stop that container first, or choose another directory with --data',
    );
}

/** Time is counted in small steps, so that a stall of this process is not held against the agent. */
export function unlessSilent<Answer>(answer: Promise<Answer>, withinMs: number): Promise<Answer | 'silent'> {
  // A simulated process does not stall, and its timers end with it.
  if (givenPlatform() !== undefined) return Promise.race([answer, sleep(withinMs).then(() => 'silent' as const)]);
  let timer: NodeJS.Timeout | undefined;
  let waitedMs = 0;
  const silence = new Promise<'silent'>((resolve) => {
    timer = setInterval(() => {
      waitedMs += SILENCE_STEP_MS;
      if (waitedMs >= withinMs) resolve('silent');
    }, SILENCE_STEP_MS);
  });
  return Promise.race([answer, silence]).finally(() => clearInterval(timer));
}

async function connectToLatest(dataDir: string): Promise<AgentConnection | undefined> {
  for (;;) {
    const wasBeingReplaced = isBeingReplaced(dataDir);
    const connection = await connect(dataDir);
    if (connection !== undefined || !(wasBeingReplaced || isBeingReplaced(dataDir))) return connection;
    await sleep(CONNECT_POLL_MS);
  }
}

function isBeingReplaced(dataDir: string): boolean {
  const successor = watchdogSuccessor(dataDir, givenPlatform()?.processes ?? createNodeProcesses());
  return successor !== undefined && successor.pid !== readAgentFile(dataDir)?.process.pid;
}

async function connect(dataDir: string): Promise<AgentConnection | undefined> {
  try {
    return await connectAgent(dataDir, givenPlatform()?.network);
  } catch (error) {
    if (error instanceof AgentError && error.code !== 'not-authenticated') return undefined;
    throw error;
  }
}

async function startAgent(dataDir: string, processes: Processes, keptBy: KeptBy = 'command'): Promise<AgentConnection> {
  const ended: { code: number | undefined } = { code: undefined };
  const previous = readAgentFile(dataDir)?.process;
  const savesMemory = readAgentConfig(dataDir)?.gossip === undefined && process.env[SMALL_HEAP.name] === undefined;
  const heap = savesMemory ? { [SMALL_HEAP.name]: SMALL_HEAP.value } : {};
  processes.spawn(
    {
      command: process.execPath,
      args: [MAIN, 'agent', '--config', agentConfigPath(dataDir)],
      env: { ...heap, ...watchdogEnvironment(process.env), ...(keptBy === 'keeper' && keeperEnvironment(process.env)) },
      logFile: agentLogPath(dataDir),
    },
    ({ code }) => {
      ended.code = code ?? -1;
    },
  );
  const look = async (): Promise<AgentConnection | undefined> => {
    // Two containers may start at once. This one's agent then exits, and says why.
    const found = isAgentOfOtherContainer(dataDir) ? undefined : await unlessProcess(await findAgent(dataDir), previous);
    if (found === undefined && ended.code !== undefined) throw cannotRun(dataDir, `ended with ${ended.code}`);
    return found;
  };
  const connection = await poll(CONNECT_WITHIN_MS, look, CONNECT_POLL_MS);
  if (connection === undefined) throw cannotRun(dataDir, `has not answered for ${CONNECT_WITHIN_MS / 1000} s`);
  return connection;
}

/** Skips the agent that is dying. Any other will do, because a watchdog or another command may have started one first. */
async function unlessProcess(
  connection: AgentConnection | undefined,
  previous: ProcessIdentity | undefined,
): Promise<AgentConnection | undefined> {
  const status = await connection?.status().catch(() => undefined);
  const isPrevious = status?.process.pid === previous?.pid && status?.process.startTime === previous?.startTime;
  if (status !== undefined && !isPrevious) return connection;
  connection?.close();
  return undefined;
}

function cannotRun(dataDir: string, what: string): OperationError {
  const log = agentLogPath(dataDir);
  const words = lastLineOf(log).replace(/^reknit agent: /, '');
  return new OperationError(`the agent ${what}${words === '' ? '' : `: ${words}`}`, `see ${log}`);
}
