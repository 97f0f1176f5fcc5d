// A real member loses its disk, and is killed while its peers fill it again.
import { randomBytes } from 'node:crypto';
import { readdirSync, rmSync, statSync } from 'node:fs';
import { createClient } from '@reknit/client';
import { expect, test } from 'vitest';
import { COMMAND_PACE, useBenchForEach } from '../support/reknit-command.js';

const KEYS = 200;
const VALUE_BYTES = 1_000_000;
const REFILL_MS_MAX = 300_000;

const bench = useBenchForEach();

const renewsData = ({ action }: { action: string }): boolean => action === 'replace' || action === 'rebuild';

/** The member renames and removes files meanwhile, and a look that meets that counts nothing. */
function bytesOf(member: string): number {
  const folder = bench.path('c', member, 'keyspaces/default');
  try {
    return readdirSync(folder).reduce((sum, name) => sum + statSync(`${folder}/${name}`).blocks * 512, 0);
  } catch {
    return 0;
  }
}

test('a member that is killed during its refill gets all keys without an operator', async () => {
  await bench.up();
  const member = bench.status().members.find(({ role }) => role === 'follower')!;
  await using client = createClient({ endpoints: [member.endpoint], timeoutMs: 60_000 });
  for (let at = 0; at < KEYS; at++) await client.kv.put({ key: `key-${at}`, value: randomBytes(VALUE_BYTES) });
  process.kill(member.process.pid, 'SIGSTOP');
  rmSync(bench.path('c', member.name), { recursive: true });
  process.kill(member.process.pid, 'SIGKILL');

  await expect.poll(() => bytesOf(member.name), { interval: 10, timeout: REFILL_MS_MAX }).toBeGreaterThan(2 * VALUE_BYTES);
  const [refilling] = bench.processes(`--data-dir=${bench.path('c', member.name)} `);
  process.kill(refilling!, 'SIGKILL');

  const repair = () => bench.incidents().find(({ subject, runs }) => subject === member.name && runs.some(renewsData));
  await expect
    .poll(() => repair()?.phase, { ...COMMAND_PACE, timeout: REFILL_MS_MAX })
    .toMatchObject({ kind: 'resolved', by: 'engine' });
  expect(bench.json('check')).toMatchObject({ verdict: 'equal' });
  expect(await client.kv.range({ key: 'key-', prefix: true, countOnly: true, serializable: true })).toMatchObject({
    count: KEYS,
  });
});
