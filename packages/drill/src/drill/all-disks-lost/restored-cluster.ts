// The cluster of the drill `all-disks-lost`. Each round kills every process under load, deletes the directories of all members and of the
// agent, and brings the data back with the command that an operator would type. Only the backup, its key and the settings survive.
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { openStorage, readCatalogue } from '@reknit/backup';
import type { Millis } from '@reknit/base';
import type { BackupReport, BackupSettings } from '@reknit/host/agent';
import { type ClusterCallbacks, MAIN, nodeDirectory, type Protocol, SupervisedCluster } from '@reknit/operations/cluster';
import { formatElapsed, OperationError, plural, poll, sleep } from '@reknit/operations/common';
import { CheckedLoad } from '../../load/checked-load.js';
import { openScratchCluster } from '../../load/scratch-cluster.js';
import { type Loss, lossOf } from './loss.js';

export interface RestoredRound extends Pick<Loss, 'acknowledged' | 'lostWrites' | 'lostMs'> {
  /** The most that could be lost, going by the last `reknit status` before the loss. */
  readonly promisedMs: Millis;
  /** The time from the loss to the first write that the restored cluster accepted. */
  readonly backAfterMs: Millis;
  readonly restoredRevision: number;
  readonly firstRevision: number;
  readonly objections: readonly string[];
}

export interface Watcher extends ClusterCallbacks {
  readonly onActivity: (text: string) => void;
  readonly signal: AbortSignal;
}

const PREFIX = 'checked/';
const WITHIN_MS = 120_000;
const HOUR_MS = 3_600_000;
/** Snapshots come this often, so that the restore needs one that was taken under load, and the log after it. */
const SNAPSHOT_EVERY_MS = 3000;

export class RestoredCluster {
  readonly #backup: Required<Pick<BackupSettings, 'keyFile'>> & BackupSettings;
  readonly #watcher: Watcher;
  #cluster: SupervisedCluster;
  #isRunning = true;

  private constructor(cluster: SupervisedCluster, watcher: Watcher) {
    this.#cluster = cluster;
    this.#backup = backupIn(cluster.dataDir);
    this.#watcher = watcher;
  }

  static async open(dataDir: string, protocol: Protocol | undefined, watcher: Watcher): Promise<RestoredCluster> {
    const backup = backupIn(dataDir);
    mkdirSync(dataDir, { recursive: true, mode: 0o700 });
    writeFileSync(backup.keyFile, randomBytes(32), { mode: 0o600 });
    return new RestoredCluster(await openScratchCluster(dataDir, { backup }, watcher, protocol), watcher);
  }

  get runtime(): SupervisedCluster['runtime'] {
    return this.#cluster.runtime;
  }

  /** @param calmMs how long the load goes on after a snapshot has been stored */
  async round(calmMs: Millis): Promise<RestoredRound> {
    const { clock } = this.runtime;
    await this.#cluster.ready();
    await this.#cluster.client.kv.deleteRange({ key: PREFIX, prefix: true });
    const load = new CheckedLoad({ endpoints: this.#cluster.endpoints, clock });
    const { lostAt, promisedMs } = await this.#loseUnder(load, calmMs);
    const restoredRevision = await this.#restore();
    const { client } = this.#cluster;
    const firstRevision = (await client.kv.put({ key: 'back' }, { timeoutMs: WITHIN_MS })).header!.revision;
    const backAfterMs = clock.now() - lostAt;
    const { kvs } = await client.kv.range({ key: PREFIX, prefix: true }, { timeoutMs: WITHIN_MS });
    const keys = new Map(kvs.map(({ key, value, modRevision }) => [textOf(key), { value: textOf(value), modRevision }]));
    const { wrongKeys, highestRevision, ...loss } = lossOf(load.history, { revision: restoredRevision, keys }, lostAt);
    const { linearizability } = load.judge();
    const objections = [
      wrongKeys.length > 0 && `${plural(wrongKeys.length, 'key')} came back wrong, such as ${wrongKeys[0]}`,
      loss.lostWrites === loss.acknowledged && 'no write came back',
      loss.lostMs > promisedMs && `more was lost than the ${formatElapsed(promisedMs)} that the status had announced`,
      firstRevision <= highestRevision && `revision ${firstRevision} was issued a second time`,
      linearizability.kind === 'violation' && `the history is not linearizable: ${linearizability.reason}`,
    ].filter((objection) => objection !== false);
    return { ...loss, promisedMs, backAfterMs, restoredRevision, firstRevision, objections };
  }

  async stop(): Promise<void> {
    if (this.#isRunning) await this.#cluster.stop('reknit drill');
  }

  /** Cleans up when the cluster is already stopped or cannot be stopped. */
  leave(): void {
    this.#cluster.close();
  }

  async #loseUnder(load: CheckedLoad, calmMs: Millis): Promise<{ lostAt: Millis; promisedMs: Millis }> {
    const { clock } = this.runtime;
    const begunAt = clock.wall();
    load.start();
    try {
      await this.#untilBackup('a verified backup', ({ verified }) => verified !== null);
      await this.#untilBackup('a snapshot under load', ({ snapshot }) => (snapshot?.time ?? 0) > begunAt + SNAPSHOT_EVERY_MS / 2);
      await sleep(calmMs);
      const askedAt = clock.now();
      const { lostSeconds } = await this.#untilBackup('the status', (report) => report.lostSeconds !== null);
      const lostAt = await this.#destroy();
      return { lostAt, promisedMs: lostSeconds! * 1000 + lostAt - askedAt };
    } finally {
      await load.abandon();
    }
  }

  async #untilBackup(what: string, isMet: (report: BackupReport) => boolean): Promise<BackupReport> {
    this.#watcher.onActivity(`waiting for ${what}`);
    const met = await poll(WITHIN_MS, async () => {
      this.#watcher.signal.throwIfAborted();
      const { backup } = await this.#cluster.agentStatus();
      const [problem] = backup?.problems ?? [];
      if (problem !== undefined) throw new OperationError('the backup has a problem', problem.text);
      return backup !== undefined && isMet(backup) ? backup : undefined;
    });
    if (met !== undefined) return met;
    throw new OperationError(`${what} did not come in ${WITHIN_MS / 1000} s`, this.#seeLogs());
  }

  /** @returns the moment of the loss */
  async #destroy(): Promise<Millis> {
    const { clock, processes } = this.runtime;
    const { dataDir, layout } = this.#cluster;
    const { process: agent, subjects } = await this.#cluster.agentStatus();
    const members = subjects.flatMap((subject) => subject.process ?? []);
    this.#watcher.onActivity('killing every process, and deleting every data directory');
    this.#cluster.close();
    this.#isRunning = false;
    const lostAt = clock.now();
    // The backup's processes are in the agent's group. They must not get the chance to store what they hold.
    process.kill(-agent.pid, 'SIGKILL');
    for (const member of members) processes.signal(member, 'SIGKILL');
    await Promise.all([agent, ...members].map((each) => new Promise<void>((gone) => processes.watch(each, gone))));
    for (const directory of [join(dataDir, 'agent'), ...layout.nodes.map(({ name }) => nodeDirectory(dataDir, name))])
      rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
    return lostAt;
  }

  /** @returns the revision that the backup reached */
  async #restore(): Promise<number> {
    const { dataDir, layout } = this.#cluster;
    const backup = this.#backup;
    this.#watcher.onActivity('reknit restore');
    // Each earlier round has left a branch, and a restore does not choose among them by itself.
    const [newest] = (await readCatalogue(await openStorage({ to: backup.to }, this.runtime.clock))).branches;
    const source = ['--from', backup.to, '--key-file', backup.keyFile, ...(newest ? ['--branch', newest.name] : [])];
    const words = [MAIN, 'restore', ...source, '--data', dataDir, '--json'];
    const { stdout } = await promisify(execFile)(process.execPath, words).catch((error: Error & { stderr?: string }) => {
      this.#watcher.signal.throwIfAborted();
      throw new OperationError(`the restore has failed: ${error.stderr?.trim() || error.message}`, this.#seeLogs());
    });
    this.#watcher.onActivity('starting the restored cluster');
    this.#cluster = (await SupervisedCluster.open(dataDir, layout, { backup, remember: false }, this.#watcher)).cluster;
    this.#isRunning = true;
    await this.#cluster.ready();
    return JSON.parse(stdout).backup.revision;
  }

  #seeLogs(): string {
    return `see the logs in ${this.#cluster.dataDir}`;
  }
}

const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString();

const backupIn = (dataDir: string): BackupSettings & { readonly keyFile: string } => ({
  to: join(dataDir, 'backup'),
  keyFile: join(dataDir, 'backup.key'),
  everyMs: SNAPSHOT_EVERY_MS,
  keepMs: HOUR_MS,
  verifyEveryMs: HOUR_MS,
});
