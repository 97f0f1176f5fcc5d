// A real MariaDB and a program without files, in a fleet of three hosts on the loopback. Each host has its own data directory for it.
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { PATIENCE, SLEEPER } from '../support/changing-fleet.js';
import { Fleet } from '../support/fleet.js';
import { freePortBlock } from '../support/ports.js';
import { expectFailure, killQuietly } from '../support/reknit-command.js';

const SERVER = '/usr/sbin/mariadbd';
const HOSTS = ['a', 'b', 'c'];
const FILES = /keeps files on its host: \S+\/mysql-a\/.*give db {2}files: shared/;

interface Instance {
  readonly name: string;
  readonly state: string;
  readonly pid: number | null;
  readonly files?: { readonly kind: string };
}

test.runIf(process.geteuid?.() === 0 && existsSync(SERVER))(
  'MariaDB stays with its files through a drain, a changed file and the loss of its host, until its move is approved',
  { timeout: 400_000 },
  async () => {
    const fleet = new Fleet();
    onTestFinished(() => fleet.close());
    const port = await freePortBlock(30);
    const options = '--no-defaults --user=root --innodb-buffer-pool-size=8M --innodb-log-file-size=4M';
    const install = [...options.split(' '), `--datadir=${fleet.path('empty')}`, '--skip-test-db'];
    execFileSync('mariadb-install-db', install, { stdio: 'ignore' });
    for (const host of HOSTS) execFileSync('cp', ['-a', fleet.path('empty'), fleet.path(`mysql-${host}`)]);
    // The server is a child of the shell, which finds its host in the directory of its agent.
    fleet.write(
      'db.sh',
      `host=$(echo "$REKNIT_INSTANCE" | sed 's#.*/\\([abc]\\)/components.*#\\1#')
${SERVER} ${options} --datadir="$PWD/mysql-$host" --socket="$PWD/socket" --bind-address=127.0.0.1 --port=${port + 25} & wait`,
    );
    const db = { ...SLEEPER, command: ['sh', 'db.sh'], detect: [{ tcp: `127.0.0.1:${port + 25}` }] };
    const web = { ...SLEEPER, command: ['sh', '-c', 'exec sleep 3600 3>>web.log 4>web.lock'] };
    const section = { ...fleet.section(HOSTS, port + 20), remoteCommands: true };
    const write = (name: string, ofDb: object): unknown =>
      fleet.write(name, {
        fleet: section,
        cluster: { nodes: 'per-host', clientPort: port },
        pages: [{ command: ['sh', '-c', 'cat >> pages'] }],
        components: { db: { ...db, ...ofDb }, web },
      });
    const sql = async (text: string): Promise<string> =>
      (await fleet.startProgram('mariadb', '--no-defaults', '-S', fleet.path('socket'), '-uroot', '-Ne', text).ended()).output;
    const instancesOn = async (host: string): Promise<readonly Instance[]> =>
      JSON.parse((await fleet.on(host, 'status', '--json')).output).instances;
    const pages = (): string => (existsSync(fleet.path('pages')) ? fleet.read('pages') : '');

    write('reknit.yaml', {});
    await fleet.startHosts(HOSTS);
    await expect
      .poll(
        async () => (await instancesOn('a')).flatMap(({ name, state, files }) => (files ? `${name} ${state} ${files.kind}` : [])),
        PATIENCE,
      )
      .toEqual(['db-1 living seen', 'web-1 living none']);
    await sql('create database shop');
    expect((await fleet.on('b', 'status')).output).toMatch(FILES);
    expect((await fleet.on('a', 'why', 'db')).output).toMatch(FILES);

    const drained = await fleet.on('b', 'host', 'drain', 'a', '--dry-run');
    expect(drained).toMatchObject({ code: 1, output: expect.stringMatching(FILES), errors: expect.stringMatching(FILES) });
    expectFailure(await fleet.on('b', 'scale', 'db', '2', '--fleet'), 1, FILES);
    write('next.yaml', { hosts: ['b', 'c'] });
    expectFailure(await fleet.on('b', 'apply', '-f', 'next.yaml', '--fleet'), 1, FILES);
    const removal = await fleet.on('b', 'host', 'remove', 'a');
    expect(removal).toMatchObject({
      code: 1,
      output: expect.stringMatching(FILES),
      errors: expect.stringMatching(/--accept-loss/),
    });

    const programs = (await instancesOn('a')).flatMap(({ pid }) => pid ?? []);
    await fleet.loseHost('a', ...programs, ...fleet.processes(fleet.path('mysql-a')));
    const elsewhere = async (name: string): Promise<number> =>
      [...(await instancesOn('b')), ...(await instancesOn('c'))].filter((each) => each.name === name && each.pid !== null).length;
    await expect.poll(pages, PATIENCE).toMatch(/reknit resume db-1 --accept-loss/);
    await expect.poll(() => elsewhere('web-1'), PATIENCE).toBe(1);
    expectFailure(await fleet.on('b', 'resume', 'db'), 1, FILES);
    expect(await elsewhere('db-1')).toBe(0);

    expect(await fleet.on('b', 'resume', 'db-1', '--accept-loss')).toMatchObject({ code: 0 });
    await expect.poll(() => sql('select @@datadir'), PATIENCE).toMatch(/mysql-[bc]/);
    await fleet.startHost('a');
    await expect.poll(pages, PATIENCE).toMatch(/db-1 has moved to another host without its files on a/);
    expect([await elsewhere('db-1'), existsSync(fleet.path('mysql-a', 'shop'))]).toEqual([1, true]);
    for (const pid of fleet.processes(`--datadir=${fleet.path('mysql-')}`)) killQuietly(pid);
  },
);
