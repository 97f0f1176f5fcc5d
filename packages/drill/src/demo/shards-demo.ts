// Five members hold a sharded keyspace under checked load. One is lost for good, two are added, and one is drained. No agent runs,
// because it would bring the lost member back.
import { randomUUID } from 'node:crypto';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Client, type ConfigurationChange, createClient, EtcdError, type ShardDescription } from '@reknit/client';
import type { Protocol } from '@reknit/operations/cluster';
import { formatElapsed, type OnStep, OperationError, plural, sleep } from '@reknit/operations/common';
import type { Clock } from '@reknit/runtime';
import { createNodeRuntime } from '@reknit/runtime/node';
import type { Flags, Member, Members } from '../kit/index.js';
import { CheckedLoad, describeViolations } from '../load/checked-load.js';
import { KeyspaceWrites, type KeyspaceWritesVerdict } from '../load/keyspace-writes.js';
import { planScratchMembers, serves } from '../load/scratch-cluster.js';
import { compareReplicas, type ReplicaChanges } from './replica-changes.js';

export interface ShardsSummary {
  readonly kind: 'summary';
  readonly passed: boolean;
  readonly changes: readonly Change[];
  readonly operations: number;
  readonly acknowledged: number;
  readonly unknown: number;
  readonly objections: readonly string[];
}

interface Change extends ReplicaChanges {
  readonly what: 'lost' | 'added' | 'drained';
  readonly member: string;
}

type Placement = readonly ShardDescription[];

const FOUNDERS = 5;
const NEWCOMERS = 2;
const KEYSPACE = { name: 'orders', shards: 16, replicas: 3 } as const;
/** This ends a step that hangs. */
const STEP_MS_MAX = 120_000;
const LOOK_EVERY_MS = 100;

export class ShardsDemo {
  readonly directory: string;
  readonly #cluster: Members;
  readonly #onStep: OnStep;
  readonly #client: Client;
  readonly #changes: Change[] = [];
  readonly #clock: Clock = createNodeRuntime({ log: { log: () => undefined } }).clock;
  #isClosed = false;

  private constructor(cluster: Members, onStep: OnStep) {
    this.directory = cluster.directory;
    this.#cluster = cluster;
    this.#onStep = onStep;
    this.#client = createClient({ endpoints: cluster.endpoints, timeoutMs: 20_000 });
  }

  static async plan(protocol: Protocol, onStep: OnStep): Promise<ShardsDemo> {
    const directory = mkdtempSync(join(tmpdir(), 'reknit-shards-'));
    return new ShardsDemo(await planScratchMembers(FOUNDERS, protocol, { directory }), onStep);
  }

  /** @param loadMs the time of load before the first fault */
  async perform(loadMs: number): Promise<ShardsSummary> {
    const { members, endpoints, options } = this.#cluster;
    this.#onStep('begun', `starting ${FOUNDERS} members that run ${options.flags?.protocol}; the data is in ${this.directory}`);
    await Promise.all(members.map((member) => serves(this.#start(member))));
    const { name, shards, replicas } = KEYSPACE;
    await this.#client.keyspaces.create(name, { shards, replicas });
    const first = await this.#settled(() => true);
    this.#onStep('done', `keyspace ${name} has ${shards} shards with ${replicas} replicas each`);

    const load = new CheckedLoad({ endpoints, clock: this.#clock, keyspace: KEYSPACE, clients: 10, keys: 64 });
    const writes = new KeyspaceWrites(this.#client.keyspace(name));
    await writes.start();
    load.start();
    this.#onStep('begun', 'clients read, write and watch through all members; every answer is recorded');
    try {
      await sleep(loadMs);
      let placement = await this.#lose(first);
      for (let added = 0; added < NEWCOMERS; added++) placement = await this.#add(await this.#cluster.planJoiner(), placement);
      await this.#drain(placement);
    } finally {
      await Promise.all([this.#isClosed ? load.abandon() : load.finish(), writes.stop()]);
    }
    return this.#summarize(load, await writes.judge());
  }

  async close(data: 'keep' | 'remove'): Promise<void> {
    this.#isClosed = true;
    this.#client.close();
    await (data === 'remove' ? this.#cluster.close() : this.#cluster.kill());
  }

  async #lose(before: Placement): Promise<Placement> {
    const { id, name } = await this.#rebalancer();
    const { members } = this.#cluster;
    const lost = this.#cluster.named(name);
    members.splice(members.indexOf(lost), 1);
    await lost.kill();
    lost.erase();
    this.#onStep('begun', `${name} is killed and its disk is erased; it is removed, so that nobody waits five minutes for it`);
    const began = this.#clock.now();
    await this.#change({ kind: 'remove', member: id });
    // A removed member loses its name, so what it still holds is found by counting what the others hold.
    const heldByOthers = (shards: Placement): number => members.reduce((sum, each) => sum + heldBy(each.name, shards), 0);
    const after = await this.#settled((shards) => heldByOthers(shards) === KEYSPACE.shards * KEYSPACE.replicas);
    this.#record({ what: 'lost', member: name, ...compareReplicas(before, after, name, 'leaves') }, began);
    return after;
  }

  async #add(node: Member, before: Placement): Promise<Placement> {
    this.#onStep('begun', `${node.name} is added`);
    const began = this.#clock.now();
    await this.#change({ kind: 'add', peerUrls: [node.peerUrl] });
    this.#cluster.members.push(this.#start(node));
    await this.#restartRebalancerDuringMoves(before);
    const share = Math.floor((KEYSPACE.shards * KEYSPACE.replicas) / this.#cluster.members.length);
    const after = await this.#settled((shards) => heldBy(node.name, shards) >= share);
    this.#record({ what: 'added', member: node.name, ...compareReplicas(before, after, node.name, 'joins') }, began);
    return after;
  }

  async #drain(before: Placement): Promise<void> {
    const { name } = this.#cluster.members[0]!;
    this.#onStep('begun', `${name} is drained`);
    const began = this.#clock.now();
    await this.#until('the drain', () => this.#client.keyspaces.drain(name));
    const after = await this.#settled((shards) => heldBy(name, shards) === 0);
    this.#record({ what: 'drained', member: name, ...compareReplicas(before, after, name, 'leaves') }, began);
  }

  /** A new member receives its replicas one after the other, so more moves follow the first. */
  async #restartRebalancerDuringMoves(before: Placement): Promise<void> {
    const hasMoved = ({ index, epoch }: ShardDescription): boolean => epoch > before[index]!.epoch;
    await this.#until('the first move', async () => (await this.#placement()).some(hasMoved) || undefined);
    const { name } = await this.#rebalancer();
    this.#onStep('begun', `${name}, which directs the moves, is killed and started again`);
    await this.#cluster.named(name).kill();
    await serves(this.#start(this.#cluster.named(name), { 'initial-cluster-state': 'existing' }));
  }

  #start(member: Member, flags: Flags = {}): Member {
    if (this.#isClosed) throw new OperationError('the demo was stopped', 'run it again');
    return member.spawn(member.words(flags));
  }

  /** The leader of `_system` decides the moves. */
  #rebalancer(): Promise<{ readonly id: string; readonly name: string }> {
    return this.#until('a leader', async () => {
      const { members, keyspaces } = await this.#client.configuration.show();
      return members.find(({ id }) => id === keyspaces.find(({ name }) => name === '_system')?.leader);
    });
  }

  async #change(change: ConfigurationChange): Promise<void> {
    const id = randomUUID();
    await this.#until(`the change "${change.kind}"`, () => this.#client.configuration.change(change, { id }));
  }

  async #placement(): Promise<Placement> {
    return (await this.#client.keyspaces.describe(KEYSPACE.name)).shards;
  }

  #settled(isDone: (shards: Placement) => boolean): Promise<Placement> {
    return this.#until('the shards to settle', async () => {
      const shards = await this.#placement();
      return shards.every(({ move, leader }) => move === undefined && leader !== undefined) && isDone(shards)
        ? shards
        : undefined;
    });
  }

  /** Repeats an attempt until it returns something. A cluster refuses changes for a moment after a fault. */
  async #until<T>(what: string, attempt: () => Promise<T | undefined>): Promise<T> {
    let failure = '';
    for (const end = this.#clock.now() + STEP_MS_MAX; this.#clock.now() < end && !this.#isClosed; await sleep(LOOK_EVERY_MS)) {
      const exited = this.#cluster.members.find(({ isRunning }) => !isRunning);
      if (exited !== undefined) throw new OperationError(`${exited.name} has exited`, `its log is in ${this.directory}`);
      try {
        const found = await attempt();
        if (found !== undefined) return found;
      } catch (error) {
        if (!(error instanceof EtcdError)) throw error;
        failure = ` (${error.message})`;
      }
    }
    throw new OperationError(`timed out waiting for ${what}${failure}`, `the members' logs are in ${this.directory}`);
  }

  #record(change: Change, began: number): void {
    this.#changes.push(change);
    const held = Object.entries(change.replicas).map(([name, count]) => `${name} ${count}`);
    const time = formatElapsed(this.#clock.now() - began);
    this.#onStep('done', `${plural(change.moved, 'replica')} moved in ${time}; replicas now: ${held.sort().join(', ')}`);
  }

  #summarize(load: CheckedLoad, once: KeyspaceWritesVerdict): ShardsSummary {
    const verdict = load.judge();
    const objections = [
      ...this.#changes.flatMap((change) => change.objections),
      ...describeViolations(verdict),
      ...once.objections,
    ];
    if (verdict.writes.acknowledged === 0 || once.acknowledged === 0) objections.push('no write was acknowledged');
    return {
      kind: 'summary',
      passed: objections.length === 0,
      changes: this.#changes,
      operations: verdict.operations,
      acknowledged: verdict.writes.acknowledged,
      unknown: verdict.writes.unknown,
      objections,
    };
  }
}

const heldBy = (member: string, shards: Placement): number => shards.filter(({ members }) => members.includes(member)).length;
