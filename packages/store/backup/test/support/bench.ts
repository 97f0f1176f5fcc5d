// A cluster in this process, a load on it, and backups that run until the test ends.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Client, createClient } from '@reknit/client';
import type { SnapshotContent } from '@reknit/etcd-snapshot';
import { openSnapshotFile } from '@reknit/etcd-snapshot/node';
import { expect, onTestFinished } from 'vitest';
import { type Keys, keysOfSnapshot, Load } from '../../../../../tests/support/backup-load.js';
import { ON_NODE } from '../../../../../tests/support/on-node.js';
import { freeLoopbackPorts } from '../../../../cli/src/embed/free-ports.js';
import { type EmbeddedMember, startEmbeddedMember } from '../../../../host/src/embedded/start-member.js';
import { directoryStorage, type MemberStorage, memoryStorage } from '../../../../host/src/embedded/storage.js';
import { restoreDataDirectory } from '../../../../host/src/restore/restore-member.js';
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
  readonly client: Client;
  readonly #member: EmbeddedMember;
  readonly #ports: readonly number[];
  readonly #writers: Writer[] = [];

  private constructor(member: EmbeddedMember, ports: readonly number[]) {
    this.#member = member;
    this.#ports = ports;
    this.client = createClient({ endpoints: member.endpoint, timeoutMs: 120_000 });
  }

  static async start(storage: MemberStorage = memoryStorage(), samePorts?: readonly number[]): Promise<Bench> {
    const ports = samePorts ?? (await freeLoopbackPorts(2));
    const [clientAddress, n1] = ports.map((port) => `127.0.0.1:${port}`) as [string, string];
    const options = {
      name: 'n1',
      cluster: { n1 },
      clientAddress,
      storage,
      secret: 'the secret of the bench',
      electionTimeoutMs: 500,
    };
    const member = await startEmbeddedMember(options).catch((error) => {
      if (samePorts !== undefined || error.code !== 'address-in-use') throw error;
    });
    if (member === undefined) return Bench.start(storage);
    const bench = new Bench(member, ports);
    onTestFinished(async () => {
      for (const writer of bench.#writers) await writer.stop();
      bench.client.close();
      await bench.kill();
      rmSync(bench.scratchDirectory, { recursive: true });
    });
    await member.ready;
    return bench;
  }

  get endpoint(): string {
    return this.#member.endpoint;
  }

  kill(): Promise<void> {
    return this.#member.stop('at-once');
  }

  /** Starts a member at the same addresses in place of this one. Its cluster has the same id. */
  async replace(storage?: MemberStorage): Promise<Bench> {
    await this.kill();
    return Bench.start(storage, this.#ports);
  }

  /** Starts another cluster from the backup of this one. */
  async startRestored(options: Partial<MaterializeOptions> = {}, revisions: 'jump' | 'keep' = 'jump'): Promise<Bench> {
    const made = await this.restore(options);
    const dataDirectory = mkdtempSync(join(this.scratchDirectory, 'copy-'));
    const file = join(this.scratchDirectory, 'restored.db');
    const { revision } = await restoreDataDirectory({ file, dataDirectory, revisions, issuedRevision: made.highestRevision });
    const copy = await Bench.start(directoryStorage(dataDirectory));
    copy.load.inherit(this.load, made.revision, revision);
    return copy;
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
    const running = runBackup({
      ...ON_NODE,
      storage,
      client,
      scratchDirectory,
      ...schedule,
      signal: stop.signal,
      onStatus,
      ...options,
    });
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
