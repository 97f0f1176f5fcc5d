// Ensures one agent per data directory. The lock is released when its process ends, however it ends.
//
// An agent that shuts down stops serving but holds the lock until the store knows that it is gone. A new agent that finds
// the lock taken and nobody answering therefore waits for it. Otherwise a quick restart would leave no agent at all.
import { realpathSync } from 'node:fs';
import type { Millis } from '@reknit/base';
import { type Clock, type Disk, type Network, type Runtime, sleep } from '@reknit/runtime';
import { lockWarning } from '@reknit/runtime/node';
import { AgentError } from './agent-error.js';
import { agentDirectory, controlAddress, lockPath, readAgentFile } from './agent-files.js';

/** This is far above the one second that the last calls to a dead store may take. */
const ENDS_WITHIN_MS: Millis = 10_000;
const POLL_MS: Millis = 50;

export interface LockingRuntime {
  readonly clock: Clock;
  readonly disk: Pick<Disk, 'lock' | 'makeDirectory'>;
  readonly network: Pick<Network, 'connect'>;
}

/** Rejects with AgentError 'already-running' where another agent serves. */
export async function takeLock(dataDir: string, { clock, disk, network }: LockingRuntime): Promise<void> {
  disk.makeDirectory(agentDirectory(dataDir));
  const deadline = clock.now() + ENDS_WITHIN_MS;
  while (!disk.lock(lockPath(dataDir))) {
    if ((await isServed(network, controlAddress(dataDir))) || clock.now() >= deadline) throw alreadyRunning(dataDir);
    await sleep(clock, POLL_MS);
  }
}

/** The lock admits its own thread, so this keeps the agents of one thread apart. */
const servedHere = new Set<string>();

/** Starts the only agent of a directory. Rejects like `takeLock`. */
export async function startAlone<Agent extends { readonly ended: Promise<void> }>(
  dataDir: string,
  { clock, disk, network, log }: Runtime,
  start: () => Promise<Agent>,
): Promise<Agent> {
  let directory = '';
  const lock = (path: string): boolean => {
    directory = realpathSync(agentDirectory(dataDir));
    if (servedHere.has(directory) || !disk.lock(path)) return false;
    servedHere.add(directory);
    return true;
  };
  await takeLock(dataDir, { clock, network, disk: { lock, makeDirectory: (path) => disk.makeDirectory(path) } });
  const warning = lockWarning(lockPath(dataDir));
  if (warning !== undefined) log.log('warn', warning);
  const leave = (): boolean => servedHere.delete(directory);
  const starting = Promise.resolve().then(start);
  void starting.then(({ ended }) => ended).then(leave, leave);
  return await starting;
}

const isServed = (network: LockingRuntime['network'], address: string): Promise<boolean> =>
  new Promise((resolve) => {
    const session = network.connect(address, {
      onOpen: () => {
        resolve(true);
        session.close();
      },
      onFrame: () => undefined,
      onClose: () => resolve(false),
    });
  });

function alreadyRunning(dataDir: string): AgentError {
  const pid = readAgentFile(dataDir)?.process.pid;
  return new AgentError('already-running', `another agent${pid === undefined ? '' : ` (pid ${pid})`} already serves ${dataDir}`);
}
