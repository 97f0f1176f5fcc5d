// The real replicas, three voters, all interleavings as far as the bounds reach. RAFT_STATES widens them.
import { describe, expect, it } from 'vitest';
import { searchSize } from '../../../../../../tests/support/search-size.js';
import { type NodeId, type RaftMessage, raft } from '../../../src/index.js';
import type { RaftState } from '../../../src/raft/state.js';
import {
  checkComplete,
  checkLogMatching,
  clearLinks,
  elect,
  LIMIT,
  STEPS_LESS,
  searchOf,
  stateOf,
} from '../../support/exhaustive.js';
import type { Sandbox } from '../../support/sandbox.js';
import { campaign, n1, n2, n3 } from '../../support/three-voters.js';

const { led, rivals, run } = searchOf<RaftMessage>({
  protocol: raft,
  statesMax: searchSize({ short: 5_000, long: 25_000 }),
  variable: 'RAFT_STATES',
  // Time stands still: what is drawn would tell states apart that do not differ.
  random: () => 0.5,
  isSpent,
  check,
});

type World = Sandbox<RaftMessage>;

const openOf = stateOf<RaftState>;

/** Whether the message is an answer with nothing new. */
function isSpent(world: World, from: NodeId, to: NodeId, message: RaftMessage): boolean {
  const { round, role } = openOf(world, to);
  if (message.kind !== 'appended' || message.round !== round || role.kind !== 'leader') return false;
  const progress = role.progress.get(from)!;
  return message.match <= progress.match && message.sequence <= progress.acknowledged && progress.flow.kind === 'replicate';
}

function check(world: World): void {
  for (const { id } of world.leaders()) checkComplete(world, id, openOf(world, id));
  checkLogMatching([...world.members.keys()].map((id) => openOf(world, id).log));
}

/** Figure 3.7 (c): n1, leading round 3, spreads an entry of round 1; n3 holds one of round 2 and may stand again. */
function figureEight(): World {
  const world = led('a');
  world.storeAll(n1);
  clearLinks(world);
  elect(world, n3, n2);
  world.propose(n3, ['b']);
  world.storeAll(n3);
  world.restart(n1);
  world.restart(n3);
  // It campaigns once in vain in round 2, to reach round 3.
  campaign(world, n1);
  world.storeAll(n1);
  world.restart(n1);
  elect(world, n1, n2);
  world.hear(n3, n2, { kind: 'outdated', round: world.member(n2).hardState.round });
  world.storeAll(n3);
  for (const [key, link] of world.links) if (key !== 'n1>n2') link.length = 0;
  // n2 rejects the probe, and n1 goes back to the entry of round 1.
  world.deliver(n1, n2);
  world.deliver(n2, n1);
  return world;
}

/** n1 leads round 1 and has sent a barrier that n2 has answered; n3 leads round 2, whose first entry is about to be decided. */
function deposed(): World {
  const world = led();
  world.read(n1);
  world.deliver(n1, n2);
  elect(world, n3, n2);
  world.deliver(n3, n2);
  world.storeAll(n2);
  world.storeAll(n3);
  return world;
}

describe('in all interleavings of three voters', () => {
  it('two rivals, a third vote and a crash: one leader a round', LIMIT, () => {
    expect(run(rivals(), { crashes: 1, campaigns: 1 }, [n1]).depth).toBeGreaterThanOrEqual(7 - STEPS_LESS);
  });

  it('a leader with two proposals, a rival and a crash: what is decided stays', LIMIT, () => {
    const world = led('a', 'b');
    expect(run(world, { campaigns: 1, crashes: 1 }, [n2]).depth).toBeGreaterThanOrEqual(4 - STEPS_LESS);
  });

  it('figure 3.7: an old round’s entry on a majority is not yet decided', LIMIT, () => {
    const world = figureEight();
    expect(world.leaders().map(({ id }) => id)).toEqual([n1]);
    expect(run(world, { campaigns: 1 }, [n3], ['n1>n3', 'n3>n1'])).toMatchObject({ exhausted: true });
  });

  it('reads at a deposed and at a new leader: none is stale', LIMIT, () => {
    const world = deposed();
    expect(world.leaders().map(({ id }) => id)).toEqual([n1, n3]);
    expect(run(world, { reads: 2 }, []).depth).toBeGreaterThanOrEqual(5 - STEPS_LESS);
  });
});
