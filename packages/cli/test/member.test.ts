import { createClient } from '@reknit/client';
import { beforeEach, expect, test } from 'vitest';
import { requireShape } from '../../../tests/support/json-shapes.js';
import { capture } from '../../../tests/support/output.js';
import { CliError } from '../src/cli-error.js';
import { runProgram } from '../src/program.js';
import { useCluster } from './client/cluster.js';

const cluster = await useCluster({ nodes: 3 });
let output = '';
beforeEach(() => {
  output = '';
  capture('stdout', (text) => (output += text));
});

const reknit = (...words: string[]): Promise<number> => runProgram([...words, '--endpoints', cluster.endpoints.join()]);

async function refusalOf(...words: string[]): Promise<{ readonly text: string; readonly code: number }> {
  const error: unknown = await reknit(...words).catch((reason: unknown) => reason);
  if (!(error instanceof CliError)) throw new Error(`${words.join(' ')}: ${String(error)} ${output}`);
  return { text: error.message, code: error.exitCode };
}

test('the members are listed, for people and as JSON', async () => {
  expect(await reknit('member', 'list')).toBe(0);
  expect(output).toMatch(/n1 .*voter.*yes/);
  expect(output).toMatch(/raft, configuration 1/);
  output = '';
  expect(await reknit('member', 'list', '--json')).toBe(0);
  requireShape('configuration', JSON.parse(output));
});

test.each([
  [['protocol', 'switch', 'pbft'], /the protocol is "pbft"; use raft or paxos or zab/, 2],
  [['member', 'remove', 'n9'], /no member n9 in this cluster; there are .*n1/, 2],
  [['member', 'add', '--peer-urls', '127.0.0.1:1'], /--peer-urls holds "127.0.0.1:1"; write http:\/\/HOST:PORT/, 2],
  [['member', 'promote', 'n1'], /etcdserver: can only promote a learner member; it votes already/, 1],
  [['member', 'cancel'], /no reconfiguration is under way/, 1],
])('%s is refused with cause and cure', async (words, text, code) => {
  expect(await refusalOf(...words)).toMatchObject({ text: expect.stringMatching(text), code });
});

test('a change that is under way is listed, and can be taken back', async () => {
  expect(await reknit('member', 'add', 'n4', '--peer-urls', 'http://127.0.0.1:1')).toBe(0);
  expect(output).toMatch(/It votes once it has started/);
  expect(output).toMatch(/reknit node --name n4 .*--initial-cluster-state existing .*n4=http:\/\/127.0.0.1:1/);
  expect(output).toContain('--secret-file');
  expect(output).toContain('--failure-domain');
  output = '';
  expect(await reknit('member', 'list')).toBe(0);
  expect(output).toMatch(/under way .*adding member .*: planned/);
  expect(await reknit('member', 'cancel')).toBe(0);
  output = '';
  expect(await reknit('member', 'list', '--json')).toBe(0);
  expect(JSON.parse(output)).toMatchObject({ plan: null, members: { length: 3 } });
});

test('the refusal of a second change reaches the client with its code', async () => {
  await using client = createClient({ endpoints: cluster.endpoints });
  const { configuration } = client;
  const member = (await configuration.show()).members[0]!.id;
  await configuration.change({ kind: 'replace', member, peerUrls: ['http://127.0.0.1:3'] }, { id: 'first' });
  const second = configuration.change({ kind: 'add', peerUrls: ['http://127.0.0.1:2'] }, { id: 'second' });
  await expect(second).rejects.toMatchObject({ detailCode: 'store.change-under-way' });
  expect(await reknit('member', 'cancel')).toBe(0);
});

test('a switch shows its phases and ends in the other protocol; asked again it is done already', async () => {
  expect(await reknit('protocol', 'switch', 'paxos')).toBe(0);
  expect(output).toMatch(/✔ raft → paxos, configuration 2/);
  output = '';
  expect(await reknit('protocol', 'switch', 'paxos', '--json')).toBe(0);
  expect(JSON.parse(output)).toMatchObject({ protocol: 'paxos', epoch: 2, plan: null });
});
