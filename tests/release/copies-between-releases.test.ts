// A member that has fallen behind during a rolling upgrade gets a snapshot from the other version, which cuts it into other pieces.
import { randomBytes } from 'node:crypto';
import { createClient } from '@reknit/client';
import { Members } from '@reknit/drill/kit';
import { expect, onTestFinished, test } from 'vitest';
import { LAUNCHER } from '../support/reknit-command.js';
import { releasedLauncher } from '../support/released-version.js';
import { LAST_RELEASE } from '../support/releases.js';

const RELEASED = releasedLauncher(LAST_RELEASE);

test.skipIf(RELEASED === undefined).for([
  ['to', LAUNCHER, RELEASED],
  ['from', RELEASED, LAUNCHER],
])('a snapshot of large values goes %s a member of the last release', async ([, sender, receiver]) => {
  const cluster = await Members.plan(3, {
    command: ['sh', '-c', 'exec "$0" "$LAUNCHER" node "$@"', process.execPath],
    flags: { 'snapshot-count': 10, 'snapshot-catchup-entries': 1 },
  });
  onTestFinished(() => cluster.close());
  const behind = cluster.members[2];
  const start = (member) => member.spawn(member.words(), { LAUNCHER: member === behind ? receiver : sender }).ready();
  await Promise.all(cluster.members.map(start));
  await behind.kill();

  await using writer = createClient({ endpoints: cluster.endpoints.slice(0, 2), timeoutMs: 60_000 });
  const values = Array.from({ length: 400 }, () => randomBytes(100_000).toString('hex'));
  for (const [at, value] of values.entries()) await writer.put(`key-${at}`, value);
  await start(behind);

  await using reader = createClient({ endpoints: behind.endpoint, timeoutMs: 60_000 });
  for (const [at, value] of values.entries()) expect((await reader.get(`key-${at}`)) === value, `key-${at}`).toBe(true);
  expect(behind.output).toContain('snapshot installed');
});
