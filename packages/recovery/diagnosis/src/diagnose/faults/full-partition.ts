// The reporting members form blocks with no good link between them, according to both ends of every link, and this member
// is not in the larger block. The majority continues and the minority has stepped down by itself, so a restart would not
// help and could do harm.

import { TEXTS } from '@reknit/base/codes';
import type { Facts } from '@reknit/model';
import { FULL_VERIFICATION } from '@reknit/model';
import type { FaultDefinition } from './fault-class.js';
import { PROCESS_GONE, STOPPED } from './shared/process.js';
import { blocksOf, isMajority, LASTING_MS, membersOf } from './shared/reach-matrix.js';
import { OWN_LOOP_LATE } from './shared/silence.js';

const MEMBERS_MIN = 3;

const isCutOff = ({ reach, subject }: Facts): boolean => {
  const [largest, second] = blocksOf(reach);
  return largest !== undefined && second !== undefined && isMajority(largest, membersOf(reach)) && !largest.includes(subject);
};

export const FULL_PARTITION: FaultDefinition = {
  name: 'full-partition',
  title: TEXTS['fault.full-partition'],
  severity: 22,
  scope: 'link',
  evidence: [
    PROCESS_GONE,
    STOPPED,
    {
      id: 'on-the-good-side',
      from: "the members' reports on their links",
      means: "it is on the majority's side of the partition",
      weight: 'rules-out',
      finding: ({ reach, subject }) => {
        const members = membersOf(reach);
        const [largest, second] = blocksOf(reach);
        const isWell = largest?.includes(subject) === true && second !== undefined && isMajority(largest, members);
        return isWell ? 'it is connected to the majority' : undefined;
      },
    },
    {
      id: 'says-nothing',
      from: "the members' reports on their links",
      means: 'it does not report which peers it hears, so it may be dead or hung',
      weight: 'rules-out',
      finding: ({ reach, subject }) =>
        reach.length > 0 && !reach.some(({ from }) => from === subject) ? 'it does not report which peers it hears' : undefined,
    },
    {
      id: 'two-blocks',
      from: "the members' reports on their links",
      means: `all links between two groups have been cut for ${LASTING_MS / 1000} s according to both ends, and the other group has the majority`,
      weight: 5,
      finding: (f) =>
        membersOf(f.reach).length >= MEMBERS_MIN && isCutOff(f)
          ? `no link between ${blocksOf(f.reach)
              .map((block) => block.join(', '))
              .join(' | ')}`
          : undefined,
    },
    {
      id: 'well-by-own-word',
      from: 'health probe',
      means: 'it answers this observer, which uses a different link',
      weight: 1,
      finding: (f) => (f.health === 'good' || f.health === 'bad' ? 'it answers here' : undefined),
    },
    OWN_LOOP_LATE,
  ],
  experiments: ['connect'],
  ladder: [['wait'], ['page']],
  cooldownMs: 60_000,
  verification: FULL_VERIFICATION,
  neighbours: ['partial-partition', 'quorum-lost', 'split-brain', 'gray', 'observer-fault'],
  suppresses: ['partial-partition', 'gray', 'lagging', 'unhealthy'],
  waitsFor: [],
  follows: ['sameHost'],
};
