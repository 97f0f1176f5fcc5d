// `reknit upgrade` on members in this process. A next format is made up here, and agents that say that they are of several hosts: on one
// alone the cluster would not wait for the command.

import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { FIRST_RELEASED_LEVEL, FLOOR_LEVEL } from '@reknit/base';
import { createClient } from '@reknit/client';
import { createExistingEtcdClient } from '@reknit/members';
import { afterAll, afterEach, beforeAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { nextFormats } from '../../../../tests/support/next-formats.js';
import { capture } from '../../../../tests/support/output.js';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { LAYOUT_DEFAULTS, planLayout, writeLayout } from '../../../operations/src/cluster/layout/layout.js';
import type { SupervisedCluster } from '../../../operations/src/cluster/start/supervised-cluster.js';
import { rollUpgrade, TIMEOUT_MS } from '../../../operations/src/upgrade/roll.js';
import { CliError } from '../../src/cli-error.js';
import { startCluster } from '../../src/embed/start-cluster.js';
import { runProgram } from '../../src/program.js';
import { ownVersion } from '../../src/version.js';

const next = nextFormats('log');
const RELEASED = next.released;
const secret = randomBytes(32);
const secretFile = join(scratchDirectory(), 'secret');
let cluster: SupervisedCluster;
let output = '';
beforeAll(async () => {
  writeFileSync(secretFile, secret, { mode: 0o600 });
  cluster = await startCluster({ nodes: 3, secret });
  await vi.waitUntil(async () => (await levelInUse()) === RELEASED, { timeout: 60_000 });
  await announce('a', { host: 'a' });
  next.learn();
  for (const node of cluster.nodes) {
    await node.stop();
    await node.start();
  }
});
afterAll(() => vi.unstubAllEnvs());
afterAll(() => cluster[Symbol.asyncDispose]());
beforeEach(() => {
  vi.stubEnv('REKNIT_SECRET_FILE', secretFile);
  next.learn();
  output = '';
  capture('stdout', (text) => (output += text));
});
afterEach(() => vi.restoreAllMocks());

const levelInUse = async (): Promise<unknown> => (await cluster.client().configuration.show()).level;

async function announce(name: string, record: object): Promise<void> {
  const client = createClient({ endpoints: cluster.endpoints, keyspace: '_system', secret });
  await client.kv.put({ key: `reknit/agents/${name}`, value: JSON.stringify({ observer: `agent of ${name}`, ...record }) });
  client.close();
}

const reknit = (...words: string[]): Promise<number> => runProgram([...words, '--endpoints', cluster.endpoints.join()]);

test('without a running cluster it explains how an upgrade goes, and an unknown word is told what there is', async () => {
  vi.stubEnv('REKNIT_ENDPOINTS', '127.0.0.1:1');
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(await runProgram(['upgrade'])).toBe(0);
  expect(output).toMatch(/Install the new version on one host after the other[\s\S]*reknit upgrade finish/);
  capture('stderr', (text) => (output += text));
  expect(await runProgram(['upgrade', 'finsh'])).toBe(2);
  expect(output).toContain('there is no "reknit upgrade finsh"; there is  reknit upgrade finish');
});

test('it is refused while an agent is old, which is named, and the status does not remind of it', async () => {
  const refusal: unknown = await reknit('upgrade', 'finish').catch((error: unknown) => error);
  expect(refusal).toBeInstanceOf(CliError);
  expect(refusal).toMatchObject({
    message: expect.stringMatching(/agent of a still runs an older version; start the new version there/),
    exitCode: 1,
  });
  await reknit('status');
  expect(output).not.toMatch(/upgrade/);
  expect(await levelInUse()).toBe(RELEASED);
});

test('once all are new the status reminds of it; it is finished once, and asked again it is finished already', async () => {
  await announce('a', { host: 'a', level: next.level });
  await reknit('status');
  expect(output).toMatch(/every member and agent runs the new version; .*reknit upgrade finish/);
  output = '';
  await reknit('status', '--json');
  expect(JSON.parse(output)).toMatchObject({ upgrade: { to: next.level, waitsFor: [] } });
  output = '';
  expect(await reknit('upgrade', 'finish', '--json')).toBe(0);
  expect(JSON.parse(output)).toEqual({ format: 1, level: next.level, before: RELEASED });
  output = '';
  expect(await reknit('upgrade', 'finish')).toBe(0);
  expect(output).toMatch(/finished already: level \d+ is in use/);
  await reknit('status');
  expect(output).not.toMatch(/reknit upgrade/);
});

test('where no member answers that is told, with its own exit code', async () => {
  const refusal: unknown = await runProgram(['upgrade', 'finish', '--endpoints', '127.0.0.1:1']).catch((error: unknown) => error);
  expect(refusal).toMatchObject({ message: expect.stringMatching(/no member answers at .*127.0.0.1:1; see/), exitCode: 3 });
});

test('agents that keep their records in another etcd are looked up there, and their level is written there', async () => {
  const directory = scratchDirectory();
  vi.stubEnv('REKNIT_DATA', directory);
  onTestFinished(() => {
    vi.unstubAllEnvs();
  });
  const layout = planLayout({ ...LAYOUT_DEFAULTS, nodes: 0, store: cluster.endpoints.join() }, 'cluster');
  writeLayout(directory, layout);
  const { kv } = cluster.client();
  const say = (name: string, record: object): Promise<unknown> =>
    kv.put({ key: `${layout.token}/reknit/agents/${name}`, value: JSON.stringify({ observer: `agent of ${name}`, ...record }) });
  await say('a', { level: next.level });
  await say('b', {});
  const refusal: unknown = await runProgram(['upgrade', 'finish']).catch((error: unknown) => error);
  expect(refusal).toMatchObject({
    message: expect.stringMatching(/cannot be finished: agent of b still runs an older version;/),
    exitCode: 1,
  });
  await say('b', { level: next.level });
  await runProgram(['status']);
  expect(output).toMatch(/roll back, run {2}reknit upgrade finish/);
  output = '';
  expect(await runProgram(['upgrade', 'finish', '--json'])).toBe(0);
  expect(JSON.parse(output)).toEqual({ format: 1, level: next.level, before: FIRST_RELEASED_LEVEL });
  const store = createExistingEtcdClient({ endpoints: cluster.endpoints, prefix: `${layout.token}/` }, []);
  expect(await store.level?.({ timeoutMs: 5000 })).toBe(next.level);
  store.close();
});

test('beside agents on another etcd a rolling upgrade needs level 10, which the first new agent stores once they have all stopped', async () => {
  const directory = scratchDirectory();
  vi.stubEnv('REKNIT_DATA', directory);
  onTestFinished(() => void vi.unstubAllEnvs());
  const layout = planLayout({ ...LAYOUT_DEFAULTS, nodes: 0, store: cluster.endpoints.join() }, 'unfinished');
  writeLayout(directory, layout);
  const [{ kv }, key] = [cluster.client(), `${layout.token}/reknit/agents/b`];
  const store = createExistingEtcdClient({ endpoints: cluster.endpoints, prefix: `${layout.token}/` }, []);
  onTestFinished(() => store.close());
  const level = (): Promise<number> => store.level!({ timeoutMs: 5000 });

  await kv.put({ key, value: JSON.stringify({ level: 9 }) });
  await expect(runProgram(['upgrade'])).rejects.toThrow(/beside one before 0.7.0; upgrade to 0.7.0 first.*; or stop all/);
  await kv.put({ key, value: JSON.stringify({ level: FLOOR_LEVEL }) });
  await expect(runProgram(['upgrade', '--check-level'])).rejects.toThrow(/uses level 3.*upgrade finish {2}of version 0.7.0/);
  expect(await level()).toBe(FIRST_RELEASED_LEVEL);

  await cluster.client().delete(key);
  expect(await level()).toBe(FLOOR_LEVEL);
  await kv.put({ key, value: JSON.stringify({ level: FLOOR_LEVEL }) });
  expect(await runProgram(['upgrade', '--check-level'])).toBe(0);
});

test('finish refuses the flags of the steps, because it cannot be taken back', async () => {
  const errors = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  expect(await reknit('upgrade', '--back', 'finish')).toBe(2);
  expect(String(errors.mock.calls[0])).toContain('--back cannot be combined with finish');
});

test('no host is named while a member is down', async () => {
  const node = cluster.nodes[2]!;
  await node.stop();
  await expect(reknit('upgrade', '--timeout', '1s')).rejects.toMatchObject({
    message: expect.stringMatching(/^no host may be stopped now: /),
    exitCode: 1,
  });
  await node.start();
});

test('a member that is down is refused within seconds, unless an upgrade has begun and may have restarted it', async () => {
  const node = cluster.nodes[2]!;
  await node.stop();
  const beganAt = performance.now();
  await expect(reknit('upgrade')).rejects.toThrow(/^no host may be stopped now: member \S+ does not serve/);
  const refusedAfterMs = performance.now() - beganAt;
  expect(refusedAfterMs).toBeLessThan(TIMEOUT_MS / 2);

  await using system = createClient({ endpoints: cluster.endpoints, keyspace: '_system', secret });
  const to = { knows: next.level, release: ownVersion() };
  await system.put('reknit/upgrade', JSON.stringify({ from: { knows: RELEASED }, to }));
  let restarted: Promise<unknown> | undefined;
  const resumedAt = performance.now();
  const onStep = (kind: string): void => {
    if (kind === 'waiting' && performance.now() - resumedAt > refusedAfterMs) restarted ??= node.start();
  };
  const snapshot = join(scratchDirectory(), 'before.db');
  const outcome = await rollUpgrade({ endpoints: cluster.endpoints.join(), release: ownVersion(), snapshot, onStep }).catch(
    String,
  );
  await system.delete('reknit/upgrade');
  await (restarted ?? node.start());
  expect(outcome).toMatchObject({ direction: 'forward' });
}, 150_000);
