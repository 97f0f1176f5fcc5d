import { expect, it } from 'vitest';
import { Replay } from '../src/recovery/replay.js';
import { BatchPlace } from '../src/state/batch-location.js';

const CHECKPOINT = {
  identity: { group: 1, branch: '00000000000000ab', epoch: 1 },
  base: { index: 0, round: 0 },
  lastIndex: 3,
  hardState: { round: 2, vote: undefined, history: 0, commit: 1 },
  epochs: [{ epoch: 1, start: 0 }],
  holes: [],
};

function replayWith(change: object): void {
  const replay = new Replay();
  for (const group of [CHECKPOINT, { ...structuredClone(CHECKPOINT), ...change }])
    replay.apply(new Uint8Array(0), [{ start: 0, end: 0, type: 'checkpoint', group }], new BatchPlace());
}

it('a replay passes a checkpoint that equals its state', () => {
  expect(() => replayWith({})).not.toThrow();
});

it.each([
  { lastIndex: 4 },
  { hardState: undefined },
  { hardState: { ...CHECKPOINT.hardState, vote: 'a' } },
  { epochs: [{ epoch: 1, start: 1 }] },
  { holes: [{ from: 1, to: 2 }] },
])('a replay refuses a checkpoint that differs by %j', (change) => {
  expect(() => replayWith(change)).toThrow('the replay arrives at the checkpoint');
});
