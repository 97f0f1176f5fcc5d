// No majority of the voters can be reached. Nothing is decided any more, so nothing can be lost by waiting, and dead
// members are started by their own agents. Only if the majority is gone for good does anything else help, and that loses
// the writes that only it had. A human decides this, with a report of what would be lost.
import { TEXTS } from '@reknit/base/codes';
import type { QuorumView } from '@reknit/model';
import type { FaultDefinition } from './fault-class.js';
import { PROCESS_GONE } from './shared/process.js';
import { blocksOf, isMajority, membersOf, speakersOf } from './shared/reach-matrix.js';
import { OBSERVER_LATE } from './shared/silence.js';

/** All nodes killed at once are back within seconds. */
const LASTING_MS = 10_000;

/** The quorum is lost if no majority was reachable for longer than it takes to start all members again. */
const isLost = (quorum: QuorumView | undefined): quorum is QuorumView =>
  quorum !== undefined && quorum.reachable * 2 <= quorum.voters && quorum.forMs >= LASTING_MS;

export const QUORUM_LOST: FaultDefinition = {
  name: 'quorum-lost',
  title: TEXTS['fault.quorum-lost'],
  severity: 80,
  scope: 'cluster',
  evidence: [
    PROCESS_GONE,
    {
      id: 'silent-itself',
      from: 'kernel',
      means: 'it is silent itself, so it may be the missing voter and its own fault comes first',
      weight: 'rules-out',
      finding: (f) => (f.silence === undefined ? undefined : 'it is silent itself'),
    },
    {
      id: 'has-quorum',
      from: 'quorum',
      means: 'it reaches a majority',
      weight: 'rules-out',
      finding: ({ quorum }) =>
        quorum !== undefined && quorum.reachable * 2 > quorum.voters
          ? `${quorum.reachable} of ${quorum.voters} voters can be reached`
          : undefined,
    },
    {
      id: 'no-quorum',
      from: 'quorum',
      means: `fewer than a majority of the voters were reached for ${LASTING_MS / 1000} s`,
      weight: 5,
      opens: true,
      finding: ({ quorum }) =>
        isLost(quorum)
          ? `${quorum.reachable} of ${quorum.voters} voters were reached for ${Math.round(quorum.forMs / 1000)} s`
          : undefined,
    },
    {
      id: 'no-large-block',
      from: "the members' reports on their links",
      means: 'all members report, and no connected group of them is a majority',
      weight: 2,
      finding: ({ reach }) => {
        const [largest] = blocksOf(reach);
        if (largest === undefined || speakersOf(reach).length < membersOf(reach).length) return undefined;
        if (isMajority(largest, membersOf(reach))) return undefined;
        return `the largest connected group is ${largest.join(', ')}`;
      },
    },
    {
      id: 'majority-elsewhere',
      from: "the members' reports on their links",
      means: 'the other members have a majority without it, so it is merely cut off',
      weight: -6,
      finding: ({ reach, subject }) => {
        const [largest] = blocksOf(reach);
        if (largest === undefined || largest.includes(subject) || !isMajority(largest, membersOf(reach))) return undefined;
        return `${largest.join(', ')} have a majority without it`;
      },
    },
    OBSERVER_LATE,
    {
      id: 'being-restarted',
      from: 'neighbours',
      means: 'voters are being restarted, which may restore the majority',
      weight: -3,
      finding: ({ neighbours }) => {
        const restarting = neighbours.filter(
          ({ sameGroup, verdict }) => sameGroup === true && (verdict === 'crash' || verdict === 'hang'),
        );
        return restarting.length === 0 ? undefined : `${restarting.map(({ subject }) => subject).join(', ')} is being restarted`;
      },
    },
  ],
  experiments: ['connect'],
  ladder: [['wait'], ['unsafe-recover'], ['page']],
  cooldownMs: 600_000,
  mode: 'passive',
  // The other members' own incidents verify that they are back.
  verification: ['identity', 'probe', 'canary', 'lag', 'soak', 'identity'],
  neighbours: ['full-partition', 'correlated'],
  suppresses: ['full-partition', 'partial-partition', 'lagging', 'gray', 'unhealthy'],
  waitsFor: [],
  follows: ['sameGroup'],
};
