// Tells a server that works on one long command from one that hangs. Both are silent, but only the first uses the processor.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Millis } from '@reknit/base';
import { entryOf, readProcFile } from '@reknit/linux';
import { serversIn } from './other-server.js';

const SAMPLE_MS: Millis = 500;
/** A tick is 10 ms. An idle server uses less than one in the time of a probe. */
const WORKING_TICKS_MIN = 3;

/** Other threads and children go on while the main thread hangs, so they do not count. See proc_pid_stat(5). */
function mainThreadOf(pid: number): { readonly isRunning: boolean; readonly ticks: number } {
  const text = readProcFile(pid, `task/${pid}/stat`);
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  return { isRunning: fields[0] === 'R', ticks: Number(fields[11]) + Number(fields[12]) };
}

export const isComputing = (pid: number): boolean => mainThreadOf(pid).isRunning;

/** Resolves once the server of this directory is seen at work. It reads nothing at first. @throws once the signal is aborted */
export async function seenWorking(directory: string, signal: AbortSignal): Promise<void> {
  await sleep(SAMPLE_MS, undefined, { signal });
  const all = await serversIn(directory);
  const pid = all.find((each) => !all.includes(entryOf(each)?.parent ?? each)) ?? 0;
  const before = mainThreadOf(pid);
  for (;;) {
    await sleep(SAMPLE_MS, undefined, { signal });
    const { isRunning, ticks } = mainThreadOf(pid);
    if (isRunning && ticks - before.ticks >= WORKING_TICKS_MIN) return;
  }
}
