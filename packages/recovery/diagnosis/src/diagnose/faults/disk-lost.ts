// A known member has an empty data directory, or somebody else's, because a disk was swapped, not mounted, or wiped. It
// is a new replica whatever its name, and replaces the old one: it joins as a learner, catches up and becomes a voter.

import { TEXTS } from '@reknit/base/codes';
import { FULL_VERIFICATION } from '@reknit/model';
import type { FaultDefinition } from './fault-class.js';
import { FOREIGN_DATA } from './shared/member-refusals.js';
import { alarmed, lastWordsAbout } from './shared/member-reports.js';

export const DISK_LOST: FaultDefinition = {
  name: 'disk-lost',
  title: TEXTS['fault.disk-lost'],
  severity: 59,
  scope: 'host',
  evidence: [
    alarmed(7, 'the identity in its data directory has changed', 'wrong-directory'),
    lastWordsAbout(4, 'it exited with a message that its data directory is not its own', FOREIGN_DATA),
  ],
  experiments: ['read-exit-journal', 'read-log'],
  ladder: [['replace'], ['page']],
  cooldownMs: 600_000,
  verification: FULL_VERIFICATION,
  neighbours: ['crash-loop', 'lost-write'],
  suppresses: ['crash', 'crash-loop', 'torn-tail', 'lost-write', 'lagging', 'unhealthy'],
  waitsFor: ['quorum-lost'],
  follows: ['sameHost'],
};
