// V8 optimizes a function after some thousand calls, which take an idle member many minutes. Until then each wake-up costs half as
// much again, because unoptimized code touches more memory, and the processor's caches are cold after a sleep. So V8 is told to
// optimize sooner, but only at rest: during a start, a burst or a repair the compiler would take a fifth of the processors.
import { performance } from 'node:perf_hooks';
import { setInterval } from 'node:timers';
import { setFlagsFromString } from 'node:v8';

const LOOK_EVERY_MS = 1000;
/** A member is at rest if its event loop was used less than this at so many looks in a row. */
const REST = { utilization: 0.1, looks: 10 } as const;
/** By Node's major version. Others are left alone, because V8 complains of unknown flags. */
const FLAGS: Readonly<Record<number, { readonly eager: string; readonly usual: string }>> = {
  20: { eager: '--interrupt-budget=4000', usual: '--interrupt-budget=67584' },
};

/** The compiling takes seconds, which a member wins back only after minutes. Tests start hundreds that live less, and turn it off. */
export function tuneCompiler(): void {
  const flags = FLAGS[Number.parseInt(process.versions.node, 10)];
  if (flags === undefined || process.env.TESTS_SHORT_LIVED !== undefined) return;
  let last = performance.eventLoopUtilization();
  let quietLooks = 0;
  setInterval(() => {
    const now = performance.eventLoopUtilization();
    const isQuiet = performance.eventLoopUtilization(now, last).utilization < REST.utilization;
    if (!isQuiet && quietLooks >= REST.looks) setFlagsFromString(flags.usual);
    quietLooks = isQuiet ? quietLooks + 1 : 0;
    if (quietLooks === REST.looks) setFlagsFromString(flags.eager);
    last = now;
  }, LOOK_EVERY_MS).unref();
}
