// The upkeep that an operator of etcd expects: automatic compaction, defragmentation and corruption checks. The scheduled work
// concerns only the keyspace `default`.
import { type ByteReader, type Millis, speaks } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { Failure } from '@reknit/grpc';
import type { Group } from '../group/group.js';
import type { GroupSet } from '../group/group-set.js';
import type { MemberOptions } from '../options.js';
import { AutoCompaction } from './auto-compaction.js';
import { AutoDefragmentation } from './auto-defragmentation.js';
import { CorruptionChecks, type CorruptionChecksHost } from './corruption-checks.js';
import { Defragmenter, type DefragmenterHost } from './defragmenter.js';
import { HashExchange, type HashExchangeHost } from './hash-exchange.js';

export type HousekeepingHost = DefragmenterHost &
  HashExchangeHost &
  CorruptionChecksHost & { readonly options: MemberOptions; readonly groups: GroupSet };

export class Housekeeping {
  readonly #host: HousekeepingHost;
  readonly #compaction: AutoCompaction | undefined;
  readonly #defragmenter: Defragmenter;
  /** It is off if defragmenting fails health checks, because the operator must then choose the moment. */
  readonly #shrinking: AutoDefragmentation | undefined;
  readonly #exchange: HashExchange;
  readonly #checks: CorruptionChecks;

  constructor(host: HousekeepingHost) {
    const { runtime, options } = host;
    this.#host = host;
    this.#compaction = options.autoCompaction && new AutoCompaction(options.autoCompaction, runtime.log, runtime.clock.now());
    this.#defragmenter = new Defragmenter(host);
    if (options.notServingWhileDefragmenting !== true) this.#shrinking = new AutoDefragmentation(() => runtime.random.next());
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
    if (!this.defragmenting && this.#shrinking?.isDue(group.space, now) === true) this.defragment(group, () => undefined);
    this.#checks.tick(group, now);
    this.#exchange.tick(now, speaks(this.#host.level(), 'hash-checks'));
  }
}
