// Draws what happens in one round. Hosts are given by rank, where 0 is the primary, so a plan means the same on a new site.
import { randomOf } from '../failover/round.js';

export type Kind = 'postgres' | 'redis' | 'store';
/** `system` is the volume that holds both the agent's files and the store's member. */
export type Part = 'database' | 'system' | 'agent' | 'member';
export type Mishap = 'snapshot' | 'tail' | 'vanish' | 'late' | 'absent-once' | 'clone' | 'swap' | 'renew';

export interface Plan {
  readonly mishap: Mishap;
  readonly parts: readonly Part[];
  readonly victims: readonly number[];
  /** The hosts that lose power. */
  readonly outage: 'victims' | 'all';
  /** This host goes down first, and misses the last writes. */
  readonly laggard?: number | undefined;
  /** The operator approves what a database asks for, once all volumes are back. */
  readonly approves?: boolean;
}

type Choices = readonly (readonly [Mishap, ...Part[]])[];

const OF_DATABASES: Choices = [
  ...(['snapshot', 'vanish'] as const).flatMap(
    (mishap): Choices => [
      [mishap, 'database'],
      [mishap, 'database', 'system'],
      [mishap, 'database', 'agent'],
      [mishap, 'system'],
      [mishap, 'agent'],
    ],
  ),
  ...(['snapshot', 'tail', 'tail', 'late', 'late', 'absent-once', 'absent-once', 'clone', 'swap'] as const).map(
    (mishap) => [mishap, 'database'] as const,
  ),
];
const OF_STORE: Choices = [
  ...(['snapshot', 'tail', 'vanish', 'clone', 'swap', 'renew'] as const).map((mishap) => [mishap, 'member'] as const),
  ...(['snapshot', 'vanish', 'absent-once', 'renew'] as const).map((mishap) => [mishap, 'system'] as const),
  ['snapshot', 'agent'],
  ['vanish', 'agent'],
];
const ALL = [0, 1, 2];
const VICTIMS = [[0], [0], [0], [0], [1], [2], [0, 1], [0, 2], [1, 2], ALL];

export function drawPlan(kind: Kind, seed: string): Plan {
  const random = randomOf(`${kind} ${seed}`);
  const pick = <T>(choices: readonly T[]): T => choices[Math.floor(random() * choices.length)]!;
  const [mishap, ...parts] = pick(kind === 'store' ? OF_STORE : OF_DATABASES);
  if (mishap === 'renew') return { mishap, parts, victims: ALL, outage: 'victims' };
  const victims = pick(VICTIMS.filter(({ length }) => (mishap === 'swap' ? length > 1 : mishap !== 'clone' || length < 3)));
  const outage = pick(['victims', 'all', 'all'] as const);
  return { mishap, parts, victims, outage, laggard: random() < 0.2 ? pick([1, 2]) : undefined, approves: random() < 0.7 };
}

/** At no time is there more than one bad copy. */
export const mustHeal = ({ mishap, victims, laggard }: Plan): boolean =>
  mishap === 'renew' || (victims.length === 1 && (laggard === undefined || laggard === victims[0]));
