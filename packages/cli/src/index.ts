// The entry point of the package `reknit`. The demo and the soaks need the simulator, so they are loaded only when they are called.

import type { Soak, SoakOptions } from '@reknit/drill/soak';
import { rethrow } from './cli-error.js';

export * from '@reknit/client';
export type { Soak, SoakFault, SoakOptions, SoakReport, StallSoak, StallSoakOptions } from '@reknit/drill/soak';
export {
  type BackupOptions,
  type BackupState,
  directoryStorage,
  type EmbeddedMember,
  type EmbeddedMemberOptions,
  type MemberEnd,
  type MemberStorage,
  memoryStorage,
  StartError,
  type StartErrorCode,
  startEmbeddedMember as startMember,
} from '@reknit/host/embedded';
export type { Logger } from '@reknit/runtime';
export { CliError } from './cli-error.js';
export type { DemoOptions, DemoParts } from './demo/run-demo.js';
export { type ClusterNode, type ClusterOptions, type LocalCluster, startCluster } from './embed/start-cluster.js';

export const runDemo: typeof import('./demo/run-demo.js').runDemo = async (...parameters) =>
  (await import('./demo/run-demo.js')).runDemo(...parameters).catch(rethrow);

export async function openSoak(options?: SoakOptions): Promise<Soak> {
  const soak = await (await import('@reknit/drill/soak')).openSoak(options).catch(rethrow);
  return {
    round: (fault) => soak.round(fault).catch(rethrow),
    conclude: () => soak.conclude().catch(rethrow),
    close: () => soak.close().catch(rethrow),
  };
}

export const openStallSoak: typeof import('@reknit/drill/soak').openStallSoak = async (...parameters) =>
  (await import('@reknit/drill/soak')).openStallSoak(...parameters).catch(rethrow);
