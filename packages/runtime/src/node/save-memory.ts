// Trades speed for memory in a process that mostly waits. By default V8 lets its space for new objects grow to 32 MB or more, and its
// compilers take another 10 MB in each process.
import { clearInterval, setInterval } from 'node:timers';

/**
 * It marks the member of a private store, which saves memory and serves only who proves the secret. The name is the one that every
 * version has recorded in the agent's configuration, so the member knows what it is whichever agent starts it.
 */
export const PRIVATE_STORE_VARIABLE = 'REKNIT_SAVE_MEMORY';

const SMALL = '--semi-space-growth-factor=1 --optimize-for-size --no-sparkplug --no-maglev --no-turbofan';
const FAST = '--semi-space-growth-factor=2 --no-optimize-for-size --sparkplug --turbofan';
/** V8 complains of flags that it does not know. */
const NEWEST_TESTED_NODE = 26;
/** A start or a deploy stays below this share of one processor over this time. */
const BUSY = { share: 0.3, overMs: 15_000 } as const;

/**
 * Parsing a large bundle takes 11 MB in pieces of 32 KB, which glibc may keep for good. With this variable it maps each piece by itself,
 * and returns it. The odd value tells the setting from a user's own, which the programs go on inheriting.
 */
export const SMALL_HEAP = { name: 'MALLOC_MMAP_THRESHOLD_', value: '32760' } as const;

/** Call this before much code is loaded. A process that turns out to be busy gets its speed back for good. */
export function saveMemory(busy: Readonly<Record<keyof typeof BUSY, number>> = BUSY): void {
  if (Number.parseInt(process.versions.node, 10) > NEWEST_TESTED_NODE) return;
  // Every command imports this file, and should not wait for that module.
  const { setFlagsFromString } = process.getBuiltinModule('node:v8');
  setFlagsFromString(SMALL);
  let last = process.cpuUsage();
  const timer = setInterval(() => {
    const { user, system } = process.cpuUsage(last);
    last = process.cpuUsage();
    if ((user + system) / 1000 < busy.share * busy.overMs) return;
    clearInterval(timer);
    setFlagsFromString(FAST);
  }, busy.overMs).unref();
}
