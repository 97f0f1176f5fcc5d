// Others wait for a lock whose holder is gone, or is alive and has long done nothing under it. Nothing else is wrong, so
// nothing is restarted, and the lock is revoked.
//
// This needs an approval. The holder of an unexpired lease may wake up and continue, and is refused only where the lock's
// token is checked. Somebody who knows the work under the lock has to confirm that it is over.

import { TEXTS } from '@reknit/base/codes';
import type { ContendedLock, Facts } from '@reknit/model';
import { FULL_VERIFICATION } from '@reknit/model';
import type { FaultDefinition } from './fault-class.js';

/** A lease ends within this time by itself; the lock of a holder that is gone and has none never does. */
const GONE_MS = 10_000;
const IDLE_MS = 60_000;

const locksHeld = (f: Facts, state: ContendedLock['holderState'], forMs: number): readonly ContendedLock[] =>
  f.locks.filter((lock) => lock.holderState === state && lock.waiters > 0 && lock.heldMs >= forMs);

const inWords = ({ key, holder, waiters, heldMs }: ContendedLock, state: string): string =>
  `${holder} has held ${key} for ${Math.round(heldMs / 1000)} s and is ${state}, with ${waiters} waiting`;

export const LEAKED_LOCK: FaultDefinition = {
  name: 'leaked-lock',
  title: TEXTS['fault.leaked-lock'],
  severity: 16,
  scope: 'component',
  evidence: [
    {
      id: 'holder-works',
      from: 'locks',
      means: 'the holder of the lock is active',
      weight: 'rules-out',
      finding: ({ locks }) =>
        locks.length > 0 && locks.every(({ holderState }) => holderState === 'busy') ? 'its holder is active' : undefined,
    },
    {
      id: 'holder-gone',
      from: 'locks',
      means: `others wait for a lock that is ${GONE_MS / 1000} s old, and its holder is gone`,
      weight: 5,
      opens: true,
      finding: (f) => {
        const [lock] = locksHeld(f, 'gone', GONE_MS);
        return lock === undefined ? undefined : inWords(lock, 'gone');
      },
    },
    {
      id: 'holder-idle',
      from: 'locks',
      means: `others wait, and the holder has been idle beyond the declared limit and for at least ${IDLE_MS / 1000} s`,
      weight: 3,
      opens: true,
      finding: (f) => {
        const [lock] = locksHeld(f, 'idle', IDLE_MS);
        return lock === undefined ? undefined : inWords(lock, 'idle');
      },
    },
  ],
  experiments: [],
  ladder: [['revoke-lock'], ['page']],
  cooldownMs: 60_000,
  mode: 'passive',
  verification: FULL_VERIFICATION,
  neighbours: ['gray', 'unhealthy'],
  suppresses: ['unhealthy'],
  waitsFor: ['hang', 'crash'],
  follows: ['dependsOn', 'sameGroup'],
};
