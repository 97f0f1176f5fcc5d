// Its log ends before what it had acknowledged: the disk said "stored" and had not. Its vote counts for nothing any more, since
// a majority may have rested on it; it comes back as a new replica, learner first.
//
// A sync that failed is no lost write. It ends the process at once, and what was not synced was not acknowledged.

import { TEXTS } from '@reknit/base/codes';
import { FULL_VERIFICATION } from '@reknit/model';
import type { FaultDefinition } from './fault-class.js';
import { ACKNOWLEDGED_WRITE_LOST } from './shared/member-refusals.js';
import { alarmed, lastWordsAbout } from './shared/member-reports.js';

export const LOST_WRITE: FaultDefinition = {
  name: 'lost-write',
  title: TEXTS['fault.lost-write'],
  severity: 58,
  scope: 'process',
  evidence: [
    alarmed(7, 'its log is behind what it acknowledged', 'lost-write'),
    lastWordsAbout(4, 'it exited with a message that an acknowledged write is lost', ACKNOWLEDGED_WRITE_LOST),
  ],
  experiments: ['read-exit-journal', 'read-log'],
  ladder: [['rebuild'], ['replace'], ['page']],
  cooldownMs: 600_000,
  verification: FULL_VERIFICATION,
  neighbours: ['crash-loop', 'corruption', 'torn-tail', 'disk-lost'],
  suppresses: ['crash', 'crash-loop', 'torn-tail', 'lagging', 'unhealthy'],
  waitsFor: ['quorum-lost'],
  follows: ['sameHost'],
};
