// A load whose every operation is recorded, so that in the end a checker can tell whether anything was lost or stale.

import { type Client, type ClientOptions, createClient, type KeyspaceSummary } from '@reknit/client';
import { shardOf } from '@reknit/hashring';
import { plural } from '@reknit/operations/common';
import type { Clock } from '@reknit/runtime';
import {
  checkRevisionOrder,
  type FinalState,
  History,
  type InitialStates,
  type Judgement,
  judgeHistory,
  type KnownState,
  type Operation,
  type RegisterWorkload,
  registerWorkload,
} from '@reknit/simulator';
import { random } from '../platform.js';
import { CheckedClient } from './checked-client.js';

export type ClientFactory = (options: ClientOptions) => Client;

export interface CheckedLoadOptions {
  readonly endpoints: readonly string[];
  readonly clock: Clock;
  /** The default is 18, which is six for each of three members. */
  readonly clients?: number;
  /** The default is 32. */
  readonly keys?: number;
  /** A sharded keyspace to use instead of `default`. */
  readonly keyspace?: Pick<KeyspaceSummary, 'name' | 'shards'>;
  /** The default is the real client. */
  readonly createClient?: ClientFactory;
}

/** The state that an earlier load over the same keys left: writes that may still take effect, and the keys as they were read back. */
interface CarriedState {
  readonly generation: number;
  readonly history: History;
  readonly initial: InitialStates;
}

export interface LoadVerdict extends Judgement {
  readonly operations: number;
  readonly reads: number;
}

const CLIENTS_DEFAULT = 18;
const KEYS_DEFAULT = 32;
/** Leaves the machine room to run three nodes beside the load. */
const THINK_TIME_MS = 4;
const DRAIN_PATIENCE_MS = 3000;
const READ_BACK_PATIENCE_MS = 15_000;

export class CheckedLoad {
  readonly clients: number;
  readonly #options: CheckedLoadOptions;
  readonly #carried: CarriedState;
  readonly #connections: readonly Client[];
  readonly #workload: RegisterWorkload;
  #final: FinalState | undefined;

  constructor(
    options: CheckedLoadOptions,
    carried: CarriedState = { generation: 0, history: new History(), initial: new Map() },
  ) {
    this.#options = options;
    this.#carried = carried;
    const { endpoints, clock, keyspace, createClient: connect = createClient } = options;
    this.clients = options.clients ?? CLIENTS_DEFAULT;
    this.#connections = Array.from({ length: this.clients }, () =>
      connect({ endpoints, retry: 'none', ...(keyspace && { keyspace: keyspace.name }) }),
    );
    this.#workload = registerWorkload({
      clients: this.#connections.map((connection, at) => new CheckedClient(connection, endpoints, at % endpoints.length)),
      keys: Array.from({ length: options.keys ?? KEYS_DEFAULT }, (_, at) => `checked/${at}`),
      history: carried.history,
      valuePrefix: `g${carried.generation}c`,
      clock,
      random: random.next,
      thinkTime: THINK_TIME_MS,
    });
  }

  /** The number of operations begun so far. */
  get operations(): number {
    return this.#carried.history.operations.length;
  }

  get history(): readonly Operation[] {
    return this.#carried.history.operations;
  }

  start(): void {
    this.#workload.start();
  }

  /** Stops the clients, waits for what is under way, and reads every key. */
  async finish(): Promise<void> {
    await new Promise<void>((resolve) => this.#workload.stop(DRAIN_PATIENCE_MS, resolve));
    this.#final = await new Promise<FinalState>((resolve) => this.#workload.readBack(READ_BACK_PATIENCE_MS, resolve));
    for (const connection of this.#connections) connection.close();
  }

  /** Stops the clients of a cluster that is gone. No key is read back. */
  async abandon(): Promise<void> {
    await new Promise<void>((resolve) => this.#workload.stop(DRAIN_PATIENCE_MS, resolve));
    for (const connection of this.#connections) connection.close();
  }

  /** Call this after `finish` or `abandon`. */
  judge(): LoadVerdict {
    const { history, initial } = this.#carried;
    const judgement = judgeHistory(history.operations, this.#final?.reads ?? new Map(), { initial });
    const { keyspace } = this.#options;
    const whole = keyspace === undefined ? judgement : withRevisionsByShard(judgement, history.operations, keyspace.shards);
    return { ...whole, operations: history.operations.length, reads: history.counts().read };
  }

  /** Returns a load that continues on the same keys with a new history. Call this after `finish`. */
  successor(): CheckedLoad {
    const { generation, history } = this.#carried;
    const initial = new Map<string, KnownState>([...(this.#final?.reads ?? [])].map(([key, { state }]) => [key, state]));
    return new CheckedLoad(this.#options, { generation: generation + 1, history: history.successor(), initial });
  }

  /**
   * Returns the time from `since`, on the runtime's clock, to the first acknowledgement of a write begun after it, or undefined if
   * there is none yet.
   */
  firstAcknowledgedWriteAfter(since: number): number | undefined {
    const moments = this.#carried.history.operations
      .filter((operation) => operation.invokedAt >= since && isAcknowledgedWrite(operation))
      .map(({ returnedAt = Number.POSITIVE_INFINITY }) => returnedAt - since);
    return moments.length === 0 ? undefined : moments.reduce((least, moment) => Math.min(least, moment));
  }
}

/** Each shard has its own revisions. The other checkers look at one key at a time. */
function withRevisionsByShard(
  { linearizability, writes }: Judgement,
  operations: readonly Operation[],
  shards: number,
): Judgement {
  const byShard = Array.from({ length: shards }, (): Operation[] => []);
  for (const operation of operations) byShard[shardOf(operation.key, shards)]!.push(operation);
  const verdicts = byShard.map((each) => checkRevisionOrder(each));
  const revisions = verdicts.find(({ kind }) => kind !== 'ordered') ?? verdicts[0]!;
  const clean = linearizability.kind === 'linearizable' && revisions.kind === 'ordered' && writes.verdict === 'clean';
  return { clean, linearizability, revisions, writes };
}

const isAcknowledgedWrite = ({ outcome }: Operation): boolean => outcome.kind === 'ok' && outcome.wrote;

/** Describes each violation in a checked history. The list is empty if the history is clean. */
export function describeViolations({ linearizability, revisions, writes, clean }: LoadVerdict): readonly string[] {
  const objections: string[] = [];
  if (writes.lost > 0)
    objections.push(`${plural(writes.lost, 'acknowledged write')} lost: ${writes.examples.lost[0]?.reason ?? ''}`);
  if (writes.stale > 0) objections.push(`${plural(writes.stale, 'stale read')}`);
  if (writes.unread.length > 0) objections.push(`${plural(writes.unread.length, 'key')} could not be read back`);
  if (linearizability.kind === 'violation')
    objections.push(`the history is not linearizable at key ${linearizability.key}: ${linearizability.reason}`);
  if (linearizability.kind === 'unknown') objections.push(`the history could not be checked completely: ${linearizability.why}`);
  if (revisions.kind !== 'ordered') objections.push('revisions are out of order');
  if (!clean && objections.length === 0) objections.push('the consistency checks failed');
  return objections;
}
