// An agent answers the `down` of a fleet or of another host first, and exits afterwards. Until then it holds its directory.
import type { Millis } from '@reknit/base';
import { isStopping } from '@reknit/host/agent';
import { poll } from '../../common/sleep.js';
import { hasLivingAgent } from '../deployment/last-up.js';

/** It waits up to 20 s for its caller, and then for a store that has stopped. */
const EXITS_WITHIN_MS: Millis = 30_000;
const LOOK_EVERY_MS: Millis = 20;

/** Returns at once unless the agent was told to stop everything. The caller finds out if it is still there afterwards. */
export async function awaitStoppingAgent(dataDir: string): Promise<void> {
  await poll(EXITS_WITHIN_MS, () => !isStopping(dataDir) || !hasLivingAgent(dataDir), LOOK_EVERY_MS);
}
