// What `reknit status` says of the watch: what it leaves out, and who hears of a failure.
import { isHeartbeat } from '@reknit/config';
import type { Declaration } from '../desired/rollout.js';
import { nameOf } from '../pages.js';
import type { FoundComponents } from './found-components.js';

export interface WatchStatus {
  /** The components that it has found on this host. */
  readonly found: readonly string[];
  /** The entries of `watch.ignore`. */
  readonly ignore: readonly string[];
  /** The names of the channels, and of the heartbeats. They hold no secret. */
  readonly channels: readonly string[];
  readonly heartbeats: readonly string[];
}

export const describeWatch = ({ watch, pages }: Declaration, { components }: FoundComponents): WatchStatus | undefined =>
  watch && {
    found: components.map(({ name }) => name),
    ignore: watch.ignore ?? [],
    channels: pages.filter((each) => !isHeartbeat(each)).map(nameOf),
    heartbeats: pages.filter(isHeartbeat).map(nameOf),
  };
