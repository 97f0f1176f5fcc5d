// A PostgreSQL database with a backup, whose drivers are called directly. This stands in for the agents.
import { execFileSync, execSync } from 'node:child_process';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { DatabaseBackupSettings } from '@reknit/config';
import type { BackupDriver, Survey } from '@reknit/failover';
import { expect } from 'vitest';
import { findBinaries } from '../../packages/drivers/postgres/src/tools.js';
import { ACCOUNT, call, eventually, type Instance, PASSWORDS, useServers } from './postgres-servers.js';

export const KEY = 'the-key-of-the-tests-0123456789abcdef';
const DAY_MS = 86_400_000;

export const backupOf = ({ driver }: Instance): BackupDriver => driver.backup!;

export const filesIn = (directory: string, pattern: RegExp = /./): string[] =>
  readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => pattern.test(name))
    .map((name) => join(directory, name))
    .sort();

export const failure = (fault: string, message: RegExp | string): object => ({ fault, message: expect.stringMatching(message) });

export class BackedUp {
  primary: Instance;
  other: Instance;
  /** It has no data at first. */
  readonly spare: Instance;
  readonly directory: string;
  settings: DatabaseBackupSettings;

  static async use(): Promise<BackedUp> {
    return new BackedUp(await useServers());
  }

  private constructor({ instances, directory }: Awaited<ReturnType<typeof useServers>>) {
    [this.primary, this.other, this.spare] = instances;
    this.directory = directory;
    const keyFile = join(directory, 'db.key');
    writeFileSync(keyFile, `${KEY}\n`, { mode: 0o600 });
    this.settings = {
      to: join(directory, "the 100%f 'place'"),
      keyFile,
      everyMs: DAY_MS,
      keepMs: 14 * DAY_MS,
      verifyEveryMs: DAY_MS,
    };
    // The tests run on another version with this, and a pgBackRest for it in the PATH.
    for (const each of instances) each.reopen({ bin: process.env.POSTGRES_BIN });
  }

  get backup(): BackupDriver {
    return backupOf(this.primary);
  }

  declare(change: Partial<DatabaseBackupSettings> = {}): void {
    this.settings = { ...this.settings, ...change };
    for (const each of [this.primary, this.other, this.spare]) each.reopen({ backup: this.settings });
  }

  /** Starts a primary with small segments and an empty table. */
  async found(): Promise<void> {
    const { primary } = this;
    await primary.driver.initialize(call);
    execFileSync(this.#program('pg_resetwal'), ['--wal-segsize=1', primary.data], { ...ACCOUNT.ids, cwd: '/' });
    // No standby can start on that WAL.
    await primary.start('primary');
    await primary.reaches({ role: 'primary' });
    await primary.waitFor([]);
    await primary.driver.promote(call);
    await primary.inspect();
    await primary.sql('create table t (id serial primary key)');
  }

  async restart(): Promise<void> {
    await this.primary.stopObserved();
    await this.primary.start();
    await this.promote();
  }

  async promote(): Promise<void> {
    await this.primary.promote();
    await this.primary.inspect();
  }

  async failOver(): Promise<void> {
    await this.other.driver.detach(call);
    await this.primary.stop('SIGKILL');
    [this.primary, this.other] = [this.other, this.primary];
    await this.promote();
  }

  async rejoin(): Promise<void> {
    const { primary, other } = this;
    await other.stop();
    if ((await other.resync(primary, 'rewind')) === 'needs-clone') await other.resync(primary, 'clone');
    await other.catchUp(primary);
    await other.inspect();
  }

  /** Commits a row. @returns a moment between that and the next commit, and the rows of that moment */
  async write(): Promise<{ readonly at: number; readonly rows: string }> {
    const rows = await this.primary.sql('insert into t default values; select id from t order by 1');
    const at = Date.now() + 1;
    await eventually(Date.now).toBeGreaterThan(at);
    return { at, rows: rows.join('\n') };
  }

  /** @returns its name */
  async fillSegment(): Promise<string> {
    await this.write();
    return `${await this.primary.sql('select pg_walfile_name(pg_switch_wal())')}`;
  }

  async backUp(kind: 'full' | 'any' = 'any'): Promise<string> {
    await this.backup.prepare(call);
    await this.backup.backUp({ isFull: kind === 'full', replicas: [] }, call);
    return (await this.survey()).backups.at(-1)!.id;
  }

  survey(): Promise<Survey> {
    return this.backup.survey(call);
  }

  /** Stores all that is written, and expects the promise of that. */
  async expectStored(): Promise<Survey> {
    const since = Date.now();
    await this.backup.mark(call);
    const survey = await this.survey();
    expect(survey.failures).toEqual([]);
    expect(survey.storedUntil).toBeGreaterThanOrEqual(since);
    return survey;
  }

  async verify(): Promise<string> {
    return backupOf(this.other).trial(await this.backup.mark(call), call);
  }

  /** Restores a side copy on an instance that may have no data, and starts it as a user would. */
  async rowsAt(to: number | undefined): Promise<string> {
    const into = join(this.directory, 'side copy');
    const { startCommand } = await backupOf(this.spare).restore({ to, target: { into } }, call);
    execSync(startCommand!, { cwd: '/' });
    try {
      const options = { env: { PGPASSWORD: PASSWORDS.POSTGRES_PASSWORD }, encoding: 'utf8' } as const;
      return execFileSync(
        this.#program('psql'),
        ['-XAt', '-h', into, '-U', 'postgres', '-c', 'select id from t order by 1'],
        options,
      ).trim();
    } finally {
      process.kill(Number.parseInt(readFileSync(join(into, 'postmaster.pid'), 'utf8'), 10), 'SIGQUIT');
      await eventually(() => readdirSync(into)).not.toContain('postmaster.pid');
      rmSync(into, { recursive: true });
    }
  }

  /** @returns the rows afterwards */
  async restoreInPlace(to: number | undefined): Promise<string> {
    const { primary } = this;
    const { dataset } = await this.backup.restore({ to, target: { generation: Date.now() } }, call);
    await primary.stopObserved();
    for (const _ of ['first', 'repeated']) await primary.driver.installRestored!(dataset, call);
    await this.restart();
    expect(await primary.dataset()).toBe(dataset);
    return (await primary.sql('select id from t order by 1')).join('\n');
  }

  #program(name: string): string {
    return join(findBinaries(this.primary.settings.bin), name);
  }
}
