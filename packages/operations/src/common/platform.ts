// How an operation reaches the clock, the agent and the members. That is through Node.js, unless the caller names another platform, as
// the truth checker does to run the operations in virtual time. Files are always real.
import { AsyncLocalStorage } from 'node:async_hooks';
import type { NodePlatform } from '@reknit/members';
import type { Runtime } from '@reknit/runtime';
import { createNodeClock, createNodeRandom } from '@reknit/runtime/node';

export interface OperationPlatform extends Pick<Runtime, 'clock' | 'network' | 'processes'> {
  readonly random?: Runtime['random'];
  readonly environment: NodeJS.ProcessEnv;
  readonly nodes: NodePlatform;
}

const current = new AsyncLocalStorage<OperationPlatform>();
let running = 0;

/** Returns undefined on the real machine. */
export const givenPlatform = (): OperationPlatform | undefined => current.getStore();

export function clockAndRandom(): Pick<Runtime, 'clock' | 'random'> {
  const { clock = createNodeClock(), random = createNodeRandom() } = givenPlatform() ?? {};
  return { clock, random };
}

export const environment = (): NodeJS.ProcessEnv => givenPlatform()?.environment ?? process.env;

/** Returns what a client of a store needs on this platform. */
export function transportOption(): Pick<NodePlatform, 'transport'> {
  const transport = givenPlatform()?.nodes.transport;
  return transport === undefined ? {} : { transport };
}

/** Operations on different platforms may overlap. */
export async function runOn<Result>(platform: OperationPlatform, operation: () => Promise<Result>): Promise<Result> {
  running++;
  try {
    return await current.run(platform, operation);
  } finally {
    // While it is enabled, every promise of the process is slower.
    if (--running === 0) current.disable();
  }
}
