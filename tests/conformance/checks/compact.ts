import { expect } from 'vitest';
import { type Checks, COMPACTED, FAR, FUTURE, type Probe, refused } from '../probe.js';

/** Writes `a` twice, writes and deletes `gone`, and compacts at the write of `b` that follows. Returns that revision. */
async function compact(t: Probe): Promise<number> {
  for (const name of ['a', 'a', 'gone']) await t.put(name);
  await t.delete('gone');
  const revision = await t.put('b', 'old');
  await t.put('b', 'new');
  await t.call('Compact', { revision, physical: true });
  return revision;
}

export function compactChecks({ wholeCluster: { check } }: Checks): void {
  check('a future revision cannot be compacted', (t) => refused(t.call('Compact', { revision: FAR }), FUTURE));
  check('a revision is compacted only once', async (t) => {
    const revision = await compact(t);
    for (const again of [revision, revision - 1]) await refused(t.call('Compact', { revision: again }), COMPACTED);
  });
  check('the compacted revision stays readable, with the last version of each living key', async (t) => {
    const revision = await compact(t);
    expect(await t.call('Range', { ...t.all, revision })).toMatchObject({
      header: { revision: revision + 1 },
      kvs: [{ key: t.key('a'), version: 2 }, { value: 'old' }],
    });
  });
  check('an earlier revision cannot be read, in a transaction either', async (t) => {
    const request_range = { ...t.all, revision: (await compact(t)) - 1 };
    await refused(t.call('Range', request_range), COMPACTED);
    await refused(t.call('Txn', { success: [{ request_range }] }), COMPACTED);
  });
  check('a watcher of an earlier revision is created, and then cancelled with the compacted revision', async (t) => {
    const revision = await compact(t);
    const stream = await t.watch({ ...t.all, start_revision: revision - 1 });
    expect(await stream.next()).toMatchObject({ canceled: true, compact_revision: revision, cancel_reason: '', events: [] });
  });
  check('a watcher can start at the compacted revision, where it gets no previous value', async (t) => {
    await t.put('a', 'old');
    const revision = await t.put('a', 'new');
    await t.call('Compact', { revision, physical: true });
    const { events } = await (await t.watch({ ...t.all, start_revision: revision, prev_kv: true })).next();
    expect(events.map(({ kv, prev_kv }) => [kv.value, prev_kv])).toEqual([['new', undefined]]);
  });
}
