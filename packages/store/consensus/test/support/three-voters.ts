// Three voters of any protocol, and the steps that their scenarios share.
import { expect } from 'vitest';
import type { NodeId, Protocol } from '../../src/index.js';
import { EpochSandbox, type EpochSandboxOptions } from './epoch-sandbox.js';
import { stageOf } from './epoch-script.js';
import { ELECTION_TIMEOUT, Sandbox } from './sandbox.js';

export const [n1, n2, n3] = ['n1', 'n2', 'n3'] as [NodeId, NodeId, NodeId];

export const statusOf = <M>(world: Sandbox<M>, id: NodeId) => world.member(id).replica!.status();
export const under = <M extends { kind: string }>(world: Sandbox<M>, from: NodeId, to: NodeId): readonly string[] =>
  world.link(from, to).map(({ kind }) => kind);

/** Every protocol has these two messages. */
function tell<M>(world: Sandbox<M>, id: NodeId, kind: 'timeout-now' | 'outdated', round: number): void {
  world.step(id, { kind: 'message', from: id === n1 ? n2 : n1, message: { kind, round } as M });
}

/** Campaigns as in a transfer, without pre-vote or leader lease. Safety must not depend on either. */
export const campaign = <M>(world: Sandbox<M>, id: NodeId): void => tell(world, id, 'timeout-now', statusOf(world, id).round);
export const tellRound = <M>(world: Sandbox<M>, id: NodeId, round: number): void => tell(world, id, 'outdated', round);

/** Makes n1 the leader. */
export function lead<M>(world: Sandbox<M>): Sandbox<M> {
  campaign(world, n1);
  world.stabilize();
  expect(world.leaders().map(({ id }) => id)).toEqual([n1]);
  return world;
}

/** n1 leads because its election time-out has passed first. */
export function ledByTimeout<M>(protocol: Protocol<M>): Sandbox<M> {
  const world = new Sandbox({ protocol, voters: [n1, n2, n3] });
  world.tick(n1, 2500);
  world.stabilize();
  return world;
}

/** n1 leads the first epoch. */
export function ledEpoch(options: EpochSandboxOptions = { stage: stageOf(1, ['raft', n1, n2, n3]) }): EpochSandbox {
  const world = new EpochSandbox(options);
  world.tick(n1, 2 * ELECTION_TIMEOUT);
  world.stabilize();
  return world;
}
