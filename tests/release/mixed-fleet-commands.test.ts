// Every command that reaches another host, in a fleet of which half runs the last release.

import { existsSync } from 'node:fs';
import { beforeAll, describe, expect, test } from 'vitest';
import { DashboardClient } from '../support/dashboard-client.js';
import { Fleet } from '../support/fleet.js';
import { freePortBlock } from '../support/ports.js';
import { OPEN_REDIS } from '../support/redis-choices.js';
import { COMMAND_PACE, expectFailure, useBench } from '../support/reknit-command.js';
import { releasedLauncher } from '../support/released-version.js';
import { LAST_RELEASE } from '../support/releases.js';

const OLD = releasedLauncher(LAST_RELEASE);
const HOSTS = ['olda', 'oldb', 'newa', 'newb'];
const ROUTES = [
  ['newa', 'oldb'],
  ['olda', 'newa'],
  ['newa', 'newb'],
] as const;

describe.skipIf(OLD === undefined)('a fleet of which half runs the last release', () => {
  const fleet = useBench(new Fleet());
  let declare: (version: string, more?: object) => void;
  async function type(host: string, line: string): Promise<string> {
    const { code, output, errors } = await fleet.on(host, ...line.split(' '));
    expect(code, `${host}: reknit ${line}\n${output}${errors}`).toBe(0);
    return output;
  }
  const healthy = (host: string) =>
    expect.poll(() => fleet.on(host, 'status'), { ...COMMAND_PACE, timeout: 120_000 }).toMatchObject({ code: 0 });

  beforeAll(async () => {
    const port = await freePortBlock();
    const section = { ...fleet.section(HOSTS, port + 3), store: `127.0.0.1:${port}`, remoteCommands: true };
    const command = ['sh', '-c', 'trap "" HUP; echo runs $VERSION; exec sleep 1000'];
    const verify = [{ soak: '200ms' }];
    declare = (VERSION, more) => {
      const on = (...hosts: string[]) => ({ driver: 'process', command, env: { VERSION }, hosts, verify, reload: 'SIGHUP' });
      const own = ROUTES.flatMap(([, host], at) => [
        [`on-${host}`, on(host)],
        [
          `db-${host}`,
          {
            ...OPEN_REDIS,
            hosts: [host],
            ports: port + 5 + at,
            data: fleet.path(`var-${host}`),
            verify,
            backup: { to: `backup-${host}` },
          },
        ],
      ]);
      const components = { ...Object.fromEntries(own), all: { ...on(...HOSTS), env: {}, instances: 4 }, ...more };
      fleet.write('reknit.yaml', { fleet: section, pages: [{ command: ['true'] }], components });
    };
    declare('v1');
    await fleet.startStore(port);
    await fleet.startHosts(HOSTS.slice(0, 2), OLD);
    await fleet.startHosts(HOSTS.slice(2));
  }, 400_000);

  test.each(['olda', 'newa'])('%s finds it healthy', (host) => healthy(host));

  test.each(ROUTES)('%s reads %s', async (from, to) => {
    const json = async (line: string) => JSON.parse(await type(from, `${line} --host ${to} --json`));
    for (const line of ['status --local', 'history', 'down --dry-run'])
      expect(await json(line)).toMatchObject({ dataDir: fleet.path(to) });
    expect(await json(`why on-${to}`)).toMatchObject({ source: 'agent' });
    expect(await json('pages test -f reknit.yaml')).toMatchObject({ ok: true, sentBy: 'agent' });
    expect((await json('bundle')).file).toContain(`-${to}.tar.gz`);
    expect(await type(from, `logs on-${to}`)).toBe(`on-${to}-1 | runs v1\n`);
    expectFailure(await fleet.on(from, 'logs', 'nothing', '--host', to), 2, 'no component "nothing"');
  });

  test.concurrent.each(ROUTES)('%s directs %s', async (from, to) => {
    const json = async (line: string) => JSON.parse(await type(from, `${line} --json`));
    const [name, there, by] = [`on-${to}`, `--host ${to}`, expect.stringMatching(`@${from}$`)];
    declare('v2');
    const { incident } = await json(`restart ${name}-1`);
    expect(incident).toMatchObject({ phase: { kind: 'resolved' }, request: { by } });
    expect(await type(from, `incident ${incident.id} ${there}`)).toContain(`${name}-1`);
    expect(await type(from, `incidents ${there}`)).toContain(incident.id);
    expectFailure(await fleet.on(from, 'reject', incident.id, '--reason', 'no', '--json'), 1, `${name}-1 has no plan`);
    expect(await type(from, `reload ${name}`)).toContain('is reloaded');
    expect(await json(`stop ${name}`)).toMatchObject({ instances: [{ outcome: 'stopped' }] });
    expect(await json(`start ${name}`)).toMatchObject({ instances: [{ outcome: 'started' }] });
    expect(await json(`pause ${name} --for 1m ${there}`)).toMatchObject({ pauses: [{ subject: `${name}-1`, by }] });
    expect(await json(`resume ${there}`)).toMatchObject({ pauses: [] });
    expect(await json(`mode active ${name} ${there}`)).toMatchObject({ modes: [{ by }] });
    for (const line of ['apply -f reknit.yaml', 'rollback', `restart ${name}`, `scale ${name} 2`])
      expect(await json(`${line} ${there}`)).toMatchObject({ outcome: 'applied', dataDir: fleet.path(to) });
    expect(await type(from, `logs ${name}-1`)).toMatch(/runs v2\n.*runs v1\n/s);
    expect(await type(from, `backup now --component db-${to}`)).toContain('is stored');
    await type(from, `restore --component db-${to} --into ${fleet.path(`copy-${to}`)}`);
    expect(existsSync(fleet.path(`copy-${to}/dump.rdb`))).toBe(true);
    const page = new DashboardClient(await json('dashboard'));
    expect(await page.complete({ kind: 'restart', target: `${name}-1` })).toMatchObject({ state: 'succeeded' });
  });

  test.each(['newa', 'olda'])('%s changes all hosts', async (from) => {
    declare(from);
    await type(from, 'apply -f reknit.yaml --fleet');
    for (const [, to] of ROUTES) expect(await type(from, `logs on-${to}-1 -n 1`)).toContain(`runs ${from}`);
    const revisions = (): Promise<number[]> =>
      Promise.all(HOSTS.map(async (host) => JSON.parse(await type(host, 'history --json')).current));
    const before = await revisions();
    for (const line of ['restart all', 'resume --fleet']) await type(from, line);
    // An agent of the last release follows a restart only as a revision.
    expect(await revisions()).toEqual(before.map((revision) => revision + 1));
  });

  test('a schedule is refused, and a current host names the way', async () => {
    declare('olda', { report: { command: ['true'], schedule: '@daily', hosts: ['oldb', 'newb'] } });
    const apply = (flags: string) => fleet.on('newa', 'apply', '-f', 'reknit.yaml', ...flags.split(' '));
    for (const flags of ['--fleet', '--fleet --dry-run', '--host newb'])
      expectFailure(await apply(flags), 1, /every host.*reknit upgrade finish/);
    expectFailure(await apply('--host oldb'), 2, 'components.report.schedule is not known here');
  });

  test('an older host stops a current one, and a current one stops the fleet', async () => {
    await type('olda', 'down --host newb --no-handover');
    await fleet.upOf('newb').ended();
    declare('olda');
    await fleet.startHost('newb');
    await type('newa', 'down --fleet');
    for (const host of HOSTS) expect(await fleet.upOf(host).ended()).toMatchObject({ code: 0 });
  });
});
