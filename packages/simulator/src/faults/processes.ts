// These faults end processes and cut the power of machines, one at a time or all at once, briefly or for longer.
import type { Millis } from '@reknit/base';
import type { Prng } from '@reknit/runtime/simulated';
import type { SimulatedMember } from '../cluster/simulated-member.js';
import type { Fault, FaultContext } from './fault-context.js';

/** The state is flushed every few seconds, so only a member that is away for longer needs a snapshot. */
const OUTAGE_MS_MIN: Millis = 3000;
const OUTAGE_MS_SPREAD: Millis = 4000;

type End = 'kill' | 'power-loss';

export const kill: Fault = (context) => fell(context, context.victim, 'kill', restartPause(context.prng));

export const powerLoss: Fault = (context) => fell(context, context.victim, 'power-loss', restartPause(context.prng));

export const outage: Fault = (context) =>
  fell(context, context.victim, anyEnd(context.prng), OUTAGE_MS_MIN + context.prng.next() * OUTAGE_MS_SPREAD);

export const killAll: Fault = (context) => {
  for (const member of context.members) fell(context, member, anyEnd(context.prng), context.prng.tail(500));
};

export const powerLossAll: Fault = (context) => {
  for (const member of context.members) fell(context, member, 'power-loss', context.prng.tail(300));
};

/** The member is killed again as soon as it has restarted. */
export const restartStorm: Fault = (context) => storm(context, 2 + context.prng.below(5));

function storm(context: FaultContext, deaths: number): void {
  fell(context, context.victim, anyEnd(context.prng), context.prng.tail(20));
  if (deaths > 1) context.after(20 + context.prng.tail(60), () => storm(context, deaths - 1));
}

function fell(context: FaultContext, member: SimulatedMember, how: End, downFor: Millis): 'missed' | undefined {
  if (!member.up) return 'missed';
  if (how === 'kill') member.kill();
  else member.crash();
  context.after(downFor, () => member.start());
  return undefined;
}

const anyEnd = (prng: Prng): End => (prng.chance(0.5) ? 'kill' : 'power-loss');

const restartPause = (prng: Prng): Millis => (prng.chance(0.4) ? prng.tail(15) : prng.tail(800));
