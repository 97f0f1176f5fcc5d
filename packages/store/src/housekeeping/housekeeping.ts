// The upkeep that an operator of etcd expects: automatic compaction, defragmentation and corruption checks. The options
// concern only the keyspace `default`; `_system` is always compacted.
import { type ByteReader, type Millis, speaks } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { Failure } from '@reknit/grpc';
import type { Group } from '../group/group.js';
import type { GroupSet } from '../group/group-set.js';
import type { KeyspaceName, MemberOptions } from '../options.js';
import { AutoCompaction } from './auto-compaction.js';
import { AutoDefragmentation } from './auto-defragmentation.js';
import { CorruptionChecks, type CorruptionChecksHost } from './corruption-checks.js';
import { Defragmenter, type DefragmenterHost } from './defragmenter.js';
import { HashExchange, type HashExchangeHost } from './hash-exchange.js';

export type HousekeepingHost = DefragmenterHost &
  HashExchangeHost &
  CorruptionChecksHost & { readonly options: MemberOptions; readonly groups: GroupSet };

/**
 * Nobody watches `_system` or reads its past, except for a comparison of hashes at a revision that is moments old. A revision there
 * holds at most a few records of about 8 kB.
 */
export const SYSTEM_REVISIONS_KEPT = 1000;

export class Housekeeping {
  readonly #host: HousekeepingHost;
  readonly #compaction: AutoCompaction | undefined;
  readonly #systemCompaction: AutoCompaction;
  readonly #defragmenter: Defragmenter;
  /** It is off if defragmenting fails health checks, because the operator must then choose the moment. */
  readonly #shrinking: Readonly<Record<KeyspaceName, AutoDefragmentation>> | undefined;
  readonly #exchange: HashExchange;
  readonly #checks: CorruptionChecks;

  constructor(host: HousekeepingHost) {
    const { runtime, options } = host;
    this.#host = host;
    this.#compaction = options.autoCompaction && new AutoCompaction(options.autoCompaction, runtime.log, runtime.clock.now());
    const kept = { mode: 'revision', revisions: SYSTEM_REVISIONS_KEPT } as const;
    this.#systemCompaction = new AutoCompaction(kept, runtime.log, runtime.clock.now());
    this.#defragmenter = new Defragmenter(host);
    const shrinking = (): AutoDefragmentation => new AutoDefragmentation(() => runtime.random.next());
    if (options.notServingWhileDefragmenting !== true) this.#shrinking = { default: shrinking(), _system: shrinking() };
    this.#exchange = new HashExchange(host);
    this.#checks = new CorruptionChecks(host, this.#exchange);
  }

  get defragmenting(): boolean {
    return this.#defragmenter.running;
  }

  /** This is true from the start if the check is off. */
  get passedInitialCheck(): boolean {
    return this.#checks.passedInitialCheck;
  }

  /** Clients should wait, because the initial corruption check is about to decide. */
  get holdsClients(): boolean {
    return this.#checks.holdsClients;
  }

  defragment(group: Group, done: (failure: Failure | undefined) => void): void {
    this.#defragmenter.request(group, done);
  }

  /** @param kind a kind for which `isHashPart` holds */
  onPart(from: NodeId, kind: number, group: Group, reader: ByteReader): void {
    this.#exchange.onPart(from, kind, group, reader);
  }

  /** This is called about ten times a second. */
  tick(now: Millis): void {
    const group = this.#host.groups.named('default');
    if (group === undefined || this.#host.closed()) return;
    this.#compaction?.tick(group, now);
    this.#defragmenter.tick();
    this.#shrinkIfDue(group, now);
    const system = this.#host.groups.named('_system');
    if (system !== undefined) {
      this.#systemCompaction.tick(system, now);
      this.#shrinkIfDue(system, now);
    }
    this.#checks.tick(group, now);
    this.#exchange.tick(now, speaks(this.#host.level(), 'hash-checks'));
  }

  #shrinkIfDue(group: Group, now: Millis): void {
    if (this.defragmenting || this.#shrinking?.[group.name].isDue(group.space, now) !== true) return;
    this.defragment(group, () => undefined);
  }
}
