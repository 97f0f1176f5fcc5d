// A test cluster with sharded keyspaces, and the calls that manage and inspect them.
import { deepEqual, equal } from 'node:assert/strict';
import { utf8Decode, utf8Encode } from '@reknit/base';
import { shardOf } from '@reknit/hashring';
import type { Group, KeyspaceDescription, MemberOptions, ShardTable } from '../../src/index.js';
import { type ShardRecord, shardsOf } from '../../src/shards/table.js';
import { bytes, callsOf, type EtcdCalls, type Result } from '../support/etcd-calls.js';
import { TestCluster, type TestMember } from '../support/test-cluster.js';

export const REBUILD_AFTER = 5000;

export class ShardedCluster extends TestCluster {
  /** Starts the members, and waits until the cluster has its level. */
  constructor(size: number, options: Partial<MemberOptions> = {}, seed = 1) {
    super(size, { rebuildReplicasAfter: REBUILD_AFTER, ...options }, { seed });
    this.started();
    const { level } = this.members[0]!.member;
    this.until(() => this.up.every(({ member }) => member.reconfiguration.applied?.level === level), 'the level has risen');
  }

  get up(): readonly TestMember[] {
    return this.members.filter(({ up }) => up);
  }

  /** The newest table that a running member has. */
  get table(): ShardTable {
    const version = ({ member }: TestMember): number => member.directory.configuration?.version ?? 0;
    return this.up.toSorted((left, right) => version(right) - version(left))[0]!.member.shards.table;
  }

  named(name: string): TestMember {
    return this.members.find((each) => each.name === name)!;
  }

  ask<T>(method: string, request: object, at: TestMember = this.up[0]!, metadata: Record<string, string> = {}): Result<T> {
    const answer = this.settle(at.call(`/reknit.v1.Keyspaces/${method}`, utf8Encode(JSON.stringify(request)), { metadata }));
    return answer.failure === undefined ? { value: JSON.parse(utf8Decode(answer.response!)) } : { failure: answer.failure };
  }

  must<T>(method: string, request: object, at?: TestMember): T {
    const { value, failure } = this.ask<T>(method, request, at);
    equal(failure, undefined);
    return value!;
  }

  create(shards: number, replicas = 3, name = 'orders'): this {
    this.must('Create', { name, shards, replicas });
    return this;
  }

  describe(name = 'orders'): KeyspaceDescription {
    return this.must('Describe', { name });
  }

  /** Returns the names of each shard's members. */
  placement(): readonly (readonly string[])[] {
    return this.describe().shards.map(({ members }) => members);
  }

  shard(index = 0): ShardRecord {
    return this.table.keyspaces[0]!.shards[index]!;
  }

  holders(index = 0): readonly TestMember[] {
    return this.placement()[index]!.map((name) => this.named(name));
  }

  /** Returns a running member without a replica of the shard. */
  outsider(index = 0): TestMember {
    const holders = this.holders(index);
    return this.up.find((each) => !holders.includes(each))!;
  }

  replica(at: TestMember, index = 0): Group | undefined {
    return [...at.member.replicas].find(({ name }) => name === `orders/${index}`);
  }

  client(at: TestMember, keyspace = 'orders'): EtcdCalls {
    return callsOf(this, at, { 'reknit-keyspace': keyspace });
  }

  /** Writes `count` keys, each with its own name as the value. */
  fill(count: number): void {
    for (let at = 0; at < count; at++) {
      const key = bytes(`key${at}`);
      equal(this.client(this.up[at % this.up.length]!).put({ key, value: key }).failure, undefined);
    }
  }

  /** Expects the keys of `fill`, each written once. */
  expectFilled(count: number): void {
    for (let at = 0; at < count; at++) {
      const { value, failure } = this.client(this.up[(at + 1) % this.up.length]!).range({ key: bytes(`key${at}`) });
      deepEqual(failure ?? value.kvs.map((kv) => `${utf8Decode(kv.value)} v${kv.version}`), [`key${at} v1`]);
    }
  }

  /** Runs until the condition holds and no move has been under way for a while. */
  untilQuiet(condition: () => boolean = () => true): void {
    let since = this.world.now;
    const isQuiet = (): boolean => {
      if (!condition() || [...shardsOf(this.table)].some(({ shard }) => shard.move !== undefined)) since = this.world.now;
      return this.world.now - since > 1500;
    };
    this.until(isQuiet, 'no replica moves', 120_000);
  }

  /** Expects that each running member has the logs and states of exactly the replicas that the table gives it. */
  expectNoOrphans(): void {
    for (const each of this.up) {
      const { self, wal } = each.member;
      const records = [...shardsOf(this.table)].flatMap(({ shard }) => shard.replicas);
      const ids = records.filter(({ member }) => member === self.nodeId).map(({ id }) => id);
      deepEqual(new Set(wal.groups.keys()), new Set([1, 2, ...ids]), `${each.name} keeps only its replicas`);
      deepEqual(
        new Set(each.states),
        new Set(['_system', 'default', ...ids.map((id) => `replica-${id}`)]),
        `${each.name} keeps only its replicas`,
      );
      deepEqual(each.failures, []);
    }
  }
}

/** Returns a key of that shard. */
export function keyIn(index: number, shards: number): Uint8Array {
  for (let at = 0; ; at++) if (shardOf(`k${at}`, shards) === index) return bytes(`k${at}`);
}
