// A rolling upgrade of three hosts whose databases the last release has backed up, and has restored in place.
import fs from 'node:fs';
import { basename } from 'node:path';
import type { BackupListing } from '@reknit/failover';
import { expect, onTestFailed, onTestFinished, test, vi } from 'vitest';
import { Fleet } from '../support/fleet.js';
import { NOTE_CLIENTS, PASSWORD_LINES } from '../support/note-clients.js';
import { freePortBlock } from '../support/ports.js';
import { filesIn } from '../support/postgres-backup.js';
import { isRoot } from '../support/postgres-servers.js';
import { LAUNCHER, type Status } from '../support/reknit-command.js';
import { releasedLauncher } from '../support/released-version.js';
import { LAST_RELEASE } from '../support/releases.js';
import { sql } from '../twin/postgres-clients.js';

const RELEASED = releasedLauncher(LAST_RELEASE);
const HOSTS = ['a', 'b', 'c'];
const PATIENCE = { timeout: 120_000, interval: 2000 };

test.runIf(RELEASED).each(['redis', 'postgres'] as const)(
  'the backup of %s goes on in its history at each step, and restores moments of both versions',
  async (driver) => {
    const [bench, first, client] = [new Fleet(), await freePortBlock(60), NOTE_CLIENTS[driver]];
    onTestFailed(() => console.error(HOSTS.map((host) => `${host}:\n${bench.upOf(host).output}`).join('\n')));
    onTestFinished(async () => {
      await Promise.all(HOSTS.map((host) => bench.on(host, 'down')));
      await bench.close();
    });
    const proxy = first + 55;
    const db = {
      ...{ driver, hosts: HOSTS, ports: first + 50, data: `var/\${subject}`, envFile: 'db.env', replication: { proxy } },
      ...(isRoot && { user: 'postgres' }),
      backup: { to: 'place', keyFile: 'db.key' },
    };
    fs.chmodSync(bench.directory, 0o755);
    bench.write('db.env', PASSWORD_LINES);
    bench.write('db.key', 'k'.repeat(32));
    bench.write('reknit.yaml', {
      fleet: bench.section(HOSTS, first + 40),
      cluster: { nodes: 3, clientPort: first },
      components: { db },
    });

    const succeed = async (host: string, ...words: readonly string[]): Promise<string> => {
      const { code, output, errors } = await bench.on(host, ...words);
      expect(code, output + errors).toBe(0);
      return output;
    };
    const ofDatabase = async (...words: readonly string[]) =>
      JSON.parse(await succeed('a', ...words, '--component', 'db', '--json'));
    /** @returns the host of the primary */
    const settle = () =>
      vi.waitFor(async () => {
        const { conditions }: Status = JSON.parse((await bench.on('a', 'status', '--json')).output);
        const [database, backup] = ['component/db', 'backup/db'].map((name) => conditions.find(({ id }) => id === name));
        expect(
          database?.roles?.filter(({ isStreaming }) => isStreaming),
          database?.reason,
        ).toHaveLength(2);
        expect(backup, backup?.reason).toMatchObject({ state: 'ok', backup: { verifiedAt: expect.any(Number) } });
        return database?.roles?.find(({ role }) => role === 'primary')?.host;
      }, PATIENCE);
    const notes: string[] = [];
    /** PostgreSQL archives by itself, and no push of its server has ever failed. */
    const store = async (note: string, primary: string) => {
      if ((await settle()) !== primary) await succeed(primary, 'switchover', 'db', '--to', primary);
      await vi.waitFor(() => client.add(proxy, note), PATIENCE);
      notes.push(note);
      if (driver === 'redis') await ofDatabase('backup', 'now');
      else {
        const login = { port: proxy, user: 'postgres' };
        const [segment] = await sql(login, 'select pg_walfile_name(pg_switch_wal()) as name');
        await expect
          .poll(() => filesIn(bench.path('place/archive')).map((path) => basename(path).slice(0, 24)), PATIENCE)
          .toContain(segment!.name);
        expect(await sql(login, 'select failed_count::int from pg_stat_archiver')).toEqual([{ failed_count: 0 }]);
      }
      return { to: new Date().toISOString(), notes: [...notes] };
    };

    await bench.startHosts(HOSTS, RELEASED);
    await settle();
    await ofDatabase('restore', '--confirm', 'db');
    const old = await store('before', 'a');
    const before: BackupListing = await ofDatabase('backup', 'list');

    await bench.restartHost('b', LAUNCHER);
    await store('a new primary beside old replicas', 'b');
    await ofDatabase('backup', 'verify');
    const mixed = await store('an old primary again', 'c');
    await bench.restartHost('a', LAUNCHER);
    await settle();
    await bench.stopAgent('c');
    await bench.startHost('c');
    await succeed('c', 'restart', 'n3');
    await vi.waitFor(() => succeed('a', 'upgrade', 'finish'), PATIENCE);
    const upgraded = await store('after', 'c');

    const after: BackupListing = await ofDatabase('backup', 'list');
    expect(after).toMatchObject({ history: 'main', otherHistories: [], backups: expect.arrayContaining([...before.backups]) });
    // A gap in the WAL would have begun another range, with another backup.
    const outline = ({ backups, ranges }: BackupListing) => [backups.length, ranges.map(({ from }) => from)];
    if (driver === 'postgres') expect(outline(after)).toEqual(outline(before));
    for (const moment of [old, mixed, upgraded]) {
      expect(await ofDatabase('restore', '--to', moment.to, '--confirm', 'db')).toMatchObject({ history: 'main' });
      await settle();
      expect(await client.read(proxy)).toEqual(moment.notes);
    }
  },
  600_000,
);
