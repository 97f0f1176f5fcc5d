// The sessions for commands from other hosts, on a real socket. A small script stands for `reknit`.

import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createNodeRuntime } from '@reknit/runtime/node';
import { expect, onTestFinished, test } from 'vitest';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { EventLog } from '../../src/agent/event-log.js';
import { PeerSessions } from '../../src/agent/gossip/peer-sessions.js';
import { NAMES_MARK } from '../../src/agent/remote/channel.js';
import { peerOver } from '../../src/agent/remote/run-on-host.js';
import { commandServer } from '../../src/agent/remote/serve-commands.js';

const SCRIPT = `
const { task } = require('node:worker_threads').workerData ?? {};
if (task?.name === 'throws') throw new Error('a defect');
if (task) return require('node:net').createServer().listen(task.input, () => console.log(process.env.REKNIT_DATA));
const words = process.argv.slice(2);
console.log(words[1] === 'much' ? 'ä'.repeat(5e6) : JSON.stringify([words, JSON.parse(process.env.REKNIT_ORIGIN)]));
console.error(process.pid);
if (words[1] === 'forever') setInterval(() => {}, 1000);
else process.exitCode = 7;`;

const runtime = createNodeRuntime({ log: { log: () => undefined } });
const secret = new Uint8Array(32).fill(1);

async function listen(takesCommands = true): Promise<{ readonly address: string; readonly sessions: PeerSessions }> {
  const directory = scratchDirectory();
  const script = join(directory, 'reknit.cjs');
  const address = `unix:${directory}/socket`;
  writeFileSync(script, SCRIPT);
  const { accept: onCommand } = commandServer({
    runtime,
    secret,
    dispatch: (command, _, connection) =>
      command.kind === 'task' ? connection.runTask(command) : Promise.reject(new Error('it is refused')),
    events: new EventLog(),
    takesNoCommands: !takesCommands,
    names: async () => ({ host: 'b' }),
    dataDir: '/data',
    host: 'b',
    reknit: [process.execPath, script],
  });
  const sessions = new PeerSessions({
    runtime,
    secret,
    address,
    onMessage: () => undefined,
    onCommand,
  });
  onTestFinished(() => {
    sessions.close();
  });
  await sessions.listen();
  return { address, sessions };
}

function call(address: string, words: readonly string[], known: Uint8Array = secret) {
  const output = { stdout: '', stderr: '' };
  const onOutput = (stream: keyof typeof output, text: string): void => {
    output[stream] += text;
  };
  const { clock, random, network } = runtime;
  return {
    output,
    code: peerOver({ clock, random, network, secret: known }, address).run({ words, origin: { by: 'me@a' }, onOutput }),
  };
}

test('a command runs for the directory of the agent, and returns all its output and its exit code', async () => {
  const { address } = await listen();
  const small = call(address, ['restart', 'web']);
  expect(await small.code).toBe(7);
  expect(JSON.parse(small.output.stdout)).toEqual([['restart', 'web', '--data=/data', '--host=b'], { by: 'me@a' }]);
  const large = call(address, ['logs', 'much']);
  expect([await large.code, large.output.stdout === `${'ä'.repeat(5e6)}\n`]).toEqual([7, true]);
});

test.each([[['run', '--', 'true']], [['restore']], [[]], [['status', 'a\0b']]])('%j is refused', async (words) => {
  const { code, output } = call((await listen()).address, words);
  expect([await code, output]).toEqual([1, { stdout: '', stderr: expect.stringMatching(/^reknit: b (does not|cannot) run/) }]);
});

test('an agent that takes no commands tells the names of its instances, and runs nothing on that session', async () => {
  const { address } = await listen(false);
  const peer = peerOver({ ...runtime, secret, mark: NAMES_MARK }, address);
  expect(await peer.call('stop-all', { by: 'me@a' })).toEqual({ host: 'b' });
  await expect(peer.run({ words: ['status'], origin: { by: 'me@a' }, onOutput: () => undefined })).rejects.toMatchObject({
    code: 'lost',
  });
});

test('another secret, an agent that takes no commands, and none at all are told apart', async () => {
  const { address } = await listen();
  await expect(call(address, ['status'], new Uint8Array(32)).code).rejects.toMatchObject({ code: 'not-authenticated' });
  await expect(call((await listen(false)).address, ['status']).code).rejects.toMatchObject({ code: 'outdated' });
  await expect(call(`${address}-absent`, ['status']).code).rejects.toMatchObject({ code: 'not-running' });
});

test('an agent that exits between two calls is reported as lost', async () => {
  const { address, sessions } = await listen();
  const { clock, random, network } = runtime;
  const peer = await peerOver({ clock, random, network, secret }, address).connect();
  await expect(peer.call('operation', { id: 'none' })).rejects.toMatchObject({ code: 'refused' });
  sessions.close();
  await expect(peer.call('operation', { id: 'none' })).rejects.toMatchObject({ code: 'lost' });
});

test('a command ends with its session', async () => {
  const { address, sessions } = await listen();
  const { code, output } = call(address, ['logs', 'forever']);
  await expect.poll(() => output.stderr).toMatch(/^\d+\n$/);
  sessions.close();
  await expect(code).rejects.toMatchObject({ code: 'lost' });
  await expect.poll(() => runtime.processes.identify(Number(output.stderr))).toBeUndefined();
});

test('a task ends with its session, and its defect does not end the agent', async () => {
  const { address, sessions } = await listen();
  const [peer, input, output] = [peerOver({ ...runtime, secret }, address), join(scratchDirectory(), 'held'), [] as string[]];
  await expect(peer.call('task', { name: 'throws', input, by: 'me@a' })).rejects.toThrow('a defect');
  const running = peer.call('task', { name: 'listens', input, by: 'me@a' }, (_, text) => output.push(text));
  await expect.poll(() => [output, existsSync(input)]).toEqual([['/data\n'], true]);
  sessions.close();
  await expect(running).rejects.toMatchObject({ code: 'lost' });
  await expect.poll(() => existsSync(input)).toBe(false);
});
