// A rolling upgrade to a version with formats of its own, which are made up here: nobody writes them before the cluster's level has
// risen, and until then the older version can be started again.
import { ByteWriter, FORMATS, formatAt, utf8Encode } from '@reknit/base';
import { createPutRequest, encodePutRequest } from '@reknit/etcd-api';
import { beforeEach, expect, it } from 'vitest';
import { nextFormats } from '../../../../tests/support/next-formats.js';
import { levelOf } from '../src/cluster/level.js';
import type { Configuration } from '../src/configuration/record.js';
import { risesTo, type UpgradeParticipant } from '../src/configuration/upgrade.js';
import { Operation } from '../src/group/envelope.js';
import type { MemberOptions } from '../src/options.js';
import { beginPart } from '../src/peers/frames.js';
import { change } from './support/changes.js';
import { bytes } from './support/etcd-calls.js';
import { TestCluster, type TestMember } from './support/test-cluster.js';

const next = nextFormats('log', 'state', 'part', 'operation');
const RELEASED = next.released;
const NEXT = next.level;
const OLD = { level: RELEASED };
const NEW = { level: NEXT };
const OLD_LOG = FORMATS.log.at(-1)!.format;
/** Then everybody has heard of everybody. */
const LINKED_AFTER = 1000;

beforeEach(() => next.learn());

const levelsIn = (cluster: TestCluster): readonly number[] =>
  cluster.members.filter(({ up }) => up).map(({ member }) => levelOf(member.reconfiguration.applied));

function restart(cluster: TestCluster, member: TestMember, options: Pick<MemberOptions, 'level'>): void {
  member.restart(options);
  cluster.until(() => member.ready || member.failures.length > 0, 'it has started');
}

const upgraded = (): TestCluster => {
  const cluster = new TestCluster(3, { ...OLD, segmentBytes: 64 * 1024 }).started();
  cluster.until(() => levelsIn(cluster).every((level) => level === RELEASED), 'the level of the older version is in use');
  for (const member of cluster.members) restart(cluster, member, NEW);
  cluster.run(LINKED_AFTER);
  return cluster;
};

/** Enough for several segments. */
function write(cluster: TestCluster, value: string): void {
  for (let at = 0; at < 40; at++) {
    expect(
      cluster.settle(cluster.leader().begin('KV/Put', { key: bytes(`k${at}`), value: utf8Encode(value.padEnd(4000)) })).failure,
    ).toBeUndefined();
  }
}

function logFormatsOf({ member }: TestMember): ReadonlySet<number> {
  const { disk } = member.runtime;
  const segments = disk.list('/data/wal').filter((name) => name.endsWith('.log'));
  const formats = segments.map((name) => {
    const file = disk.open(`/data/wal/${name}`, 'read');
    const header = file.read(0, 512).slice();
    file.close();
    return new DataView(header.buffer).getUint32(8, true);
  });
  return new Set(formats);
}

const rise = (now: Configuration, participants: readonly UpgradeParticipant[]): number | undefined =>
  risesTo(now, { own: NEXT, participants, isFleet: false });

const finish = (cluster: TestCluster, asked = cluster.leader()): unknown => {
  const outcome = change(cluster, asked, { kind: 'finish-upgrade' });
  return typeof outcome === 'string' ? outcome : levelOf(outcome);
};

const announce = (cluster: TestCluster, name: string, record: object): void => store(cluster, `reknit/agents/${name}`, record);

const store = (cluster: TestCluster, key: string, record: object): void => {
  const put = createPutRequest({ key: utf8Encode(key), value: utf8Encode(JSON.stringify(record)) });
  let written = false;
  const waiter = { applied: () => void (written = true), failed: () => undefined };
  cluster.leader('_system').member.group('_system')!.write(Operation.put, encodePutRequest(put), waiter);
  cluster.until(() => written, 'the record is written');
};

it('On several hosts nothing new is written until the upgrade is finished, so the older version can be started again', () => {
  const cluster = upgraded();
  write(cluster, 'by the new version');
  expect(levelsIn(cluster)).toEqual([RELEASED, RELEASED, RELEASED]);
  expect(logFormatsOf(cluster.leader())).toEqual(new Set([OLD_LOG]));
  for (const { machine } of cluster.members) machine.kill();
  // An older version knows none of it.
  next.forget();
  for (const member of cluster.members) member.start(OLD);
  cluster.until(() => cluster.members.every(({ ready }) => ready), 'all are back');
  write(cluster, 'by the older one');
  expect(cluster.members.flatMap(({ failures }) => failures)).toEqual([]);
});

it('Once it is finished what is new is used, and an older version is refused with the reason', () => {
  const cluster = upgraded();
  expect(finish(cluster)).toBe(NEXT);
  cluster.until(() => levelsIn(cluster).every((level) => level === NEXT), 'the level has risen');
  for (const each of cluster.members) restart(cluster, each, NEW);
  write(cluster, 'new');
  expect(logFormatsOf(cluster.leader())).toContain(OLD_LOG + 1);
  expect(finish(cluster)).toBe(NEXT);
  const back = cluster.follower();
  restart(cluster, back, OLD);
  expect(back.failures.join()).toContain(`uses level ${NEXT} of Reknit's formats, this version knows up to ${RELEASED}`);
});

it('It cannot be finished while somebody is old or out of reach, who is named; a removed member does not count', () => {
  const cluster = upgraded();
  const [first, second, third] = cluster.members as [TestMember, TestMember, TestMember];
  restart(cluster, second, OLD);
  cluster.run(LINKED_AFTER);
  expect(finish(cluster, first)).toMatch(/member n2 still runs an older version; start the new version there/);
  const gone = second.member.self.nodeId;
  second.machine.kill();
  cluster.run(LINKED_AFTER);
  expect(finish(cluster, first)).toMatch(/member n2 cannot be reached; bring back/);
  expect(change(cluster, first, { kind: 'remove', member: gone })).toBeTypeOf('object');
  announce(cluster, 'a', { observer: 'agent of a', session: '1' });
  announce(cluster, 'b', { observer: 'agent of b', session: '2', level: NEXT });
  expect(finish(cluster, third)).toMatch(/: agent of a still runs an older version;/);
  announce(cluster, 'a', { observer: 'agent of a', session: '3', level: NEXT });
  expect(finish(cluster, third)).toBe(NEXT);
});

it('A new kind of part or operation cannot be written before the level has risen', () => {
  const part = formatAt('part', RELEASED) + 1;
  expect(() => beginPart(new ByteWriter(), part)).toThrow(/once every member reads it/);
  expect(() => beginPart(new ByteWriter(), part, () => RELEASED)).toThrow(/once every member reads it/);
  expect(beginPart(new ByteWriter(), part, () => NEXT)).toBe(1);
  const cluster = upgraded();
  const waiter = { applied: () => undefined, failed: () => undefined };
  const system = cluster.leader().member.group('_system')!;
  expect(() => system.write((formatAt('operation', RELEASED) + 1) as Operation, new Uint8Array(0), waiter)).toThrow(
    /once every member knows it/,
  );
});

it('Without an operator the level rises on one host and in a new cluster', () => {
  const at = (host: string, level?: number): Configuration => {
    const members = [2380, 2390].map((port) => ({
      id: `${port}`,
      name: '',
      peerUrls: [`http://${host}:${port}`],
      role: 'voter',
    }));
    return { version: 1, epoch: 1, protocol: 'raft', members, removed: [], requests: [], level } as unknown as Configuration;
  };
  const speak = (...levels: readonly (number | undefined)[]): readonly UpgradeParticipant[] =>
    levels.map((level) => ({ kind: 'member', name: 'n', level }));
  const agent = { kind: 'agent', name: 'agent', level: NEXT } as const;
  expect(rise(at('127.0.0.1', RELEASED), [...speak(NEXT, NEXT), agent])).toBe(NEXT);
  expect(rise(at('127.0.0.1', RELEASED), [...speak(NEXT, NEXT), { ...agent, level: RELEASED }])).toBeUndefined();
  expect(rise(at('127.0.0.1', RELEASED), [...speak(NEXT, NEXT), { ...agent, host: 'b' }])).toBeUndefined();
  expect(rise(at('127.0.0.1', RELEASED), speak(NEXT, undefined))).toBeUndefined();
  expect(rise(at('10.0.0.1', RELEASED), speak(NEXT, NEXT))).toBeUndefined();
  expect(rise(at('127.0.0.1.example.com', RELEASED), speak(NEXT, NEXT))).toBeUndefined();
  expect(rise(at('10.0.0.1'), speak(NEXT, NEXT))).toBe(NEXT);
});

it.each([
  ['reknit/fleet', RELEASED],
  ['reknit/other', NEXT],
])('With %s and no agent, a member on the loopback comes to level %i', (key, level) => {
  const cluster = new TestCluster(1, { ...OLD, initialCluster: [{ name: 'n1', peerUrls: ['http://127.0.0.1:2380'] }] }).started();
  cluster.until(() => levelsIn(cluster)[0] === RELEASED, 'the level of the older version is in use');
  store(cluster, key, {});
  restart(cluster, cluster.leader(), NEW);
  cluster.run(10 * LINKED_AFTER);
  expect([levelsIn(cluster), finish(cluster)]).toEqual([[level], NEXT]);
});

it('A member that cannot read the records of the agents reports the damage and does not finish the upgrade', () => {
  const cluster = upgraded();
  announce(cluster, 'a', { observer: 'agent of a', session: '1' });
  cluster.run(8000);
  const victim = cluster.leader('_system');
  victim.changeStored('_system', 'agent of a');
  expect(finish(cluster, victim)).toMatch(/records of the agents are damaged/);
  const { reconfiguration, damage } = victim.member;
  const withoutOperator = { ...reconfiguration.applied!, level: 9 };
  expect(rise(withoutOperator, reconfiguration.participants(withoutOperator))).toBeUndefined();
  expect(damage).toEqual([expect.stringContaining('keyspace _system')]);
  expect(levelsIn(cluster)).toEqual([RELEASED, RELEASED, RELEASED]);
});
