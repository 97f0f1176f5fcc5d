import { randomBytes } from 'node:crypto';
import { deferred } from '@reknit/base';
import { createNodePlatform, type NodePlatform, provingPlatform } from '@reknit/members';
import { expect, test } from 'vitest';
import { freePortBlock } from '../../../../tests/support/ports.js';
import { memoryStorage, startEmbeddedMember } from '../../src/embedded/index.js';

function follow(platform: NodePlatform, origin: string) {
  const lines: string[] = [];
  const [flowing, ended] = [deferred(), deferred()];
  platform.stream!(`${origin}/reknit/vitals?everyMs=100`, {
    onLines: (more) => lines.push(...more) >= 3 && flowing.resolve(),
    onEnd: () => ended.resolve(),
  });
  return { lines, flowing: flowing.promise, ended: ended.promise };
}

test('a stream of vitals ends when users are enabled, then needs the secret, and ends with its member', async () => {
  const [port, secret] = [await freePortBlock(2), randomBytes(32)];
  const addresses = { cluster: { n1: `127.0.0.1:${port + 1}` }, clientAddress: `127.0.0.1:${port}` };
  await using member = await startEmbeddedMember({ name: 'n1', storage: memoryStorage(), secret, ...addresses });
  await member.ready;
  const origin = `http://${addresses.clientAddress}`;
  const plain = createNodePlatform();
  const early = follow(plain, origin);
  await early.flowing;

  for (const [path, body] of Object.entries({
    'user/add': { name: 'root', options: { no_password: true } },
    'role/add': { name: 'root' },
    'user/grant': { user: 'root', role: 'root' },
    enable: {},
  }))
    expect((await fetch(`${origin}/v3/auth/${path}`, { method: 'POST', body: JSON.stringify(body) })).status).toBe(200);
  await early.ended;
  const refused = follow(plain, origin);
  await refused.ended;
  expect(refused.lines).toEqual([]);

  const proving = provingPlatform(plain, secret);
  expect(await proving.get(`${origin}/reknit/vitals`, 30_000)).toMatchObject({ status: 200 });
  const proven = follow(proving, origin);
  await proven.flowing;
  await member.stop();
  await proven.ended;
});
