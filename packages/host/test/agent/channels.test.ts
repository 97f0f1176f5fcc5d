// Webhooks with headers and secrets, redirects, and heartbeats.
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setImmediate as settle } from 'node:timers/promises';
import { RefusalError } from '@reknit/health';
import type { Runtime } from '@reknit/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { freePortBlock } from '../../../../tests/support/ports.js';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { AgentChannels } from '../../src/agent/channels/agent-channels.js';
import { startHeartbeat } from '../../src/agent/channels/heartbeat.js';
import { testPages } from '../../src/agent/channels/test-pages.js';
import { findPageProblems } from '../../src/agent/channels/values.js';
import { channelOf } from '../../src/agent/pages.js';

const page = { key: 'web-1/1', at: 5, incident: 'web-1', subject: 'web', text: 'it is down' };
const directory = scratchDirectory();

function fileWith(content: string | Buffer): { readonly file: string } {
  const file = join(mkdtempSync(join(directory, 'file-')), 'value');
  writeFileSync(file, content);
  return { file };
}

interface Receiver {
  readonly url: string;
  readonly got: { readonly line: string; readonly headers: IncomingHttpHeaders; readonly body: string }[];
}

/** A path such as `/307?to=URL` is answered with that status and location, and any other with 200. */
async function receiver(): Promise<Receiver> {
  const got: Receiver['got'] = [];
  const server = createServer(async (request, response) => {
    got.push({ line: `${request.method} ${request.url}`, headers: request.headers, body: await text(request) });
    const [, status = 200, location = request.url!] = /^\/(\d+)(?:\?to=(.*))?/.exec(request.url!) ?? [];
    response.writeHead(Number(status), `about ${request.url}`, { location }).end(request.url);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, got };
}

test('a webhook takes its URL and headers from variables and files, and follows a rotated file', async () => {
  const { url, got } = await receiver();
  const token = fileWith('first\n');
  const headers = { Authorization: { ...token, prefix: 'Bearer ' }, 'Content-Type': 'text/plain', 'X-Team': { env: 'TEAM' } };
  const channel = channelOf({ webhook: { env: 'URL' }, headers }, { URL: `${url}/hook?key=1`, TEAM: 'shop' });
  await channel.send(page);
  writeFileSync(token.file, 'second');
  await channel.send(page);
  expect(channel.name).toBe('webhook from $URL');
  expect(got).toMatchObject([
    { line: 'POST /hook?key=1', headers: { authorization: 'Bearer first', 'content-type': 'text/plain', 'x-team': 'shop' } },
    { headers: { authorization: 'Bearer second' } },
  ]);
});

test('a file gives the same value however an editor has saved it', async () => {
  const { url, got } = await receiver();
  const marked = `\ufeff${url}/hook\r\n`;
  const files = [
    `${url}/hook`,
    `\n ${url}/hook \n\n`,
    marked,
    Buffer.from(marked, 'utf16le'),
    Buffer.from(marked, 'utf16le').swap16(),
  ];
  for (const content of files) await channelOf({ webhook: fileWith(content) }).send(page);
  expect(got.map(({ line }) => line)).toEqual(files.map(() => 'POST /hook'));
});

test('a user in the URL is sent as basic authentication, and any key fits its header', async () => {
  const { url, got } = await receiver();
  await channelOf({ webhook: url.replace('//', '//ada:p%40ss@') }).send({ ...page, key: '/证书' });
  expect(got[0]?.headers).toMatchObject({ authorization: `Basic ${btoa('ada:p@ss')}`, 'idempotency-key': '/e8af81e4b9a6' });
});

test('a variable or file that cannot be used is reported with its cure, and without its content', async () => {
  const pipe = join(directory, 'pipe');
  execFileSync('mkfifo', [pipe]);
  const cases = [
    [{ env: 'UNSET' }, /variable UNSET is not set; set it/],
    [{ env: 'EMPTY' }, /variable EMPTY is empty/],
    [{ env: 'QUOTED' }, /variable QUOTED is not a URL.*without quotes/],
    [{ file: join(directory, 'absent') }, /absent does not exist; create it/],
    [{ file: pipe }, /not a regular file/],
    [fileWith('\n'), /is empty; write/],
    [fileWith('http://a/hidden\nhttp://b/hidden'), /several lines/],
    [fileWith('http://a/hidden # the pager'), /not a URL/],
  ] as const;
  const specs = [...cases.map(([webhook]) => ({ webhook })), { webhook: 'http://a/', headers: { A: fileWith('hidden\0') } }];
  const problems = await findPageProblems(specs, { EMPTY: '', QUOTED: '"http://a/hidden"' });
  expect(problems).toEqual([...cases.map(([, cure]) => cure), /pages\[8\].*header A/].map((cure) => expect.stringMatching(cure)));
  expect(problems.join()).not.toContain('hidden');
});

test.each([301, 302, 303])('the redirect %i is a refusal, and no GET follows it', async (status) => {
  const { url, got } = await receiver();
  await expect(channelOf({ webhook: `${url}/${status}?to=/home` }).send(page)).rejects.toThrow('declare the final URL');
  expect(got).toHaveLength(1);
});

test('a redirect that keeps the page is followed, but not for ever, and headers stay with their server', async () => {
  const [own, other] = [await receiver(), await receiver()];
  const headers = { 'X-Token': 'hidden' };
  await channelOf({ webhook: `${own.url}/308?to=/new`, headers }).send(page);
  expect(own.got[1]).toMatchObject({ line: 'POST /new', body: own.got[0]!.body, headers: { 'x-token': 'hidden' } });
  await expect(channelOf({ webhook: `${own.url}/307` }).send(page)).rejects.toThrow('more than 5 times');
  const webhook = `${own.url}/307?to=${other.url}`;
  await expect(channelOf({ webhook, headers }).send(page)).rejects.toThrow('another server');
  expect(other.got).toEqual([]);
  await channelOf({ webhook }).send(page);
  expect(other.got).toMatchObject([{ line: 'POST /' }]);
});

test('a test tries every entry, and its reasons quote neither the URL nor the server', async () => {
  const { url, got } = await receiver();
  const gone = { url: `http://127.0.0.1:${await freePortBlock(1)}` };
  const results = await testPages(
    [
      { webhook: `${url}/401/hidden` },
      { webhook: fileWith(`${gone.url}/hidden`) },
      { command: ['/bin/sh', '-c', 'echo hidden >&2; exit 3'] },
      { webhook: `${url}/hidden` },
      { heartbeat: `${url}/beat/hidden`, everyMs: 1000 },
    ],
    'ada',
  );
  expect(results).toMatchObject([
    { accepted: false, reason: 'it answered 401 Unauthorized; check the token in the URL or the headers' },
    { accepted: false, reason: expect.stringContaining('connection was refused') },
    { accepted: false, reason: expect.stringContaining('exit code 3') },
    { accepted: true, kind: 'webhook' },
    { accepted: true, kind: 'heartbeat' },
  ]);
  expect(JSON.stringify(results)).not.toContain('hidden');
  expect(JSON.parse(got.find(({ line }) => line === 'POST /hidden')!.body)).toMatchObject({
    test: true,
    subject: 'test',
    alertCode: 'page.test',
  });
});

interface ManualRuntime {
  readonly runtime: Pick<Runtime, 'clock' | 'log'>;
  readonly timers: Set<{ readonly delay: number; readonly callback: () => void }>;
  readonly lines: string[];
}

function manualRuntime(): ManualRuntime {
  const timers: ManualRuntime['timers'] = new Set();
  const lines: string[] = [];
  const after: Runtime['clock']['after'] = (delay, callback) => {
    const timer = { delay, callback };
    timers.add(timer);
    return { cancel: () => void timers.delete(timer) };
  };
  const log: Runtime['log'] = { log: (level, message) => void lines.push(`${level}: ${message}`) };
  return { runtime: { clock: { after } as Runtime['clock'], log }, timers, lines };
}

test('a failing heartbeat backs off, is logged once, and returns to its interval', async () => {
  const { runtime, timers, lines } = manualRuntime();
  let calls = 0;
  const call = async (): Promise<void> => (++calls >= 2 && calls <= 7 ? Promise.reject(new Error('it answered 503')) : undefined);
  const heartbeat = startHeartbeat({ runtime, name: 'heartbeat', everyMs: 30_000, call });
  const delays: number[] = [];
  while (calls <= 8) {
    await settle();
    const [timer] = timers;
    timers.delete(timer!);
    delays.push(timer!.delay / 1000);
    timer!.callback();
  }
  expect(delays).toEqual([30, 5, 10, 20, 40, 60, 60, 30]);
  expect(lines).toEqual(['warn: heartbeat has failed and is tried again: it answered 503', 'info: heartbeat is accepted again']);
  heartbeat.cancel();
  await settle();
  expect(timers.size).toBe(0);
});

test('a heartbeat waits as long as its service asks', async () => {
  const { runtime, timers } = manualRuntime();
  startHeartbeat({ runtime, name: 'heartbeat', everyMs: 30_000, call: () => Promise.reject(new RefusalError('429', 90_000)) });
  await settle();
  expect([...timers]).toMatchObject([{ delay: 90_000 }]);
});

test('heartbeats run from the start of the agent to its stop, follow the declaration, and get no pages', async () => {
  const { url, got } = await receiver();
  const { runtime, timers } = manualRuntime();
  const beat = (name: string, everyMs: number) => ({ heartbeat: `${url}/${name}`, everyMs });
  const delays = (): number[] => [...timers].map(({ delay }) => delay);
  const channels = new AgentChannels(runtime, [beat('early', 1000)]);
  channels.declare([beat('old', 2000), { webhook: url }]);
  channels.start();
  await expect.poll(delays).toEqual([2000]);
  expect(channels.list).toHaveLength(1);
  channels.declare([beat('old', 2000)]);
  channels.declare([beat('new', 3000)]);
  await expect.poll(delays).toEqual([3000]);
  channels.stop();
  expect([got.map(({ line }) => line), timers.size]).toEqual([['GET /old', 'GET /new'], 0]);
});
