// Data of a level below the floor. Members that speak only that level stand for the older version.
import { concatBytes, FLOOR_LEVEL, newestLevel, utf8Decode } from '@reknit/base';
import { createPutRequest, encodePutRequest } from '@reknit/etcd-api';
import { Prng } from '@reknit/runtime/simulated';
import { expect, it } from 'vitest';
import { searchSize, seedsFrom } from '../../../../../tests/support/search-size.js';
import { Operation } from '../../src/group/envelope.js';
import { type MemberOptions, PROTOCOL_NAMES } from '../../src/index.js';
import { change } from '../support/changes.js';
import { bytes, callsOf } from '../support/etcd-calls.js';
import { TestCluster, type TestMember } from '../support/test-cluster.js';

const NEWEST = newestLevel();

const storedLevel = ({ member }: TestMember): number | undefined => member.directory.configuration?.level;

class OldCluster extends TestCluster {
  readonly snapshots: { readonly path: string; readonly text: string }[] = [];
  saveFailure: Error | undefined;

  constructor(size: number, level: number, options: Partial<MemberOptions> = {}, seed = 1) {
    super(size, { ...options, level }, { seed });
    this.started().untilLevel(level);
    this.put('of the older version');
  }

  put(key: string): void {
    expect(callsOf(this, this.leader()).put({ key: bytes(key) }).failure).toBeUndefined();
  }

  untilLevel(level: number, members: readonly TestMember[] = this.members): void {
    this.until(() => members.every((each) => each.ready && storedLevel(each) === level), `the level is ${level}`, 60_000);
  }

  stop(): this {
    for (const { machine } of this.members) machine.kill();
    return this;
  }

  startNew(members: readonly TestMember[] = this.members): this {
    for (const each of members) {
      const saveSnapshot: MemberOptions['saveSnapshot'] = (path, chunks, done) => {
        const text = Buffer.from(concatBytes([...chunks].map((chunk) => chunk.slice()))).toString('latin1');
        each.member.runtime.clock.after(50, () => {
          if (this.saveFailure === undefined) this.snapshots.push({ path, text });
          done(this.saveFailure);
        });
      };
      each.restart({ level: NEWEST, saveSnapshot });
    }
    return this;
  }

  announceAgent(level: number): void {
    const put = createPutRequest({ key: bytes('reknit/agents/a'), value: bytes(JSON.stringify({ level })) });
    const waiter = { applied: () => undefined, failed: () => undefined };
    this.leader('_system').member.group('_system')!.write(Operation.put, encodePutRequest(put), waiter);
    this.run(200);
  }

  get failures(): readonly string[] {
    return this.members.flatMap(({ failures }) => failures);
  }
}

it.each([
  [3, 1],
  [6, 3],
  [9, 5],
])('data of level %i on %i members are saved once all have stopped, and then get the newest level', (level, size) => {
  const cluster = new OldCluster(size, level).stop().startNew();
  cluster.untilLevel(NEWEST);
  expect(cluster.snapshots).toEqual([
    { path: `/data/before-upgrade-level-${level}.db`, text: expect.stringContaining('of the older version') },
  ]);
  expect(cluster.failures).toEqual([]);
});

it.each([2, 3])('a new member among %i older ones exits with the cure, and the older version opens its data again', (size) => {
  const cluster = new OldCluster(size, 9);
  const first = cluster.follower();
  cluster.startNew([first]).until(() => first.failures.length > 0, 'it gives up');
  expect(first.failures[0]).toMatch(
    /an older version, and a rolling upgrade needs level 10.* level 9; start the older version here/,
  );
  expect([first.member.peersUp, first.ready]).toEqual([0, false]);
  if (size > 2) cluster.put('meanwhile');
  first.restart({ level: 9 });
  cluster.untilLevel(9);
  expect([cluster.snapshots, cluster.others(first).flatMap(({ failures }) => failures)]).toEqual([[], []]);
});

it.each([9, FLOOR_LEVEL])('a late member that speaks level %i is shut out, and catches up once it is new', (speaks) => {
  const cluster = new OldCluster(3, 9).stop();
  const [late, ...others] = cluster.members as [TestMember, ...TestMember[]];
  cluster.startNew(others).untilLevel(NEWEST, others);
  late.start({ level: speaks });
  cluster.run(5000);
  cluster.put('without it');
  expect([late.member.peersUp, storedLevel(late)]).toEqual([0, 9]);
  expect(JSON.stringify(late.lines)).toContain('runs a newer version of Reknit; start that version here');
  cluster.startNew([late]).untilLevel(NEWEST);
  expect(cluster.failures).toEqual([]);
});

it('a majority of new members goes on beside an older one that was never stopped', () => {
  const cluster = new OldCluster(3, 9);
  const others = cluster.others(cluster.leader());
  for (const { machine } of others) machine.kill();
  cluster.startNew(others).untilLevel(NEWEST, others);
  expect(cluster.failures).toEqual([]);
});

it('the level stays while an older agent has a session', () => {
  const cluster = new OldCluster(3, 6);
  cluster.announceAgent(FLOOR_LEVEL);
  cluster.stop().startNew().run(10_000);
  cluster.untilLevel(6);
  cluster.announceAgent(NEWEST);
  cluster.untilLevel(NEWEST);
});

it('the level rises although an added member has never started', () => {
  const cluster = new OldCluster(3, 9);
  expect(callsOf(cluster, cluster.leader()).memberAdd(['http://n4:2380'], false).failure).toBeUndefined();
  cluster.stop().startNew().untilLevel(NEWEST);
  expect(cluster.leader().member.reconfiguration.applied?.plan?.change.kind).toBe('add');
});

it.each(['is mended', 'is overruled'])('without a snapshot the members serve and the level stays, until that %s', (end) => {
  const cluster = new OldCluster(3, 9);
  cluster.saveFailure = new Error('no space left');
  cluster.stop().startNew().run(10_000);
  cluster.untilLevel(9);
  cluster.put('meanwhile');
  expect(cluster.leader('_system').lines.filter(({ level }) => level === 'error')).toMatchObject([
    { message: expect.stringContaining('reknit upgrade finish'), fields: { cause: 'no space left' } },
  ]);
  if (end === 'is mended') cluster.saveFailure = undefined;
  else change(cluster, cluster.leader(), { kind: 'finish-upgrade' });
  cluster.untilLevel(NEWEST);
});

it('founders of two versions begin no cluster', () => {
  const cluster = new TestCluster(3);
  const [first] = cluster.members as [TestMember];
  for (const each of cluster.members) each.start({ level: each === first ? NEWEST : FLOOR_LEVEL });
  cluster.until(() => first.failures.length > 0, 'it gives up');
  expect(first.failures[0]).toBe(
    'n2, n3 run an older version; start all members of a new or restored cluster with the same version',
  );
  expect(cluster.members.map(({ member }) => member.directory.genesis)).toEqual([undefined, undefined, undefined]);
});

it('an emptied member among older ones still learns that its data are gone', () => {
  const cluster = new OldCluster(3, FLOOR_LEVEL);
  const emptied = cluster.follower();
  emptied.machine.kill();
  emptied.wipe();
  cluster.startNew([emptied]).until(() => emptied.failures.length > 0, 'it gives up');
  expect(emptied.failures[0]).toMatch(/already initialised with other data/);
});

it.each(seedsFrom(1, searchSize({ short: 12, long: 300 })))(
  'power cuts during the first start lose no write, and the level never rises before a snapshot is saved (seed %i)',
  (seed) => {
    const random = new Prng(seed);
    const pick = <T>(all: readonly T[]): T => all[Math.floor(random.next() * all.length)]!;
    const cluster = new OldCluster(pick([1, 3, 3, 5]), pick([3, 6, 9]), { protocol: pick(PROTOCOL_NAMES) }, seed);
    for (const { machine } of cluster.members) machine.crash();
    cluster.startNew();
    const writes = Array.from({ length: 30 }, (_, at) => {
      const [asked, victim] = [pick(cluster.members), pick(cluster.members)];
      const answer = asked.member.started ? asked.begin('KV/Put', { key: bytes(`k${at}`) }) : undefined;
      cluster.run(Math.floor(random.next() * 120));
      if (cluster.members.some((each) => storedLevel(each) === NEWEST)) expect(cluster.snapshots).not.toEqual([]);
      if (random.next() < 0.3) {
        victim.machine.crash();
        cluster.startNew([victim]);
      }
      return { key: `k${at}`, answer };
    });
    cluster.untilLevel(NEWEST);
    const acknowledged = writes.filter(({ answer }) => answer?.response !== undefined).map(({ key }) => key);
    for (const each of cluster.members) {
      const { kvs } = callsOf(cluster, each).range({ key: bytes('a'), rangeEnd: bytes('z') }).value!;
      expect(kvs.map(({ key }) => utf8Decode(key))).toEqual(expect.arrayContaining(['of the older version', ...acknowledged]));
    }
    expect(cluster.failures).toEqual([]);
  },
);
