// An operator sets up a webhook and a heartbeat whose secrets are in the environment and in files, and tests them.
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { requireShape } from '../support/json-shapes.js';
import { listenOnLoopback } from '../support/listen.js';
import { type Ended, expectFailure, useBench } from '../support/reknit-command.js';

const PATIENT = { timeout: 60_000 };

test('channels are tested with and without an agent, and no output holds their secrets', { timeout: 300_000 }, async () => {
  const bench = useBench();
  const got: string[] = [];
  const server = createServer(({ method, url, headers }, response) => {
    got.push(`${method} ${url}`);
    response.writeHead(method === 'GET' || headers['x-key'] === 'hidden-right' ? 200 : 401).end();
  });
  const port = await listenOnLoopback(server);
  const url = `http://127.0.0.1:${port}`;
  const outputs: string[] = [];
  const run = async (...words: readonly string[]): Promise<Ended> => {
    const ended = await bench.command(...words);
    outputs.push(ended.output, ended.errors);
    return ended;
  };
  const leaky = { driver: 'process', command: ['sh', '-c', 'echo "I know $HOOK"; exec sleep 600'] };
  const declare = (...pages: readonly object[]): void => bench.write('reknit.yaml', { pages, components: { leaky } });
  const webhook = { webhook: { env: 'HOOK' }, headers: { 'X-Key': { file: 'key' } } };

  declare();
  expectFailure(await run('pages', 'test'), 3, '-f reknit.yaml');
  expectFailure(await run('pages', 'test', '-f', 'reknit.yaml'), 1, 'pages:');
  declare(webhook);
  const check = await run('config', 'check', '--strict');
  expectFailure(check, 2, /HOOK is not set.*key does not exist/s);

  bench.environment = { HOOK: `${url}/hidden-hook` };
  const up = bench.start('up', '-f', 'reknit.yaml');
  await up.said(/warning: pages\[0\].*key does not exist.*Ctrl-C/s);
  bench.environment = {};
  bench.write('key', 'hidden-wrong\n');
  expect(await run('pages', 'test')).toMatchObject({ code: 1, output: expect.stringMatching(/✘ webhook from \$HOOK: .*401/) });

  bench.write('key', 'hidden-right\n');
  declare(webhook, { heartbeat: { file: 'beat' }, every: '1s' });
  expectFailure(await run('apply', '-f', 'reknit.yaml'), 2, 'beat does not exist');
  bench.write('beat', `${url}/hidden-beat\r\n`);
  expect(await run('apply', '-f', 'reknit.yaml')).toMatchObject({ code: 0 });
  await expect.poll(() => got.filter((line) => line === 'GET /hidden-beat').length, PATIENT).toBeGreaterThan(1);
  const tested = await run('pages', 'test', '-f', 'reknit.yaml', '--json');
  requireShape('pages', JSON.parse(tested.output));
  expect([tested.code, JSON.parse(tested.output)]).toMatchObject([
    0,
    { sentBy: 'agent', applied: true, channels: [{ accepted: true }, { kind: 'heartbeat', accepted: true }] },
  ]);

  await run('bundle', '--output', 'bundle.tar.gz');
  const bundle = gunzipSync(readFileSync(bench.path('bundle.tar.gz'))).toString();
  expect(bundle).toContain('I know (left out)');
  await run('down');
  bench.environment = { HOOK: `${url}/hidden-hook` };
  expect(await run('pages', 'test', '-f', 'reknit.yaml')).toMatchObject({
    code: 0,
    output: expect.stringContaining('no agent runs'),
  });
  declare(webhook, { webhook: webhook.webhook });
  expect((await run('pages', 'test', '-f', 'reknit.yaml')).output).toMatch(
    /✔ .*HOOK \(entry 1\).*\n.*✘ .*HOOK \(entry 2\): .*401/,
  );
  expect([bundle, up.output, ...outputs].join()).not.toContain('hidden');
});
