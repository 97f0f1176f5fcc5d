// Rule 8: an epoch whose voters cannot run it is never begun.
import { describe, expect, it } from 'vitest';
import { type ConfigurationEpoch, type Epoch, type Index, type NodeId, noIndex, type Preflight } from '../../src/index.js';
import type { EpochSandbox } from '../support/epoch-sandbox.js';
import { stageOf } from '../support/epoch-script.js';
import { ledEpoch, n1, n2, n3 } from '../support/three-voters.js';

const NEXT = stageOf(2, ['zab', n1, n2, n3]);

function answer(world: EpochSandbox, from: NodeId, said: { readonly stored?: number; readonly refusal?: string } = {}): void {
  const { replica } = world.member(n1);
  const stored = (said.stored ?? replica!.status().commit) as Index;
  replica!.step({
    kind: 'control',
    from,
    message: { kind: 'prepared', plan: NEXT.plan, stored, refusal: said.refusal ?? '' },
  });
}

const preflight = (world: EpochSandbox): Preflight | undefined => world.member(n1).replica!.status().preflight;

describe('a stop-sign', () => {
  it('is refused until a majority of the next voters has answered', () => {
    const world = ledEpoch();
    world.prepare(n1, NEXT);
    expect(world.stop(n1, NEXT)).toMatchObject({ accepted: false, reason: 'not-prepared' });
    world.stabilize();
    expect(preflight(world)).toMatchObject({ ready: true, missing: [] });
    expect(world.stop(n1, NEXT)).toMatchObject({ accepted: true });
  });

  it('is refused when those who answered lag, refuse, or were heard too long ago', () => {
    const world = ledEpoch();
    for (let batch = 0; batch < 11; batch++) {
      world.propose(n1, Array(100).fill('x'));
      world.stabilize();
    }
    world.prepare(n1, NEXT);
    for (const other of [n2, n3]) world.link(n1, other).length = 0;
    answer(world, n2, { stored: 2 });
    answer(world, n3, { refusal: 'cannot run zab' });
    expect(preflight(world)).toEqual({
      stage: NEXT,
      ready: false,
      missing: [
        { id: n1, why: 'has not answered' },
        { id: n2, why: 'lags 1099 entries behind' },
        { id: n3, why: 'cannot run zab' },
      ],
    });
    expect(world.stop(n1, NEXT)).toMatchObject({ accepted: false, reason: 'not-prepared' });
    answer(world, n2);
    answer(world, n3);
    expect(preflight(world)?.ready).toBe(true);
  });

  it('is not held up by load: who had it all when it answered does not lag for what was decided since', () => {
    const world = ledEpoch();
    world.prepare(n1, NEXT);
    world.stabilize();
    for (let batch = 0; batch < 11; batch++) {
      world.propose(n1, Array(100).fill('x'));
      world.stabilize();
    }
    expect(preflight(world)).toMatchObject({ ready: true, missing: [] });
  });

  it('waits for a note that is durable: an answer that a crash could take back is none', () => {
    const world = ledEpoch();
    world.prepare(n1, NEXT);
    world.deliver(n1, n2);
    expect(world.link(n2, n1)).toEqual([]);
    world.store(n2);
    expect(world.link(n2, n1)).toMatchObject([{ message: { kind: 'prepared', refusal: '' } }]);
  });

  it('finds the note of an earlier life, of the next stage and no other: it is not written again', () => {
    const world = ledEpoch();
    const answers = (prepared: Pick<ConfigurationEpoch, 'epoch' | 'plan'>): readonly string[] => {
      const restarted = world.newReplica(n2, { prepared });
      restarted.step({ kind: 'control', from: n1, message: { kind: 'prepare', stage: NEXT } });
      const { control, prepare } = restarted.effects();
      return [...control.map(({ message }) => message.kind), ...(prepare === undefined ? [] : ['to be noted'])];
    };
    expect(answers({ epoch: 2 as Epoch, plan: NEXT.plan })).toEqual(['prepared']);
    expect(answers({ epoch: 2 as Epoch, plan: 'another' })).toEqual(['to be noted']);
    expect(answers({ epoch: 3 as Epoch, plan: NEXT.plan })).toEqual(['to be noted']);
  });

  it('is told after a restart of all that the log holds, though nobody has said since that it is decided', () => {
    const world = ledEpoch();
    world.propose(n1, ['a', 'b', 'c']);
    world.stabilize();
    const { log } = world.member(n2);
    const restarted = world.newReplica(n2, { hardState: { ...log.hardState, commit: noIndex } });
    restarted.step({ kind: 'control', from: n1, message: { kind: 'prepare', stage: NEXT } });
    restarted.step({ kind: 'prepared', plan: NEXT.plan, refusal: undefined });
    expect(restarted.effects().control).toMatchObject([{ message: { kind: 'prepared', stored: log.lastIndex } }]);
  });

  it('of an epoch that is not the next one is refused', () => {
    expect(ledEpoch().stop(n1, stageOf(3, ['raft', n1, n2, n3]))).toMatchObject({ accepted: false, reason: 'other-epoch' });
  });

  it('can be given up while it is prepared', () => {
    const world = ledEpoch();
    world.prepare(n1, NEXT);
    world.stabilize();
    world.member(n1).replica!.cancelPrepare();
    expect(world.stop(n1, NEXT)).toMatchObject({ accepted: false, reason: 'not-prepared' });
  });
});
