// These faults cut links in one direction or both, between some members or between halves of the cluster, or make them slow.
import type { SimulatedMember } from '../cluster/simulated-member.js';
import type { Fault, FaultContext } from './fault-context.js';

/** The upper limit of the mean delay that a slow network adds to each message. It is of the order of an election timeout. */
const DELAY_MEAN_MS_MAX = 60;
/** A state is flushed every few seconds, and the log's base moves after it. */
const EXILE_MS_MIN = 4000;
const EXILE_MS_SPREAD = 6000;

export const partition: Fault = (context) => {
  const sides: string[][] = [[], []];
  for (const { name } of context.members) sides[context.prng.below(2)]!.push(name);
  context.world.partition(sides);
  context.healAfter(context.duration);
};

/** Some pairs cannot reach each other, although both may reach a third member. */
export const partialPartition: Fault = (context) => {
  const { members, prng, world } = context;
  for (const [at, { name }] of members.entries()) {
    for (const other of members.slice(at + 1)) if (prng.chance(0.5)) world.cut(name, other.name);
  }
  context.healAfter(context.duration * 2);
};

export const isolateLeader: Fault = (context) => {
  isolate(context, context.leaderOrVictim);
  context.healAfter(context.duration);
};

/**
 * The leader receives old messages and its own are lost. Delayed answers keep it in office while the others may elect its
 * successor.
 */
export const deafLeader: Fault = (context) => {
  const { electionTimeout, prng, world } = context;
  const leader = context.leaderOrVictim;
  const queued = electionTimeout * (0.6 + prng.next() * 0.35);
  const mute = queued * 0.3 * prng.next();
  const others = context.othersThan(leader);
  for (const { name } of others) world.clog(name, leader.name, queued, { direction: 'a-to-b' });
  context.after(mute, () => {
    for (const { name } of others) world.cut(leader.name, name, { direction: 'a-to-b' });
  });
  context.after(queued + 3, () => isolate(context, leader));
  context.healAfter(queued + electionTimeout * (1 + prng.next() * 2));
};

export const oneWayCut: Fault = (context) => {
  const { victim, prng, world } = context;
  if (context.members.length === 1) return 'missed';
  world.cut(victim.name, context.anyOtherThan(victim).name, { direction: prng.chance(0.5) ? 'a-to-b' : 'b-to-a' });
  return context.healAfter(context.duration);
};

export const clog: Fault = (context) =>
  context.members.length === 1
    ? 'missed'
    : context.world.clog(context.victim.name, context.anyOtherThan(context.victim).name, context.duration);

/** One member is cut off until the base of the others' logs has passed it. Its clients stay, and its watchers wait. */
export const exile: Fault = (context) => {
  isolate(context, context.victim);
  context.healAfter(EXILE_MS_MIN + context.prng.next() * EXILE_MS_SPREAD);
};

/** Each message gets its own random delay. */
export const delay: Fault = (context) => {
  context.world.networkFaults({ latencyTailMs: 1 + context.prng.next() * DELAY_MEAN_MS_MAX });
  context.world.after(context.duration, () => context.world.networkFaults({ latencyTailMs: 0.2 }));
};

function isolate(context: FaultContext, victim: SimulatedMember): void {
  for (const other of context.othersThan(victim)) context.world.cut(victim.name, other.name);
}
