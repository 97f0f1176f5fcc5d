// The logs of programs that open their output again, on real processes.
import { chmodSync, rmSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { LOG_DEFAULTS } from '../../src/index.js';
import { entryOf, listPids, readLink, readText } from '../../src/process/proc-table.js';
import { DriverBench, SUBJECT } from '../support/driver-bench.js';

const LOG = `agent/${SUBJECT}.log`;
const PATIENCE = { timeout: 120_000 };
const shell = (script: string) => ({ command: ['sh', '-c', script] });
const after = (file: string): string => `until [ -e ${file} ]; do sleep 0.05; done`;
/** This is more than a pipe holds. */
const FLOOD = 'seq 100000';

const relaysOf = (pid: number): readonly number[] =>
  listPids().filter((each) => readLink(`/proc/${each}/fd/0`) === readLink(`/proc/${pid}/fd/1`));

/** Resolves to the two processes of a relay, once both run. */
async function relayOf(pid: number): Promise<Record<'shell' | 'cat', number>> {
  const named = (name: string): readonly number[] =>
    relaysOf(pid).filter((each) => readText(`/proc/${each}/comm`).trim() === name);
  await expect.poll(() => [named('sh').length, named('cat').length], PATIENCE).toEqual([1, 1]);
  return { shell: named('sh')[0]!, cat: named('cat')[0]! };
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

  test.each(['shell', 'cat'] as const)("logs without an agent after the group of its relay's %s is killed", async (part) => {
    const bench = new DriverBench();
    const declared = shell(`${after('go')}; ${FLOOD}; exec sleep 600`);
    const driver = bench.doomedDriver(declared);
    const { pid } = bench.start(driver).process;
    driver.end();
    const before = await relayOf(pid);
    process.kill(-entryOf(before[part])!.group, 'SIGKILL');
    await expect.poll(() => relaysOf(pid), PATIENCE).not.toContain(before[part]);
    bench.write('go');
    await expect.poll(() => bench.read(LOG).split('\n').length, PATIENCE).toBe(100_001);
    bench.driver(declared);
    await expect.poll(() => relaysOf(pid), PATIENCE).not.toContain(before.cat);
    await relayOf(pid);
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
    const declared = shell(`echo one; ${after('go')}; echo two; ${after('again')}; echo three; exec sleep 600`);
    const { process: leader } = bench.start(bench.doomedDriver(declared));
    await expect.poll(() => bench.read(LOG), PATIENCE).toBe('one\n');
    for (const pid of Object.values(await relayOf(leader.pid))) process.kill(pid, 'SIGKILL');
    await expect.poll(() => relaysOf(leader.pid), PATIENCE).toEqual([]);
    bench.write('go');
    bench.driver(declared);
    await expect.poll(() => bench.read(LOG), PATIENCE).toBe('one\ntwo\n');
    rmSync(bench.path(LOG));
    bench.write('again');
    await expect.poll(() => bench.read(LOG), PATIENCE).toBe('one\ntwo\nthree\n');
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
