// Decisions about forks that hang on the order of single messages, which no script of a whole cluster can force.
import { ByteReader, ByteWriter } from '@reknit/base';
import { describe, expect, test } from 'vitest';
import { ranked } from '../src/api/keyspaces/survey.js';
import { Comparison } from '../src/forks/comparison.js';
import { ForkGuard } from '../src/forks/fork-guard.js';
import { writeReport } from '../src/forks/report.js';

const REPORT = {
  ...{ outline: { applied: 0, sum: 0, end: 0, marks: [] }, handsOver: [], epoch: 1, round: 1, commit: 0, last: 0, backed: 0 },
  ...{ isWhole: true, asks: false, ignores: false, isLeaving: false, leads: false },
};

/** The replica n1 of three voters, with an empty history. */
function replica() {
  const stage = { voters: ['n1', 'n2', 'n3'], learners: [] };
  const status = { role: 'follower', epoch: 1, round: 1, commit: 0, last: 0, progress: [], stage };
  const log = { lastIndex: 0, epochAt: () => undefined, read: () => [] };
  const space = { configured: {}, configuration: [], applied: { index: 0 } };
  const group = { name: 'orders/0', log, space, status, fetchesSnapshot: false };
  const forks = { isOutvotedIn: () => false, doubtsPlansOf: () => false, shuns: () => false, watch: () => undefined };
  const clock = { now: 0 };
  const host = { self: 'n1', forks, ownTime: () => clock.now, options: { electionTimeout: 1000 } };
  const comparison = new Comparison(host, group, undefined, { status: () => status });
  const receive = (from: string, report: object): void => {
    const writer = new ByteWriter();
    writeReport(writer, { ...REPORT, ...report });
    comparison.onReport(from, new ByteReader(writer.view()));
  };
  return { comparison, group, clock, receive };
}

test('a new leader ignores the late vote of a member that has decided more', () => {
  const { comparison, group, receive } = replica();
  receive('n2', { commit: 5, last: 5 });
  receive('n3', {});
  expect([comparison.hears('n2'), comparison.hears('n3')]).toEqual([true, true]);
  Object.assign(group.status, { role: 'leader', round: 2 });
  expect([comparison.hears('n2'), comparison.hears('n3')]).toEqual([false, true]);
});

test('a replica that fetches a later epoch hears nobody of its own, until the fetch has long been given up', () => {
  const { comparison, group, clock, receive } = replica();
  receive('n2', {});
  receive('n3', { epoch: 3 });
  expect(comparison.hears('n2')).toBe(true);
  group.fetchesSnapshot = true;
  expect([comparison.hears('n2'), comparison.hears('n3')]).toEqual([false, true]);
  group.fetchesSnapshot = false;
  expect(comparison.hears('n2')).toBe(false);
  clock.now = 1001;
  expect(comparison.hears('n2')).toBe(true);
});

describe('`default` does not follow a peer into a later epoch', () => {
  /** @param forkedIn the groups in which this member is outvoted @param standing that of the peer in `_system` */
  function doubts(forkedIn: readonly string[], standing: string, report: object = {}): boolean {
    const peers = new Map([['n2', { standing: { kind: standing }, report: { ...REPORT, ...report } }]]);
    const host = {
      runtime: { disk: { list: () => [] } },
      directory: { path: '/data', forks: forkedIn.map((keyspace) => ({ keyspace })) },
      groups: { named: () => ({ comparison: { peers }, status: { epoch: 1 } }) },
    };
    return new ForkGuard(host).doubtsPlansOf('n2', 'default');
  }

  test('if that peer is leaving, and so may pass on the plan of another history', () => {
    expect([doubts([], 'agrees', { isLeaving: true }), doubts([], 'agrees')]).toEqual([true, false]);
  });

  test('if that peer has another `_system`, even while this member leaves because of a shard', () => {
    expect([doubts(['orders/0'], 'forked'), doubts(['orders/0'], 'agrees')]).toEqual([true, false]);
  });
});

describe('a member that has forked in `_system` does not stay for a shard', () => {
  const peer = (report: object = {}, unanswered = 0) => ({
    standing: { kind: 'agrees' },
    report: { ...REPORT, ...report },
    unanswered,
  });

  /** The shard's voters are this member, x and y. `_system` has five voters, of which the `linked` ones have reported. */
  function stays(linked: readonly string[], shardPeers: object): boolean {
    const groupOf = (name: string, voters: readonly string[], peers: object) => ({
      ...{ name, status: { role: 'follower', epoch: 1, stage: { voters } } },
      comparison: { isOutvoted: name === '_system', peers: new Map(Object.entries(peers)), forgetUnlinked() {}, askAll() {} },
    });
    const system = groupOf('_system', ['self', 'a', 'b', 'x', 'y'], Object.fromEntries(linked.map((id) => [id, peer()])));
    const all = [system, groupOf('orders/0', ['self', 'x', 'y'], shardPeers)];
    const guard = new ForkGuard({
      runtime: { disk: { list: () => [] }, log: { log: () => undefined } },
      directory: { path: '/data', forks: [{ keyspace: '_system', revision: 1 }] },
      groups: Object.assign(all, { core: [system], named: (name: string) => all.find((each) => each.name === name) }),
      self: 'self',
      isHeard: (id: string) => linked.includes(id),
    });
    guard.tick(0);
    return guard.handsOver.length > 0;
  }

  test('whose other voters the majority lacks, once members in all other places are linked', () => {
    expect([stays(['a', 'b', 'c'], {}), stays(['a', 'b', 'c', 'd'], {})]).toEqual([true, false]);
  });

  test('whose other voters leave too, once its learner has closed its replica', () => {
    const staysAfter = (unanswered: number) => stays(['a', 'x'], { x: peer({ isLeaving: true }), a: peer({}, unanswered) });
    expect([staysAfter(0), staysAfter(20)]).toEqual([true, false]);
  });
});

test('a stranded shard continues from a voter if a learner holds as much, and else from the learner', () => {
  const holding = (member: string, lastIndex: number) => ({ member, epoch: 1, lastRound: 1, lastIndex, decidedIndex: lastIndex });
  const bestOf = (ofLearner: number) => ranked([holding('learner', ofLearner), holding('voter', 5)], 'learner')[0]!.member;
  expect([bestOf(5), bestOf(6)]).toEqual(['voter', 'learner']);
});
