// The logs of programs that open their output again, on real processes.
import { execFileSync, spawn } from 'node:child_process';
import { chmodSync, existsSync, rmSync, symlinkSync } from 'node:fs';
import { LOG_DEFAULTS } from '@reknit/config';
import { describe, expect, test } from 'vitest';
import { entryOf, listPids, readLink, readText } from '../../../linux/src/processes/proc-table.js';
import { RELAY_COMMAND } from '../../src/process/relay-script.js';
import { DriverBench, SUBJECT } from '../support/driver-bench.js';

const LOG = `agent/${SUBJECT}.log`;
const PATIENCE = { timeout: 120_000 };
const shell = (script: string) => ({ command: ['sh', '-c', script] });
const after = (file: string): string => `until [ -e ${file} ]; do sleep 0.05; done`;
/** This is more than a pipe holds. */
const FLOOD = 'seq 100000';
const FLOODED = Array.from({ length: 100_000 }, (_, at) => `${at + 1}\n`).join('');

const relaysOf = (pid: number): readonly number[] =>
  listPids().filter((each) => readLink(`/proc/${each}/fd/0`) === readLink(`/proc/${pid}/fd/1`));

const PARTS = ['writer', 'cat'] as const;
type Part = (typeof PARTS)[number];
const wordsOf = (pid: number): readonly string[] => readText(`/proc/${pid}/cmdline`).split('\0').slice(0, -1);

/** Resolves to the processes of a relay, once each runs exactly once and none is among `killed`. */
async function relayOf(pid: number, killed: readonly number[] = []): Promise<Record<Part, number>> {
  let found: readonly (readonly [string | undefined, number])[] = [];
  const look = (): readonly unknown[] => {
    found = relaysOf(pid).map((each) => [killed.includes(each) ? 'killed' : wordsOf(each).at(-1)?.replace('log ', ''), each]);
    return found.map(([part]) => part).sort();
  };
  await expect.poll(look, PATIENCE).toEqual(PARTS.toSorted());
  return Object.fromEntries(found);
}

/** None of them gets the time to replace another. */
function killAtOnce(pids: readonly number[]): void {
  for (const signal of ['SIGSTOP', 'SIGKILL']) for (const pid of pids) process.kill(pid, signal);
}

describe.runIf(process.platform === 'linux')('a script', () => {
  test('keeps the lines of this and of earlier processes when it writes to /dev/stderr', async () => {
    const bench = new DriverBench();
    const driver = bench.driver(shell('echo one; echo two > /dev/stderr; echo three | tee /dev/stderr > /dev/null; exit 1'));
    for (const _ of [1, 2]) await bench.start(driver).ended;
    await expect.poll(() => bench.read(LOG), PATIENCE).toBe('one\ntwo\nthree\n'.repeat(2));
    expect(driver.lastLines(SUBJECT).at(-1)).toBe('three');
  });

  test('keeps the lines of the binary that has started it', async () => {
    const bench = new DriverBench();
    bench.write(
      'app.cjs',
      "console.log('one'); require('child_process').execSync('echo two > /dev/stderr', { stdio: 'inherit' });",
    );
    await bench.start(bench.driver({ command: [process.execPath, 'app.cjs'] })).ended;
    await expect.poll(() => bench.read(LOG), PATIENCE).toBe('one\ntwo\n');
  });

  test('logs without an agent while the cat of its relay is killed again and again', async () => {
    const bench = new DriverBench();
    const driver = bench.doomedDriver(shell(`${after('go')}; ${FLOOD}`));
    const { pid } = bench.start(driver).process;
    driver.end();
    let relay = await relayOf(pid);
    for (const target of [(cat) => cat, (cat) => -entryOf(cat)!.group, (cat) => cat]) {
      process.kill(target(relay.cat), 'SIGKILL');
      relay = await relayOf(pid, [relay.cat]);
    }
    bench.write('go');
    await expect.poll(() => Object.values(relay).some((each) => bench.isAlive(each)), PATIENCE).toBe(false);
    expect(bench.read(LOG)).toBe(FLOODED);
  });

  test('logs through a cat that has lost its shell, until the next agent replaces it', async () => {
    const bench = new DriverBench();
    const declared = shell(`${after('go')}; ${FLOOD}; exec sleep 600`);
    const driver = bench.doomedDriver(declared);
    const { pid } = bench.start(driver).process;
    driver.end();
    const before = await relayOf(pid);
    process.kill(-entryOf(before.writer)!.group, 'SIGKILL');
    bench.write('go');
    await expect.poll(() => bench.read(LOG), PATIENCE).toBe(FLOODED);
    bench.driver(declared);
    await relayOf(pid, Object.values(before));
  });

  test('keeps running and logging when the next agent replaces a relay with another script', async () => {
    const bench = new DriverBench();
    const declared = shell(`echo one; ${after('go')}; ${FLOOD}; exec sleep 600`);
    const driver = bench.doomedDriver(declared);
    const { pid } = bench.start(driver).process;
    driver.end();
    await expect.poll(() => bench.read(LOG), PATIENCE).toBe('one\n');
    killAtOnce(Object.values(await relayOf(pid)));
    // As in 0.6.0, a second shell starts the writer again.
    const LOG_SCRIPT = `[ "$0" = 'log writer' ] && { cat; exit; }; until sh -c 'eval "$LOG_SCRIPT"' 'log writer'; do :; done`;
    const start = `exec sh -c 'eval "$LOG_SCRIPT"' 'log guard' < /proc/${pid}/fd/1 > /dev/null`;
    spawn('sh', ['-c', start], { env: { PATH: process.env.PATH, LOG_SCRIPT }, stdio: 'ignore' });
    const titles = () => relaysOf(pid).map((each) => wordsOf(each).at(-1));
    await expect.poll(() => titles().sort(), PATIENCE).toEqual(['cat', 'log guard', 'log writer']);
    const old = relaysOf(pid);
    bench.driver(declared);
    await relayOf(pid, old);
    bench.write('go');
    await expect.poll(() => bench.read(LOG), PATIENCE).toBe(`one\n${FLOODED}`);
  });

  test('keeps the relay of an earlier agent that has the same script', async () => {
    const bench = new DriverBench();
    const declared = shell('exec sleep 600');
    const driver = bench.doomedDriver(declared);
    const { pid } = bench.start(driver).process;
    driver.end();
    const before = await relayOf(pid);
    bench.driver(declared);
    expect(await relayOf(pid)).toEqual(before);
  });

  test('has a relay that a kill of Node.js or Reknit by name does not match', async () => {
    const bench = new DriverBench();
    const relay = await relayOf(bench.start(bench.driver(shell('exec sleep 600'))).process.pid);
    expect(Object.values(relay).flatMap(wordsOf).join(' ')).not.toMatch(/node|reknit/i);
  });

  test.each(['dash', 'bash'].filter((name) => existsSync(`/bin/${name}`)))(
    'has a relay that ends with its input where sh is %s',
    (name) => {
      const bench = new DriverBench();
      const sh = bench.path('sh');
      symlinkSync(`/bin/${name}`, sh);
      const { args, env = {} } = RELAY_COMMAND;
      const options = { env, input: FLOODED, encoding: 'utf8', killSignal: 'SIGKILL' } as const;
      expect(execFileSync(sh, args, { ...options, ...PATIENCE })).toBe(FLOODED);
    },
  );

  test('logs on a system without setsid', () => {
    const bench = new DriverBench();
    symlinkSync('/usr/bin/cat', bench.path('cat'));
    const { command, args, env } = RELAY_COMMAND;
    const options = { env: { ...env, PATH: bench.directory }, input: FLOODED, encoding: 'utf8' } as const;
    expect(execFileSync(command, args, options)).toBe(FLOODED);
  });

  test('logs without an agent, and leaves no process behind', async () => {
    const bench = new DriverBench();
    const driver = bench.doomedDriver(shell(`${after('go')}; ${FLOOD}; echo done > /dev/stderr`));
    const relays = relaysOf(bench.start(driver).process.pid);
    expect(relays).not.toEqual([]);
    driver.end();
    bench.write('go');
    await expect.poll(() => relays.some((pid) => bench.isAlive(pid)), PATIENCE).toBe(false);
    expect(bench.read(LOG)).toMatch(/^1\n2\n.*\n100000\ndone\n$/s);
  });

  test('neither blocks nor fails if its log has no room', async () => {
    const bench = new DriverBench();
    const driver = bench.driver({ ...shell(`${FLOOD} && ${FLOOD}`), log: { ...LOG_DEFAULTS, file: '/dev/full' } });
    expect((await bench.start(driver).ended).exit).toEqual({ code: 0 });
  });

  test('survives the loss of its relay, and the next agent replaces that and a removed log', { timeout: 300_000 }, async () => {
    const bench = new DriverBench();
    const declared = shell(`echo one; ${after('go')}; ${FLOOD}; ${after('again')}; echo three; exec sleep 600`);
    const { process: leader } = bench.start(bench.doomedDriver(declared));
    await expect.poll(() => bench.read(LOG), PATIENCE).toBe('one\n');
    killAtOnce(Object.values(await relayOf(leader.pid)));
    await expect.poll(() => relaysOf(leader.pid), PATIENCE).toEqual([]);
    bench.write('go');
    bench.driver(declared);
    await expect.poll(() => bench.read(LOG), PATIENCE).toBe(`one\n${FLOODED}`);
    rmSync(bench.path(LOG));
    bench.write('again');
    await expect.poll(() => bench.read(LOG), PATIENCE).toBe(`one\n${FLOODED}three\n`);
  });

  test.runIf(process.geteuid?.() === 0)('of another user can open /dev/stderr', async () => {
    const bench = new DriverBench();
    chmodSync(bench.directory, 0o755);
    await bench.start(bench.driver({ ...shell('echo one; id -u > /dev/stderr'), user: '2000001', group: '2000001' })).ended;
    await expect.poll(() => bench.read(LOG), PATIENCE).toBe('one\n2000001\n');
  });

  test.each([
    [{}, process.env.PYTHONUNBUFFERED ?? '1'],
    [{ PYTHONUNBUFFERED: '' }, ''],
  ])('with the variables %j tells Python "%s" about buffering', async (env, value) => {
    const bench = new DriverBench();
    await bench.start(bench.driver({ ...shell('echo "[$PYTHONUNBUFFERED]"'), env })).ended;
    await expect.poll(() => bench.read(LOG), PATIENCE).toBe(`[${value}]\n`);
  });
});
