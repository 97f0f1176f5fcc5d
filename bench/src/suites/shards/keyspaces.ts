// Creates, loads and inspects the keyspaces of a measured cluster.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Member } from '@reknit/drill/kit';
import type { Cluster } from '../../cluster/cluster.js';
import { Control } from '../../cluster/control.js';
import { spawnLoad } from '../../load/spawn-load.js';
import { portsOf, requireAccepted, Store, sum, type Target } from './store.js';

export interface Shard {
  readonly members: readonly string[];
  readonly leader?: string;
  readonly keys?: number;
  readonly bytes?: number;
  readonly move?: object;
}

type Condition = (shards: readonly Shard[]) => boolean;

const GETS = { connections: 18, pace: { inFlight: 900 } } as const;
/** A look reads every shard, so ten a second would be as much load as the puts of a rebuild. */
const LOOK_EVERY_MS = 500;
const WITHIN_MS = 120_000;

export class Keyspace extends Store {
  readonly cluster: Cluster;
  readonly name: string = 'orders';

  private constructor(cluster: Cluster) {
    super([cluster]);
    this.cluster = cluster;
  }

  static async create(cluster: Cluster, shards: number): Promise<Keyspace> {
    const keyspace = new Keyspace(cluster);
    await ask(cluster.members[0]!, 'Keyspaces/Create', { name: keyspace.name, shards });
    await keyspace.settled();
    return keyspace;
  }

  /** A client that knows no routes uses all members alike. */
  get unrouted(): Target {
    return { ports: portsOf(this.cluster.members), keyspace: this.name };
  }

  protected override async target(): Promise<Target> {
    return { ...this.unrouted, routing: 'hints' };
  }

  protected override async countKeys(): Promise<number> {
    return sum((await this.settled()).map(({ keys = 0 }) => keys));
  }

  protected override read(key: Uint8Array): Promise<Uint8Array | undefined> {
    const control = new Control(this.cluster.members[0]!.clientPort);
    return control.get(key, this.name).finally(() => control.close());
  }

  /** Returns the seconds that it took. */
  async get(through: readonly Member[], requests: number): Promise<number> {
    const job = { ...GETS, kind: 'range', ports: portsOf(through), keyspace: this.name } as const;
    return requireAccepted(await spawnLoad('unary', { ...job, requests, firstKey: 0, keys: this.keys })).seconds;
  }

  async waitFor(holds: Condition): Promise<readonly Shard[]> {
    for (const end = performance.now() + WITHIN_MS; performance.now() < end; await sleep(LOOK_EVERY_MS)) {
      const { shards } = (await ask(this.cluster.members[0]!, 'Keyspaces/Describe', { name: this.name })) as { shards: Shard[] };
      if (holds(shards)) return shards;
    }
    throw new Error(`keyspace ${this.name} did not settle within ${WITHIN_MS} ms`);
  }

  settled(holds: Condition = () => true): Promise<readonly Shard[]> {
    return this.waitFor((shards) => holds(shards) && shards.every(({ leader, move }) => leader !== undefined && !move));
  }
}

/** Calls one of Reknit's own methods, which use JSON. */
async function ask(member: Member, method: string, request: object): Promise<unknown> {
  const control = new Control(member.clientPort);
  const answer = control.call(`/reknit.v1.${method}`, Buffer.from(JSON.stringify(request)), WITHIN_MS);
  return JSON.parse(Buffer.from(await answer.finally(() => control.close())).toString());
}

export const heldBy = (member: Member, shards: readonly Shard[]): readonly Shard[] =>
  shards.filter(({ members }) => members.includes(member.name));

export const megabytesOf = (shards: readonly Shard[]): number => sum(shards.map(({ bytes = 0 }) => bytes / 1e6));
