// Damage to the files of real members under an agent, and a short run of `npm run soak -- damage`.
import { readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { createClient } from '@reknit/client';
import { expect, test } from 'vitest';
import { jsonLines, requireShape } from '../support/json-shapes.js';
import { freePortBlock } from '../support/ports.js';
import { useBenchForEach } from '../support/reknit-command.js';

const KEYS = 100;
const KEYSPACES = ['default', 'orders'];
const PAGE = 4096;
const POLL = { interval: 300 };

const bench = useBenchForEach();

/** A cluster whose member n1 has flushed its keys. */
async function filled(nodes: number, keyspace: string): Promise<{ endpoint: string; state: string }> {
  const port = await freePortBlock();
  await bench.begin('--nodes', `${nodes}`, '--data', 'c', '--client-port', `${port}`);
  const endpoint = `127.0.0.1:${port}`;
  await using client = createClient({ endpoints: [endpoint], keyspace });
  if (keyspace !== 'default')
    expect(bench.run('keyspace', 'create', keyspace, '--shards', '1', '--replicas', `${nodes}`).code).toBe(0);
  const success = Array.from({ length: KEYS }, (_, at) => ({ put: { key: `key-${at}`, value: `${at}` } }));
  const { header } = await client.kv.txn({ success }, { timeoutMs: 60_000 });
  await client.kv.compact(header!.revision, { physical: true, timeoutMs: 60_000 });
  const files = readdirSync(bench.path('c'), { recursive: true, encoding: 'utf8' });
  const pages = keyspace === 'default' ? /n1\/.*default\/pages-1$/ : /n1\/.*replica-\d+\/pages-1$/;
  return { endpoint, state: bench.path('c', files.find((file) => pages.test(file))!) };
}

/** The member refuses, or answers with all keys. */
async function untilServed(endpoint: string, keyspace: string): Promise<void> {
  await using client = createClient({ endpoints: [endpoint], keyspace });
  let count: number | undefined;
  const read = async (): Promise<boolean> => {
    count = (await client.kv.range({ key: 'key-', prefix: true }).catch(() => undefined))?.kvs.length;
    return count !== undefined;
  };
  await expect.poll(read, POLL).toBe(true);
  expect(count).toBe(KEYS);
}

test.each(KEYSPACES)(
  'keys of %s that a page hides in a running member show in check, and come back from its peers',
  async (keyspace) => {
    const { endpoint, state } = await filled(3, keyspace);
    expect(bench.run('pause', '--for', '10m').code).toBe(0);
    const bytes = readFileSync(state);
    for (let at = 0; at < bytes.length; at += PAGE) {
      const isIndexLeaf = bytes[at + 18] === 2 && bytes.subarray(at, at + PAGE).includes('key-50\0\0\xff', 0, 'latin1');
      const count = bytes[at + 20]!;
      if (isIndexLeaf) bytes[at + 20] = count & (count - 1);
    }
    writeFileSync(state, bytes, { flag: 'r+' });
    const checked = bench.run('check', '--json');
    const { scrubs } = JSON.parse(checked.output);
    requireShape('check', JSON.parse(checked.output));
    expect(checked.code).toBe(1);
    expect(scrubs).toContainEqual(expect.objectContaining({ endpoint: `http://${endpoint}`, state: 'damaged' }));
    // One damaged replica of a shard leaves its member healthy.
    const health = keyspace === 'default' ? { health: 'false', reason: 'ALARM CORRUPT' } : { health: 'true', reason: '' };
    expect(await (await fetch(`http://${endpoint}/health`)).json()).toEqual(health);
    expect(bench.run('resume').code).toBe(0);
    await untilServed(endpoint, keyspace);
  },
);

test.each(KEYSPACES)('a single member whose state of %s is cut while it runs rebuilds it from its log', async (keyspace) => {
  const { endpoint, state } = await filled(1, keyspace);
  truncateSync(state, 2 * PAGE);
  await untilServed(endpoint, keyspace);
});

test('no damage to a file of a stopped member loses or changes a key in silence', async () => {
  const script = fileURLToPath(new URL('../../scripts/runner.mjs', import.meta.url));
  const ended = await bench.startScript(script, 'soak', 'damage', '--seed', '1', '--rounds', '5').ended();
  expect(ended, ended.output + ended.errors).toMatchObject({ code: 0 });
  expect(ended.output).toContain('55 damages');
});

test('the drills of a full disk and of damage pass with the load on shards', async () => {
  const flags = ['--shards', '2', '--rounds', '1', '--seed', '5', '--data', 'drill', '--json'];
  const lines = jsonLines('drill', (await bench.command('drill', 'full-disk,rot', ...flags)).output);
  expect(lines.filter(({ kind }) => kind === 'round').map(({ objections }) => objections)).toEqual([[], []]);
  expect(lines.at(-1).passed).toBe(true);
});
