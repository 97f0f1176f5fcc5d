// Many subjects fell ill at the same moment, according to several witnesses: a switch, a power supply, or a change that
// went everywhere. Repairing them one by one would add a storm of repairs. So the engine brakes, undoes the change if
// there was one, and pages a human. If no instance of a program serves, one is restarted as a trial (engine/trial.ts).
//
// This does not apply to dead processes. Those that the kernel reports gone are started by reflex, however many they are.

import { TEXTS } from '@reknit/base/codes';
import type { Facts, Neighbour } from '@reknit/model';
import { FULL_VERIFICATION } from '@reknit/model';
import type { FaultDefinition } from './fault-class.js';
import { earlierDependencies } from './shared/dependencies.js';
import { HEALTHY_ITSELF } from './shared/illness.js';
import { PROCESS_GONE, STOPPED } from './shared/process.js';
import { OBSERVER_LATE, STARVED } from './shared/silence.js';
import { namesOf, votesOn } from './shared/votes.js';

const UNWELL_MIN = 3;
const UNWELL_SHARE = 0.5;
const AT_ONCE_MS = 30_000;
const AFTER_CHANGE_MS = 600_000;

const isWidespread = ({ fleet }: Facts): boolean =>
  fleet !== undefined && fleet.unwell >= UNWELL_MIN && fleet.unwell >= fleet.total * UNWELL_SHARE;
/** A failure that a dependency explains needs no common cause. */
const atOnce = ({ neighbours, onset }: Facts): readonly Neighbour[] =>
  onset === undefined
    ? []
    : neighbours.filter(({ since, verdict }) => verdict !== 'dependency-down' && Math.abs(since - onset) <= AT_ONCE_MS);
export const justChanged = ({ changedAt, onset }: Facts): boolean =>
  changedAt !== undefined && onset !== undefined && onset >= changedAt && onset - changedAt <= AFTER_CHANGE_MS;
const enoughAtOnce = (f: Facts): boolean => atOnce(f).length >= UNWELL_MIN - 1;
/** A suspicion is no fault: on a machine that is merely busy all are suspected together. */
const diagnosed = (f: Facts): readonly Neighbour[] => atOnce(f).filter(({ verdict }) => verdict !== undefined);

export const CORRELATED: FaultDefinition = {
  name: 'correlated',
  title: TEXTS['fault.correlated'],
  severity: 55,
  scope: 'group',
  evidence: [
    PROCESS_GONE,
    STOPPED,
    HEALTHY_ITSELF,
    {
      id: 'too-few',
      from: 'neighbours',
      means: `fewer than ${UNWELL_MIN} subjects are unhealthy, or fewer than half`,
      weight: 'rules-out',
      finding: (f) =>
        isWidespread(f) ? undefined : `${f.fleet?.unwell ?? 'an unknown number'} of ${f.fleet?.total ?? 'them'} are unhealthy`,
    },
    {
      id: 'at-once',
      from: 'neighbours',
      means: `${UNWELL_MIN} or more subjects failed within ${AT_ONCE_MS / 1000} s`,
      weight: 1,
      finding: (f) =>
        enoughAtOnce(f)
          ? `${atOnce(f)
              .map(({ subject }) => subject)
              .join(', ')} failed at the same time`
          : undefined,
    },
    {
      id: 'diagnosed',
      from: 'neighbours',
      means: 'at least one of the unhealthy subjects has a diagnosis',
      weight: 3,
      finding: (f) => {
        const [first] = diagnosed(f);
        return enoughAtOnce(f) && first !== undefined ? `${first.subject} is diagnosed: ${first.verdict}` : undefined;
      },
    },
    {
      id: 'same-change',
      from: 'changes',
      means: `its configuration changed up to ${AFTER_CHANGE_MS / 60_000} minutes before the failure, and one failed subject has a diagnosis`,
      weight: 2,
      finding: (f) => (diagnosed(f).length > 0 && justChanged(f) ? 'its configuration had just changed' : undefined),
    },
    {
      id: 'same-machine',
      from: 'neighbours',
      means: 'the failed subjects run on one machine, and one of them has a diagnosis',
      weight: 1,
      finding: (f) =>
        diagnosed(f).length > 0 && enoughAtOnce(f) && atOnce(f).every(({ sameHost }) => sameHost === true)
          ? 'all failed subjects run on one machine'
          : undefined,
    },
    {
      id: 'seen-by-others',
      from: 'peers',
      means: 'other observers confirm the failure',
      weight: 1,
      finding: (f) => {
        const down = votesOn(f).filter(({ vote }) => vote === 'down');
        return down.length === 0 ? undefined : `${namesOf(down)} agree`;
      },
    },
    {
      id: 'others-see-it-well',
      from: 'peers',
      means: 'other observers see it as healthy, so this observer is probably at fault',
      weight: -4,
      finding: (f) => {
        const up = votesOn(f).filter(({ vote }) => vote === 'up');
        return up.length === 0 ? undefined : `${namesOf(up)} see it as healthy`;
      },
    },
    {
      id: 'dependency-first',
      from: 'neighbours',
      means: 'its dependency failed before it, and has a fault of its own',
      weight: -4,
      finding: (f) => {
        const sick = earlierDependencies(f).find(({ verdict }) => verdict !== undefined && verdict !== 'correlated');
        return sick === undefined ? undefined : `it depends on ${sick.subject}, which failed before it: ${sick.verdict}`;
      },
    },
    STARVED,
    OBSERVER_LATE,
  ],
  experiments: ['connect'],
  ladder: [['wait'], ['roll-back'], ['page']],
  cooldownMs: 300_000,
  verification: FULL_VERIFICATION,
  neighbours: [
    'observer-fault',
    'dependency-down',
    'hang',
    'config-error',
    'planned-stop',
    'quorum-lost',
    'corruption',
    'diverged',
  ],
  suppresses: ['hang', 'blocked-loop', 'gray', 'slow-disk', 'overload', 'lagging', 'flapping', 'unhealthy'],
  waitsFor: [],
  follows: ['sameHost', 'sameGroup'],
};
