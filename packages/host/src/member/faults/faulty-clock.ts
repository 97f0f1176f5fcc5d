// A clock for drills whose wall time can be shifted for a while. The monotonic time is not affected.
import type { Millis } from '@reknit/base';
import type { Clock } from '@reknit/runtime';

export interface FaultyClock {
  readonly clock: Clock;
  shift(offsetMs: Millis, forMs: Millis): void;
}

export function createFaultyClock(clock: Clock): FaultyClock {
  let [offset, until] = [0, 0];
  return {
    clock: {
      now: () => clock.now(),
      wall: () => clock.wall() + (clock.now() < until ? offset : 0),
      after: (delay, callback) => clock.after(delay, callback),
      soon: (callback) => clock.soon(callback),
    },
    shift: (offsetMs, forMs) => {
      [offset, until] = [offsetMs, clock.now() + forMs];
    },
  };
}
