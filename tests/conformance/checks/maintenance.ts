import { createHash } from 'node:crypto';
import { expect } from 'vitest';
import { type Checks, COMPACTED, eventually, FAR, FUTURE, invalid, type Probe, precondition, refused } from '../probe.js';

/** Raises an alarm until the check ends, or until the returned function is called. */
export async function raiseAlarm(t: Probe, alarm: 'NOSPACE' | 'CORRUPT'): Promise<() => Promise<unknown>> {
  const memberID = (await t.call('Status')).header.member_id;
  const disarm = () => t.call('Alarm', { action: 'DEACTIVATE', memberID, alarm });
  t.afterwards(disarm);
  expect((await t.call('Alarm', { action: 'ACTIVATE', memberID, alarm })).alarms).toEqual([{ memberID, alarm }]);
  return disarm;
}

/** Returns clients of the leader and of a follower, with their IDs. */
async function roles(t: Probe) {
  const [{ leader }, { members }] = [await t.call('Status'), await t.call('MemberList')];
  const reach = ({ ID, clientURLs }) => ({ ID, client: t.connect(clientURLs[0]) });
  return { leader: reach(members.find(({ ID }) => ID === leader)), follower: reach(members.find(({ ID }) => ID !== leader)) };
}

export function maintenanceChecks({ check, since, wholeCluster, ownServers }: Checks): void {
  check('the status names the version, the leader, the log position and the sizes', async (t) => {
    const revision = await t.put('a');
    const status = await t.call('Status');
    expect(status).toMatchObject({ header: { revision }, version: expect.stringMatching(/^3\.\d+\.\d+/), errors: [] });
    expect((await t.call('MemberList')).members.map(({ ID }) => ID)).toContain(status.leader);
    for (const field of ['dbSize', 'dbSizeInUse', 'raftIndex', 'raftTerm', 'raftAppliedIndex']) {
      expect(Number(status[field]), field).toBeGreaterThan(0);
    }
  });
  since('3.6').check('the status names the storage version and the quota', async (t) => {
    await eventually(async () => expect((await t.call('Status')).storageVersion).toMatch(/^3\.\d+\.0$/));
    expect((await t.call('Status')).dbSizeQuota).not.toBe(0);
  });

  wholeCluster.check('an alarm is listed and shown in the status until it is disarmed', async (t) => {
    const disarm = await raiseAlarm(t, 'NOSPACE');
    const { header, errors } = await t.call('Status');
    // Go's protobuf library varies the spaces in this text on purpose.
    expect(errors.map((text: string) => text.trim().replace(/ +/g, ' '))).toEqual([`memberID:${header.member_id} alarm:NOSPACE`]);
    expect((await t.call('Alarm', { action: 'GET' })).alarms).toMatchObject([{ alarm: 'NOSPACE' }]);
    await disarm();
    expect((await t.call('Alarm', { action: 'GET' })).alarms).toEqual([]);
    await t.put('a');
  });
  wholeCluster.check('NOSPACE refuses what grows the store, and allows reads, deletions and compaction', async (t) => {
    await t.put('a');
    await raiseAlarm(t, 'NOSPACE');
    const full = 'RESOURCE_EXHAUSTED etcdserver: mvcc: database space exceeded';
    await refused(t.put('b'), full);
    await refused(t.call('Txn', { success: [{ request_put: { key: t.key('b') } }] }), full);
    await refused(t.lease(), full);
    expect(await t.names()).toBe('a');
    const { header } = await t.call('Txn', { success: [{ request_delete_range: t.all }] });
    await t.call('Compact', { revision: header.revision });
  });
  wholeCluster.check('CORRUPT refuses writes, leases and compaction', async (t) => {
    const revision = await t.put('a');
    await raiseAlarm(t, 'CORRUPT');
    for (const call of [() => t.put('b'), () => t.delete('a'), () => t.lease(), () => t.call('Compact', { revision })]) {
      await refused(call(), 'DATA_LOSS etcdserver: corrupt cluster');
    }
  });
  wholeCluster.since('3.6').check('CORRUPT allows reads', async (t) => {
    await t.put('a');
    await raiseAlarm(t, 'CORRUPT');
    expect(await t.names()).toBe('a');
  });
  wholeCluster.check('defragmentation keeps the data and its history', async (t) => {
    const revision = await t.put('a', 'old');
    await t.put('a', 'new');
    await t.call('Defragment');
    expect([await t.get('a', { revision }), await t.get('a')]).toMatchObject([{ value: 'old' }, { value: 'new' }]);
  });

  for (const method of ['Hash', 'HashKV']) {
    check(`${method} changes with the data`, async (t) => {
      const { hash } = await t.call(method);
      await t.put('a');
      expect((await t.call(method)).hash).not.toBe(hash);
    });
  }
  check('HashKV of a revision does not change with later writes', async (t) => {
    const revision = await t.put('a');
    const { hash } = await t.call('HashKV', { revision });
    await t.put('a');
    expect((await t.call('HashKV', { revision })).hash).toBe(hash);
  });
  since('3.6').check('HashKV names the revision that it covers', async (t) => {
    const revision = await t.put('a');
    expect((await t.call('HashKV')).hash_revision).toBe(revision);
  });
  check('HashKV refuses a future revision', (t) => refused(t.call('HashKV', { revision: FAR }), FUTURE));
  wholeCluster.check('HashKV names the compacted revision, and refuses earlier ones', async (t) => {
    const [earlier, revision] = [await t.put('a'), await t.put('a'), await t.put('a')];
    await t.call('Compact', { revision, physical: true });
    expect((await t.call('HashKV')).compact_revision).toBe(revision);
    await refused(t.call('HashKV', { revision: earlier }), COMPACTED);
  });
  wholeCluster
    .since('3.6')
    .check('HashKV at the revision of a recent compaction repeats the answer from before it', async (t) => {
      const [, revision, later] = [await t.put('a'), await t.put('a'), await t.put('a'), await t.put('a')];
      const { hash, compact_revision } = await t.call('HashKV', { revision });
      for (const compacted of [revision, later]) {
        await t.call('Compact', { revision: compacted, physical: true });
        expect(await t.call('HashKV', { revision })).toMatchObject({ hash, compact_revision });
      }
    });
  ownServers.check('HashKV is the same on all members', async (t) => {
    const revision = await t.put('a');
    const clients = t.servers.members.map(({ clientUrl }) => t.connect(clientUrl));
    await eventually(async () => {
      const answers = await Promise.all(clients.map((client) => client.call('HashKV', { revision })));
      expect(new Set(answers.map(({ hash }) => hash)).size).toBe(1);
    });
  });

  wholeCluster.check('a snapshot holds the keys, counts its bytes down, and ends with its SHA-256', async (t) => {
    await t.put('a', 'x'.repeat(300_000));
    const stream = t.stream('Snapshot').send({}).halfClose();
    const blobs: Buffer[] = [];
    for (let remaining = -1; remaining !== 0;) {
      const { blob, remaining_bytes } = await stream.next();
      if (remaining > 0) expect(remaining_bytes).toBe(remaining - blob.length);
      remaining = remaining_bytes;
      blobs.push(Buffer.from(blob, 'latin1'));
    }
    const database = Buffer.concat(blobs);
    expect([database.readUInt32LE(16), database.length % 512, database.includes(t.key('a'))]).toEqual([0xed0cdaed, 0, true]);
    expect(await stream.next()).toMatchObject({
      blob: createHash('sha256').update(database).digest('latin1'),
      remaining_bytes: 0,
    });
    await expect(stream.next()).rejects.toThrow(/^OK/);
  });
  wholeCluster.since('3.6').check('a snapshot names its storage version', async (t) => {
    await eventually(async () => expect((await t.stream('Snapshot').send({}).halfClose().next()).version).toMatch(/^3\.\d+\.0$/));
  });

  ownServers.check('only the leader moves the leadership, and only to a member', async (t) => {
    const { leader, follower } = await roles(t);
    await refused(follower.client.call('MoveLeader', { targetID: follower.ID }), precondition('not leader'));
    await refused(leader.client.call('MoveLeader', { targetID: FAR }), precondition('bad leader transferee'));
  });
  ownServers.check('the leadership moves, and the term rises', async (t) => {
    const { leader, follower } = await roles(t);
    const { raftTerm } = await t.call('Status');
    await leader.client.call('MoveLeader', { targetID: follower.ID });
    await eventually(async () => expect((await t.call('Status')).leader).toBe(follower.ID));
    await eventually(() => t.put('a'));
    expect(BigInt((await t.call('Status')).raftTerm)).toBeGreaterThan(BigInt(raftTerm));
  });

  for (const [version, text] of [
    ['three', 'wrong downgrade target version format'],
    ['3.1', 'invalid downgrade target version'],
  ] as const) {
    since('3.6').check(`a downgrade to "${version}" is not valid`, (t) =>
      refused(t.call('Downgrade', { action: 'VALIDATE', version }), invalid(text)),
    );
  }
  wholeCluster.since('3.6').check('cancelling a downgrade succeeds without one, and names the version', async (t) => {
    expect((await t.call('Downgrade', { action: 'CANCEL' })).version).toMatch(/^3\.\d+$/);
  });
}
