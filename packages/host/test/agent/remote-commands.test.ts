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
const { task } = require('node:worker_threads').workerData;
if (task.name === 'throws') throw new Error('a defect');
if (task.name === 'prints') console.log('ä'.repeat(task.input));
else require('node:net').createServer().listen(task.input, () => console.log(process.env.REKNIT_DATA));`;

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
    script,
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

const askStatus = (address: string, known: Uint8Array = secret) =>
  peerOver({ ...runtime, secret: known }, address).call('status', {});

test('a task returns all its output, also if that is larger than the buffers', async () => {
  let output = '';
  const peer = peerOver({ ...runtime, secret }, (await listen()).address);
  await peer.call('task', { name: 'prints', input: 5e6, by: 'me@a' }, (text) => {
    output += text;
  });
  expect(output === `${'ä'.repeat(5e6)}\n`).toBe(true);
});

test('an agent that takes no commands tells the names of its instances, and runs nothing on that session', async () => {
  const { address } = await listen(false);
  const peer = peerOver({ ...runtime, secret, mark: NAMES_MARK }, address);
  expect(await peer.call('stop-all', { by: 'me@a' })).toEqual({ host: 'b' });
});

test('another secret, an agent that takes no commands, and none at all are told apart', async () => {
  const { address } = await listen();
  await expect(askStatus(address, new Uint8Array(32))).rejects.toMatchObject({ code: 'not-authenticated' });
  await expect(askStatus((await listen(false)).address)).rejects.toMatchObject({ code: 'takes-no-commands' });
  await expect(askStatus(`${address}-absent`)).rejects.toMatchObject({ code: 'not-running' });
});

test('an agent that exits between two calls is reported as lost', async () => {
  const { address, sessions } = await listen();
  const { clock, random, network } = runtime;
  const peer = await peerOver({ clock, random, network, secret }, address).connect();
  await expect(peer.call('operation', { id: 'none' })).rejects.toMatchObject({ code: 'refused' });
  sessions.close();
  await expect(peer.call('operation', { id: 'none' })).rejects.toMatchObject({ code: 'lost' });
});

test('a task ends with its session, and its defect does not end the agent', async () => {
  const { address, sessions } = await listen();
  const [peer, input, output] = [peerOver({ ...runtime, secret }, address), join(scratchDirectory(), 'held'), [] as string[]];
  await expect(peer.call('task', { name: 'throws', input, by: 'me@a' })).rejects.toThrow('a defect');
  const running = peer.call('task', { name: 'listens', input, by: 'me@a' }, (text) => output.push(text));
  await expect.poll(() => [output, existsSync(input)]).toEqual([['/data\n'], true]);
  sessions.close();
  await expect(running).rejects.toMatchObject({ code: 'lost' });
  await expect.poll(() => existsSync(input)).toBe(false);
});
