// Members join and leave, and the same keys are placed in three ways: by hash mod N, and by the production ring with few and with many
// points for each member.
import { hash64, Ring } from '@reknit/hashring';
import { nameOf, numberOf, type Script } from './faults.js';

export const RING_MEMBERS: readonly number[] = [1, 2, 3, 4, 5, 6];
const FIRST_MEMBERS: readonly number[] = [1, 2, 3, 4];
export const KEY_COUNT = 300;
const POINTS_PER_MEMBER = [undefined, 3, 64];

export interface RingFrame {
  readonly at: number;
  readonly members: readonly number[];
  /** Positions are shares of the circle. There are no points without a ring. */
  readonly points: readonly { readonly position: number; readonly owner: number }[];
  readonly keys: readonly { readonly position: number; readonly owner: number; readonly moved: boolean }[];
  /** The least share of the keys that an even placement must move for the last change. It is 0 before the first. */
  readonly idealMoved: number;
}

export interface RingRun {
  /** It is undefined for hash mod N. */
  readonly pointsPerMember: number | undefined;
  readonly frames: readonly RingFrame[];
}

export function runRings({ seed, faults }: Script): readonly RingRun[] {
  const keys = Array.from({ length: KEY_COUNT }, (_, at) => `key-${seed}-${at}`);
  const changes = [{ at: 0, members: FIRST_MEMBERS }];
  for (const { at, kind, members: named } of faults) {
    const before = changes.at(-1)!.members;
    const members = RING_MEMBERS.filter((id) => (named.includes(id) ? kind === 'join' : before.includes(id)));
    // The last member stays, because the keys need an owner.
    if (members.length > 0 && members.length !== before.length) changes.push({ at, members });
  }
  return POINTS_PER_MEMBER.map((pointsPerMember) => {
    const frames: RingFrame[] = [];
    for (const { at, members } of changes) frames.push({ at, ...place(keys, members, pointsPerMember, frames.at(-1)) });
    return { pointsPerMember, frames };
  });
}

function place(
  names: readonly string[],
  members: readonly number[],
  virtualNodes: number | undefined,
  before: RingFrame | undefined,
): Omit<RingFrame, 'at'> {
  const ring = new Ring(
    members.map((member) => ({ id: nameOf(member) })),
    { virtualNodes: virtualNodes ?? 1 },
  );
  const keys = names.map((name, at) => {
    const owner = virtualNodes === undefined ? members[hash64(name).high % members.length]! : numberOf(ring.locate(name));
    return { position: ring.positionOf(name), owner, moved: before !== undefined && before.keys[at]!.owner !== owner };
  });
  const points =
    virtualNodes === undefined ? [] : ring.points().map(({ position, node }) => ({ position, owner: numberOf(node) }));
  return { members, points, keys, idealMoved: before === undefined ? 0 : 1 / Math.max(members.length, before.members.length) };
}

export const movedOf = ({ keys }: RingFrame): number => keys.filter(({ moved }) => moved).length;

export const loadOf = ({ keys }: RingFrame, member: number): number => keys.filter(({ owner }) => owner === member).length;

/** Returns the load of the fullest member, relative to the mean. */
export const peakOf = (frame: RingFrame): number =>
  Math.max(...frame.members.map((member) => loadOf(frame, member))) / (KEY_COUNT / frame.members.length);
