// The entry point of the package `reknit`. The demo and the soaks need the simulator, so they are loaded only when they are called.
export * from '@reknit/client';
export {
  directoryStorage,
  type EmbeddedMember,
  type EmbeddedMemberOptions,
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
export type { Soak, SoakFault, SoakOptions, SoakReport } from './load/soak.js';
export type { StallSoak, StallSoakOptions } from './load/stall-soak.js';

export const runDemo: typeof import('./demo/run-demo.js').runDemo = async (...parameters) =>
  (await import('./demo/run-demo.js')).runDemo(...parameters);

export const openSoak: typeof import('./load/soak.js').openSoak = async (...parameters) =>
  (await import('./load/soak.js')).openSoak(...parameters);

export const openStallSoak: typeof import('./load/stall-soak.js').openStallSoak = async (...parameters) =>
  (await import('./load/stall-soak.js')).openStallSoak(...parameters);
