// The way back from a plan whose stop-signs may be on their way: what cannot go on ends unchanged, and what was decided stays.
import { newestLevel } from '@reknit/base';
import type { ConfigurationEpoch } from '@reknit/consensus';
import { describe, expect, it } from 'vitest';
import { nodeIdOf } from '../../../src/cluster/identity.js';
import { levelOf } from '../../../src/cluster/level.js';
import { PartKind } from '../../../src/peers/frames.js';
import { change, settled } from '../../support/changes.js';
import { bytes, callsOf } from '../../support/etcd-calls.js';
import { describeOverProtocols } from '../../support/over-protocols.js';
import { TestCluster, type TestMember } from '../../support/test-cluster.js';

const NOBODY = { done: () => undefined, failed: () => undefined };
const idOf = ({ member }: TestMember): ReturnType<typeof nodeIdOf> => nodeIdOf(member.self.id);
const planAt = ({ member }: TestMember) => member.reconfiguration.applied?.plan;

/** `size` voters, and a learner that has everything. */
function withLearner(size: number, seed = 1): { cluster: TestCluster; learner: TestMember } {
  const cluster = new TestCluster(size, {}, { seed }).started();
  const inUse = (): boolean => cluster.members.every(({ member }) => levelOf(member.reconfiguration.applied) === newestLevel());
  cluster.until(inUse, 'the level is in use');
  expect(callsOf(cluster, cluster.leader('_system')).memberAdd(['http://new:2380'], true).failure).toBeUndefined();
  const learner = cluster.bringUp(cluster.newcomer('new'));
  cluster.run(500);
  return { cluster, learner };
}

const promote = (asked: TestMember, learner: TestMember): void =>
  asked.member.reconfiguration.request(
    { id: 'promotion', epoch: undefined, change: { kind: 'promote', member: idOf(learner) } },
    30_000,
    NOBODY,
  );

/** Everybody crashes when the plan has become `stopping` and no stop-sign has been appended. The learner stays away. */
function lostAtTheLastMoment(size: number): { cluster: TestCluster; voters: readonly TestMember[] } {
  const { cluster, learner } = withLearner(size);
  const voters = cluster.others(learner);
  for (const { member } of voters) Object.assign(member.group('default')!.epochs, { stop: () => undefined });
  promote(cluster.leader('_system'), learner);
  cluster.until(() => voters.some((member) => planAt(member)?.phase === 'stopping'), 'it is stopping');
  for (const { machine } of cluster.members) machine.crash();
  return { cluster, voters };
}

describe('a plan that is stopping', () => {
  it.each([1, 3])('and whose newcomer is lost before there is a stop-sign can be taken back, and bars nothing (%i)', (size) => {
    const { cluster, voters } = lostAtTheLastMoment(size);
    // With all of them e + 1 could live without the newcomer.
    const up = voters.slice(0, Math.max(1, size - 1));
    for (const member of up) member.start();
    cluster.until(() => up.every(({ ready }) => ready), 'the voters are back');
    cluster.run(10_000);
    const asked = cluster.leader('_system');
    expect(planAt(asked)).toMatchObject({ id: 'promotion', phase: 'stopping' });
    expect(change(cluster, asked, { kind: 'cancel', plan: 'promotion' })).toMatchObject({ epoch: 2, cancelled: ['promotion'] });
    expect(planAt(asked)).toBeUndefined();
    expect(change(cluster, asked, { kind: 'switch', protocol: 'zab' })).toMatchObject({ epoch: 3, protocol: 'zab' });
    expect(callsOf(cluster, asked).put({ key: bytes('k') }).failure).toBeUndefined();
  });

  it('does not become so before every keyspace that its coordinator leads is ready', () => {
    const { cluster, learner } = withLearner(1);
    const group = learner.group;
    const { onPart } = group;
    // It holds all of `default`, and does not answer whether it can run the next stage.
    Object.assign(group, {
      onPart: (...part: Parameters<typeof onPart>) => {
        if (part[1] !== PartKind.control) onPart.apply(group, part);
      },
    });
    const asked = cluster.members[0]!;
    promote(asked, learner);
    cluster.run(5000);
    expect(planAt(asked)).toMatchObject({ phase: 'catching-up' });
    expect(change(cluster, asked, { kind: 'cancel', plan: 'promotion' })).toMatchObject({ epoch: 1 });
  });
});

/** A leader that finds the next stage not ready yet. */
function holdStopSigns({ member }: TestMember, isHeld: () => boolean): void {
  const group = member.group('default')!;
  const { epochs } = group;
  const stop = epochs.stop.bind(epochs);
  const held = { accepted: false, reason: 'not-prepared', leader: undefined } as const;
  Object.assign(epochs, { stop: (stage: ConfigurationEpoch) => (isHeld() ? held : stop(stage)) });
}

describeOverProtocols('a plan that is taken back while its stop-signs are on their way', () => {
  it('is carried out or it is not, in all keyspaces alike', () => {
    const outcomes = new Set<boolean>();
    for (const at of [1, 3, 4, 5, 7]) {
      const { cluster, learner } = withLearner(3, at);
      const voters = cluster.others(learner);
      let held = true;
      for (const member of voters) holdStopSigns(member, () => held);
      const asked = voters[at % 3]!;
      promote(asked, learner);
      cluster.until(() => planAt(asked)?.phase === 'stopping', 'it is stopping');
      let outcome = 'unknown';
      const cancel = { id: 'cancel', epoch: undefined, change: { kind: 'cancel', plan: 'promotion' } } as const;
      voters[(at + 1) % 3]!.member.reconfiguration.request(cancel, 10_000, {
        done: () => {
          outcome = 'taken back';
        },
        failed: () => undefined,
      });
      cluster.run(at / 2);
      held = false;
      for (const { member } of voters) member.reconfiguration.onChange();
      cluster.run(1);
      const victim = voters.find(({ name }) => cluster.leads(name, at % 4 === 1 ? 'default' : '_system'));
      if (at % 2 === 1) victim?.machine.crash();
      cluster.run(100);
      for (const member of voters) if (!member.up) member.start();
      cluster.until(() => cluster.members.every(({ up, ready }) => up && ready), 'all are back');
      settled(cluster);
      const { members, cancelled } = asked.member.reconfiguration.applied!;
      const votes = members.find(({ id }) => id === idOf(learner))!.role === 'voter';
      if (outcome === 'taken back') expect(votes).toBe(false);
      expect(cancelled?.includes('promotion') === true).toBe(!votes);
      const stages = cluster.members.flatMap(({ member }) => [...member.groups].map(({ stage }) => stage));
      expect(new Set(stages.map(({ epoch, voters: each }) => `${epoch} ${each.length}`))).toEqual(
        new Set([votes ? '2 4' : '2 3']),
      );
      outcomes.add(votes);
    }
    expect(outcomes.size).toBe(2);
  });
});
