import type { Millis } from '@reknit/base';
import type { Clock } from '@reknit/runtime';

export type BackupClock = Pick<Clock, 'now' | 'wall' | 'after'>;

/** Resolves after the delay, or as soon as the signal aborts. */
export function pause(clock: BackupClock, delayMs: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    const end = (): void => {
      timer.cancel();
      signal?.removeEventListener('abort', end);
      resolve();
    };
    const timer = clock.after(delayMs as Millis, end);
    signal?.addEventListener('abort', end);
  });
}

export const formatTime = (time: number): string => new Date(time).toISOString();
