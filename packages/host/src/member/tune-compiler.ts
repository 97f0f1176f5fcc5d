// V8 optimizes a function after some thousand calls, which take an idle member many minutes. Until then each wake-up costs half as
// much again, because unoptimized code touches more memory, and the processor's caches are cold after a sleep.
import { setTimeout } from 'node:timers';
import { setFlagsFromString } from 'node:v8';

/** The start's code is not worth optimizing, and a member that catches up needs the processors. */
const AFTER_START_MS = 10_000;
/** About a fifteenth of the default, by Node's major version. Others are left alone, because V8 complains of unknown flags. */
const FLAGS: Readonly<Record<number, string>> = {
  20: '--interrupt-budget=4000',
};

/** The compiling takes seconds, which a member wins back only after minutes. Tests start hundreds that live less, and turn it off. */
export function tuneCompiler(): void {
  if (process.env.TESTS_SHORT_LIVED !== undefined) return;
  const flag = FLAGS[Number.parseInt(process.versions.node, 10)];
  if (flag !== undefined) setTimeout(() => setFlagsFromString(flag), AFTER_START_MS).unref();
}
