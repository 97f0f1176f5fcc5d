// An impatient operator of sharded keyspaces, who makes replicas move all the time. It drains members and takes that back, so moves
// are cancelled and replicas return to members that had them. It creates and deletes one name again and again. If the run has faults,
// it also ends members at the steps of a move, and damages the replicas of the expendable member.
import { type Millis, utf8Decode, utf8Encode } from '@reknit/base';
import { createPutRequest, decodePutResponse, encodePutRequest } from '@reknit/etcd-api';
import type { Prng, World } from '@reknit/runtime/simulated';
import type { KeyspaceSummary } from '@reknit/store';
import type { Coverage } from '../coverage.js';
import type { SimulatedMember } from '../simulated-member.js';
import type { Violation } from '../violation.js';

export const SCRATCH: string = 'scratch';
const LOOK_EVERY: Millis = 5;
/** In half of the runs with faults, a member is ended at this share of the steps. */
const CRASH_SHARE = 0.12;

export interface OperatorOptions {
  readonly world: World;
  readonly prng: Prng;
  readonly members: readonly SimulatedMember[];
  readonly hasFaults: boolean;
  readonly expendable: SimulatedMember | undefined;
  readonly coverage: Coverage;
  readonly violate: (rule: Violation['rule'], detail: string) => void;
}

export class ShardOperator {
  readonly #options: OperatorOptions;
  readonly #prng: Prng;
  readonly #crashShare: number;
  /** How far the replicas of each member were at the last look. */
  readonly #steps = new Map<SimulatedMember, string>();
  #running = false;

  constructor(options: OperatorOptions) {
    this.#options = options;
    this.#prng = options.prng;
    this.#crashShare = options.hasFaults && options.prng.chance(0.5) ? CRASH_SHARE : 0;
  }

  start(): void {
    const { hasFaults, expendable } = this.#options;
    this.#running = true;
    this.#repeat(900, () => this.#drain());
    this.#repeat(2500, () => this.#recreate());
    this.#repeat(8000, () => this.#hold());
    if (hasFaults && expendable !== undefined && this.#prng.chance(0.5))
      this.#repeat(4000, () => expendable.rotReplica(this.#prng));
    if (this.#crashShare > 0) this.#watchSteps();
  }

  stop(): void {
    this.#running = false;
  }

  /** Asks any member. A request that fails is not repeated. */
  ask(method: string, request: object, done: (answer: unknown) => void = ignore): void {
    const answered = (response: unknown): void => {
      if (response instanceof Uint8Array) done(JSON.parse(utf8Decode(response)));
    };
    this.#anyMember().call(`/reknit.v1.Keyspaces/${method}`, utf8Encode(JSON.stringify(request)), 'default', answered, ignore);
  }

  /** A leaving member takes no replicas, so a plan holds up repairs if a shard needs that member, or its successor is out for good. */
  cancelHopelessPlan(): void {
    const { members } = this.#options;
    for (const asked of members) {
      const configuration = asked.member?.directory.configuration;
      if (configuration?.plan === undefined) continue;
      const { plan } = configuration;
      const by = plan.change.kind === 'replace' ? plan.change.by : undefined;
      const urls = configuration.members.find(({ id }) => id === by)?.peerUrls ?? [];
      const isOut = members.some(({ name, lost }) => lost && urls.includes(`http://${name}:2380`));
      if (!isOut && asked.member?.reconfiguration.whyNeeded(configuration) === undefined) continue;
      const request = { id: `cancel of ${plan.id}`, change: { kind: 'cancel', plan: plan.id } };
      asked.call('/reknit.v1.Configuration/Change', utf8Encode(JSON.stringify(request)), 'default', ignore, ignore);
    }
  }

  #anyMember(): SimulatedMember {
    const { members } = this.#options;
    return members[this.#prng.below(members.length)]!;
  }

  #repeat(meanPause: Millis, action: () => void): void {
    this.#options.world.after(this.#prng.tail(meanPause), () => {
      if (!this.#running) return;
      action();
      this.#repeat(meanPause, action);
    });
  }

  #drain(): void {
    const { name: member } = this.#anyMember();
    this.ask('Drain', { member });
    this.#options.world.after(this.#prng.tail(1500), () => this.ask('Drain', { member, cancel: true }));
  }

  #hold(): void {
    this.ask('Hold', { held: true });
    this.#options.world.after(this.#prng.tail(500), () => this.ask('Hold', { held: false }));
  }

  /** Each keyspace of that name gets one write, which must not find the value of an earlier one. */
  #recreate(): void {
    const { coverage, violate } = this.#options;
    this.ask('Delete', { name: SCRATCH });
    const write = ({ id }: KeyspaceSummary): void => {
      coverage.keyspacesCreated++;
      const request = encodePutRequest(createPutRequest({ key: utf8Encode('id'), value: utf8Encode(`${id}`), prevKv: true }));
      const answered = (response: unknown): void => {
        const old = response instanceof Uint8Array ? decodePutResponse(response).prevKv : undefined;
        if (old !== undefined) violate('deleted data', `${SCRATCH}#${id} holds the write to #${utf8Decode(old.value)}`);
      };
      this.#anyMember().call('/etcdserverpb.KV/Put', request, `${SCRATCH}#${id}`, answered, ignore);
    };
    this.#options.world.after(this.#prng.tail(500), () =>
      this.ask('Create', { name: SCRATCH, shards: 1 }, (answer) => write(answer as KeyspaceSummary)),
    );
  }

  #watchSteps(): void {
    const { world, members } = this.#options;
    if (!this.#running) return;
    for (const each of members) if (this.#hasSeenStep(each) && this.#prng.chance(this.#crashShare)) this.#end(each);
    world.after(LOOK_EVERY, () => this.#watchSteps());
  }

  /** Tells whether one of the member's replicas has come, gone, changed its epoch, or reached another step of its move. */
  #hasSeenStep(each: SimulatedMember): boolean {
    const { member } = each;
    if (member === undefined) return false;
    const { table } = member.shards;
    const moves = new Map(table.keyspaces.flatMap(({ shards }) => shards.map(({ id, move }) => [id, move])));
    const stepOf = (shard: number): string =>
      `${moves.get(shard)?.id} ${moves.get(shard)?.opened} ${moves.get(shard)?.cancelled}`;
    const steps = Array.from(member.replicas, ({ id, address, status }) => `${id} ${status.epoch} ${stepOf(address)}`).join();
    const before = this.#steps.get(each);
    this.#steps.set(each, steps);
    return before !== undefined && before !== steps;
  }

  #end(victim: SimulatedMember): void {
    const { world, coverage } = this.#options;
    coverage.crashesInMoves++;
    this.#steps.delete(victim);
    if (this.#prng.chance(0.5)) victim.kill();
    else victim.crash();
    world.after(this.#prng.tail(400), () => victim.start());
  }
}

const ignore = (): void => undefined;
