// Ensures one agent per data directory. The lock is released when its process ends, however it ends.
//
// An agent that shuts down stops serving but holds the lock until the store knows that it is gone. A new agent that finds
// the lock taken and nobody answering therefore waits for it. Otherwise a quick restart would leave no agent at all.
import type { Millis } from '@reknit/base';
import { type Clock, type Disk, type Network, sleep } from '@reknit/runtime';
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
