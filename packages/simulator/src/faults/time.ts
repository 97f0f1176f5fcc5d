// These faults pause processes and set clocks wrong.
import type { Millis } from '@reknit/base';
import type { Fault, FaultContext } from './fault-context.js';

const SECOND: Millis = 1000;
const YEAR: Millis = 365 * 86_400 * SECOND;

export const pause: Fault = ({ victim, duration }) => victim.machine.pause(duration);

export const pauseLeader: Fault = (context) =>
  context.leaderOrVictim.machine.pause(context.electionTimeout * (0.3 + 3 * context.prng.next()));

/** The event loop is blocked repeatedly. */
export const stall: Fault = (context) => {
  const victim = context.prng.chance(0.5) ? context.leaderOrVictim : context.victim;
  stallAgain(context, () => victim.machine.pause(20 + context.prng.tail(100)), 2 + context.prng.below(8));
};

function stallAgain(context: FaultContext, once: () => void, times: number): void {
  once();
  if (times > 1) context.after(50 + context.prng.tail(150), () => stallAgain(context, once, times - 1));
}

/** The wall clock jumps, by anything from a second to years. */
export const clockJump: Fault = ({ victim, prng }) => {
  const range = prng.chance(0.5) ? SECOND : YEAR;
  victim.machine.wallOffsetMs += range * (2 * prng.next() - 1);
};
