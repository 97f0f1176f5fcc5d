// Three voters to the same three voters across one stop-sign, for each pair of protocols: the real replicas, all interleavings as
// far as the bounds reach. What must hold is checked after each turn (epoch-sandbox, epoch-invariants): one leader in a round
// of an epoch, one value at an index whatever epoch decided it, nothing of an epoch after its end, no epoch begun on an undecided
// stop-sign or without what was decided before it, nobody heard in an epoch whose end it knows, no stale read.
// CONSENSUS_STATES widens the search.
import { describe, expect, it } from 'vitest';
import { searchSize } from '../../../../../../tests/support/search-size.js';
import type { NodeId, ProtocolName } from '../../../src/index.js';
import { type Envelope, EpochSandbox } from '../../support/epoch-sandbox.js';
import { stageOf } from '../../support/epoch-script.js';
import { LIMIT, STEPS_LESS } from '../../support/exhaustive.js';
import { type Budgets, type Explored, explore } from '../../support/explorer.js';
import { SafetyViolation } from '../../support/invariants.js';
import { n1, n2, n3 } from '../../support/three-voters.js';

const STATES_MAX = Number(process.env.CONSENSUS_STATES ?? searchSize({ short: 150, long: 600 }));
const NAMES: readonly ProtocolName[] = ['raft', 'paxos', 'zab'];

function led(from: ProtocolName): EpochSandbox {
  // Time stands still: what is drawn tells states apart that do not differ.
  const world = new EpochSandbox({ stage: stageOf(1, [from, n1, n2, n3]), random: () => 0.5, limits: { messageBytesMax: 0 } });
  campaign(world, n1);
  world.stabilize();
  expect(world.leaders().map(({ id }) => id)).toEqual([n1]);
  return world;
}

/** Campaigns as in a transfer, without pre-vote or leader lease. Safety must not depend on either. */
function campaign(world: EpochSandbox, id: NodeId): void {
  const { replica } = world.member(id);
  const { epoch, round } = replica!.status();
  if (replica!.protocolOf(epoch) === undefined) return;
  const message = { kind: 'timeout-now', round };
  replica!.step({ kind: 'message', from: id === n1 ? n2 : n1, epoch, message });
  world.turn(id);
}

/** Two entries and the stop-sign are on their way, and nothing of them is decided. */
function stopping(from: ProtocolName, to: ProtocolName): EpochSandbox {
  const world = led(from);
  world.propose(n1, ['a']);
  expect(world.stopUnprepared(n1, stageOf(2, [to, n1, n2, n3, 'preferred', n1]))).toMatchObject({ accepted: true });
  // The remaining work of the pre-flight no longer matters.
  world.member(n1).pending = world.member(n1).pending.filter(({ kind }) => kind !== 'prepare');
  for (const [key, link] of world.links)
    world.links.set(
      key,
      link.filter(({ kind }) => kind === 'engine'),
    );
  return world;
}

/** n1 alone knows that its epoch has ended, and has begun the next one. */
function decided(from: ProtocolName, to: ProtocolName): EpochSandbox {
  const world = stopping(from, to);
  while (world.member(n1).replica!.status().handOver.kind === 'stopping') {
    world.deliver(n1, n2);
    world.deliver(n2, n1);
    world.store(n2);
    world.store(n1);
  }
  // `Started` is among these writes.
  world.storeAll(n1);
  expect(world.member(n1).replica!.epoch).toBe(2);
  return world;
}

/** Works like `decided`. Then n2, which does not know yet, leads the old epoch again with the vote of n3. */
function ledAgain(from: ProtocolName, to: ProtocolName): EpochSandbox {
  const world = decided(from, to);
  for (const key of ['n1>n2', 'n2>n1', 'n1>n3', 'n3>n1']) world.links.get(key)!.length = 0;
  campaign(world, n2);
  for (let step = 0; step < 50 && world.leaders().every(({ id }) => id !== n2); step++) {
    for (const id of [n2, n3]) world.store(id);
    world.deliver(n3, n2);
    world.deliver(n2, n3);
  }
  expect(world.leaders().map(({ log }) => log.stage.epoch)).toContain(1);
  return world;
}

/** Whether the message is of an epoch or round that its receiver has left for good, or matters only to leaving members. */
function isSpent(world: EpochSandbox, _from: NodeId, to: NodeId, envelope: Envelope): boolean {
  const { log, replica } = world.member(to);
  if (replica === undefined) return true;
  if (envelope.kind === 'control') {
    const { message } = envelope;
    if (message.kind === 'stopped' || message.kind === 'decided') return message.end.epoch < replica.epoch;
    return message.kind === 'started' || message.kind === 'prepare' || message.kind === 'prepared';
  }
  if (envelope.epoch < log.stage.epoch) return true;
  // Every message of every protocol has a kind and the round of its sender.
  const { kind, round } = envelope.message as { readonly kind: string; readonly round: number };
  if (kind === 'pre-vote' || kind === 'pre-vote-answer') return true;
  return envelope.epoch === log.stage.epoch && round < log.hardState.round;
}

/** Checks that the leader of an epoch holds all that earlier epochs decided. */
function check(world: EpochSandbox): void {
  for (const { id, log } of world.leaders()) {
    for (const { entry, epoch } of world.invariants.decided.values()) {
      if (epoch >= log.stage.epoch || log.base.index >= entry.index) continue;
      if (log.roundAt(entry.index) !== entry.round || log.epochAt(entry.index) !== epoch) {
        throw new SafetyViolation(`${id} leads epoch ${log.stage.epoch} without ${entry.index} of epoch ${epoch}`);
      }
    }
  }
}

function run(start: EpochSandbox, budgets: Partial<Budgets>, campaigners: readonly NodeId[]): Explored {
  const explored = explore<Envelope, EpochSandbox>({
    start,
    budgets,
    campaigners,
    campaign,
    isSpent,
    check,
    statesMax: STATES_MAX,
    deliveries: 'oldest',
  });
  if (process.env.CONSENSUS_STATES !== undefined) console.log(explored);
  return explored;
}

for (const from of NAMES) {
  for (const to of NAMES) {
    describe(`in all interleavings from ${from} to ${to}`, () => {
      it('a stop-sign under way and a rival: one end', LIMIT, () => {
        expect(run(stopping(from, to), { campaigns: 1 }, [n2]).depth).toBeGreaterThanOrEqual(4 - STEPS_LESS);
      });

      it('a stop-sign under way and a crash: one history', LIMIT, () => {
        expect(run(stopping(from, to), { crashes: 1 }, []).depth).toBeGreaterThanOrEqual(4 - STEPS_LESS);
      });

      it('one knows of the end, and a rival in the old stage or the next: nobody begins on less', LIMIT, () => {
        expect(run(decided(from, to), { campaigns: 1 }, [n2]).depth).toBeGreaterThanOrEqual(4 - STEPS_LESS);
      });

      it('one knows of the end, and a crash: nobody begins on less', LIMIT, () => {
        expect(run(decided(from, to), { crashes: 1 }, []).depth).toBeGreaterThanOrEqual(4 - STEPS_LESS);
      });

      it('a new leader of the old stage beside the first of the next: no stale read', LIMIT, () => {
        expect(run(ledAgain(from, to), { reads: 2, proposals: 1 }, []).depth).toBeGreaterThanOrEqual(3 - STEPS_LESS);
      });
    });
  }
}
