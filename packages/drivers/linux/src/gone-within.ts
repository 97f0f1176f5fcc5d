// Polls for the end of a process, because the system notifies only its parent.
import type { Millis } from '@reknit/base';
import { type Clock, sleep } from '@reknit/runtime';

const POLL_MS: Millis = 10;

/** Returns false if it is still alive after `timeoutMs`. */
export async function goneWithin(clock: Clock, timeoutMs: Millis, isGone: () => boolean): Promise<boolean> {
  const deadline = clock.now() + timeoutMs;
  while (!isGone()) {
    if (clock.now() >= deadline) return false;
    await sleep(clock, POLL_MS);
  }
  return true;
}
