// The part of a run that concerns sharded keyspaces. The usual clients then use a keyspace of one shard, so that all checkers cover
// relays and moves. Further register clients use a keyspace of several shards, whose history is judged shard by shard.
import { fromBinaryString, type Millis } from '@reknit/base';
import { type ConfigurationEpoch, decodeConfigurationEpoch } from '@reknit/consensus';
import { shardOf } from '@reknit/hashring';
import { Envelope, type GroupName } from '@reknit/store';
import type { LogEntry } from '@reknit/wal';
import { appliedOnce } from '../../checkers/applied-once.js';
import { type Judgement, judgeHistory } from '../../checkers/judge.js';
import { History } from '../../history/history.js';
import type { KeySpaceModel } from '../../model/key-space-model.js';
import type { FinalState } from '../../workloads/read-back.js';
import type { RegisterWorkload } from '../../workloads/register-workload.js';
import { DecidedRequests } from '../decided-requests.js';
import { compareWithModel } from '../final-state.js';
import type { SimulatedMember } from '../simulated-member.js';
import { compareReplicas, hasLostShard, isWhole, newestTable, replicasOf, whyUnsettled } from './final-shards.js';
import { type OperatorOptions, SCRATCH, ShardOperator } from './operator.js';
import { SleepChecks } from './sleep-checks.js';

/** The keyspace of the usual clients. */
export const SINGLE = 'single';
const SPREAD = 'spread';
const KEY_PREFIX = 'key-';
const KEYS_PER_SHARD = 3;
/** A drain or a hold that was asked for during the faults may still arrive, so this is repeated. */
const RELEASE_EVERY: Millis = 300;

export interface ShardedRunOptions extends OperatorOptions {
  readonly shards: number;
  registers(keyspace: string, keys: readonly string[], history: History): RegisterWorkload;
}

/** The groups of one name follow each other there, which the protocol invariants would take for one group. */
export const isRecreated = (group: GroupName): boolean => group.startsWith(SCRATCH);

/** Returns the shards that the checked clients use. */
export const checkedShards = (shards: number): readonly GroupName[] => [
  `${SINGLE}/0`,
  ...Array.from({ length: shards }, (_, index): GroupName => `${SPREAD}/${index}`),
];

export class ShardedRun {
  readonly workload: RegisterWorkload;
  readonly sleep: SleepChecks;
  readonly #options: ShardedRunOptions;
  readonly #operator: ShardOperator;
  readonly #history = new History();
  readonly #decided = new Map<string, DecidedRequests>();
  /** The index of each shard's last entry that was taken. */
  readonly #taken = new Map<string, number>();
  /** The marks by which members find the client of a write. */
  readonly #marks = new Set<string>();
  readonly #envelope = new Envelope();
  #scrubbed: string | undefined;

  constructor(options: ShardedRunOptions) {
    const { shards, violate } = options;
    this.#options = options;
    this.#operator = new ShardOperator(options);
    this.sleep = new SleepChecks({ ...options, prng: options.prng.fork('sleep') }, checkedShards(shards).slice(1));
    const keys = Array.from({ length: KEYS_PER_SHARD * shards }, (_, at) => `${KEY_PREFIX}${at}`);
    this.workload = options.registers(SPREAD, keys, this.#history);
    for (let index = 0; index < shards; index++)
      this.#decided.set(
        `${SPREAD}/${index}`,
        new DecidedRequests(appliedOnce(KEY_PREFIX, (detail) => violate('applied twice', detail))),
      );
  }

  createKeyspaces(): void {
    const spread = { name: SPREAD, shards: this.#options.shards };
    this.#operator.ask('Create', { name: SINGLE, shards: 1 }, () => this.#operator.ask('Create', spread));
  }

  start(): void {
    this.workload.start();
    this.#operator.start();
    this.sleep.start();
  }

  /** Call it when the faults end. */
  stop(): void {
    this.#operator.stop();
    this.sleep.stop();
    this.#release();
  }

  #release(): void {
    const { members, world } = this.#options;
    const table = newestTable(members);
    for (const member of table?.draining ?? []) this.#operator.ask('Drain', { member, cancel: true });
    if (table?.held === true) this.#operator.ask('Hold', { held: false });
    this.#operator.cancelHopelessPlan();
    this.#scrub();
    world.after(RELEASE_EVERY, () => this.#release());
  }

  /** Damage that no read has met must be found before the states are compared. */
  #scrub(): void {
    const { expendable } = this.#options;
    const member = expendable?.member;
    const seen = this.#stored;
    if (member?.started !== true || seen === this.#scrubbed) return;
    expendable?.machine.arrive(() =>
      member.scrubber.scrubNow(() => {
        this.#scrubbed = seen;
      }),
    );
  }

  /** A restart forgets what a scrub has found, and simulated damage shows only in the view of a later flush. */
  get #stored(): string {
    const member = this.#options.expendable?.member;
    return [member?.bootId, ...Array.from(member?.replicas ?? [], ({ space }) => space.flushed.index)].join();
  }

  onDecided(group: GroupName, entry: LogEntry): void {
    const { world, violate } = this.#options;
    if (!group.includes('/') || entry.index !== (this.#taken.get(group) ?? 0) + 1) return;
    this.#taken.set(group, entry.index);
    this.#decided.get(group)?.take(entry, world.now);
    if (entry.kind === 'stop-sign') this.#onStopSign(group, decodeConfigurationEpoch(entry.payload));
    if (entry.kind !== 'normal') return;
    const { origin, sequence } = this.#envelope.open(entry.payload);
    const mark = `${group} ${origin} ${sequence}`;
    // Nobody waits for an entry with sequence 0.
    if (sequence !== 0 && this.#marks.has(mark)) violate('applied twice', `two entries could answer one write: ${mark}`);
    this.#marks.add(mark);
  }

  #onStopSign(group: GroupName, { plan, voters }: ConfigurationEpoch): void {
    const { coverage, members, violate } = this.#options;
    coverage[plan.endsWith('done') ? 'moves' : 'movesCancelled']++;
    const domains = voters.map((id) => members.find(({ nodeId }) => nodeId === id)?.failureDomain ?? id);
    if (new Set(domains).size < voters.length) violate('failure domains', `${plan} leaves ${group} in ${domains.join(', ')}`);
  }

  /** Returns why the shards have not settled, if they have not. @param members those that are not out for good */
  whyUnsettled(members: readonly SimulatedMember[]): string | undefined {
    const { expendable } = this.#options;
    const isChecked = expendable === undefined || !members.includes(expendable) || this.#stored === this.#scrubbed;
    return isChecked ? whyUnsettled(members) : 'a scrub has not ended';
  }

  /** Tells whether every shard has all its replicas, on members that run. */
  isWhole(members: readonly SimulatedMember[]): boolean {
    const keyspaces = newestTable(members)?.keyspaces ?? [];
    return keyspaces.every((keyspace) => keyspace.shards.every((shard) => isWhole(members, keyspace, shard)));
  }

  hasLostShard(members: readonly SimulatedMember[]): boolean {
    const table = newestTable(members);
    return table !== undefined && hasLostShard(table, members, this.#options.expendable);
  }

  /** Revisions are ordered only within a shard. */
  judgements({ reads }: FinalState): readonly Judgement[] {
    const { shards } = this.#options;
    return Array.from({ length: shards }, (_, index) => {
      const isHere = (key: string): boolean => shardOf(fromBinaryString(key), shards) === index;
      const operations = this.#history.operations.filter(({ key }) => isHere(key));
      return judgeHistory(operations, new Map([...reads].filter(([key]) => isHere(key))));
    });
  }

  /** The members must have settled. @param single the model of the keyspace of the usual clients */
  compareStates(members: readonly SimulatedMember[], single: KeySpaceModel): void {
    const { violate } = this.#options;
    for (const keyspace of newestTable(members)?.keyspaces ?? []) {
      for (const { rule, detail } of compareReplicas(members, keyspace)) violate(rule, detail);
      for (const { name, space } of keyspace.shards.flatMap((shard) => replicasOf(members, shard))) {
        const model = keyspace.name === SINGLE ? single : this.#decided.get(name)?.model;
        const difference = model && compareWithModel(space, model);
        if (difference !== undefined) violate('meaning', `${name}: ${difference}`);
      }
    }
  }
}
