// The placement rules for replicas that are expensive to copy, such as shards. They are pure, and they never move a bystander:
// - After a loss only the lost replicas move, each to the next node of its key's order of preference that is below its share.
// - After a join replicas move only to the new nodes, from the fullest ones, until the new nodes have their share.
// Failure domains come before balance, so a node may stay above its share. `BoundedLoads.update` makes the opposite choice.
import type { BoundedMove } from './changes.js';
import { refuse } from './errors.js';
import { fairShares } from './fair-share.js';
import { type ReplicaPolicy, type Topology, topologyOf } from './topology.js';
import type { ConsistentHash } from './types.js';

export interface RebalancePolicy extends ReplicaPolicy {
  /** How many more replicas the node can take, whatever its share. The default is no limit. */
  readonly room?: (id: string) => number;
}

/** The nodes of each key's replicas. */
export type Replicas = ReadonlyMap<string, readonly string[]>;

/** It is larger than the rounding error of a share, and smaller than any difference between shares that matters. */
const ROUNDING = 1e-9;

/**
 * Places new keys so that each node is as near to its share as single moves can bring it. The first nodes of the keys are
 * spread too, so they can serve as preferred leaders.
 * @throws 'bad-option', 'too-many-replicas', 'too-few-domains', 'no-room'
 */
export function placeEvenly(hash: ConsistentHash, keys: Iterable<string>, policy: RebalancePolicy): Replicas {
  topologyOf(hash).requirePolicy(policy);
  const layout = new Layout(hash, new Map(Array.from(keys, (key) => [key, []])), policy);
  for (const [key, placed] of layout.keys) {
    while (placed.length < policy.replicas) {
      const to = layout.nextFor(key) ?? refuse('no-room', `no node has room for a replica of ${JSON.stringify(key)}: add nodes`);
      layout.move(key, undefined, to);
    }
  }
  layout.fill(hash.nodes.map(({ id }) => id));
  return spreadFirstNodes(layout.keys);
}

/** It ends, because each change lowers the sum of the squared counts. */
function spreadFirstNodes(keys: ReadonlyMap<string, string[]>): Replicas {
  const counts = new Map([...keys.values()].flat().map((id) => [id, 0]));
  for (const [first] of keys.values()) add(counts, first!, 1);
  for (let changed = true; changed;) {
    changed = false;
    for (const placed of keys.values()) {
      const at = placed.findIndex((id) => counts.get(id)! + 1 < counts.get(placed[0]!)!);
      if (at < 0) continue;
      add(counts, placed[0]!, -1);
      add(counts, placed[at]!, 1);
      placed.unshift(...placed.splice(at, 1));
      changed = true;
    }
  }
  return keys;
}

/**
 * Moves the replicas of all nodes that `hash` lacks. A replica for which no node is eligible gets no move, and can be planned again
 * when there is one.
 */
export function movesAfterLoss(hash: ConsistentHash, keys: Replicas, policy: RebalancePolicy): readonly BoundedMove[] {
  const topology = topologyOf(hash);
  const layout = new Layout(hash, keys, policy);
  const moves: BoundedMove[] = [];
  for (const [key, placed] of keys) {
    for (const from of placed.filter((id) => !topology.has(id))) {
      const to = layout.nextFor(key);
      if (to === undefined) continue;
      layout.move(key, undefined, to);
      moves.push({ key, from, to, why: 'left' });
    }
  }
  return moves;
}

/**
 * Gives new or returned nodes their share. Keys with a replica on a node that `hash` lacks stay as they are: repair them first.
 * @param joined nodes of `hash`
 * @throws 'unknown-node'
 */
export function movesAfterJoin(
  hash: ConsistentHash,
  keys: Replicas,
  policy: RebalancePolicy,
  joined: readonly string[],
): readonly BoundedMove[] {
  const layout = new Layout(hash, keys, policy);
  for (const id of joined) topologyOf(hash).indexOf(id);
  layout.fill(joined);
  // A replica may have passed through one new node to another, and is copied only once.
  return [...layout.keys].flatMap(([key, now]) => {
    const before = keys.get(key)!;
    const going = before.filter((id) => !now.includes(id));
    const coming = now.filter((id) => !before.includes(id));
    return coming.map((to, at): BoundedMove => ({ key, from: going[at]!, to, why: 'joined' }));
  });
}

interface Candidate {
  readonly key: string;
  readonly from: string;
  readonly to: string;
  /** Lower is better, and the first difference decides. */
  readonly rank: readonly number[];
}

/** A working copy of the placement, without the replicas of lost nodes. */
class Layout {
  readonly keys: ReadonlyMap<string, string[]>;
  readonly #topology: Topology;
  readonly #policy: RebalancePolicy;
  readonly #walks: ReadonlyMap<string, readonly string[]>;
  /** Each node's load minus its share. */
  readonly #excess: Map<string, number>;
  readonly #room: Map<string, number>;

  constructor(hash: ConsistentHash, keys: Replicas, policy: RebalancePolicy) {
    const { nodes } = hash;
    this.#topology = topologyOf(hash);
    this.#policy = policy;
    this.keys = new Map(Array.from(keys, ([key, placed]) => [key, placed.filter((id) => this.#topology.has(id))]));
    this.#walks = new Map(Array.from(keys.keys(), (key) => [key, hash.replicas(key, nodes.length)]));
    const shares = fairShares(this.#topology, { replicas: Math.min(policy.replicas, nodes.length) });
    this.#excess = new Map(nodes.map(({ id }, at) => [id, -keys.size * shares[at]!]));
    this.#room = new Map(nodes.map(({ id }) => [id, policy.room?.(id) ?? Number.POSITIVE_INFINITY]));
    for (const placed of this.keys.values()) for (const id of placed) add(this.#excess, id, 1);
  }

  /** Returns the node for another replica of the key, if any is eligible. */
  nextFor(key: string): string | undefined {
    const placed = this.keys.get(key)!;
    const candidates = this.#walks
      .get(key)!
      .filter((id) => this.#admits(id, placed))
      // All nodes that stay within their share rank the same, so the order of preference decides between them.
      .map((id) => ({ id, rank: [this.#topology.crowding(id, placed), Math.max(0, this.#excess.get(id)! + 1)] }));
    return best(candidates)?.id;
  }

  move(key: string, from: string | undefined, to: string): void {
    const placed = this.keys.get(key)!;
    placed[from === undefined ? placed.length : placed.indexOf(from)] = to;
    add(this.#excess, to, 1);
    add(this.#room, to, -1);
    if (from === undefined) return;
    add(this.#excess, from, -1);
    add(this.#room, from, 1);
  }

  /** It ends, because each move lowers the crowding of a key, or keeps it and lowers the sum of the squared excesses. */
  fill(receivers: readonly string[]): void {
    for (;;) {
      const next = best(receivers.flatMap((to) => [...this.#movesTo(to)]));
      if (next === undefined) return;
      this.move(next.key, next.from, next.to);
    }
  }

  *#movesTo(to: string): Iterable<Candidate> {
    for (const [key, placed] of this.keys) {
      if (placed.length < this.#policy.replicas || placed.includes(to)) continue;
      const preference = this.#walks.get(key)!.indexOf(to);
      for (const from of placed) {
        const others = placed.filter((id) => id !== from);
        if (!this.#admits(to, others)) continue;
        const crowding = Math.sign(this.#topology.crowding(to, others) - this.#topology.crowding(from, others));
        const gap = this.#excess.get(from)! - this.#excess.get(to)!;
        if (crowding < 0 || (crowding === 0 && gap > 1 + ROUNDING)) yield { key, from, to, rank: [crowding, -gap, preference] };
      }
    }
  }

  #admits(id: string, others: readonly string[]): boolean {
    if (others.includes(id) || this.#room.get(id)! < 1) return false;
    const domain = this.#topology.domainOf(id);
    return this.#policy.spread === 'prefer' || others.every((other) => this.#topology.domainOf(other) !== domain);
  }
}

const add = (counts: Map<string, number>, id: string, amount: number): void => void counts.set(id, counts.get(id)! + amount);

/** Returns the first of those with the lowest rank. */
function best<T extends { readonly rank: readonly number[] }>(candidates: readonly T[]): T | undefined {
  let found = candidates[0];
  for (const candidate of candidates) {
    const differences = candidate.rank.map((value, at) => value - found!.rank[at]!);
    if ((differences.find((difference) => Math.abs(difference) > ROUNDING) ?? 0) < 0) found = candidate;
  }
  return found;
}
