// Consistent hashing with bounded loads (Mirrokni, Thorup, Zadimoghaddam, 2018), over any hash, for any number of replicas: no
// node ever holds more than ⌈(1 + ε) · its fair share⌉. A replica goes to the first node of the key's order of preference that has
// room, failure domains first.
//
// Good at: a balance that is promised and not only likely, at the least movement that keeps the promise.
// Poor at: it remembers where every key is; a second process must be told (`placement`), it cannot compute it.
//
// Unlike in the paper, a replica stays until its node leaves or is over its bound. A change thus moves only lost and excess
// replicas, where the paper's rule cascades.
import { type BoundedMove, Changes, type MoveReason } from './changes.js';
import { refuse } from './errors.js';
import { fairShares } from './fair-share.js';
import { leastCrowding, type Placement } from './placement.js';
import { movesAfterJoin, movesAfterLoss } from './rebalance.js';
import { findRelocation, type Relocation } from './relocation.js';
import { type ReplicaPolicy, type Topology, topologyOf } from './topology.js';
import type { ConsistentHash, NodeSpec } from './types.js';

export interface BoundedLoadsOptions {
  /** How far above its fair share a node may go: 0.05 is 5 %. The smaller, the more keys sit away from their first choice. */
  readonly epsilon: number;
  /** The number of replicas of each key. The default is 1. */
  readonly replicas?: number;
  readonly spread?: ReplicaPolicy['spread'];
}

/** It is larger than the rounding error of a product of three doubles, and smaller than any share of a key. */
const ROUNDING = 1e-9;

export class BoundedLoads {
  #hash: ConsistentHash;
  #topology: Topology;
  #shares: readonly number[] = [];
  readonly #epsilon: number;
  readonly #policy: ReplicaPolicy;
  readonly #keys = new Map<string, string[]>();
  readonly #held = new Map<string, Set<string>>();

  /** @throws 'bad-option', 'too-many-replicas', 'too-few-domains' */
  constructor(hash: ConsistentHash, { epsilon, replicas = 1, spread = 'require' }: BoundedLoadsOptions) {
    if (!Number.isFinite(epsilon) || epsilon < 0)
      refuse('bad-option', `epsilon is ${String(epsilon)}; it must be a number from 0`);
    this.#epsilon = epsilon;
    this.#policy = { replicas, spread };
    this.#hash = hash;
    this.#topology = topologyOf(hash);
    this.#adopt(hash);
  }

  get size(): number {
    return this.#keys.size;
  }

  locate(key: string): readonly string[] | undefined {
    return this.#keys.get(key);
  }

  load(id: string): number {
    return this.#held.get(id)?.size ?? 0;
  }

  /** The most that a node may hold now: ⌈(1 + ε) · fair share⌉, and no more than there are keys. */
  bound(id: string): number {
    return this.#boundAt(this.#topology.indexOf(id));
  }

  /**
   * Gives the key a place if it has none.
   * @returns its nodes, and the moves of other keys that made room; there are none with a single replica
   */
  assign(key: string): { readonly nodes: readonly string[]; readonly moves: readonly BoundedMove[] } {
    const known = this.#keys.get(key);
    if (known !== undefined) return { nodes: known, moves: [] };
    const nodes: string[] = [];
    const changes = new Changes();
    this.#keys.set(key, nodes);
    this.#fill(key, nodes, changes);
    return { nodes, moves: changes.moves(this.#placedOf) };
  }

  /**
   * Removes a key. The bounds may fall with the number of keys.
   * @returns the moves that restore the bounds
   */
  release(key: string): readonly BoundedMove[] {
    const placed = this.#keys.get(key);
    if (placed === undefined) return [];
    for (const id of placed) this.#held.get(id)!.delete(key);
    this.#keys.delete(key);
    return this.#rebalance(new Changes());
  }

  /**
   * Switches to a hash with other nodes.
   * @returns the moves that this requires
   */
  update(hash: ConsistentHash): readonly BoundedMove[] {
    const topology = topologyOf(hash);
    this.#adopt(hash);
    const changes = new Changes();
    const gone = [...this.#held.keys()].filter((id) => !topology.has(id));
    for (const id of gone) {
      for (const key of this.#held.get(id)!) this.#take(key, id, 'left', changes);
      this.#held.delete(id);
    }
    for (const [key, placed] of this.#keys)
      for (const id of topology.crowdedOf(placed, this.#policy.replicas)) this.#take(key, id, 'crowded', changes);
    return this.#rebalance(changes);
  }

  /**
   * Removes a node, and moves only its replicas. Unlike after `update`, a node may then be above its bound.
   * @throws 'unknown-node', 'empty-ring', 'too-many-replicas', 'too-few-domains'
   */
  leave(id: string): readonly BoundedMove[] {
    this.#adopt(this.#hash.without(id));
    const moves = movesAfterLoss(this.#hash, this.#keys, this.#policy);
    for (const move of moves) this.#apply(move);
    this.#held.delete(id);
    return moves;
  }

  /**
   * Adds a node, which takes replicas from the fullest nodes until it has its share. `update` gives it only what exceeds a bound.
   * @throws 'duplicate-node', 'bad-weight', 'bad-id', 'bad-domain'
   */
  join(node: NodeSpec): readonly BoundedMove[] {
    this.#adopt(this.#hash.with(node));
    const moves = movesAfterJoin(this.#hash, this.#keys, this.#policy, [node.id]);
    for (const move of moves) this.#apply(move);
    return moves;
  }

  placement(): Placement {
    return {
      version: this.#hash.version,
      nodes: this.#hash.nodes.map(({ id }) => id),
      replicas: this.#policy.replicas,
      keys: new Map(Array.from(this.#keys, ([key, placed]) => [key, [...placed]])),
    };
  }

  /**
   * Continues from a placement of the same nodes. Keys beyond the current bound move.
   * @returns these moves
   */
  restore({ keys, replicas }: Placement): readonly BoundedMove[] {
    if (replicas !== this.#policy.replicas || this.#keys.size > 0)
      refuse('other-plan', 'a placement can be restored only into empty loads with as many replicas');
    for (const [key, placed] of keys) {
      for (const id of placed) (this.#held.get(id) ?? refuse('unknown-node', `there is no node ${JSON.stringify(id)}`)).add(key);
      this.#keys.set(key, [...placed]);
    }
    return this.#rebalance(new Changes());
  }

  #adopt(hash: ConsistentHash): void {
    const topology = topologyOf(hash);
    topology.requirePolicy(this.#policy);
    this.#hash = hash;
    this.#topology = topology;
    this.#shares = fairShares(topology, this.#policy);
    for (const { id } of hash.nodes) if (!this.#held.has(id)) this.#held.set(id, new Set());
  }

  #boundAt(index: number): number {
    const size = this.#keys.size;
    return Math.min(size, Math.ceil((1 + this.#epsilon) * size * this.#shares[index]! * (1 - ROUNDING)));
  }

  readonly #placedOf = (key: string): readonly string[] => this.#keys.get(key)!;

  readonly #hasRoom = (id: string): boolean => this.load(id) < this.bound(id);

  #take(key: string, from: string, why: MoveReason, changes: Changes): void {
    const placed = this.#keys.get(key)!;
    changes.goes(key, placed, from, why);
    placed.splice(placed.indexOf(from), 1);
    this.#held.get(from)!.delete(key);
  }

  #rebalance(changes: Changes): readonly BoundedMove[] {
    for (const { id } of this.#topology.nodes) this.#shed(id, changes);
    for (const key of changes.keys) this.#fill(key, this.#keys.get(key)!, changes);
    return changes.moves(this.#placedOf);
  }

  /** The keys that the hash itself would put elsewhere move first. */
  #shed(id: string, changes: Changes): void {
    const held = this.#held.get(id)!;
    let excess = held.size - this.bound(id);
    if (excess <= 0) return;
    const strays = [...held].filter((key) => !this.#hash.replicas(key, this.#policy.replicas).includes(id));
    for (const key of new Set([...strays, ...held])) {
      if (excess-- <= 0) return;
      this.#take(key, id, 'over-bound', changes);
    }
  }

  #fill(key: string, placed: string[], changes: Changes): void {
    while (placed.length < this.#policy.replicas) {
      const id = this.#choose(key, placed, changes);
      placed.push(id);
      this.#held.get(id)!.add(key);
      changes.settled(key);
    }
  }

  #choose(key: string, placed: readonly string[], changes: Changes): string {
    const first = this.#chooseNear(key, placed);
    if (first !== undefined) return first;
    const walk = this.#hash.replicas(key, this.#hash.nodes.length);
    const wanted = leastCrowding(this.#topology, walk, placed, () => true)!;
    const least = this.#topology.crowding(wanted, placed);
    const roomy = leastCrowding(this.#topology, walk, placed, this.#hasRoom);
    if (roomy !== undefined && this.#topology.crowding(roomy, placed) <= least) return roomy;
    const chain = findRelocation(key, {
      walk: walk.filter((id) => !placed.includes(id) && this.#topology.crowding(id, placed) <= least),
      topology: this.#topology,
      keysOf: (id) => this.#held.get(id)!,
      placedOf: this.#placedOf,
      hasRoom: this.#hasRoom,
    });
    for (const move of chain?.moves ?? []) this.#relocate(move, changes);
    // If no chain of moves exists, a full node is better than a shared domain.
    return chain?.start ?? wanted;
  }

  /** Handles the usual case without the whole walk: one of its first nodes has room and an unshared domain. */
  #chooseNear(key: string, placed: readonly string[]): string | undefined {
    const owner = this.#hash.locate(key);
    if (placed.length === 0 && this.#hasRoom(owner)) return owner;
    const near = Math.min(this.#hash.nodes.length, NEAR_PER_REPLICA * this.#policy.replicas);
    return this.#hash
      .replicas(key, near)
      .find((id) => !placed.includes(id) && this.#hasRoom(id) && this.#topology.crowding(id, placed) === 0);
  }

  #relocate(move: Relocation, changes: Changes): void {
    changes.goes(move.key, this.#placedOf(move.key), move.from, 'made-room');
    this.#apply(move);
  }

  #apply({ key, from, to }: Relocation): void {
    const placed = this.#keys.get(key)!;
    placed[placed.indexOf(from)] = to;
    this.#held.get(from)!.delete(key);
    this.#held.get(to)!.add(key);
  }
}

const NEAR_PER_REPLICA = 4;
