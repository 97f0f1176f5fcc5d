// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is what stands in a declaration
import { existsSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import type { ProcessComponent } from '@reknit/kinds';
import type { Order, ProcessEnd } from '@reknit/model';
import { type Disk, DiskError, type ProcessIdentity } from '@reknit/runtime';
import { describe, expect, it } from 'vitest';
import { httpGet, ORDER, ready } from '../support/driver-bench.js';
import {
  componentOf,
  driverOf,
  PROGRAM,
  ports,
  runtime,
  scratch,
  start,
  started,
  startUntilReady,
  useFakeComponents,
} from '../support/fake-components.js';

useFakeComponents();

const ask = async (port: number | undefined, path: string): Promise<Record<string, unknown>> =>
  (await (await fetch(`http://127.0.0.1:${port}${path}`)).json()) as Record<string, unknown>;

const isAlive = (pid: number): boolean =>
  runtime.processes.identify(pid) !== undefined && runtime.processes.state(runtime.processes.identify(pid)!) !== 'gone';

const order = (process: ProcessIdentity | undefined): Order => ({ ...ORDER, incident: 'web-1-abc', process });

describe('the process driver', () => {
  it('runs each instance on its own port, with its environment, where it was told to', async () => {
    const driver = driverOf(componentOf());
    expect(driver.subjects).toEqual(['web-1', 'web-2']);
    for (const subject of driver.subjects) start(driver, subject, `token of ${subject}`);
    const boots = await Promise.all(driver.subjects.map((subject) => ready(driver, subject)));
    expect(boots.map(({ bootId, incarnation }) => [bootId, incarnation])).toEqual([
      ['token of web-1', 'web-1'],
      ['token of web-2', 'web-2'],
    ]);
    expect(await ask(ports[1], '/')).toEqual({
      pid: boots[1]!.process.pid,
      port: `${ports[1]}`,
      greeting: 'I am web-2',
      cwd: scratch,
    });
    expect(driver.endpoint('web-2')).toBe(`http://127.0.0.1:${ports[1]}`);
    expect(driver.lastWords('web-1')).toBe('serving');
    expect(await driver.probe('web-1', 500)).toEqual({ connect: 'accepted', health: 'good' });
  });

  it('learns of a kill from the kernel at once, and what it had started ends with it', async () => {
    const driver = driverOf(componentOf({}, '--worker'));
    const { process: leader, ended } = await startUntilReady(driver);
    const worker = Number(/worker (\d+)/.exec(readFileSync(`${scratch}/agent/web-1.log`, 'utf8'))?.[1]);
    expect(isAlive(worker)).toBe(true);
    process.kill(leader.pid, 'SIGKILL');
    expect(await ended).toEqual({ exit: { signal: 'SIGKILL' }, source: 'kernel exit notice' });
    await expect.poll(() => isAlive(worker)).toBe(false);
    expect(await driver.identify('web-1', 500)).toBeUndefined();
    expect(await driver.probe('web-1', 500)).toEqual({ connect: 'not-tried', health: 'silent', isKernelState: true });
  });

  it.each([
    ['in a session of its own', 'setsid sleep 1000'],
    ['with a title written over its environment', `perl -e '$0 = "daemon: " . "x" x 5000; sleep 1000'`],
    ['whose environment is blank behind a short title', `perl -e '$0 = "daemon" . "\\0" x 5000; sleep 1000'`],
  ])('what it had started %s ends with it, too', async (_, rest) => {
    const shell = ['/bin/sh', '-c', `${rest} & echo rest $!; exec "$@"`, 'sh'];
    const driver = driverOf(componentOf({ command: [...shell, ...componentOf().command] }));
    const { process: leader, ended } = await startUntilReady(driver);
    const pid = Number(/rest (\d+)/.exec(readFileSync(`${scratch}/agent/web-1.log`, 'utf8'))?.[1]);
    expect(isAlive(pid)).toBe(true);
    process.kill(leader.pid, 'SIGKILL');
    await ended;
    await expect.poll(() => isAlive(pid)).toBe(false);
  });

  it('asks the whole group to end, also when it was stopped, and ends after the grace who does not', async () => {
    const driver = driverOf(componentOf());
    const first = await startUntilReady(driver);
    process.kill(first.process.pid, 'SIGSTOP');
    expect(await driver.stop('web-1', first.process, 5000)).toBe('terminated');
    expect((await first.ended).exit).toEqual({ code: 0 });
    expect(driver.lastWords('web-1')).toBe('ended in order');
    expect(await driver.stop('web-1', first.process, 5000)).toBe('already-gone');
    const stubborn = driverOf(componentOf({ name: 'api', stop: { signal: 'SIGTERM', graceMs: 50 } }, '--ignore-term'));
    const second = await startUntilReady(stubborn, 'api-1');
    expect(await stubborn.stop('api-1', second.process, 5000)).toBe('killed');
    expect((await second.ended).exit).toEqual({ signal: 'SIGKILL' });
  });

  it.each([
    ['terminated', 60_000],
    ['killed', 300],
  ])('signals the main process alone if so declared, and leaves its children the grace (%s)', async (outcome, graceMs) => {
    const [signalled, finished] = [`${scratch}/signalled-${outcome}`, `${scratch}/finished-${outcome}`];
    const child = `sh -c 'trap "touch ${signalled}" TERM; echo >> ${finished}.began; until [ -e ${finished} ]; do sleep 0.05; done'`;
    const script = `${child} & setsid ${child} & exec "${process.execPath}" "${PROGRAM}" --port \${port}`;
    const driver = driverOf(
      componentOf({ command: ['/bin/sh', '-c', script], stop: { signal: 'SIGTERM', target: 'main', graceMs } }),
    );
    const { process: main } = await startUntilReady(driver);
    await expect.poll(() => readFileSync(`${finished}.began`, 'utf8')).toBe('\n\n');
    const stopped = driver.stop('web-1', main, 5000);
    await expect.poll(() => existsSync(`/proc/${main.pid}`)).toBe(false);
    if (outcome === 'terminated') writeFileSync(finished, '');
    expect(await stopped).toBe(outcome);
    expect(existsSync(signalled)).toBe(false);
  });

  it('gives the whole grace to what a shell has started, though the shell is gone at once', async () => {
    const finished = `${scratch}/finished`;
    const server = `"${process.execPath}" "${PROGRAM}" --port \${port} --ends-with "${finished}"`;
    const driver = driverOf(componentOf({ command: ['/bin/sh', '-c', `${server} & wait`] }));
    const { process: shell, ended } = await startUntilReady(driver);
    const stopped = driver.stop('web-1', shell, 5000);
    // Once its number is free, the driver has heard of its end.
    await expect.poll(() => existsSync(`/proc/${shell.pid}`)).toBe(false);
    writeFileSync(finished, '');
    expect(await stopped).toBe('terminated');
    expect(driver.lastWords('web-1')).toBe('ended in order');
    expect((await ended).exit).toEqual({ signal: 'SIGTERM' });
  });

  it('sends the signal that was declared', async () => {
    const driver = driverOf(componentOf({ stop: { signal: 'SIGINT' } }));
    const { process: leader } = await startUntilReady(driver);
    expect(await driver.stop('web-1', leader, 5000)).toBe('terminated');
    expect(driver.lastWords('web-1')).toBe('interrupted');
  });

  it('fences a hanging one, and answers once the kernel confirms the end of its whole group', async () => {
    const driver = driverOf(componentOf({}, '--worker'));
    const { process: leader } = await startUntilReady(driver);
    void ask(ports[0], '/hang').catch(() => undefined);
    await expect.poll(async () => (await driver.probe('web-1', 100)).health).toBe('silent');
    expect(await driver.probe('web-1', 100)).toEqual({ connect: 'accepted', health: 'silent' });
    const worker = Number(/worker (\d+)/.exec(readFileSync(`${scratch}/agent/web-1.log`, 'utf8'))?.[1]);
    expect(await driver.fence('web-1', leader, 5000)).toBe('gone');
    expect(isAlive(worker)).toBe(false);
  });

  it('adopts what an earlier agent started, by the mark in its environment, and by no other agent’s', async () => {
    const { process: leader } = start(driverOf(componentOf({}, '--worker')), 'web-1', 'the token');
    const successor = driverOf(componentOf());
    expect(await ready(successor)).toEqual({ process: leader, bootId: 'the token', incarnation: 'web-1' });
    expect(successor.findLaunched('web-1', 'the token')).toEqual(leader);
    expect(successor.findLaunched('web-1', 'another token')).toBeUndefined();
    const stranger = driverOf(componentOf(), {}, 'other');
    expect(await stranger.identify('web-1', 500)).toBeUndefined();
    const gone = new Promise<ProcessEnd>((resolve) => successor.watch('web-1', leader, resolve));
    process.kill(leader.pid, 'SIGKILL');
    expect((await gone).exit).toBeUndefined();
  });

  it('ends what a dead one left behind before anybody begins in its place', async () => {
    // Started by an agent that is gone since: nobody here is told of its end.
    const logFile = `${scratch}/early.log`;
    const env = { REKNIT_INSTANCE: `web-1@${scratch}/agent` };
    const leader = runtime.processes.spawn(
      { command: process.execPath, args: [PROGRAM, '--port', `${ports[0]}`, '--worker'], env, logFile },
      () => undefined,
    );
    started.push(leader);
    await expect.poll(() => readFileSync(logFile, 'utf8')).toMatch(/serving/);
    const worker = Number(/worker (\d+)/.exec(readFileSync(logFile, 'utf8'))?.[1]);
    process.kill(leader.pid, 'SIGKILL');
    await expect.poll(() => isAlive(leader.pid)).toBe(false);
    expect(isAlive(worker)).toBe(true);
    expect(await driverOf(componentOf()).identify('web-1', 500)).toBeUndefined();
    await expect.poll(() => isAlive(worker)).toBe(false);
  });

  it('leaves alone what an earlier agent started and nobody declares any more, and says so', async () => {
    const { process: leader } = start(driverOf(componentOf()), 'web-2');
    const said: string[] = [];
    const log = { log: (_level: string, text: string) => void said.push(text) };
    const successor = driverOf(componentOf({ instances: 1 }), { log });
    expect(await successor.identify('web-1', 500)).toBeUndefined();
    expect(said).toEqual([`web-2 still runs (pid ${leader.pid}), and is no longer declared: stop it with  kill ${leader.pid}`]);
    expect(isAlive(leader.pid)).toBe(true);
  });

  it('is not ready before its probe is good, and says what it says', async () => {
    const driver = driverOf(componentOf());
    await startUntilReady(driver);
    await ask(ports[0], '/sick');
    expect(await driver.identify('web-1', 500)).toBeUndefined();
    expect(await driver.probe('web-1', 500)).toEqual({ connect: 'accepted', health: 'bad' });
    await ask(ports[0], '/well');
    // A bad answer is remembered for a moment.
    await expect.poll(() => driver.identify('web-1', 500)).toBeDefined();
  });

  it('takes a component without probes for well while it lives and is not stopped', async () => {
    const idle = [process.execPath, '-e', 'setInterval(() => undefined, 1000)'];
    const driver = driverOf(componentOf({ command: idle, detect: [], ports: [] }));
    const { process: leader } = start(driver);
    expect(await driver.identify('web-1', 500)).toMatchObject({ process: leader });
    // While it still loads its program it may wait for the disk.
    await expect.poll(() => driver.probe('web-1', 500)).toEqual({ connect: 'not-tried', health: 'good', isKernelState: true });
    process.kill(leader.pid, 'SIGSTOP');
    await expect.poll(() => driver.state(leader)).toBe('stopped');
    expect(await driver.probe('web-1', 500)).toEqual({ connect: 'not-tried', health: 'silent', isKernelState: true });
    expect(driver.checks('web-1')).toEqual(new Set(['identity', 'metrics', 'soak']));
  });

  it('verifies by what was declared', async () => {
    const ready1 = httpGet('ready', 'http://127.0.0.1:${port}/health', 200);
    const driver = driverOf(componentOf({ verify: { probes: [{ probe: ready1, timeoutMs: 500 }] } }));
    await startUntilReady(driver);
    expect(driver.checks('web-1')).toContain('own');
    expect(await driver.verify('web-1', 1000)).toEqual({
      kind: 'good',
      detail: 'answered well: ready',
      code: 'check.declared',
      values: { probes: 'ready' },
    });
    await ask(ports[0], '/sick');
    expect(await driver.verify('web-1', 1000)).toMatchObject({ kind: 'wait', detail: expect.stringMatching(/^ready: /) });
  });

  it('moves an instance to a port that is free, once for each order, and remembers it', async () => {
    const driver = driverOf(componentOf());
    const { process: leader } = await startUntilReady(driver);
    expect(driver.actions('web-1')).toEqual(new Set(['relocate']));
    const there = { kind: 'done', detail: `web-1 moves from port ${ports[0]} to ${ports[2]}` };
    expect(await driver.act('web-1', 'relocate', order(leader))).toEqual(there);
    expect(isAlive(leader.pid)).toBe(false);
    expect(driver.endpoint('web-1')).toBe(`http://127.0.0.1:${ports[2]}`);
    expect(await driver.act('web-1', 'relocate', order(leader))).toMatchObject({ kind: 'done' });
    expect(driver.endpoint('web-1')).toBe(`http://127.0.0.1:${ports[2]}`);
    start(driver, 'web-1', 'elsewhere');
    await ready(driver);
    expect(await ask(ports[2], '/')).toMatchObject({ port: `${ports[2]}` });
    expect(driverOf(componentOf()).endpoint('web-1')).toBe(`http://127.0.0.1:${ports[2]}`);
    expect(driverOf(componentOf()).endpoint('web-2')).toBe(`http://127.0.0.1:${ports[1]}`);
  });

  it('says that it cannot move where there is no port', async () => {
    const driver = driverOf(componentOf({ ports: ports.slice(0, 2) }));
    expect(driver.actions('web-1')).toEqual(new Set());
    expect(await driver.act('web-1', 'relocate', order(undefined))).toMatchObject({ kind: 'not-here' });
    expect(await driver.act('web-1', 'rebuild', order(undefined))).toMatchObject({ kind: 'nowhere' });
  });

  it('knows since when it runs another command, and goes back to the last one that was ready', async () => {
    const sound = componentOf({ name: 'api', instances: 2 });
    const before = driverOf(sound);
    expect(before.surroundings('api-1').changedAt).toBeUndefined();
    const { process: leader } = await startUntilReady(before, 'api-1');
    expect(before.actions('api-1')).not.toContain('roll-back');
    await before.fence('api-1', leader, 5000);
    const broken = { ...sound, command: [...sound.command, '--code', '3'] };
    const driver = driverOf(broken);
    expect(driver.surroundings('api-1').changedAt).toBeGreaterThan(0);
    expect((await start(driver, 'api-1').ended).exit).toEqual({ code: 3 });
    expect(driver.actions('api-1')).toContain('roll-back');
    expect(await driver.act('api-1', 'roll-back', order(undefined))).toMatchObject({ kind: 'done' });
    expect(await driver.act('api-1', 'roll-back', order(undefined))).toMatchObject({ kind: 'done' });
    await startUntilReady(driver, 'api-1', 'again');
    // The next agent with the same declaration stays with what works; a new declaration is tried.
    expect(driverOf(broken).actions('api-2')).not.toContain('roll-back');
    const another = driverOf({ ...sound, command: [...sound.command, '--code', '4'] });
    expect((await start(another, 'api-2').ended).exit).toEqual({ code: 4 });
  });

  it('tells what a dead one said last of why it ended, without the secrets that it said', async () => {
    const says = (...lines: readonly string[]): Partial<ProcessComponent> => ({
      command: [process.execPath, '-e', `console.error(${JSON.stringify(lines.join('\n'))}); process.exit(3)`],
      env: { SIGNATURE: 'of this variable' },
    });
    const login = 'Error: cannot log in at postgres://app:hunter22@db with the value of this variable';
    const driver = driverOf(
      componentOf({ ...says('starting', login, '    at connect (db.js:1)', '', 'Node.js v20'), name: 'api' }),
    );
    await start(driver, 'api-1').ended;
    const masked = 'Error: cannot log in at postgres://app:(left out)@db with the value ($SIGNATURE)';
    expect(driver.lastLines('api-1')).toEqual(['starting', masked, 'Node.js v20']);
    expect(driver.lastWords('api-1')).toBe(masked);
    // What the life before said is no word of this one.
    const silent = driverOf(componentOf({ command: ['false'], name: 'api' }));
    await start(silent, 'api-1').ended;
    expect(silent.lastWords('api-1')).toBeUndefined();
  });

  it('never runs an earlier program in place of one that somebody has typed', async () => {
    const first = componentOf({ name: 'api', instances: 1 });
    const before = driverOf(first);
    const { process: leader } = await startUntilReady(before, 'api-1');
    await before.fence('api-1', leader, 5000);
    const second = { ...first, command: [...first.command, '--code', '3'] };
    expect(await driverOf(second).act('api-1', 'roll-back', order(undefined))).toMatchObject({ kind: 'done' });
    const typed = driverOf({ ...second, rollBack: false });
    expect((await start(typed, 'api-1').ended).exit).toEqual({ code: 3 });
    expect(typed.actions('api-1')).not.toContain('roll-back');
    expect(await typed.act('api-1', 'roll-back', order(undefined))).toMatchObject({ kind: 'nowhere' });
  });

  it('does not take a change for sound because who was started before it still lives', async () => {
    const sound = componentOf({ name: 'api', instances: 1 });
    const before = driverOf(sound);
    const { process: leader } = await startUntilReady(before, 'api-1');
    before.end();
    const driver = driverOf({ ...sound, command: [...sound.command, '--code', '3'] });
    expect(await ready(driver, 'api-1')).toMatchObject({ process: leader });
    await driver.fence('api-1', leader, 5000);
    expect(driver.actions('api-1')).toContain('roll-back');
  });

  it('does not seem ill because a full disk takes no note of how it runs well', async () => {
    let isFull = false;
    const disk = new Proxy(runtime.disk, {
      get: (target, name: keyof Disk) => {
        if (name === 'open' && isFull) throw new DiskError('no-space', '/', 'no space left on device');
        return target[name].bind(target);
      },
    });
    const sound = componentOf({ name: 'api', instances: 1 });
    const driver = driverOf(sound, { disk });
    const { process: leader } = start(driver, 'api-1');
    isFull = true;
    await ready(driver, 'api-1');
    isFull = false;
    await ready(driver, 'api-1');
    await driver.fence('api-1', leader, 5000);
    expect(driverOf({ ...sound, command: ['false'] }).actions('api-1')).toContain('roll-back');
  });

  it('has nothing to go back to where nothing ever was ready', async () => {
    const driver = driverOf(componentOf({ command: ['false'] }));
    expect(driver.actions('web-1')).not.toContain('roll-back');
    expect(await driver.act('web-1', 'roll-back', order(undefined))).toMatchObject({ kind: 'nowhere' });
  });

  it('takes a file that it reads for a change once that is written anew', () => {
    const file = `${scratch}/app.json`;
    writeFileSync(file, '1');
    utimesSync(file, 1000, 1000);
    const component = componentOf({ config: [file, `${scratch}/none.json`] });
    const driver = driverOf(component);
    expect(driver.surroundings('web-1').changedAt).toBeUndefined();
    utimesSync(file, 2000, 2000);
    expect(driver.surroundings('web-1').changedAt).toBe(2_000_000);
    expect(driverOf(component).surroundings('web-1').changedAt).toBe(2_000_000);
  });

  it('never touches what it only observes', async () => {
    const { process: leader } = start(driverOf(componentOf()));
    const observer = driverOf(componentOf({ name: 'seen', instances: 1, ports: [], detect: [], observe: { pid: leader.pid } }));
    expect(await observer.identify('seen-1', 500)).toMatchObject({ process: leader });
    expect(await observer.fence('seen-1', leader, 100)).toBe('still-there');
    expect(await observer.stop('seen-1', leader, 100)).toBe('still-there');
    expect(() => observer.start('seen-1', 'token', () => undefined)).toThrow(/only observed/);
    expect(observer.state(leader)).toBe('running');
  });

  it('says why it cannot be started at all', () => {
    const driver = driverOf(componentOf({ command: ['/no/such/program'] }));
    expect(() => driver.start('web-1', 'token', () => undefined)).toThrow(/no\/such\/program/);
    const lost = driverOf(componentOf({ name: 'lost', cwd: '/no/such/directory' }));
    expect(() => lost.start('lost-1', 'token', () => undefined)).toThrow(/working directory/);
  });
});
