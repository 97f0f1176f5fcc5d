// Reads the log after a snapshot into a scratch file. Log files may overlap, and a running writer replaces small ones by a large one.
import { ByteWriter } from '@reknit/base';
import type { AlarmMember } from '@reknit/etcd-api';
import type { SnapshotContent, Version } from '@reknit/etcd-snapshot';
import { type LogEntry, readCatalogue, type SnapshotEntry } from '../catalogue.js';
import { type BackupError, isFileFault } from '../errors.js';
import type { Repository } from '../format/framing.js';
import { type LogRecord, readLog, readRecords, writeRecord } from '../format/log-records.js';
import type { ScratchFile } from '../scratch-file.js';

export interface Target {
  /** No later revision is taken. */
  readonly revision: number;
  /** Nothing that was seen later is taken. */
  readonly time: number;
  /** Whether the changes of leases and alarms after the last revision are read too. */
  readonly tail: 'read' | 'skip';
}

export class Replay {
  revision: number;
  time: number;
  files = 0;
  /** Whether a record beyond the target was seen, which proves that nothing before it is lacking. */
  passedTarget = false;
  /** The files that could not be used. */
  readonly faults: { readonly log: LogEntry; readonly error: BackupError }[] = [];
  readonly #base: SnapshotContent;
  readonly #snapshot: SnapshotEntry;
  readonly #spool: ScratchFile;
  readonly #target: Target;
  readonly #blockBytes: number[] = [];
  readonly #ttls: Map<bigint, number>;
  #alarms: readonly AlarmMember[];

  constructor(snapshot: SnapshotEntry, base: SnapshotContent, spool: ScratchFile, target: Target) {
    this.#snapshot = snapshot;
    this.#base = base;
    this.#spool = spool;
    this.#target = target;
    this.revision = base.revision;
    this.time = snapshot.time;
    this.#ttls = new Map(base.leases.map(({ id, ttl }) => [id, ttl]));
    this.#alarms = base.alarms;
  }

  /** Goes as far towards the target as the files allow. */
  async read(repository: Repository, listed: readonly LogEntry[], signal: AbortSignal | undefined): Promise<void> {
    const tried = new Set<string>();
    let logs = listed;
    let listedAt: number | undefined;
    while (!this.passedTarget && !(this.revision === this.#target.revision && this.#target.tail === 'skip')) {
      logs = logs.filter(({ name, revision }) => revision >= this.revision && !tried.has(name));
      const log = this.#next(logs);
      if (log !== undefined) {
        tried.add(log.name);
        await this.#readFile(repository, log, signal);
      } else if (this.revision < this.#target.revision && listedAt !== this.revision) {
        listedAt = this.revision;
        const { branches } = await readCatalogue(repository.storage, signal);
        logs = branches.find(({ name }) => name === this.#snapshot.branch)?.logs ?? [];
      } else return;
    }
  }

  content(keeps: (key: Uint8Array) => boolean): SnapshotContent {
    const { compactRevision, auth } = this.#base;
    const leases = [...this.#ttls].map(([id, ttl]) => ({ id, ttl }));
    return {
      revision: this.revision,
      compactRevision,
      auth,
      leases,
      alarms: this.#alarms,
      versions: () => this.#versions(keeps),
    };
  }

  /** Files that end here come first, since they may hold leases. Then the file that reaches furthest does. */
  #next(logs: readonly LogEntry[]): LogEntry | undefined {
    const fitting = logs.filter(({ after }) => after <= this.revision);
    return (
      fitting.find(({ revision, time }) => revision === this.revision && time >= this.time) ??
      fitting.findLast(({ revision }) => revision > this.revision)
    );
  }

  async #readFile(repository: Repository, log: LogEntry, signal: AbortSignal | undefined): Promise<void> {
    const records = await readLog(repository, log, signal).catch((error) => {
      if (!isFileFault(error)) throw error;
      if (error.fault !== 'missing') this.faults.push({ log, error });
    });
    if (records === undefined) return;
    this.files++;
    const block = new ByteWriter();
    for (const record of records) {
      if (
        record.kind === 'revision' ? record.revision <= this.revision : record.revision < this.revision || record.time < this.time
      )
        continue;
      this.passedTarget = record.revision > this.#target.revision || record.time > this.#target.time;
      if (this.passedTarget) break;
      this.#apply(record, block);
    }
    this.#blockBytes.push(block.length);
    await this.#spool.append(block.view());
  }

  #apply(record: LogRecord, block: ByteWriter): void {
    this.revision = record.revision;
    this.time = record.time;
    switch (record.kind) {
      case 'revision':
        for (const { lease, ttl } of record.events) if (lease !== 0n && !this.#ttls.has(lease)) this.#ttls.set(lease, ttl);
        return writeRecord(block, record);
      case 'leases':
        for (const id of record.revoked) this.#ttls.delete(id);
        for (const { id, ttl } of record.granted) this.#ttls.set(id, ttl);
        return;
      case 'alarms':
        this.#alarms = record.alarms;
    }
  }

  *#versions(keeps: (key: Uint8Array) => boolean): Iterable<Version> {
    for (const version of this.#base.versions()) if (keeps(version.key)) yield version;
    let position = 0;
    for (const bytes of this.#blockBytes) {
      for (const record of readRecords(this.#spool.read(position, bytes)))
        if (record.kind === 'revision') yield* record.events.filter(({ key }) => keeps(key));
      position += bytes;
    }
  }
}
