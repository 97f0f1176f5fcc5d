// The apply step of one group. Decided entries change the keyspace in order, and each result goes to the parts that depend on it:
// the waiting write, the watches, the leases and the alarms. Flushes and snapshot installs decide how far applying may go.

import { type ConfigurationEpoch, decodeConfigurationEpoch, type Entry, type ReconfigurableReplica } from '@reknit/consensus';
import { type AppliedPosition, CorruptRecordError, type KeySpace, type WatchHub } from '@reknit/mvcc';
import type { Refused } from '../auth/apply-auth.js';
import type { GroupAuth } from '../auth/group-auth.js';
import { type EpochRecord, groupRecordOf, writeGroupRecord } from '../configuration/group-record.js';
import { EtcdErrors } from '../errors.js';
import type { Comparison } from '../forks/comparison.js';
import type { Alarms } from './alarms.js';
import { Applier } from './applier.js';
import type { ApplyResult } from './apply.js';
import { CompactionHashes } from './compaction-hashes.js';
import type { GroupHost, GroupOptions } from './group-host.js';
import type { GroupSender } from './group-messages.js';
import { majorityAwaitsSnapshot } from './leadership.js';
import type { GroupLeases } from './leases/leases.js';
import type { LogWriter } from './log-writer.js';
import { SnapshotInstaller } from './snapshot-installer.js';
import { unlessDamaged } from './state-damage.js';
import { StorageMaintenance } from './storage-maintenance.js';
import type { Writes } from './writes.js';

/** The other parts of the same group. */
export interface StateMachineParts {
  readonly replica: ReconfigurableReplica;
  readonly logWriter: LogWriter;
  readonly sender: GroupSender;
  readonly writes: Writes;
  readonly leases: GroupLeases;
  readonly alarms: Alarms;
  readonly auth: GroupAuth;
  readonly watches: WatchHub;
  readonly comparison: Comparison;
}

export class StateMachine {
  readonly maintenance: StorageMaintenance;
  readonly installer: SnapshotInstaller;
  readonly compactionHashes: CompactionHashes;
  readonly #host: GroupHost;
  readonly #options: GroupOptions;
  readonly #parts: StateMachineParts;
  readonly #space: KeySpace;
  readonly #applier: Applier;
  #epoch: EpochRecord;
  #halted = false;
  #released = false;
  #unreadable: number | undefined;

  constructor(host: GroupHost, options: GroupOptions, parts: StateMachineParts) {
    const { name, space, at } = options;
    const { replica, writes } = parts;
    this.#host = host;
    this.#options = options;
    this.#parts = parts;
    this.#space = space;
    this.#epoch = at.applied;
    this.#applier = new Applier(space, at.applied.stage.epoch, host.runtime.log, {
      now: () => host.runtime.clock.now(),
      begins: (entry) => host.options.observer?.applied(name, entry),
      results: (origin, sequence) => (writes.awaits(origin, sequence) ? 'read' : 'unread'),
      applied: (origin, sequence, result) => this.#onApplied(origin, sequence, result),
      finished: (entry, epoch) => parts.comparison.onApplied(entry, epoch),
      stopped: (entry) => this.#onStopSign(entry),
    });
    this.maintenance = this.#createMaintenance();
    this.compactionHashes = new CompactionHashes(space, host.runtime.clock, (damage) => host.damage.note(damage));
    this.installer = new SnapshotInstaller(host, options, parts.logWriter, parts.sender, {
      roundIn: (epoch) => (epoch === replica.epoch ? replica.status().round : 0),
      flushSoon: () => this.maintenance.flushSoon(),
      // Nothing more can be decided under this leader then, while the others can go on without it.
      damaged: (damage) => (majorityAwaitsSnapshot(replica.status()) ? this.#halt(damage) : host.damage.note(damage)),
      matched: (peer) => replica.status().progress.find(({ id }) => id === peer)?.match,
      replaced: (position) => this.#onReplaced(position),
      step: (input) => replica.step(input),
    });
  }

  /** The epoch in force at the last applied entry. */
  get stage(): ConfigurationEpoch {
    return this.#epoch.stage;
  }

  /** Tells whether a long entry is half applied, so that the next turn must continue it. */
  get midEntry(): boolean {
    return this.#applier.midEntry;
  }

  /** Applies these entries, and any left from earlier turns, as far as possible. After damage it halts for good. */
  apply(decided: readonly Entry[]): 'running' | 'halted' {
    this.#applier.add(decided);
    for (const entry of decided) this.#host.options.observer?.decided(this.#options.name, entry);
    const { clock } = this.#host.runtime;
    const began = decided.length > 0 ? clock.now() : undefined;
    if (!this.#halted) unlessDamaged(this.#applyDecided, this.#halt);
    if (began !== undefined) this.#host.options.meters?.apply?.(clock.now() - began);
    this.#parts.comparison.afterApplying();
    return this.#halted ? 'halted' : 'running';
  }

  /** Logs once that the next entry to apply is damaged on this disk, and once more when a peer's copy has replaced it. */
  reportUnreadable(index: number | undefined): void {
    const before = this.#unreadable;
    if (index === before) return;
    const { log } = this.#host.runtime;
    const keyspace = this.#options.name;
    if (index !== undefined)
      log.log('error', 'an entry of the log is damaged on disk; asking the other members for it', { keyspace, index });
    else if (before !== undefined)
      log.log('warn', 'a damaged entry was fetched from another member', { keyspace, index: before });
    this.#unreadable = index;
  }

  releaseState(): boolean {
    this.#released = !(this.#halted || this.midEntry || this.maintenance.flushing || this.installer.snapshots.replacing);
    return this.#released;
  }

  close(): void {
    this.maintenance.close();
    this.installer.snapshots.close();
    this.#parts.watches.close();
    this.compactionHashes.clear();
    this.#applier.close();
    if (!this.#released) this.#space.close();
  }

  readonly #applyDecided = (): void => {
    const { replica, logWriter, watches } = this.#parts;
    if (this.installer.snapshots.replacing || (this.maintenance.flushing && this.#space.overlayFull)) return;
    if (watches.midRevision || this.#host.budget?.mustPause() === true) return;
    const through = this.maintenance.flushWanted ? logWriter.durable.value : Number.POSITIVE_INFINITY;
    let applied = this.#applier.applyThrough(through);
    const advanced = applied !== undefined;
    while (applied !== undefined) {
      const { index, round } = applied.last;
      this.#space.end({ branch: this.#options.log.identity.branch, epoch: applied.epoch, index, round });
      // Events are published before maintenance runs, so that a compaction cannot remove them first.
      watches.publish();
      replica.step({ kind: 'applied', index });
      applied = applied.last.kind === 'stop-sign' && !watches.midRevision ? this.#applier.applyThrough(through) : undefined;
    }
    if (this.#applier.hasMore) this.#host.wake();
    if (advanced) this.maintenance.tick(this.#host.runtime.clock.now());
  };

  /** The last line answers the client, if it waits at this member. */
  #onApplied(origin: number, sequence: number, result: ApplyResult | Refused): void {
    if (result.kind === 'lease') this.#parts.leases.onApplied(result);
    if (result.kind === 'alarm') this.#parts.alarms.reload();
    if (result.kind === 'auth') this.#onAuthChanged();
    if (result.kind === 'login') this.#parts.auth.onLogin(result.login, result.index);
    if (result.kind === 'configuration' && result.taken !== undefined) this.#host.configurationChanged(result.taken);
    if (result.kind === 'compact' && result.outcome.ok) this.#onCompacted(result.previous);
    this.#parts.writes.onApplied(origin, sequence, result);
  }

  #onCompacted(previous: number): void {
    // Only a HashKV that names no keyspace is answered from these hashes.
    if (this.#options.name === 'default') this.compactionHashes.begin(previous, this.maintenance.size.inUseBytes);
    this.maintenance.startCompaction();
  }

  /** The change is flushed at once, so that a member that restarts without a quorum still enforces it. */
  #onAuthChanged(): void {
    this.#parts.auth.reload();
    this.maintenance.flushSoon();
  }

  /** A write that the ending epoch accepted but did not decide is void, so it may be proposed again. */
  #onStopSign(entry: Entry): void {
    const stage = decodeConfigurationEpoch(entry.payload);
    this.#epoch = { stage, start: entry.index, previous: { stage: this.#epoch.stage, start: this.#epoch.start } };
    writeGroupRecord(this.#space, { ...groupRecordOf(this.#space), stage: this.#epoch });
    this.#parts.writes.onEpochEnded(stage.epoch - 1);
    this.#host.epochChanged();
  }

  /** A snapshot has replaced the state, and the log is about to follow. */
  #onReplaced({ index }: AppliedPosition): EpochRecord {
    this.compactionHashes.clear();
    this.#parts.alarms.reload();
    this.#parts.comparison.load();
    this.#parts.auth.reload();
    this.#epoch = groupRecordOf(this.#space).stage ?? this.#options.at.first;
    this.#applier.dropThrough(index, this.#epoch.stage.epoch);
    // The snapshot may contain writes that are still pending here. The end of their epoch would wrongly propose them again.
    this.#parts.writes.failSentElsewhereThan(undefined, EtcdErrors.timeout);
    this.#parts.watches.onReplaced();
    return this.#epoch;
  }

  /** An entry may be half applied, so nothing more is applied or flushed. */
  readonly #halt = (damage: string): void => {
    this.#halted = true;
    this.maintenance.close();
    this.#host.damage.halt(`keyspace ${this.#options.name}: ${damage}`);
  };

  #createMaintenance(): StorageMaintenance {
    const host = this.#host;
    const { name, log, space } = this.#options;
    const { logWriter, replica } = this.#parts;
    const matches = (): number[] => replica.status().progress.map(({ match }) => match);
    const { snapshotCount, catchupEntries, meters } = host.options;
    const permits = {
      flush: host.diskSpace.permit(() => space.statistics().overlayBytes, host.budget?.flush),
      compaction: host.diskSpace.permit(() => 0, host.budget?.compaction),
      counting: host.budget?.counting,
    };
    const options = { snapshotCount, catchupEntries, random: () => host.runtime.random.next(), permits };
    return new StorageMaintenance(space, host.runtime.clock, options, {
      durableIndex: () => logWriter.durable.value,
      base: () => log.base.index,
      baseMax: () => (host.damage.needsWholeLog ? 0 : this.installer.snapshots.keptFrom),
      oldThrough: (limit) => logWriter.oldThrough(limit),
      sparingLaggards: (index) => logWriter.sparingLaggards(index, matches()),
      moveBase: (index) => logWriter.moveBase(index),
      beforeFlush: () => this.#parts.comparison.store(),
      flushed: (took) => {
        meters?.flush(took);
        host.wake();
      },
      damaged: (damage) => host.damage.note(damage),
      failed: (error) => {
        if (error instanceof CorruptRecordError) this.#halt(error.message);
        else host.runtime.fatal(`cannot write the state of keyspace ${name}`, error);
      },
    });
  }
}
