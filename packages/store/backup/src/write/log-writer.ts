// Buffers the changes of a cluster and stores them as log files. One file a second would make the catalogue long, so the last file of
// a run of small ones repeats them all, and they are removed later.
import { ByteWriter } from '@reknit/base';
import type { SnapshotLease } from '@reknit/etcd-snapshot';
import type { Random } from '@reknit/runtime';
import { fileNameOf } from '../catalogue.js';
import type { Change } from '../follow/changes.js';
import { type FileHeader, frame, type Repository } from '../format/framing.js';
import { type LoggedEvent, type LogRecord, writeRecord } from '../format/log-records.js';
import { chunksOf } from '../storage/storage.js';

/** While the storage is away, this much is buffered. The rest waits in the cluster's history. */
const BUFFER_BYTES_MAX = 16 * 1024 * 1024;
/** The memory that a buffered batch needs besides its bytes. */
const BATCH_BYTES = 300;
/** A restore holds one file in memory. */
const FILE_BYTES = 4 * 1024 * 1024;
/** That is five minutes of a cluster that is written to all the time. */
const RUN_FILES = 300;
/** The follower announces each lease before its first use, so this TTL in seconds is a last resort. */
const UNKNOWN_TTL = 60;

interface Batch {
  readonly bytes: Uint8Array;
  readonly revision: number;
  readonly time: number;
  /** All that was acknowledged before this time is in this batch or an earlier one. */
  completeUntil: number | undefined;
}

interface Run {
  readonly after: number;
  readonly files: { readonly name: string; readonly content: Uint8Array }[];
  bytes: number;
}

export interface LogStart {
  readonly branch: string;
  readonly cluster: string;
  readonly after: number;
  readonly leases: readonly SnapshotLease[];
}

export class LogWriter {
  storedRevision: number;
  storedUntil: number | undefined;
  readonly #repository: Repository;
  readonly #random: Random;
  readonly #start: LogStart;
  readonly #ttls: Map<bigint, number>;
  readonly #batches: Batch[] = [];
  #bufferedBytes = 0;
  #revision: number;
  #time = 0;
  #run: Run;
  /** They stay for one more run, so that a reader whose listing is under way finds either them or their replacement. */
  #replaced: readonly string[] = [];
  #removable: readonly string[] = [];

  constructor(repository: Repository, start: LogStart, random: Random) {
    this.#random = random;
    this.#repository = repository;
    this.#start = start;
    this.#ttls = new Map(start.leases.map(({ id, ttl }) => [id, ttl]));
    this.storedRevision = this.#revision = start.after;
    this.#run = { after: start.after, files: [], bytes: 0 };
  }

  get isEmpty(): boolean {
    return this.#batches.length === 0;
  }

  get hasWholeFile(): boolean {
    return this.#bufferedBytes >= FILE_BYTES;
  }

  get isFull(): boolean {
    return this.#bufferedBytes >= BUFFER_BYTES_MAX;
  }

  add(change: Change, now: number): void {
    const revision = this.#revision;
    switch (change.kind) {
      case 'revisions':
        for (const { id, ttl } of change.leases) this.#ttls.set(id, ttl);
        return this.#buffer(
          change.revisions.map(({ revision, events, seenAtMs }) => ({
            kind: 'revision',
            revision,
            time: this.#stamp(seenAtMs),
            events: events.map(({ type, kv }, sub): LoggedEvent => {
              const { key, value, createRevision, version, lease } = kv;
              return {
                revision,
                sub,
                deleted: type === 'delete',
                key,
                value,
                createRevision,
                version,
                lease,
                ttl: this.#ttlOf(lease),
              };
            }),
          })),
        );
      case 'leases':
        for (const id of change.revoked) this.#ttls.delete(id);
        for (const { id, ttl } of change.granted) this.#ttls.set(id, ttl);
        return this.#buffer([{ ...change, revision, time: this.#stamp(now) }]);
      case 'alarms':
        return this.#buffer([{ ...change, revision, time: this.#stamp(now) }]);
      case 'caught-up':
        if (this.isEmpty) this.storedUntil = change.atMs;
        else this.#batches.at(-1)!.completeUntil = change.atMs;
        return;
      case 'auth':
        // Only a snapshot holds the hashes of passwords.
        return;
    }
  }

  /** Stores one file. After a failure it may be called again. */
  async flush(signal: AbortSignal): Promise<void> {
    let bytes = 0;
    const batches: Batch[] = [];
    for (const batch of this.#batches) {
      batches.push(batch);
      if ((bytes += batch.bytes.length + BATCH_BYTES) >= FILE_BYTES) break;
    }
    if (batches.length === 0) return;
    const { revision, time } = batches.at(-1)!;
    const content = Buffer.concat(batches.map((batch) => batch.bytes));
    const run = this.#run;
    const endsRun = run.files.length + 1 >= RUN_FILES || run.bytes + bytes >= FILE_BYTES;
    const { branch, cluster } = this.#start;
    const header: FileHeader = { kind: 'log', cluster, branch, after: endsRun ? run.after : this.storedRevision, revision, time };
    const name = fileNameOf(header, this.#random);
    const whole = endsRun ? Buffer.concat([...run.files.map((file) => file.content), content]) : content;
    await this.#repository.storage.write(name, frame(header, chunksOf(whole), this.#repository.key), signal);

    this.#batches.splice(0, batches.length);
    this.#bufferedBytes -= bytes;
    this.storedRevision = revision;
    this.storedUntil = batches.findLast((batch) => batch.completeUntil !== undefined)?.completeUntil ?? this.storedUntil;
    run.files.push({ name, content });
    run.bytes += content.length;
    if (!endsRun) return;
    // What nobody fetched in time is left to the retention.
    this.#removable = [...this.#removable, ...this.#replaced].slice(-2 * RUN_FILES);
    this.#replaced = run.files.slice(0, -1).map((file) => file.name);
    this.#run = { after: revision, files: [], bytes: 0 };
  }

  /** Returns each file once whose content another file repeats. */
  takeRemovable(): readonly string[] {
    const names = this.#removable;
    this.#removable = [];
    return names;
  }

  #ttlOf(lease: bigint): number {
    return lease === 0n ? 0 : (this.#ttls.get(lease) ?? UNKNOWN_TTL);
  }

  /** Times in the log never go back, even if the clock does. */
  #stamp(time: number): number {
    return (this.#time = Math.max(this.#time, Math.ceil(time)));
  }

  #buffer(records: readonly LogRecord[]): void {
    if (records.length === 0) return;
    const writer = new ByteWriter();
    for (const record of records) writeRecord(writer, record);
    this.#revision = records.at(-1)!.revision;
    this.#batches.push({ bytes: writer.copy(), revision: this.#revision, time: this.#time, completeUntil: undefined });
    this.#bufferedBytes += writer.length + BATCH_BYTES;
  }
}
