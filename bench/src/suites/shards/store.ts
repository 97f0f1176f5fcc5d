// What a keyspace of Reknit and a set of etcd clusters share: they take the same load, and it is checked in the same way.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Member } from '@reknit/drill/kit';
import type { Cluster } from '../../cluster/cluster.js';
import { cpuSeconds } from '../../cluster/proc.js';
import { keyAt, valueAt } from '../../load/requests.js';
import { LoadProcess, spawnLoad } from '../../load/spawn-load.js';
import type { UnaryJob, UnaryResult } from '../../load/unary-load.js';
import { settled } from '../settled.js';

/** The load grows with the members, so that each gets the same. */
const IN_FLIGHT_A_MEMBER = 300;
const SAMPLED_KEYS = 100;
/** A timed load is stopped long before this. */
const PUTS_MAX = 2 ** 30;

export type Target = Pick<UnaryJob, 'ports' | 'keyspace' | 'routing'>;

export abstract class Store {
  readonly clusters: readonly Cluster[];
  /** The number of keys that have been put. */
  keys = 0;

  constructor(clusters: readonly Cluster[]) {
    this.clusters = clusters;
  }

  /** Where a client that knows the leaders sends its requests. */
  protected abstract target(): Promise<Target>;
  protected abstract countKeys(): Promise<number>;
  protected abstract read(key: Uint8Array): Promise<Uint8Array | undefined>;

  get pids(): readonly number[] {
    return this.clusters.flatMap(({ members }) => members.map(({ child }) => child!.pid!));
  }

  /** Puts new keys, and returns the seconds that it took. */
  async put(count: number, target?: Target): Promise<number> {
    const job = this.#puts(target ?? (await this.target()), count);
    this.keys += count;
    return requireAccepted(await spawnLoad('unary', job)).seconds;
  }

  /** Puts new keys for this long, and returns their rate. */
  async putFor(seconds: number): Promise<number> {
    const load = new LoadProcess('unary', this.#puts(await this.target(), PUTS_MAX));
    await sleep(1000 * seconds);
    const result = requireAccepted(await load.stop());
    this.keys += result.requests;
    return result.requests / result.seconds;
  }

  /** Resolves when the members have moved all writes to their databases. */
  async flushed(): Promise<void> {
    await Promise.all(this.clusters.map(settled));
  }

  /** Returns a function that tells each member's processor seconds since now. */
  cpuMeter(): () => readonly number[] {
    const { pids } = this;
    const before = pids.map(cpuSeconds);
    return () => pids.map((pid, at) => cpuSeconds(pid) - before[at]!);
  }

  /** Throws unless it holds as many keys as were put, and a sample of the load's first `sampledOf` keys reads back. */
  async verify(sampledOf: number = this.keys): Promise<void> {
    const found = await this.countKeys();
    if (found !== this.keys) throw new Error(`${found} keys are stored instead of ${this.keys}`);
    const check = async (index: number): Promise<void> => {
      const value = await this.read(keyAt(index));
      if (value === undefined || Buffer.compare(value, valueAt(index)) !== 0) throw new Error(`key ${index} holds a wrong value`);
    };
    await Promise.all(Array.from({ length: SAMPLED_KEYS }, (_, at) => check(Math.floor((at * sampledOf) / SAMPLED_KEYS))));
  }

  async stop(): Promise<void> {
    await Promise.all(this.clusters.map((cluster) => cluster.stop()));
  }

  #puts(target: Target, requests: number): UnaryJob {
    const pace = { inFlight: IN_FLIGHT_A_MEMBER * this.pids.length };
    return {
      ...target,
      kind: 'put',
      connections: target.ports.length,
      pace,
      requests,
      firstKey: this.keys,
      keys: requests,
    };
  }
}

export function requireAccepted(result: UnaryResult): UnaryResult {
  const { refused, requests, firstRefusal } = result;
  if (refused > 0) throw new Error(`${refused} of ${requests} requests were refused, the first with: ${firstRefusal}`);
  return result;
}

export const portsOf = (members: readonly Member[]): readonly number[] => members.map((member) => member.clientPort);

export const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);
