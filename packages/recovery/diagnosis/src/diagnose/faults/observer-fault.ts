// Only this observer finds the subject ill. Its own event loop was late, or everything that it watches is silent at once,
// or others hear the subject well. The fault is then here, and it accuses nobody until its view agrees with the others'
// again.
//
// This class acts on no subject, so it may come before more severe ones. It never overrides what the kernel proves.
import { TEXTS } from '@reknit/base/codes';
import type { Facts } from '@reknit/model';
import type { FaultDefinition } from './fault-class.js';
import { isAlive, PROCESS_GONE, STOPPED } from './shared/process.js';
import { computes } from './shared/silence.js';
import { namesOf, observersOf, votesOn } from './shared/votes.js';

const OWN_LATENESS_MS = 500;
const HEARING_MIN = 2;
const FLEET_MIN = 3;

const up = (f: Facts) => votesOn(f).filter(({ vote }) => vote === 'up');
const observersUp = (f: Facts) => observersOf(f).filter(({ vote }) => vote === 'up');
const down = (f: Facts) => votesOn(f).filter(({ vote }) => vote === 'down');
/** Observers on other machines probe as this one does, so they weigh more than peers, which use other links. */
const observersHear = (f: Facts): boolean => observersUp(f).length >= HEARING_MIN && down(f).length === 0;

export const OBSERVER_FAULT: FaultDefinition = {
  name: 'observer-fault',
  title: TEXTS['fault.observer-fault'],
  severity: 3,
  scope: 'process',
  evidence: [
    PROCESS_GONE,
    STOPPED,
    {
      id: 'accuses-nobody',
      from: 'own clock',
      means: 'this observer hears it',
      weight: 'rules-out',
      finding: (f) => (f.silence === undefined ? 'this observer does not report it as silent' : undefined),
    },
    {
      id: 'late-itself',
      from: 'own clock',
      means: `this observer itself stalled for ${OWN_LATENESS_MS} ms`,
      weight: 2,
      finding: (f) =>
        f.observerLateMs >= OWN_LATENESS_MS ? `this observer itself stalled for ${Math.round(f.observerLateMs)} ms` : undefined,
    },
    {
      id: 'others-hear-it',
      from: 'peers',
      means: `only this observer cannot hear it, and observers on ${HEARING_MIN} other machines can`,
      weight: 4,
      finding: (f) => (observersHear(f) ? `${namesOf(observersUp(f))} hear it, and only this observer does not` : undefined),
    },
    {
      id: 'peers-hear-it',
      from: 'peers',
      means: `only this observer cannot hear it, and ${HEARING_MIN} or more peers can`,
      weight: 2,
      finding: (f) =>
        !observersHear(f) && up(f).length >= HEARING_MIN && down(f).length === 0
          ? `its peers ${namesOf(up(f))} hear it, and only this observer does not`
          : undefined,
    },
    {
      id: 'everybody-silent',
      from: 'neighbours',
      means: `this observer watches ${FLEET_MIN} or more subjects, and all seem unhealthy at once`,
      weight: 2,
      finding: ({ fleet }) =>
        fleet !== undefined && fleet.total >= FLEET_MIN && fleet.unwell >= fleet.total
          ? `all ${fleet.total} that this observer watches seem unhealthy`
          : undefined,
    },
    {
      id: 'hears-nobody',
      from: 'neighbours',
      means: 'this observer hears none of the other agents, so it is probably cut off itself',
      weight: 2,
      finding: ({ isAlone }) => (isAlone === true ? 'this observer hears none of the other agents' : undefined),
    },
    {
      id: 'others-miss-it',
      from: 'peers',
      means: 'another observer does not hear it either',
      weight: -5,
      finding: (f) => (down(f).length === 0 ? undefined : `${namesOf(down(f))} do not hear it either`),
    },
    {
      id: 'kernel-shows-it',
      from: 'effort',
      means: 'the kernel shows that its main thread is computing or waiting for a disk',
      weight: -3,
      finding: (f) =>
        computes(f) || (isAlive(f) && f.processState === 'blocked')
          ? 'the kernel shows that it is computing or waiting for a disk'
          : undefined,
    },
  ],
  experiments: ['connect'],
  ladder: [['suspend-accusations'], ['page']],
  cooldownMs: 30_000,
  verification: ['identity', 'probe', 'soak', 'identity'],
  neighbours: ['hang', 'blocked-loop', 'correlated', 'full-partition', 'clock-jump', 'unhealthy'],
  suppresses: ['hang', 'blocked-loop', 'gray', 'overload', 'lagging', 'correlated', 'full-partition', 'unhealthy'],
  waitsFor: [],
  follows: [],
};
