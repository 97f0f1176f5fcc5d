// Failure domains of a set of nodes, and how badly a node would crowd the replicas that are already placed.
import { refuse } from './errors.js';
import { requireReplicas } from './nodes.js';
import type { ConsistentHash, HashNode } from './types.js';

/**
 * `require`: no two replicas in one of the widest domains; too few of them is an error. `prefer`: as evenly as there are
 * domains. Narrower domains are always shared as little as the wider ones permit.
 */
export type Spread = 'require' | 'prefer';

export interface ReplicaPolicy {
  readonly replicas: number;
  /** The default is 'require'. */
  readonly spread?: Spread;
}

export class Topology {
  readonly nodes: readonly HashNode[];
  readonly #at: ReadonlyMap<string, number>;
  /** The numbers of each node's domains, widest first. A node without domains forms its own. */
  readonly #paths: readonly (readonly number[])[];
  /** How many of the widest domains there are. */
  readonly widest: number;
  /** How many nodes each widest domain has. */
  readonly #sizes: ReadonlyMap<number, number>;

  constructor(nodes: readonly HashNode[]) {
    this.nodes = nodes;
    this.#at = new Map(nodes.map(({ id }, at) => [id, at]));
    const numbers = new Map<string, number>();
    const numberOf = (path: readonly string[]): number => {
      const name = JSON.stringify(path);
      const known = numbers.get(name) ?? numbers.size;
      numbers.set(name, known);
      return known;
    };
    this.#paths = nodes.map(({ id, domain }) =>
      domain.length === 0 ? [numberOf([id])] : domain.map((_, level) => numberOf(domain.slice(0, level + 1))),
    );
    const sizes = new Map<number, number>();
    for (const [widest] of this.#paths) sizes.set(widest!, (sizes.get(widest!) ?? 0) + 1);
    this.#sizes = sizes;
    this.widest = sizes.size;
  }

  has(id: string): boolean {
    return this.#at.has(id);
  }

  indexOf(id: string): number {
    return this.#at.get(id) ?? refuse('unknown-node', `there is no node ${JSON.stringify(id)}`);
  }

  /** The number of the widest domain of a node. */
  domainOf(id: string): number {
    return this.#paths[this.indexOf(id)]![0]!;
  }

  /**
   * How many of `placed` share each domain of the node, the widest counting most: 0 if it shares none. Exact up to 9,000
   * replicas at four levels.
   */
  crowding(id: string, placed: readonly string[]): number {
    if (placed.length === 0) return 0;
    const path = this.#paths[this.indexOf(id)]!;
    let rank = 0;
    for (const [level, domain] of path.entries()) {
      rank *= placed.length + 1;
      for (const other of placed) if (this.#paths[this.indexOf(other)]![level] === domain) rank++;
    }
    return rank;
  }

  /**
   * Returns those of `placed` that an even spread over the widest domains would put elsewhere: the last ones of each domain.
   * @param replicas the final number of replicas. The missing ones go to the emptiest domains.
   */
  crowdedOf(placed: readonly string[], replicas: number): readonly string[] {
    const held = Map.groupBy(placed, (id) => this.domainOf(id));
    if (held.size === placed.length) return [];
    const counts = new Map(Array.from(this.#sizes.keys(), (domain) => [domain, held.get(domain)?.length ?? 0]));
    for (let missing = replicas - placed.length; missing > 0; missing--) this.#addToEmptiest(counts);
    const crowded: string[] = [];
    for (;;) {
      const least = this.#addToEmptiest(counts);
      const [fullest, most] = [...counts].reduce((left, right) => (right[1] > left[1] ? right : left));
      if (most - least < 2) return crowded;
      counts.set(fullest, most - 1);
      crowded.push(held.get(fullest)!.pop()!);
    }
  }

  /** @returns the domain's previous count, or infinity if all nodes are taken */
  #addToEmptiest(counts: Map<number, number>): number {
    let emptiest = -1;
    let least = Number.POSITIVE_INFINITY;
    for (const [domain, count] of counts) {
      if (count >= least || count >= this.#sizes.get(domain)!) continue;
      emptiest = domain;
      least = count;
    }
    if (emptiest >= 0) counts.set(emptiest, least + 1);
    return least;
  }

  /** @throws 'bad-option', 'too-many-replicas', 'too-few-domains' */
  requirePolicy({ replicas, spread = 'require' }: ReplicaPolicy): void {
    requireReplicas(replicas, this.nodes.length);
    if (spread === 'require' && replicas > this.widest)
      refuse(
        'too-few-domains',
        `${replicas} replicas need as many failure domains; there are ${this.widest}: add some, or let them share with spread: 'prefer'`,
      );
  }
}

const known = new WeakMap<ConsistentHash, Topology>();

export function topologyOf(hash: ConsistentHash): Topology {
  let topology = known.get(hash);
  if (topology === undefined) {
    topology = new Topology(hash.nodes);
    known.set(hash, topology);
  }
  return topology;
}
