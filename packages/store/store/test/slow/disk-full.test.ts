// Disks that run full: writes that make the data grow are refused with etcd's text, everything that helps still gets through, and
// what the protocol itself must write always finds room.
import { AlarmAction, AlarmType, createPutRequest, createRequestOp } from '@reknit/etcd-api';
import { Status } from '@reknit/grpc';
import { expect, it } from 'vitest';
import { levelOf } from '../../src/cluster/level.js';
import { change } from '../support/changes.js';
import { bytes, type EtcdCalls } from '../support/etcd-calls.js';
import { requestOf } from '../support/messages.js';
import { describeOverKeyspaces } from '../support/over-keyspaces.js';
import { describeOverProtocols } from '../support/over-protocols.js';
import type { TestCluster, TestMember } from '../support/test-cluster.js';

const NO_SPACE = { code: Status.resourceExhausted, message: 'etcdserver: mvcc: database space exceeded' };
const SEGMENT_BYTES = 256 * 1024;
const SMALL = { segmentBytes: SEGMENT_BYTES };

const fill = ({ machine }: TestMember): void => {
  machine.disk.capacityBytes = machine.disk.usedBytes();
};

const empty = ({ machine }: TestMember): void => {
  machine.disk.capacityBytes = Number.POSITIVE_INFINITY;
};

describeOverKeyspaces((keyspace) => {
  const { start, callsOf, groupOf } = keyspace;

  const raised = (cluster: TestCluster): boolean =>
    cluster.members.some((each) => each.up && groupOf(each)!.alarms.raised.length > 0);

  const disarm = (calls: EtcdCalls): void => {
    for (const { memberID, alarm } of calls.alarm({ action: AlarmAction.GET }).value!.alarms)
      expect(calls.alarm({ action: AlarmAction.DEACTIVATE, memberID, alarm }).failure).toBeUndefined();
  };

  const log = ({ member }: TestMember): { room: number; diskFull: boolean } => member.wal.statistics();

  describeOverProtocols('full disks', () => {
    it('refuse what makes the data grow, let through what helps, and take writes again once there is room and no alarm', () => {
      const cluster = start(3, SMALL);
      const calls = callsOf(cluster, keyspace.follower(cluster));
      const lease = calls.grant({ TTL: 60 }).value!.ID;
      for (const key of ['a', 'b']) calls.put({ key: bytes(key), lease });
      const { revision } = calls.put({ key: bytes('c') }).value!.header!;
      for (const member of cluster.members) fill(member);
      cluster.until(() => raised(cluster), 'the alarm is raised', 3000);
      cluster.run(100);

      expect(calls.put({ key: bytes('d') }).failure).toEqual(NO_SPACE);
      expect(calls.grant({ TTL: 60 }).failure).toEqual(NO_SPACE);
      const put = createRequestOp({ requestPut: createPutRequest({ key: bytes('d') }) });
      expect(calls.txn({ failure: [put] }).failure).toEqual(NO_SPACE);
      expect(calls.range({ key: bytes('c') }).value!.count).toBe(1);
      expect(calls.remove({ key: bytes('c') }).value!.deleted).toBe(1);
      expect(calls.revoke(lease).failure).toBeUndefined();
      expect(calls.compact({ revision }).failure).toBeUndefined();
      expect(calls.status().value!.errors.join()).toMatch(/^memberID:\d+ alarm:NOSPACE /);
      const health = keyspace.leader(cluster).get('/health').response!;
      expect([health.status, health.body]).toEqual([503, '{"health":"false","reason":"ALARM NOSPACE"}']);
      const excused = keyspace.leader(cluster).get('/health?exclude=NOSPACE');
      cluster.until(() => excused.response !== undefined, 'the probe is answered');
      expect(excused.response!.status).toBe(200);

      disarm(calls);
      cluster.run(100);
      cluster.until(() => raised(cluster), 'the alarm is raised again while there is no room', 3000);
      for (const member of cluster.members) empty(member);
      cluster.run(2000);
      expect(calls.put({ key: bytes('d') }).failure).toEqual(NO_SPACE);
      disarm(calls);
      cluster.run(100);
      expect(calls.put({ key: bytes('d') }).failure).toBeUndefined();
      for (const { failures } of cluster.members) expect(failures).toEqual([]);
    });

    it('end their alarm under supervision once a majority has room, however late', () => {
      const cluster = start(3, { ...SMALL, supervised: true });
      const calls = callsOf(cluster, keyspace.follower(cluster));
      for (const member of cluster.members) fill(member);
      cluster.until(() => raised(cluster), 'the alarm is raised', 3000);
      empty(cluster.members[0]!);
      const { applied } = groupOf(keyspace.leader(cluster))!.space;
      cluster.run(30_000);
      // An alarm that ended and came back would have left entries in the log.
      expect(groupOf(keyspace.leader(cluster))!.space.applied.index - applied.index).toBeLessThan(3);
      expect(calls.put({ key: bytes('d') }).failure).toEqual(NO_SPACE);
      empty(cluster.members[1]!);
      cluster.until(() => !raised(cluster), 'the alarm ends', 15_000);
      cluster.run(5000);
      expect(calls.put({ key: bytes('d') }).failure).toBeUndefined();
    });

    it('keep their alarm without supervision, as etcd does', () => {
      const cluster = start(1, SMALL);
      fill(cluster.members[0]!);
      cluster.until(() => raised(cluster), 'the alarm is raised', 3000);
      empty(cluster.members[0]!);
      cluster.run(30_000);
      expect(raised(cluster)).toBe(true);
    });

    it('leave room in the log for an election and the end of a configuration, however fast they were filled', () => {
      const cluster = start(3, SMALL);
      const request = requestOf('KV/Put', { key: bytes('k'), value: new Uint8Array(4096).fill(7) });
      for (const member of cluster.members) fill(member);
      const leader = keyspace.leader(cluster);
      for (let at = 0; at < 300; at++) {
        for (const member of cluster.members)
          member.call('/etcdserverpb.KV/Put', request, { metadata: { 'reknit-keyspace': keyspace.name } });
        cluster.run(2);
      }
      expect(cluster.members.map((member) => log(member).diskFull)).toEqual([true, true, true]);
      for (const member of cluster.members) expect(log(member).room).toBeGreaterThan(1024);
      leader.machine.kill();
      cluster.until(() => cluster.members.some(keyspace.leads), 'another leads');
      cluster.run(1000);
      const calls = callsOf(cluster, keyspace.leader(cluster));
      expect(calls.remove({ key: bytes('k') }).value!.deleted).toBe(1);
      const protocol = groupOf(keyspace.leader(cluster))!.protocol.name === 'zab' ? 'raft' : 'zab';
      expect(change(cluster, keyspace.leader(cluster), { kind: 'switch', protocol })).toMatchObject({ protocol });
      for (const { failures } of cluster.members) expect(failures).toEqual([]);
    });

    it('put off a flush until there is room for it, and serve reads meanwhile', () => {
      const cluster = start(1, SMALL);
      const member = keyspace.leader(cluster);
      const { space } = groupOf(member)!;
      cluster.until(() => levelOf(member.member.directory.configuration) === member.member.level, 'the level is stored');
      callsOf(cluster, member).put({ key: bytes('a') });
      const { index } = space.applied;
      member.machine.disk.capacityBytes = 0;
      cluster.run(10_000);
      expect(space.flushed.index).toBeLessThan(index);
      expect(callsOf(cluster, member).range({ key: bytes('a') }).value!.count).toBe(1);
      empty(member);
      cluster.until(() => space.flushed.index >= index, 'the state is flushed');
    });

    it('raise the alarm under a flood while the unflushed writes still fit', () => {
      const cluster = start(1, SMALL);
      const member = keyspace.leader(cluster);
      const { disk } = member.machine;
      const capacity = disk.usedBytes() + 6 * SEGMENT_BYTES;
      const put = () => {
        // Simulated pages lie in memory, so their size is taken off the disk here.
        disk.capacityBytes = capacity - groupOf(member)!.space.statistics().sizeBytes;
        return callsOf(cluster, member).put({ key: bytes('a'), value: new Uint8Array(2048) }).failure;
      };
      cluster.until(() => put() !== undefined, 'a write is refused');
      expect(raised(cluster)).toBe(true);
      expect(disk.freeBytes()).toBeGreaterThan(2 * groupOf(member)!.size.unflushedBytes);
    });

    it('are no alarm because the word of a member that has room is late', () => {
      const cluster = start(3, SMALL);
      const leader = keyspace.leader(cluster);
      const [full, late] = cluster.others(leader) as [TestMember, TestMember];
      fill(full);
      cluster.run(1500);
      late.machine.pause(2200);
      cluster.run(6000);
      expect(raised(cluster)).toBe(false);
    });

    it('stop nobody while a majority has room, and whoever has none leads no longer', () => {
      const cluster = start(3, SMALL);
      const full = keyspace.leader(cluster);
      fill(full);
      cluster.until(() => cluster.members.some((each) => each !== full && keyspace.leads(each)), 'handed over');
      cluster.run(3000);
      expect(raised(cluster)).toBe(false);
      expect(keyspace.leader(cluster)).not.toBe(full);
      expect(callsOf(cluster, full).put({ key: bytes('d') }).failure).toBeUndefined();
    });
  });

  it('A state beyond its quota raises the alarm, as in etcd', () => {
    const cluster = start(1, { quotaBytes: 1 });
    const [member] = cluster.members;
    const calls = callsOf(cluster, member!);
    calls.put({ key: bytes('a'), value: new Uint8Array(4096) });
    cluster.until(() => raised(cluster), 'the alarm is raised');
    expect(calls.put({ key: bytes('d') }).failure).toEqual(NO_SPACE);
    expect(calls.status().value!.dbSizeQuota).toBe(1);
  });

  it('A state that has reached its quota takes writes again once it is compacted, though its file stays as large', () => {
    const cluster = start(1, { quotaBytes: 50_000 });
    const calls = callsOf(cluster, keyspace.leader(cluster));
    for (let at = 0; at < 30; at++) calls.put({ key: bytes('a'), value: new Uint8Array(4096) });
    cluster.until(() => raised(cluster), 'the alarm is raised', 20_000);
    const { revision } = calls.range({ key: bytes('a') }).value!.header!;
    expect(calls.compact({ revision, physical: true }).failure).toBeUndefined();
    cluster.run(10_000);
    disarm(calls);
    cluster.run(5000);
    expect(calls.status().value).toMatchObject({ errors: [], dbSizeQuota: 50_000 });
    expect(calls.status().value!.dbSize).toBeGreaterThan(40_000);
    expect(calls.put({ key: bytes('d') }).failure).toBeUndefined();
  });

  it('Alarms are raised and listed by hand, too; CORRUPT refuses writes', () => {
    const cluster = start(1);
    const calls = callsOf(cluster, keyspace.leader(cluster));
    const alarm = { memberID: keyspace.isShard ? cluster.leader().member.self.id : 7n, alarm: AlarmType.CORRUPT };
    expect(calls.alarm({ action: AlarmAction.ACTIVATE, ...alarm }).value!.alarms).toEqual([alarm]);
    expect(calls.alarm({ alarm: AlarmType.NOSPACE }).value!.alarms).toEqual([]);
    expect(calls.alarm({}).value!.alarms).toEqual([alarm]);
    expect(calls.range({ key: bytes('a') }).failure).toBeUndefined();
    expect(calls.put({ key: bytes('a') }).failure?.message).toBe('etcdserver: corrupt cluster');
    expect(calls.alarm({ action: AlarmAction.DEACTIVATE, ...alarm }).value!.alarms).toEqual([alarm]);
    expect(calls.put({ key: bytes('a') }).failure).toBeUndefined();
  });
});
