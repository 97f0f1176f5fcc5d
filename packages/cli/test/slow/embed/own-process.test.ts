// What only a process of its own can show: that it exits, and how it behaves as a worker of node:cluster.
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../../../tests/support/scratch.js';

const LIBRARY = new URL('../../../dist/index.js', import.meta.url);
const scratch = scratchDirectory();

async function outputOf(name: string, code: string): Promise<string> {
  const file = join(scratch, name);
  writeFileSync(file, `import { createClient, memoryStorage, startCluster, startMember } from '${LIBRARY}';\n${code}`);
  return (await promisify(execFile)(process.execPath, [file], { timeout: 100_000 })).stdout;
}

test('a lock that cannot be released keeps neither its caller nor the process waiting for its TTL', async () => {
  const code = `const cluster = await startCluster({ nodes: 1 });
    const client = createClient({ endpoints: cluster.endpoints, timeoutMs: 1000 });
    const work = () => cluster.stop().then(() => 'done');
    console.log(await client.withLock('job', work, { ttl: 3600, timeoutMs: 60_000 }));`;
  expect(await outputOf('exits.mjs', code)).toBe('done\n');
}, 120_000);

test('the members in two workers of node:cluster get different ports for port 0', async () => {
  const code = `import cluster from 'node:cluster';
    import { once } from 'node:events';
    if (cluster.isPrimary) {
      const workers = [cluster.fork(), cluster.fork()];
      const messages = await Promise.all(workers.map((worker) => once(worker, 'message')));
      console.log(new Set(messages.flat().filter(Boolean)).size);
      for (const worker of workers) worker.process.kill();
    } else {
      const [secret, any] = ['the secret of this test', '127.0.0.1:0'];
      const member = await startMember({ name: 'a', cluster: { a: any }, clientAddress: any, secret, storage: memoryStorage() });
      process.send(member.endpoint);
    }`;
  expect(await outputOf('workers.mjs', code)).toBe('2\n');
}, 120_000);
