// The cluster of the drill `shard-lost`. Each round kills two of the three holders of a shard under load, recovers as the runbook
// says, and starts them again with their old data. No agent runs, because it would bring them back at once.

import { utf8Decode } from '@reknit/base';
import { type Client, createClient } from '@reknit/client';
import type { Protocol } from '@reknit/operations/cluster';
import { type OnStep, OperationError, plural, poll, sleep } from '@reknit/operations/common';
import { type RecoveryPlan, recoverKeyspace } from '@reknit/operations/keyspaces';
import type { Prng } from '@reknit/runtime/simulated';
import { CheckedWriter, type Members } from '../kit/index.js';
import { planScratchMembers, serves } from '../load/scratch-cluster.js';
import { clock } from '../platform.js';

export interface LostShardRound {
  readonly victims: readonly string[];
  readonly shards: readonly number[];
  readonly acknowledged: number;
  readonly lostWrites: number;
  /** From the approval until the shards had all their replicas. */
  readonly recoveryMs: number;
  readonly objections: readonly string[];
}

interface Write {
  readonly key: string;
  readonly shard: number;
  readonly revision: number;
}

const MEMBERS = 5;
const NAME = 'orders';
const SHARDS = 4;
const WRITERS = 4;
const CALM_MS = { min: 500, spread: 1500 };
const WRITE_TIMEOUT_MS = 2000;
/** This ends a step that hangs. */
const STEP_MS_MAX = 120_000;

export class LostShardDrill {
  readonly #cluster: Members;
  readonly #onStep: OnStep;
  readonly #client: Client;
  #keys = 0;
  #isClosed = false;

  private constructor(cluster: Members, onStep: OnStep) {
    this.#cluster = cluster;
    this.#onStep = onStep;
    this.#client = createClient({ endpoints: cluster.endpoints, timeoutMs: STEP_MS_MAX });
  }

  static async plan(directory: string, protocol: Protocol, onStep: OnStep): Promise<LostShardDrill> {
    return new LostShardDrill(await planScratchMembers(MEMBERS, protocol, { directory }), onStep);
  }

  async start(): Promise<void> {
    await this.#startMissing();
    await this.#client.keyspaces.create(NAME, { shards: SHARDS });
  }

  async round(random: Prng): Promise<LostShardRound> {
    const victims = (await this.#settledPlacement())[random.below(SHARDS)]!.toSpliced(random.below(3), 1).sort();
    const before = await this.#writeDuring(async () => {
      await sleep(CALM_MS.min + random.next() * CALM_MS.spread);
      this.#onStep('begun', `${victims.join(' and ')} are killed under load`);
      await Promise.all(victims.map((name) => this.#cluster.named(name).kill()));
    });
    const { plan, recoveryMs } = await this.#recover(victims);
    const after = await this.#writeDuring(() => this.#startMissing());
    const kept = await this.#keysAt(victims[0]!);
    const lost = before.filter(({ key }) => !kept.has(key));
    const promised = ({ shard, revision }: Write): boolean =>
      revision <= (plan.shards.find(({ index }) => index === shard)?.revision ?? revision);
    const issued = new Map(
      before.toSorted((left, right) => left.revision - right.revision).map(({ shard, revision }) => [shard, revision]),
    );
    const findings = {
      'lost against the promise of the plan': lost.filter(promised),
      'lost after the recovery': after.filter(({ key }) => !kept.has(key)),
      'with a revision from before the recovery': after.filter(({ shard, revision }) => revision <= (issued.get(shard) ?? 0)),
    };
    const objections = Object.entries(findings)
      .filter(([, writes]) => writes.length > 0)
      .map(([what, writes]) => `${plural(writes.length, 'write')} ${what}, such as ${writes[0]!.key}`);
    const shards = plan.shards.map(({ index }) => index);
    return { victims, shards, acknowledged: before.length, lostWrites: lost.length, recoveryMs, objections };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#client.close();
    await this.#cluster.kill();
  }

  async #startMissing(): Promise<void> {
    if (this.#isClosed) throw new OperationError('the drill was stopped', 'run it again');
    const nodes = this.#cluster.members.filter(({ isRunning }) => !isRunning);
    this.#onStep('begun', `starting ${nodes.map(({ name }) => name).join(', ')}`);
    for (const node of nodes) node.spawn();
    await Promise.all(this.#cluster.members.map(serves));
  }

  async #settledPlacement(): Promise<readonly (readonly string[])[]> {
    let placement: readonly (readonly string[])[] = [];
    await this.#until('every shard has three replicas', async () => {
      const { shards } = await this.#client.keyspaces.describe(NAME);
      placement = shards.map(({ members }) => members);
      return shards.every(({ members, unavailable, move }) => members.length - unavailable.length === 3 && move === undefined);
    });
    return placement;
  }

  async #recover(off: readonly string[]): Promise<{ readonly plan: RecoveryPlan; readonly recoveryMs: number }> {
    const endpoints = this.#cluster.members.flatMap(({ isRunning, endpoint }) => (isRunning ? [endpoint] : [])).join();
    const options = { endpoints, from: 'survivor', timeout: STEP_MS_MAX, onStep: this.#onStep } as const;
    let approve: string | undefined;
    await this.#until('the loss is noticed', async () => {
      const { plan } = await recoverKeyspace(NAME, options);
      approve = plan?.id;
      return plan?.off.join() === off.join();
    });
    const began = clock.now();
    const { plan } = await recoverKeyspace(NAME, { ...options, approve, off });
    return { plan: plan!, recoveryMs: clock.now() - began };
  }

  /** Returns the acknowledged writes. The work begins once every shard has taken one. */
  async #writeDuring(work: () => Promise<void>): Promise<readonly Write[]> {
    const keyspace = this.#client.keyspace(NAME);
    const write = async (): Promise<Write> => {
      const key = `key/${this.#keys++}`;
      const [shard, revision] = await Promise.all([
        keyspace.shardOf(key),
        keyspace.put(key, '', { timeoutMs: WRITE_TIMEOUT_MS }),
      ]);
      return { key, shard, revision };
    };
    const writer = new CheckedWriter({ targets: Array(WRITERS).fill(NAME), connect: () => ({ write }), pauseMs: 5 }).start();
    const writes = (): Write[] => writer.writes.map(({ answer }) => answer);
    try {
      await this.#until('every shard takes a write', async () => new Set(writes().map(({ shard }) => shard)).size === SHARDS);
      await work();
    } finally {
      await writer.stop();
    }
    return writes();
  }

  async #keysAt(member: string): Promise<ReadonlySet<string>> {
    await using client = createClient({ endpoints: [this.#cluster.named(member).endpoint], timeoutMs: STEP_MS_MAX });
    const keys = new Set<string>();
    for await (const { key } of client.keyspace(NAME).scan({ key: 'key/', prefix: true })) keys.add(utf8Decode(key));
    return keys;
  }

  async #until(what: string, holds: () => Promise<boolean>): Promise<void> {
    if ((await poll(STEP_MS_MAX, async () => this.#isClosed || (await holds()))) && !this.#isClosed) return;
    throw new OperationError(`timed out waiting until ${what}`, `the members' logs are in ${this.#cluster.directory}`);
  }
}
