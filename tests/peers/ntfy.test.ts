// Pages in a real ntfy.
import { beforeAll, expect, test, vi } from 'vitest';
import { channelOf } from '../../packages/host/src/agent/pages.js';
import { freePortBlock } from '../support/ports.js';
import { useBench } from '../support/reknit-command.js';

const bench = useBench();
const row = 'log      磁盘已满 {"topic":"other"}';
const page = { key: 'web-x/1', at: Date.now(), incident: 'web-x', subject: 'web', text: `web is down\n${row}` };
let server: string;

async function messagesOf(topic: string): Promise<readonly unknown[]> {
  const lines = (await (await fetch(`${server}/${topic}/json?poll=1`)).text()).split('\n');
  return lines.filter((line) => line !== '').map((line) => JSON.parse(line));
}

beforeAll(async () => {
  const address = `127.0.0.1:${await freePortBlock(1)}`;
  server = `http://${address}`;
  bench.write('server.yml', { 'listen-http': address });
  bench.startProgram('ntfy', 'serve', '--config', 'server.yml');
  await vi.waitFor(() => messagesOf('shop'), { timeout: 120_000 });
});

test('an outage rings, a warning and an end do not, and a long page stays a message', async () => {
  const { send } = channelOf({ webhook: `${server}/shop`, format: 'ntfy' });
  await send({ ...page, severity: 'critical', outage: true });
  await send({ ...page, severity: 'warning', text: `web is slow\n${'错'.repeat(30_000)}` });
  await send({ ...page, severity: 'critical', text: 'resolved: web serves again', resolved: true });
  expect(await messagesOf('shop')).toMatchObject([
    { title: 'Reknit: web is down', priority: 5, message: row },
    { title: 'Reknit warning: web is slow', priority: 3, message: expect.stringContaining('错错…') },
    { title: 'Reknit: resolved: web serves again', priority: 3 },
  ]);
});

test('a URL without a topic is refused with its cure', async () => {
  await expect(channelOf({ webhook: server, format: 'ntfy' }).send(page)).rejects.toThrow('end the URL with the topic');
});
