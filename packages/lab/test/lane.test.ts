import { type Protocol, protocols, raft } from '@reknit/consensus';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { type Fault, fault, inOrder } from '../src/model/faults.js';
import { frameAt } from '../src/model/frames.js';
import { runLane } from '../src/model/lane.js';
import { fateOf, MEMBERS } from '../src/model/lane-view.js';

const member = fc.constantFrom(...MEMBERS);
const some = (minLength: number, maxLength: number) => fc.uniqueArray(member, { minLength, maxLength });
const at = fc.nat(900);
const anyFault: fc.Arbitrary<Fault> = fc.oneof(
  fc.record({ at, kind: fc.constantFrom('crash', 'restart', 'restart', 'freeze', 'resume', 'resume'), members: some(1, 1) }),
  fc.record({ at, kind: fc.constantFrom('cut', 'mend', 'drop'), members: some(2, 2) }),
  fc.record({ at, kind: fc.constant('isolate'), members: some(1, 4) }),
  fc.record({ at, kind: fc.constant('heal'), members: fc.constant([]) }),
  fc.record({ at, kind: fc.constant('write'), members: some(0, 1) }),
);

describe.each(Object.values(protocols))('under $name', (protocol) => {
  const run = (...faults: Fault[]) => runLane(protocol, { seed: 1, faults, duration: 600 });
  const secondLeaderAt = (...faults: Fault[]) => run(...faults).events.filter(({ kind }) => kind === 'leads')[1]!.at;

  test('the peers notice a crash at once, and a freeze or a cut only by a timeout', () => {
    expect(secondLeaderAt(fault(200, 'crash', 1))).toBe(220);
    expect(secondLeaderAt(fault(200, 'freeze', 1))).toBeGreaterThan(290);
    expect(secondLeaderAt(fault(200, 'isolate', 1))).toBeGreaterThan(290);
  });

  test('a dropped message does not arrive, and its entry is sent again', () => {
    const { frames } = run(fault(190, 'write'), fault(192, 'drop', 1, 3));
    expect(frameAt(frames, 196).members.map(({ log }) => log.length)).toEqual([2, 2, 1, 2, 2]);
    expect(fateOf(frames.at(-1)!, 'a').copies).toBe(5);
  });

  test('messages wait for a frozen member', () => {
    const { frames } = run(fault(180, 'freeze', 2), fault(190, 'write'), fault(230, 'resume', 2));
    expect([229, 230].map((time) => fateOf(frameAt(frames, time), 'a').copies)).toEqual([4, 5]);
  });

  test('members that all crash keep their rounds and logs', () => {
    const all = (time: number, kind: Fault['kind']) => MEMBERS.map((id) => fault(time, kind, id));
    const { frames } = run(fault(190, 'write'), ...all(220, 'crash'), ...all(230, 'restart'));
    expect(frameAt(frames, 230).members.every(({ round }) => round >= 1)).toBe(true);
    expect(fateOf(frames.at(-1)!, 'a')).toEqual({ copies: 5, committed: true });
  });

  test('a write is refused without a leader, by a follower, and by a frozen leader', () => {
    const { events } = run(fault(10, 'write'), fault(200, 'write', 2), fault(210, 'freeze', 1), fault(210, 'write'));
    expect(events.filter(({ kind }) => kind === 'refuses').map(({ member: id }) => id)).toEqual([undefined, 2, 1]);
  });

  test('a later fault leaves the past as it was', () => {
    const past = (...faults: Fault[]) => run(...faults).frames.filter((frame) => frame.at < 300);
    expect(past(fault(300, 'crash', 1))).toEqual(past());
  });

  test('no faults break agreement, and a healed group commits again', async () => {
    const repairs = [fault(901, 'heal'), ...MEMBERS.flatMap((id) => [fault(901, 'resume', id), fault(901, 'restart', id)])];
    await fc.assert(
      fc.property(fc.nat(1000), fc.array(anyFault, { maxLength: 60, size: 'max' }), (seed, faults) => {
        const script = { seed, faults: [...inOrder(faults), ...repairs, fault(1700, 'write')], duration: 1710 };
        const { violation, events } = runLane(protocol, script);
        expect(violation).toBeUndefined();
        expect(events.at(-1)).toMatchObject({ at: 1710, kind: 'commits' });
      }),
      { numRuns: 10 },
    );
  });
});

describe('a broken protocol ends the run with a violation', () => {
  const violationOf = (create: Protocol<unknown>['create']) =>
    runLane({ ...protocols.raft, create }, { seed: 1, faults: [fault(200, 'write')], duration: 300 }).violation?.reason;

  test('if it commits without a majority', () => {
    const reason = violationOf((options) =>
      raft.create({ ...options, configuration: { ...options.configuration, voters: [options.self] } }),
    );
    expect(reason).toBe('n1 commits index 1, which only 1 stored');
  });

  test('if a member commits another value', () => {
    const reason = violationOf((options) => {
      const replica = raft.create(options);
      const effects = replica.effects.bind(replica);
      if (options.self === 'n3') {
        replica.effects = () => {
          const real = effects();
          return { ...real, commit: real.commit.map((entry) => ({ ...entry, payload: Uint8Array.of(122) })) };
        };
      }
      return replica;
    });
    expect(reason).toBe('n3 commits another entry at index 2');
  });

  test('if two members lead one round', () => {
    const reason = violationOf((options) => {
      const replica = raft.create(options);
      const status = replica.status.bind(replica);
      if (options.self === 'n3') replica.status = () => ({ ...status(), role: status().round > 0 ? 'leader' : 'follower' });
      return replica;
    });
    expect(reason).toBe('n3 and n1 both lead round 1');
  });
});
