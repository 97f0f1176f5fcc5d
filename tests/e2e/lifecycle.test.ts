// How `reknit up` starts and ends, on real processes. Each test has a directory of its own, and they run side by side.
import { cpSync, rmSync } from 'node:fs';
import { findProcesses } from '@reknit/drill/rig';
import { componentsDirectory } from '@reknit/host/agent';
import { textOf } from '@reknit/operations/common';
import { createNodeProcesses } from '@reknit/runtime/node';
import { test as base, describe, vi } from 'vitest';
import { freePortBlock } from '../support/ports.js';
import { expectCleanStop, killQuietly, LAUNCHER, type Running, Workbench } from '../support/reknit-command.js';

/** Notes its start, each stop signal and its end. It does not end while the file `hold-NAME` exists. */
const PROGRAM = `
trap 'echo "$1 asked" >> events; asked=yes' \${2:-TERM}
echo "$1 pid $$" >> pids
while [ -z "$asked" ] || [ -e "hold-$1" ]; do sleep 0.2; done
echo "$1 ended" >> events`;

const IN_ORDER = ['web-1 asked', 'web-1 ended', 'db-1 asked', 'db-1 ended'];
const READY = /Ctrl-C stops/;
const UP = `"${process.execPath}" "${LAUNCHER}" up -f "$PWD/reknit.yaml"`;

const processes = createNodeProcesses();

function isAlive(pid: number): boolean {
  const identity = processes.identify(pid);
  return identity !== undefined && processes.state(identity) !== 'gone';
}

const childrenOf = (parent: number): readonly number[] =>
  findProcesses((pid) => textOf(`/proc/${pid}/status`).includes(`\nPPid:\t${parent}\n`));

class LifecycleSite extends Workbench {
  constructor() {
    super();
    this.isDetached = true;
    this.environment = { npm_config_update_notifier: 'false', npm_config_offline: 'true', SHELL: '/bin/sh' };
    this.write('program.sh', PROGRAM);
    this.declare({ db: {}, web: { recover: { dependsOn: ['db'] } } });
  }

  program(...more: readonly string[]): readonly string[] {
    return ['/bin/sh', this.path('program.sh'), `\${subject}`, ...more];
  }

  declare(components: Readonly<Record<string, object>>): void {
    const defaults = { driver: 'process', command: this.program(), stop: { grace: '2m' } };
    const entries = Object.entries(components).map(([name, settings]) => [name, { ...defaults, ...settings }]);
    this.write('reknit.yaml', { components: Object.fromEntries(entries) });
  }

  /** Of every life so far. */
  pids(): readonly number[] {
    return this.lines('pids').map((line) => Number(line.split(' ')[2]));
  }

  /** Resolves when so many lives have set their signal handlers. */
  async ready(running: Running = this.start('up', '-f', 'reknit.yaml'), lives: number = 2): Promise<Running> {
    await running.said(READY);
    await until(() => this.pids().length >= lives);
    return running;
  }

  /** Every process of it, `up` included, names the directory. */
  async allEnded(): Promise<void> {
    await until(() => this.processes().length === 0);
  }

  /** A shell on a terminal of its own. Killing the result closes the terminal. */
  inTerminal(command: string): Running {
    return this.startProgram('script', '--quiet', '--command', command, '/dev/null');
  }
}

const until = (holds: () => boolean): Promise<unknown> => vi.waitUntil(holds, { timeout: 180_000, interval: 100 });

const test = base.extend<{ site: LifecycleSite }>({
  site: async ({ task: _ }, use) => {
    const site = new LifecycleSite();
    await use(site);
    await site.close();
  },
});

describe.concurrent('reknit up', () => {
  test('goes on beside broken, missing, slow and observed components, and when its agent dies meanwhile', async ({
    site,
    expect,
  }) => {
    const exists = (file: string): object => ({ detect: [{ command: ['test', '-e', site.path(file)] }] });
    site.declare({
      good: {},
      broken: { command: ['false'], ...exists('never') },
      missing: { command: ['./not-there'] },
      dependant: { recover: { dependsOn: ['broken'] } },
      observed: { recover: { mode: 'observe' } },
      slow: exists('warm'),
    });
    const running = site.start('up', '-f', 'reknit.yaml');
    await running.said(/cannot run missing: .*Everything else is started/);
    await running.said(/broken-1 cannot start/);
    await running.said(/still waiting for .*slow-1/);
    const pids = site.pids();
    killQuietly(site.agent());
    await running.said(/the agent is back/);
    site.write('warm');
    await running.said(/still waiting for .*dependant-1 .*Everything else runs[\s\S]*slow-1 +\d+ +running[\s\S]*Ctrl-C stops/);
    expect([pids.map(isAlive), site.lines('events')]).toEqual([[true, true], []]);
    await expectCleanStop(running);
  });

  test('has its hung agent replaced, also after it was killed itself, and status says so meanwhile', async ({ site, expect }) => {
    site.environment.REKNIT_WATCHDOG = '2';
    const running = await site.ready();
    const first = site.agent();
    const watchdog = childrenOf(first).find((pid) => textOf(`/proc/${pid}/cmdline`).includes('watchdog'))!;
    for (const pid of [watchdog, first, watchdog]) process.kill(pid, 'SIGSTOP');
    const [text, json] = await Promise.all([site.start('status').ended(), site.start('status', '--json').ended()]);
    expect(text).toMatchObject({ code: 3, output: expect.stringContaining(`The agent (pid ${first}) does not answer`) });
    expect(JSON.parse(json.output)).toMatchObject({ agent: null, silentAgent: { pid: first } });
    process.kill(watchdog, 'SIGCONT');
    await running.said(/the agent hung[\s\S]*the agent is back/);
    await running.kill();
    const second = site.agent();
    process.kill(second, 'SIGSTOP');
    await until(() => site.agent() !== second);
    expect([first, second, ...site.pids()].map(isAlive)).toEqual([false, false, true, true]);
  });

  test.for(['SIGINT', 'SIGTERM', 'SIGHUP'] as const)('stops dependants first at %s', async (signal, { site, expect }) => {
    const running = await site.ready();
    expect(await running.kill(signal)).toMatchObject({ code: 0, errors: '' });
    expect([site.lines('events'), site.processes()]).toEqual([IN_ORDER, []]);
  });

  test('finishes a stop during which its agent is killed', async ({ site, expect }) => {
    const running = await site.ready();
    site.write('hold-db-1');
    running.signal('SIGINT');
    await until(() => site.lines('events').includes('db-1 asked'));
    killQuietly(site.agent());
    await until(() => site.lines('events').filter((line) => line === 'db-1 asked').length === 2);
    rmSync(site.path('hold-db-1'));
    expect(await running.ended()).toMatchObject({ code: 0, errors: '' });
    expect(site.pids().map(isAlive)).toEqual([false, false]);
  });

  test.for(['with', 'without'])('takes SIGTERM to all processes, %s itself, as a planned stop', async (how, { site, expect }) => {
    const running = await site.ready();
    const all = [site.agent(), ...childrenOf(site.agent())];
    if (how === 'with') running.signal('SIGTERM');
    else await running.kill();
    for (const pid of all) process.kill(-pid, 'SIGTERM');
    expect(await running.ended()).toMatchObject({ code: how === 'with' ? 0 : null, errors: '' });
    await until(() => !all.some(isAlive));
    expect(site.lines('events').toSorted()).toEqual(IN_ORDER.toSorted());
    await site.ready();
    expect(JSON.parse((await site.start('incidents', '--json').ended()).output)).toMatchObject({ incidents: [] });
  });

  test('stops in order when the npm that started it is killed', async ({ site, expect }) => {
    site.write('package.json', { scripts: { start: `${UP} 2>&1 && true` } });
    const npm = await site.ready(site.startProgram('npm', 'start'));
    npm.signal('SIGKILL');
    await npm.said(/Stopped\./);
    expect(site.lines('events')).toEqual(IN_ORDER);
  });

  test('stops in order when its terminal is closed', async ({ site, expect }) => {
    const terminal = await site.ready(site.inTerminal(UP));
    await terminal.kill();
    await site.allEnded();
    expect(site.lines('events')).toEqual(IN_ORDER);
  });

  test.for([
    { after: 'a closed terminal under nohup', script: UP, hangsUp: true },
    {
      after: 'the exit of a script that put it in the background',
      script: `${UP} & until [ -e leave ]; do sleep 0.2; done`,
      hangsUp: false,
    },
  ])('goes on after $after', async ({ script, hangsUp }, { site, expect }) => {
    site.write('package.json', { scripts: { start: script } });
    const shell = hangsUp
      ? site.inTerminal('nohup npm start; true')
      : site.startProgram('sh', '-c', 'npm start > nohup.out 2>&1');
    const output = (): string => textOf(site.path('nohup.out'));
    await until(() => READY.test(output()) && site.pids().length === 2);
    if (hangsUp) shell.signal('SIGKILL');
    else site.write('leave');
    await shell.ended();
    // A verified repair takes longer than the command needs to notice either.
    killQuietly(site.pids()[1]!);
    await until(() => /resolved|Stopping/.test(output()));
    expect(output()).not.toContain('Stopping');
  });

  test('leaves running what it only attached to when its terminal hangs up', async ({ site, expect }) => {
    await site.ready();
    const second = await site.ready();
    expect(await second.kill('SIGHUP')).toMatchObject({ code: 0, output: expect.stringContaining('are still running') });
    expect(site.pids().map(isAlive)).toEqual([true, true]);
  });

  test('stops surplus instances and removed components as they were declared, and keeps the others', async ({ site, expect }) => {
    const db = { command: ['env', '-i', ...site.program('USR1')], stop: { signal: 'SIGUSR1' } };
    site.declare({ db, web: { instances: 2, recover: { dependsOn: ['db'] } } });
    await (await site.ready(undefined, 3)).kill();
    killQuietly(site.agent());
    site.declare({ web: {} });
    expect((await site.ready()).output).toMatch(/web-2 \(pid \d+\) is no longer declared/);
    expect(site.lines('events')).toEqual(['web-2 asked', 'web-2 ended', 'db-1 asked', 'db-1 ended']);
    expect(site.pids().map(isAlive).toSorted()).toEqual([false, false, true]);
  });

  test('finds an instance that only the journal knows, but not from a copy of the directory', async ({ site, expect }) => {
    site.declare({ db: { command: ['env', '-i', ...site.program()] } });
    await (await site.ready(undefined, 1)).kill();
    const agent = site.agent();
    process.kill(agent, 'SIGTERM');
    await until(() => !isAlive(agent));
    // Version 0.1 wrote no such record.
    rmSync(`${componentsDirectory(site.path('.reknit'))}/db-1.processes.json`);
    cpSync(site.path('.reknit'), site.path('copy'), { recursive: true });
    site.declare({ web: {} });
    await site.ready(site.start('up', '-f', 'reknit.yaml', '--data', site.path('copy')));
    expect(site.lines('events')).toEqual([]);
    await site.ready();
    expect(site.lines('events')).toEqual(['db-1 asked', 'db-1 ended']);
  });

  test('goes on with a sole program that fails, if it has been ready before', async ({ site, expect }) => {
    const command = ['sh', '-c', 'test -e database && exec "$@"', 'sh', ...site.program()];
    site.declare({ web: { command, detect: [{ command: ['test', '-e', site.path('database')] }] } });
    site.write('database');
    await expectCleanStop(await site.ready(undefined, 1));
    rmSync(site.path('database'));
    await expectCleanStop(await site.ready(undefined, 1));
    // By now the journal's latest start is one that failed.
    const running = await site.ready(undefined, 1);
    expect(running.output).toMatch(/web-1 cannot start: .*It will be retried/);
    site.write('database');
    await until(() => site.pids().length === 2);
    await expectCleanStop(running);
  });

  test('names the reknit.yaml beside it, and the command that reads it', async ({ site, expect }) => {
    const running = site.start('up', '--nodes', '1', '--client-port', `${await freePortBlock()}`);
    await running.said(READY);
    expect(running.output).toMatch(/reknit\.yaml is not read.*reknit up -f reknit\.yaml/);
  });
});
