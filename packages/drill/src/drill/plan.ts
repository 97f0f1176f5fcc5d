// Draws the faults, their victims and their order from the seed, before anything is started.
import { Prng } from '@reknit/runtime/simulated';
import { DATABASE_FAULTS, type DatabaseFault } from './database/judge.js';
import { FAULTS, HARMLESS_FAULTS } from './faults/catalogue.js';
import type { DrillFault } from './faults/drill-fault.js';
import type { DrillSubject, FaultKind } from './subjects.js';

export interface Round {
  readonly fault: DrillFault;
  readonly victim: 'leader' | 'follower';
  /** A number in [0, 1) that selects the follower. */
  readonly pick: number;
  /** The milliseconds of load before the fault. */
  readonly calmMs: number;
}

/** This share of the rounds of `all` needs no repair, so that an engine that always repairs something fails. */
const HARMLESS_SHARE = 1 / 5;
const CALM_MS_MIN = 500;
const CALM_MS_SPREAD = 1500;

/** @param rounds the number for each kind; `all` adds enough harmless rounds to make a fifth of the total */
export function planRounds(subject: DrillSubject, rounds: number, seed: number): readonly Round[] {
  const random = new Prng(`drill/${seed}`);
  const faults = subject === 'all' ? mixed(rounds) : dealt(subject.map(faultOf), subject.length * rounds);
  return shuffled(faults, random).map((fault) => ({
    fault,
    victim: random.chance(0.5) ? 'leader' : 'follower',
    pick: random.next(),
    calmMs: calmOf(random),
  }));
}

/** @param rounds the number for each fault */
export function planDatabaseRounds(rounds: number, seed: number): readonly { fault: DatabaseFault; calmMs: number }[] {
  const random = new Prng(`drill/${seed}`);
  return shuffled(dealt(DATABASE_FAULTS, DATABASE_FAULTS.length * rounds), random).map((fault) => ({
    fault,
    calmMs: calmOf(random),
  }));
}

const calmOf = (random: Prng): number => Math.round(CALM_MS_MIN + random.next() * CALM_MS_SPREAD);

/** Returns `rounds` faults of each class, and the harmless ones in their share of the total. */
function mixed(rounds: number): readonly DrillFault[] {
  const ofClasses = FAULTS.length * rounds;
  const ofNoClass = Math.ceil((ofClasses * HARMLESS_SHARE) / (1 - HARMLESS_SHARE));
  return [...dealt(HARMLESS_FAULTS, ofNoClass), ...dealt(FAULTS, ofClasses)];
}

const dealt = <Fault>(faults: readonly Fault[], count: number): readonly Fault[] =>
  Array.from({ length: count }, (_, at) => faults[at % faults.length]!);

const faultOf = (asked: FaultKind): DrillFault => [...FAULTS, ...HARMLESS_FAULTS].find(({ kind }) => kind === asked)!;

function shuffled<Item>(items: readonly Item[], random: Prng): readonly Item[] {
  const rest = [...items];
  return items.map(() => rest.splice(random.below(rest.length), 1)[0]!);
}
