// The example on the README's first screen, on free ports.
import { cpSync, readFileSync, rmSync } from 'node:fs';
import { expect, test } from 'vitest';
import { freePortBlock } from '../support/ports.js';
import { COMMAND_PACE, useBench } from '../support/reknit-command.js';

const bench = useBench();
const POLL = { ...COMMAND_PACE, timeout: 90_000 };

test('when db loses its file, why answers as the README shows, and the chain recovers once the file is back', async () => {
  const [, shown] = /^```text\n\$ npx reknit why .*?\n(.*?)^```/ms.exec(
    readFileSync(new URL('../../README.md', import.meta.url), 'utf8'),
  )!;
  // The example leaves paths and lines out.
  const parts = shown!.split(/…|\n| {2,}/).map((part) => part.trim());
  const first = await freePortBlock(3);
  cpSync(new URL('../../examples/chain', import.meta.url), bench.directory, { recursive: true });
  const declaration = bench.read('reknit.yaml').replace(/810\d/g, (port) => `${first + Number(port) - 8101}`);
  bench.write('reknit.yaml', declaration);
  expect(await bench.command('up', '--detach', '-f', 'reknit.yaml')).toMatchObject({ code: 0 });

  rmSync(bench.path('orders.txt'));
  const why = async (): Promise<string> => (await bench.command('why', 'web')).output;
  const missing = async (): Promise<readonly string[]> => {
    const output = await why();
    return parts.filter((part) => !output.includes(part));
  };
  await expect.poll(missing, POLL).toEqual([]);
  await expect.poll(why, POLL).toContain('web-1: Reknit leaves it running until its dependency is back');

  bench.write('orders.txt', '3 orders');
  await expect.poll(async () => (await bench.command('status')).code, POLL).toBe(0);
});
