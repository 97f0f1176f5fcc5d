// Counts the moves that whole members make when one of them joins, one is lost and one is drained. With perfect balance, each of
// these events moves one member's share of the replicas.
import { assert, type Millis, utf8Encode } from '@reknit/base';
import { createWorld, type World } from '@reknit/runtime/simulated';
import type { ShardTable } from '@reknit/store';
import { newCoverage } from '../coverage.js';
import { drawPlan } from '../plan.js';
import { SimulatedMember } from '../simulated-member.js';
import { newestTable } from './final-shards.js';

export interface MovementOptions {
  /** The number of members after the join. */
  readonly members: number;
  readonly shards: number;
}

export interface Movement {
  readonly event: 'join' | 'loss' | 'drain';
  /** The number of members that hold replicas afterwards. */
  readonly members: number;
  /** Every move counts, also one that was cancelled or undone. */
  readonly moves: number;
  /** The number of replicas divided by the number of members, including the one that came or went. */
  readonly minimum: number;
  /** The number of replicas that the joining member got, or that the leaving one had. */
  readonly necessary: number;
  /** This field and the next two count the replicas of one member afterwards. */
  readonly fullest: number;
  readonly emptiest: number;
  readonly mean: number;
}

const REPLICAS = 3;
const STEP: Millis = 100;
const WARM_UP: Millis = 3000;
const REBUILD_AFTER: Millis = 1500;
/** The table counts as settled when it has had no move for this long. */
const QUIET_FOR: Millis = 2 * REBUILD_AFTER;
const SETTLE_WITHIN: Millis = 120_000;

export function simulateMovement({ members, shards }: MovementOptions): readonly Movement[] {
  const cluster = new MovingCluster(members);
  const [first, drained, lost] = cluster.members as [SimulatedMember, SimulatedMember, SimulatedMember];
  const newcomer = cluster.members.at(-1)!;
  for (const member of cluster.members.slice(0, -1)) member.start();
  cluster.world.run(WARM_UP);
  cluster.ask(first, 'Keyspaces/Create', { name: 'orders', shards, replicas: REPLICAS });
  cluster.settle();
  return [
    cluster.measure('join', newcomer, () => {
      cluster.ask(first, 'Configuration/Change', { id: 'join', change: { kind: 'add', peerUrls: [peerUrlOf(newcomer.name)] } });
      newcomer.start();
    }),
    cluster.measure('loss', lost, () => lost.wipe()),
    cluster.measure('drain', drained, () => cluster.ask(first, 'Keyspaces/Drain', { member: drained.name })),
  ];
}

class MovingCluster {
  readonly world: World = createWorld({ seed: 1 });
  readonly members: readonly SimulatedMember[];

  /** The last member is not among the founders. */
  constructor(count: number) {
    const all = Array.from({ length: count }, (_, at) => ({ name: `n${at + 1}`, peerUrls: [peerUrlOf(`n${at + 1}`)] }));
    const plan = { ...drawPlan(this.world.prng('plan'), []).cluster, electionTimeout: 1000, heartbeatInterval: 100 };
    this.members = all.map(
      ({ name }, at) =>
        new SimulatedMember({
          machine: this.world.machine(name),
          ...(at < count - 1 ? { cluster: all.slice(0, -1), state: 'new' } : { cluster: all, state: 'existing' }),
          plan,
          protocol: 'raft',
          prng: this.world.prng(name),
          coverage: newCoverage(),
          onFatal: ({ detail }) => assert(false, 'no member fails', () => detail),
          log: undefined,
          scrubEvery: SETTLE_WITHIN,
          shards: { rebuildReplicasAfter: REBUILD_AFTER },
        }),
    );
  }

  ask(member: SimulatedMember, method: string, request: object): void {
    let answer: unknown;
    const answered = (response: unknown): void => {
      answer = response;
    };
    member.call(`/reknit.v1.${method}`, utf8Encode(JSON.stringify(request)), 'default', answered, () => answered('reset'));
    this.#runUntil(() => answer !== undefined);
    assert(answer instanceof Uint8Array, `${method} succeeds`, () => JSON.stringify(answer));
  }

  settle(): void {
    let since = this.world.now;
    this.#runUntil(() => {
      if (this.#shards.some(({ move }) => move !== undefined)) since = this.world.now;
      return this.world.now - since >= QUIET_FOR;
    });
  }

  measure(event: Movement['event'], subject: SimulatedMember, cause: () => void): Movement {
    const epochs = (): number => this.#shards.reduce((sum, { epoch }) => sum + epoch, 0);
    const [epochsBefore, before] = [epochs(), this.#replicaCounts];
    cause();
    this.settle();
    const after = this.#replicaCounts;
    const counts = [...after.values()];
    const replicas = REPLICAS * this.#shards.length;
    const id = subject.nodeId!;
    return {
      event,
      members: after.size,
      moves: epochs() - epochsBefore,
      minimum: replicas / Math.max(before.size, after.size),
      necessary: after.get(id) ?? before.get(id) ?? 0,
      fullest: Math.max(...counts),
      emptiest: Math.min(...counts),
      mean: replicas / after.size,
    };
  }

  get #shards(): ShardTable['keyspaces'][number]['shards'] {
    return newestTable(this.members)?.keyspaces[0]?.shards ?? [];
  }

  get #replicaCounts(): ReadonlyMap<string, number> {
    const counts = new Map<string, number>();
    for (const { member } of this.#shards.flatMap(({ replicas }) => replicas)) counts.set(member, (counts.get(member) ?? 0) + 1);
    return counts;
  }

  #runUntil(done: () => boolean): void {
    for (const deadline = this.world.now + SETTLE_WITHIN; !done(); this.world.run(this.world.now + STEP))
      assert(this.world.now < deadline, 'the cluster settles');
  }
}

const peerUrlOf = (name: string): string => `http://${name}:2380`;
