// Several deployments of one database around one place, with real servers and the commands that a user types.
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { describe, expect, onTestFailed, onTestFinished, test } from 'vitest';
import { testAuthority } from '../support/certificates.js';
import { NOTE_CLIENTS, PASSWORD_LINES } from '../support/note-clients.js';
import { freePortBlock } from '../support/ports.js';
import { filesIn } from '../support/postgres-backup.js';
import { isRoot } from '../support/postgres-servers.js';
import { expectFailure, type Running, type Status, Workbench } from '../support/reknit-command.js';
import { S3_ENV_FILE, startS3 } from '../support/s3-server.js';

const PATIENCE = { timeout: 90_000, interval: 1500 };
const DB = ['--component', 'db'];
const ADOPT = { replication: { adopt: 'db-1' } };

async function openDeployment(driver: keyof typeof NOTE_CLIENTS) {
  const [site, first, client] = [new Workbench(), await freePortBlock(), NOTE_CLIENTS[driver]];
  let running: Running | undefined;
  onTestFailed(() => console.error(running?.output));
  onTestFinished(async () => {
    await site.command('down');
    await site.close();
  });
  fs.chmodSync(site.directory, 0o755);
  site.write('db.env', PASSWORD_LINES);
  site.write('db.key', 'k'.repeat(32));
  const json = async (...words: readonly string[]) => {
    const { code, output, errors } = await site.command(...words, ...DB, '--json');
    expect(code, output + errors).toBe(0);
    return JSON.parse(output);
  };
  const condition = (name: string) =>
    expect.poll(async () => {
      const { conditions }: Status = JSON.parse((await site.command('status', '--json')).output);
      return conditions.find(({ id }) => id === name);
    }, PATIENCE);
  return {
    site,
    json,
    condition,
    serving: () => condition('component/db').toMatchObject({ state: 'ok' }),
    verified: () => condition('backup/db').toMatchObject({ state: 'ok', backup: { verifiedAt: expect.any(Number) } }),
    restore: (...words: readonly string[]) => json('restore', '--confirm', 'db', ...words),
    add: (note: string) => client.add(first + 2, note),
    notes: (instance = 1) => expect.poll(() => client.read(first + 1 + instance), PATIENCE),
    async up(fields: object): Promise<void> {
      const db = { driver, ports: first + 2, data: `var/\${subject}`, envFile: 'db.env', ...(isRoot && { user: 'postgres' }) };
      site.write('reknit.yaml', { cluster: { nodes: 1, clientPort: first }, components: { db: { ...db, ...fields } } });
      running = site.start('up', '-f', 'reknit.yaml');
      await condition('component/db').toBeDefined();
    },
    async stopAndLose(...names: readonly string[]): Promise<void> {
      await running?.kill('SIGINT');
      for (const name of names) fs.rmSync(site.path(name), { recursive: true });
    },
  };
}

describe.each(['redis', 'postgres'] as const)('%s', (driver) => {
  /** Production has stored one note, and is stopped, so its files change only if somebody else writes. */
  async function openBoth() {
    const [production, staging] = [await openDeployment(driver), await openDeployment(driver)];
    const backup = { to: production.site.path('place'), keyFile: 'db.key' };
    await production.up({ backup });
    await production.verified();
    await production.add('production');
    await production.json('backup', 'now');
    await production.stopAndLose();
    const mainFiles = () => filesIn(backup.to, /^(?!histories)/).map((path) => [path, fs.statSync(path).mtimeMs]);
    return { production, staging, backup, mainFiles, stored: mainFiles() };
  }

  test('a restored copy keeps to a history of its own, also without its store, and a lost database must choose', async () => {
    const { production, staging, backup, mainFiles, stored } = await openBoth();
    await staging.up({ backup, instances: 2 });
    await staging.serving();
    const { newHistory } = await staging.restore('--force');
    await staging.add('staging');
    await staging.notes(2).toEqual(['production', 'staging']);
    await staging.verified();
    await staging.stopAndLose('.reknit');
    await staging.up({ backup, instances: 2, ...ADOPT });
    await staging.serving();
    expect(await staging.json('backup', 'now')).toMatchObject({ history: newHistory });
    expect(await staging.restore()).toMatchObject({ history: newHistory, isOtherDatabase: false });
    await staging.notes(2).toEqual(['production', 'staging']);
    await staging.stopAndLose();
    expect(mainFiles()).toEqual(stored);

    await production.up({ backup });
    await production.serving();
    expect(await production.restore()).toMatchObject({ history: 'main' });
    await production.notes().toEqual(['production']);

    await production.stopAndLose('.reknit', 'var');
    await production.up({ backup, instances: 2, ...ADOPT });
    await expect
      .poll(async () => (await production.site.command('restore', ...DB, '--confirm', 'db', '--force')).errors, PATIENCE)
      .toMatch(new RegExp(`several histories.*--history main .*--history ${newHistory} `, 's'));
    await production.restore('--force', '--history', 'main');
    await production.notes(2).toEqual(['production']);
    await production.verified();
  });

  test('a database without a backup is created and refreshed from a place that it only reads', async () => {
    const { staging, backup } = await openBoth();
    const mount = staging.site.path('production');
    fs.mkdirSync(mount);
    execFileSync('mount', ['--bind', '-o', 'ro', backup.to, mount]);
    onTestFinished(() => void execFileSync('umount', [mount]));
    await staging.up({ instances: 2 });
    await staging.serving();
    expectFailure(await staging.site.command('restore', ...DB, '--from', 'production'), 1, '--key-file');
    for (const _ of ['created', 'refreshed']) {
      await staging.add('staging');
      const plan = await staging.site.command('restore', ...DB, '--from', 'production', '--key-file', 'db.key');
      expect(plan.output, plan.errors).toContain('It loses ALL DATA');
      const { code, errors } = await staging.site.command(.../To approve it: +reknit (.*)/.exec(plan.output)![1]!.split(' '));
      expect(code, errors).toBe(0);
      await staging.serving();
      await staging.notes(2).toEqual(['production']);
    }
    await expect.poll(() => filesIn(staging.site.path('var'), /reknit-(replaced|scratch|restored)/), PATIENCE).toEqual([]);
    await staging.stopAndLose('.reknit');
    await staging.up({ instances: 2, ...ADOPT });
    await staging.serving();
  });

  test('in S3, a restore into a new history completes after a kill of its agent, and can be undone', async () => {
    const { site, up, verified, add, json, notes, restore, serving } = await openDeployment(driver);
    const authority = await testAuthority(site.directory);
    const s3 = await startS3(site.path('s3'), await authority.issue('s3'));
    onTestFinished(() => s3.kill());
    site.write('s3.env', S3_ENV_FILE);
    const access = { endpoint: s3.endpoint, envFile: 's3.env', caFile: authority.caFile };
    await up({ backup: { to: 's3://backups/db', ...access } });
    await verified();
    await add('early');
    await json('backup', 'now');
    fs.cpSync(site.path('s3/backups/db'), site.path('s3/backups/copy'), { recursive: true });
    await s3.kill();
    await s3.start();
    await add('late');

    const from = [
      '--from',
      's3://backups/copy',
      '--s3-endpoint',
      s3.endpoint,
      '--env-file',
      's3.env',
      '--ca-file',
      access.caFile,
    ];
    const restoring = site.command('restore', ...DB, ...from, '--confirm', 'db', '--force');
    await expect
      .poll(() => ['var', 'var/db-1'].flatMap((each) => fs.readdirSync(site.path(each))).join(), { ...PATIENCE, interval: 10 })
      .toContain('reknit-replaced');
    process.kill(site.agent(), 'SIGKILL');
    expect(await restoring).toMatchObject({ code: 0, output: expect.stringContaining('To undo this') });
    await serving();
    await notes().toEqual(['early']);
    await verified();
    const { history, undoTo, undoHistory } = await json('backup', 'list');
    await restore('--force', '--history', undoHistory, '--to', new Date(undoTo).toISOString());
    await notes().toEqual(['early', 'late']);
    expect(await json('backup', 'list')).toMatchObject({ otherHistories: [{ name: 'main' }, { name: history }] });
  });

  test('an adopted copy of the data directory gets a history of its own, which an empty database does not hide', async () => {
    const { production, staging, backup, mainFiles, stored } = await openBoth();
    execFileSync('cp', ['-a', production.site.path('var'), staging.site.path('var')]);
    await staging.up({ backup, ...ADOPT });
    await staging.verified();
    await staging.notes().toEqual(['production']);
    await staging.stopAndLose('.reknit', 'var');
    expect(mainFiles()).toEqual(stored);

    for (const path of filesIn(backup.to, /^(?!histories)[^/]*$/)) fs.rmSync(path, { recursive: true });
    await staging.up({ backup });
    await staging.condition('backup/db').toMatchObject({ backup: { problem: 'foreign' } });
    await staging.restore('--force');
    await staging.notes().toEqual(['production']);
  });
});
