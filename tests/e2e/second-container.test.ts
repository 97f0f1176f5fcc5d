// Two containers mount one volume. A network namespace stands for the second.
import { expect, it } from 'vitest';
import { clientAt } from '../support/clients.js';
import { freePortBlock } from '../support/ports.js';
import { expectFailure, LAUNCHER, useBench } from '../support/reknit-command.js';

const bench = useBench();

const inContainer = (...words: readonly string[]) =>
  bench.startProgram('unshare', '--net', 'sh', '-c', 'ip link set lo up; exec "$@"', 'sh', process.execPath, LAUNCHER, ...words);

it('a second container is refused while the first runs, and takes over after it', async () => {
  const port = await freePortBlock();
  const first = await bench.begin('--nodes', '1', '--client-port', `${port}`);
  expectFailure(await inContainer('up').ended(), 2, 'the agent of another container');
  expect(await inContainer('node', '--data-dir', '.reknit/n1').ended()).toMatchObject({
    code: 1,
    errors: expect.stringContaining('is in use'),
  });
  await clientAt(`127.0.0.1:${port}`).put('order', 'paid');
  await first.kill('SIGINT');
  await inContainer('up').said(/Ctrl-C stops/);
});
