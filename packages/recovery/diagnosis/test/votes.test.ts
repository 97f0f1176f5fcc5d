// Observers on other machines, and what their word is worth about a silence.

import { diagnose } from '@reknit/diagnosis';
import { bareFacts, type Facts, type VoteSignal } from '@reknit/model';
import { expect, test } from 'vitest';
import { NOW, silent } from '../../engine/test/support/canonical-facts.js';

const SILENT_MS = 3000;
const IDLE = { ms: SILENT_MS, phi: 12, ranMs: 0, queuedMs: 0 };

/** @param agoMs since it was seen */
const seen = (observer: string, vote: VoteSignal['vote'], agoMs: number, host = observer): VoteSignal => ({
  kind: 'vote',
  at: NOW - agoMs,
  observer,
  host,
  vote,
});
const silentSeenBy = (...signals: readonly VoteSignal[]): Facts => ({
  ...bareFacts('web-1', NOW),
  ...silent,
  silence: IDLE,
  votes: [],
  signals,
});

test('who hears it while this observer does not shows a fault of this observer', () => {
  expect(diagnose(silentSeenBy(seen('b', 'up', 500), seen('c', 'up', 900))).verdict).toBe('observer-fault');
});

test('who saw it before it fell silent says nothing about its silence', () => {
  expect(diagnose(silentSeenBy(seen('b', 'up', SILENT_MS + 200), seen('c', 'up', SILENT_MS + 900))).verdict).toBe('hang');
});

test('of several observers on one machine one that hears it is enough, in whatever order they speak', () => {
  const ofB = [seen('b1', 'up', 500, 'b'), seen('b2', 'down', 400, 'b')];
  const c = seen('c', 'up', 500);
  for (const votes of [ofB, ofB.toReversed()]) expect(diagnose(silentSeenBy(...votes, c)).verdict).toBe('observer-fault');
});
