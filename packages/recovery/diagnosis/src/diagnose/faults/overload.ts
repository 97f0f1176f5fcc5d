// The subject gets more load than it can handle, and that lasts: clients wait, and their retries add to the load. A
// restarted process would return to the same queue with cold caches, so nothing is restarted. The load has to be reduced.
//
// A fully used processor is no fault by itself. Only a declared probe or metric shows that clients suffer, and the other
// evidence shows why.
import { TEXTS } from '@reknit/base/codes';
import type { Facts } from '@reknit/model';
import type { FaultDefinition } from './fault-class.js';
import { breached, current, failingProbes } from './shared/current-signals.js';
import { PROCESS_GONE, STOPPED } from './shared/process.js';
import { idleThread, isStarved, OBSERVER_LATE } from './shared/silence.js';

/** A short peak passes by itself, while a longer overload feeds itself. */
const LASTING_MS = 10_000;

const clientsSuffer = (f: Facts): string | undefined => {
  const [metric] = breached(f).filter(({ forMs }) => forMs >= LASTING_MS);
  const [probe] = failingProbes(f).filter(({ outcome }) => outcome === 'silent');
  if (metric !== undefined) return `${metric.threshold} for ${Math.round(metric.forMs / 1000)} s`;
  return probe === undefined ? undefined : `${probe.name}: ${probe.detail}`;
};

const lateLoop = (f: Facts) => current(f, 'loop').find(({ late }) => late);

export const OVERLOAD: FaultDefinition = {
  name: 'overload',
  title: TEXTS['fault.overload'],
  severity: 14,
  scope: 'component',
  evidence: [
    PROCESS_GONE,
    STOPPED,
    {
      id: 'no-client-suffers',
      from: 'detectors',
      means: 'no declared probe or metric shows an effect on clients',
      weight: 'rules-out',
      finding: (f) => (clientsSuffer(f) === undefined ? 'no declared probe or metric shows an effect on clients' : undefined),
    },
    {
      id: 'clients-suffer',
      from: 'detectors',
      means: `a declared metric is beyond its threshold for ${LASTING_MS / 1000} s, or a declared probe times out`,
      weight: 2,
      finding: clientsSuffer,
    },
    {
      id: 'starved',
      from: 'effort',
      means: 'it waits for a processor',
      weight: 2,
      finding: (f) => (isStarved(f) ? 'it waits for a processor' : undefined),
    },
    {
      id: 'late-loop',
      from: 'detectors',
      means: 'its event loop is delayed but still runs',
      weight: 2,
      finding: (f) => {
        const late = lateLoop(f);
        return f.health === 'good' && late !== undefined ? `its event loop is ${Math.round(late.delayMs)} ms late` : undefined;
      },
    },
    {
      id: 'all-instances',
      from: 'neighbours',
      means: 'other instances have the same symptoms',
      weight: 1,
      finding: ({ neighbours }) => {
        const alike = neighbours.filter(
          ({ sameGroup, verdict }) => sameGroup === true && (verdict === 'overload' || verdict === undefined),
        );
        return alike.length === 0 ? undefined : `the same symptoms affect ${alike.map(({ subject }) => subject).join(', ')}`;
      },
    },
    idleThread(-4),
    OBSERVER_LATE,
  ],
  experiments: ['connect'],
  ladder: [['throttle'], ['page']],
  cooldownMs: 120_000,
  verification: ['probe', 'canary', 'own', 'soak', 'metrics'],
  neighbours: ['blocked-loop', 'gray', 'slow-disk', 'unhealthy'],
  suppresses: ['unhealthy', 'lagging'],
  waitsFor: [],
  follows: ['dependsOn', 'sameHost'],
};
