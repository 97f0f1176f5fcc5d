// Databases that fill more than half of their disks, each instance on a small file system of its own. It needs root.
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { expect, onTestFailed, onTestFinished, test, vi } from 'vitest';
import { NOTE_CLIENTS, PASSWORD_LINES } from '../support/note-clients.js';
import { freePortBlock } from '../support/ports.js';
import { filesIn } from '../support/postgres-backup.js';
import { type Status, Workbench } from '../support/reknit-command.js';
import { PASSWORD } from '../twin/database.js';
import { sql } from '../twin/postgres-clients.js';

const PATIENCE = { timeout: 120_000, interval: 2000 };
const FILL = "for n = 1, 40 do redis.call('set', 'ballast:' .. n, string.rep('x', 2 ^ 20)) end";

const KINDS = {
  postgres: {
    megabytes: 520,
    settings: { shared_buffers: '16MB', wal_keep_size: 0, wal_recycle: false, max_wal_size: '32MB', min_wal_size: '32MB' },
    // Nearly empty pages make large files, and little WAL.
    fill: (port: number) =>
      sql(
        { port, user: 'postgres' },
        "create table ballast with (fillfactor = 10) as select repeat('x', 420) from generate_series(1, 25000)",
        'vacuum freeze ballast',
        'checkpoint',
      ),
  },
  redis: {
    megabytes: 80,
    settings: { rdbcompression: false, appendonly: true, save: '' },
    fill: (port: number) =>
      execFileSync('redis-cli', ['-e', '-p', `${port}`, '--no-auth-warning', '-a', PASSWORD, 'eval', FILL, '0']),
  },
};

test.each(['redis', 'postgres'] as const)(
  '%s is verified, restored and taken forward again through another disk',
  async (driver) => {
    const [bench, first, client] = [new Workbench(), await freePortBlock(), NOTE_CLIENTS[driver]];
    const { megabytes, settings, fill } = KINDS[driver];
    const proxy = first + 25;
    const disks = ['db-1', 'db-2', 'spare'].map((name) => bench.path(name));
    const resize = (name: string, size: number) => execFileSync('mount', ['-o', `remount,size=${size}m`, bench.path(name)]);
    const command = (...words: readonly string[]) => bench.start(...words).ended();
    const succeed = async (...words: readonly string[]): Promise<string> => {
      const { code, output, errors } = await command(...words);
      expect(code, output + errors).toBe(0);
      return output;
    };
    const refuse = async (message: RegExp, ...words: readonly string[]) =>
      expect(await command(...words, '--component', 'db')).toMatchObject({ code: 1, errors: expect.stringMatching(message) });
    const declare = (backup: object): void => {
      const db = {
        ...{ driver, settings, instances: 2, ports: first + 20, data: `\${subject}/data`, envFile: 'db.env', user: 'postgres' },
        ...{ replication: { proxy }, rollout: { pause: '1s' }, backup: { to: 'backups', ...backup } },
      };
      fs.writeFileSync(
        bench.path('reknit.yaml'),
        JSON.stringify({ cluster: { nodes: 1, clientPort: first }, components: { db } }),
      );
    };
    const settle = () =>
      vi.waitFor(async () => {
        const { conditions }: Status = JSON.parse((await command('status', '--json')).output);
        expect(conditions.filter(({ state }) => state !== 'ok').map(({ reason }) => reason)).toEqual([]);
        expect(conditions.find(({ id }) => id === 'backup/db')).toMatchObject({ backup: { verifiedAt: expect.any(Number) } });
        expect(disks.flatMap((disk) => filesIn(disk, /(replaced-\w+|restored|trial|outgoing|reknit-scratch-[^/]+)$/))).toEqual(
          [],
        );
      }, PATIENCE);

    fs.chmodSync(bench.directory, 0o755);
    fs.writeFileSync(bench.path('db.env'), PASSWORD_LINES, { mode: 0o600 });
    for (const disk of disks)
      execFileSync('mount', ['--mkdir', '-t', 'tmpfs', '-o', `size=${megabytes}m,mode=755`, 'tmpfs', disk]);
    onTestFinished(async () => {
      await command('down');
      execFileSync('umount', ['--lazy', ...disks]);
      await bench.close();
    });
    declare({});
    const up = bench.start('up', '-f', 'reknit.yaml');
    onTestFailed(() => console.error(up.output));
    await settle();
    await fill(proxy);
    await client.add(proxy, 'kept');
    await succeed('backup', 'now', '--component', 'db');
    const restore = ['restore', '--to', new Date().toISOString(), '--confirm', 'db'];
    await client.add(proxy, 'a mistake');

    await refuse(/needs \d+ MB.*backup\.scratch/s, 'backup', 'verify');
    await refuse(/needs \d+ MB.*backup\.scratch/s, ...restore);
    resize('db-1', 3 * megabytes);
    await refuse(/on db-2: .*needs \d+ MB/s, ...restore);
    await vi.waitFor(() => resize('db-1', megabytes), PATIENCE);
    declare({ scratch: 'spare' });
    await succeed('apply', '-f', 'reknit.yaml');
    await succeed('backup', 'verify', '--component', 'db');
    await refuse(/needs \d+ MB, and the disk of \S+spare/, ...restore);
    expect(await client.read(proxy)).toEqual(['kept', 'a mistake']);

    resize('spare', 3 * megabytes);
    const { undoTo, notes } = JSON.parse(await succeed(...restore, '--component', 'db', '--json'));
    expect(notes).toContainEqual(expect.stringContaining('the old data are copied to'));
    await settle();
    expect(await client.read(proxy)).toEqual(['kept']);
    await succeed(...restore.with(2, new Date(undoTo).toISOString()), '--component', 'db');
    await settle();
    expect(await client.read(proxy)).toEqual(['kept', 'a mistake']);
  },
);
