// A cluster in this process, a load on it, and backups that run until the test ends.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Client } from '@reknit/client';
import type { SnapshotContent } from '@reknit/etcd-snapshot';
import { openSnapshotFile } from '@reknit/etcd-snapshot/node';
import { expect, onTestFinished } from 'vitest';
import { type Keys, keysOfSnapshot, Load } from '../../../../tests/support/backup-load.js';
import { type LocalCluster, startCluster } from '../../../cli/src/embed/start-cluster.js';
import {
  type BackupStatus,
  type Materialized,
  type MaterializeOptions,
  materialize,
  type RunBackupOptions,
  runBackup,
} from '../../src/index.js';
import { MemoryStorage } from './memory-storage.js';

export const HOUR = 3_600_000;

export interface Writer {
  status: BackupStatus;
  /** Every status so far, for those that last too briefly to be polled. */
  readonly reports: BackupStatus[];
  stored(revision: number): Promise<void>;
  stop(): Promise<void>;
}

export class Bench {
  readonly scratchDirectory: string = mkdtempSync(join(tmpdir(), 'reknit-backup-'));
  readonly storage: MemoryStorage = new MemoryStorage();
  readonly load: Load = new Load();
  readonly cluster: LocalCluster;
  readonly client: Client;
  readonly #writers: Writer[] = [];

  private constructor(cluster: LocalCluster) {
    this.cluster = cluster;
    this.client = cluster.client({ timeoutMs: 120_000 });
  }

  static async start(): Promise<Bench> {
    const bench = new Bench(await startCluster({ nodes: 1 }));
    onTestFinished(async () => {
      for (const writer of bench.#writers) await writer.stop();
      await bench.cluster.stop();
      rmSync(bench.scratchDirectory, { recursive: true });
    });
    return bench;
  }

  write(options: Partial<RunBackupOptions> = {}): Writer {
    const { storage, client, scratchDirectory } = this;
    const stop = new AbortController();
    const writer: Writer = {
      status: {},
      reports: [],
      stored: (revision) =>
        expect.poll(() => writer.status.storedRevision ?? 0, { interval: 5 }).toBeGreaterThanOrEqual(revision),
      stop() {
        stop.abort();
        return running;
      },
    };
    const onStatus = (status: BackupStatus): void => void writer.reports.push((writer.status = status));
    const schedule = { everyMs: HOUR, keepMs: HOUR, flushMs: 20 };
    const running = runBackup({ storage, client, scratchDirectory, ...schedule, signal: stop.signal, onStatus, ...options });
    this.#writers.push(writer);
    return writer;
  }

  /** Starts a backup, and waits for its first snapshot. */
  async begin(options: Partial<RunBackupOptions> = {}): Promise<Writer> {
    const writer = this.write(options);
    await writer.stored(this.load.revision);
    return writer;
  }

  /** Restores, and demands that the keys equal the model's and that each of their leases exists. */
  async restore(
    options: Partial<MaterializeOptions> = {},
  ): Promise<Materialized & { keys: Keys } & Pick<SnapshotContent, 'leases' | 'auth'>> {
    const file = join(this.scratchDirectory, 'restored.db');
    const result = await materialize({ storage: this.storage, file, ...options });
    const content = openSnapshotFile(file);
    const keys = keysOfSnapshot(content);
    content.close();
    expect(content.revision).toBe(options.revision ?? result.revision);
    expect(keys).toEqual(this.load.at(result.revision, Buffer.from(options.prefix ?? []).toString()));
    const leased = Object.values(keys).flatMap(([, , , , lease]) => (lease === 0n ? [] : [lease]));
    expect(content.leases.map(({ id }) => id)).toEqual(expect.arrayContaining(leased));
    return { ...result, keys, leases: content.leases, auth: content.auth };
  }
}
