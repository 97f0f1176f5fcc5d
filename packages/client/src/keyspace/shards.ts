// Finds the shards of one keyspace. Each shard has a caller of its own, so a shard without a majority does not make the client avoid
// members that serve the others well.
import { SHARD_HASH_VERSION, shardOfRange } from '@reknit/hashring';
import type { Caller, CallOptions } from '../caller.js';
import { type ClientContext, contextOf } from '../context.js';
import { Code, EtcdError } from '../errors.js';
import { type KeyInput, keyRange } from '../inputs.js';
import { type KeyspaceSummary, keyspacesClient } from './administration.js';

export class Shards {
  readonly #root: Caller;
  readonly #name: string;
  readonly #contexts = new Map<string, ClientContext>();
  #known: KeyspaceSummary | undefined;

  constructor(root: Caller, name: string) {
    this.#root = root;
    this.#name = name;
  }

  /** The answer of the last `lookUp`. */
  get known(): KeyspaceSummary | undefined {
    return this.#known;
  }

  /** Always asks the cluster: the name may have been created again with more shards, which a scan would then leave out. */
  async lookUp({ endpoint, timeoutMs, signal }: CallOptions): Promise<KeyspaceSummary> {
    const all = await keyspacesClient(this.#root).list({ endpoint, timeoutMs, signal });
    const found = all.find(({ name }) => name === this.#name);
    if (found?.id !== this.#known?.id) this.#contexts.clear();
    this.#known = undefined;
    if (found === undefined) {
      const cure = all.length === 0 ? 'create it first' : `there are ${all.map(({ name }) => name).join(', ')}`;
      throw new EtcdError(Code.notFound, `reknit: no keyspace ${this.#name}; ${cure}`, 'refused');
    }
    if (found.hash !== SHARD_HASH_VERSION) {
      const message = `reknit: keyspace ${this.#name} uses version ${found.hash} of the key hash; upgrade this client`;
      throw new EtcdError(Code.failedPrecondition, message, 'refused');
    }
    this.#known = found;
    return found;
  }

  /** The address has the keyspace's id, so a watch or a lease never goes on in a later keyspace of the same name. */
  context({ name, id }: KeyspaceSummary, shard: number): ClientContext {
    const address = `${name}#${id}/${shard}`;
    const context = this.#contexts.get(address) ?? contextOf(this.#root.forKeyspace(address));
    this.#contexts.set(address, context);
    return context;
  }
}

/** Returns the shards that may hold keys of the range. */
export function shardsOf(range: KeyInput, { shards }: KeyspaceSummary): readonly number[] {
  const { key, rangeEnd } = keyRange(range);
  const only = shardOfRange(key, rangeEnd, shards);
  return only === undefined ? Array.from({ length: shards }, (_, shard) => shard) : [only];
}
