// The subject considers itself well, but those who depend on it do not: it is slow for some and silent for others. A
// restart would interrupt the service that others still get, and may change nothing, so leadership and load move away
// from it.
//
// One accuser is not enough. If a single peer does not hear it, the link or that peer may be at fault.

import { TEXTS } from '@reknit/base/codes';
import type { Facts } from '@reknit/model';
import { FULL_VERIFICATION } from '@reknit/model';
import type { FaultDefinition } from './fault-class.js';
import { breached, failingProbes } from './shared/current-signals.js';
import { PROCESS_GONE, STOPPED } from './shared/process.js';
import { badLinkOf, LASTING_MS } from './shared/reach-matrix.js';
import { OBSERVER_LATE, OWN_LOOP_LATE, STARVED } from './shared/silence.js';
import { lastingVotesOn, namesOf, votesOn } from './shared/votes.js';

const ACCUSERS_MIN = 2;
/** When a cut ends, the members report it at different moments within this time. */
const REPORTS_APART_MS = 1000;

/** Returns the finding of the detectors that take a client's path. */
const clientsSay = (f: Facts): string | undefined => {
  const [probe] = failingProbes(f).filter(({ outcome }) => outcome === 'silent');
  const [metric] = breached(f);
  return probe !== undefined ? `${probe.name}: ${probe.detail}` : metric === undefined ? undefined : `${metric.threshold}`;
};

const accusers = (f: Facts) => lastingVotesOn(f).filter(({ vote }) => vote === 'down');

/** The subject does not hear that peer, or has heard it only for a moment. */
const misses = ({ subject, vitals, reach }: Facts, peer: string): boolean =>
  vitals?.suspectedPeers.includes(peer) === true ||
  reach.some(({ from, to, forMs }) => from === subject && to === peer && forMs < REPORTS_APART_MS);

export const GRAY: FaultDefinition = {
  name: 'gray',
  title: TEXTS['fault.gray'],
  severity: 15,
  scope: 'process',
  evidence: [
    PROCESS_GONE,
    STOPPED,
    {
      id: 'sick-by-own-word',
      from: 'health probe',
      means: 'it reports itself as unhealthy too',
      weight: -4,
      finding: (f) => (f.health === 'bad' || f.health === 'silent' ? `its own health probe says ${f.health}` : undefined),
    },
    {
      id: 'well-by-own-word',
      from: 'health probe',
      means: 'its health probe passes',
      weight: 1,
      finding: (f) => (f.health === 'good' ? 'it reports itself healthy' : undefined),
    },
    {
      id: 'accused-from-outside',
      from: 'peers',
      means: `it answers its health probe, and ${ACCUSERS_MIN} or more others have not heard it for ${LASTING_MS / 1000} s`,
      weight: 3,
      finding: (f) =>
        f.health === 'good' && accusers(f).length >= ACCUSERS_MIN ? `${namesOf(accusers(f))} do not hear it` : undefined,
    },
    {
      id: 'accuses-them-too',
      from: 'own word',
      means: 'it cannot hear those that cannot hear it, so the link between them is at fault',
      weight: -4,
      finding: (f) => {
        const mutual = accusers(f).filter(({ name }) => misses(f, name));
        return mutual.length === 0 ? undefined : `it does not hear ${namesOf(mutual)} either`;
      },
    },
    {
      id: 'one-accuser',
      from: 'peers',
      means: 'only one observer cannot hear it, so that observer or its link may be at fault',
      weight: -2,
      finding: (f) =>
        accusers(f).length === 1 && votesOn(f).length > 1 ? `only ${namesOf(accusers(f))} does not hear it` : undefined,
    },
    {
      id: 'clients-suffer',
      from: 'detectors',
      means: 'it answers its health probe, but a client probe times out or a declared metric is beyond its threshold',
      weight: 1,
      finding: (f) => (f.health === 'good' ? clientsSay(f) : undefined),
    },
    {
      id: 'a-link-is-bad',
      from: "the members' reports on their links",
      means: "the members' reports show a bad link that explains it",
      weight: -4,
      finding: (f) => {
        const bad = badLinkOf(f.reach, f.subject);
        return bad === undefined ? undefined : `its link with ${bad.other} is ${bad.link}`;
      },
    },
    OWN_LOOP_LATE,
    STARVED,
    OBSERVER_LATE,
  ],
  experiments: ['connect'],
  ladder: [['hand-over'], ['throttle'], ['page']],
  cooldownMs: 60_000,
  verification: FULL_VERIFICATION,
  neighbours: ['partial-partition', 'full-partition', 'slow-disk', 'overload', 'unhealthy', 'leaked-lock'],
  suppresses: ['unhealthy'],
  waitsFor: ['hang', 'slow-disk', 'full-partition'],
  follows: ['dependsOn', 'sameHost'],
};
