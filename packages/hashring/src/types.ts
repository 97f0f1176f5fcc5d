// One interface over all algorithms. Everything is immutable: a change gives a new value with the next version, so that the
// old and the new can be compared, planned between, and used side by side while data moves.
//
// n nodes, V virtual nodes each. Balance is that of shares of an infinite key space; real keys add their own noise.
//
// |              | memory   | lookup            | peak/mean at n = 100 | a node joins       | any node leaves       | weights |
// |--------------|----------|-------------------|----------------------|--------------------|-----------------------|---------|
// | Ring         | O(n·V)   | O(1)              | 1 + √(2 ln n / V)    | minimal            | minimal               | yes     |
// | JumpHash     | O(n)     | O(log n)          | 1                    | minimal            | minimal for the last, | no      |
// |              |          |                   |                      |                    | up to twice otherwise |         |
// | Rendezvous   | O(n)     | O(n)              | 1                    | minimal            | minimal               | yes     |
// | Maglev       | O(table) | O(1), the fastest | 1 + n / table        | 1.6 times minimal  | 1.6 times minimal     | yes     |
// | BoundedLoads | O(keys)  | a Map             | 1 + ε, guaranteed    | minimal for bound  | minimal for its bound | yes     |

/** A node as the caller describes it. */
export interface NodeSpec {
  readonly id: string;
  /** The weight relative to the other nodes. It must be positive and finite, and the default is 1. */
  readonly weight?: number;
  /** Failure domains from the widest to the narrowest: `['zone-a', 'rack-7']`. All nodes have as many, at most four. */
  readonly domain?: readonly string[];
  /** The name under which it is hashed, by default its id. A replacement takes its predecessor's seat, and so exactly its keys. */
  readonly seat?: string;
}

export interface HashNode {
  readonly id: string;
  readonly weight: number;
  readonly domain: readonly string[];
  readonly seat: string;
}

export type HashKind = 'ring' | 'jump' | 'rendezvous' | 'maglev';

/** The plain data from which any process builds the same hash. */
export interface HashDescription {
  readonly kind: HashKind;
  readonly version: number;
  readonly nodes: readonly HashNode[];
  /** It applies only to a ring. */
  readonly virtualNodes?: number;
  /** It applies only to Maglev. */
  readonly tableSize?: number;
}

/** A function from keys to nodes that changes little when the nodes do. */
export interface ConsistentHash {
  readonly kind: HashKind;
  /** Rises by one with every change. */
  readonly version: number;
  readonly nodes: readonly HashNode[];

  /** @returns the id of the node that owns `key` */
  locate(key: string): string;

  /**
   * The first `count` distinct nodes in this key's own order of preference: the owner first. Knows nothing of failure
   * domains; see `placeReplicas`.
   * @throws 'too-many-replicas' if there are fewer nodes
   */
  replicas(key: string, count: number): readonly string[];

  /** @throws 'duplicate-node', 'bad-weight', 'bad-id', 'bad-domain' */
  with(node: NodeSpec): ConsistentHash;

  /** @throws 'unknown-node'; 'empty-ring' if it is the last */
  without(id: string): ConsistentHash;

  /** Replaces a node. Only the keys of `id` move, all of them to `node`; a `with` and a `without` would move up to twice as many. */
  replace(id: string, node: NodeSpec): ConsistentHash;

  describe(): HashDescription;
}
