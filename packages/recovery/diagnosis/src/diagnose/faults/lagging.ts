// The replica is far behind its peers and is catching up, or would under less load. A replica that stands still does not
// lag: it hangs, is cut off, or has a slow disk.
import { TEXTS } from '@reknit/base/codes';
import type { FaultDefinition } from './fault-class.js';
import { PROCESS_GONE, STOPPED } from './shared/process.js';

/** A burst is caught up within seconds. */
const BEHIND_MS = 30_000;
const LASTING_MS = 30_000;

export const LAGGING: FaultDefinition = {
  name: 'lagging',
  title: TEXTS['fault.lagging'],
  severity: 8,
  scope: 'process',
  evidence: [
    PROCESS_GONE,
    STOPPED,
    {
      id: 'stands-still',
      from: 'lag',
      means: 'it applies no entries, so it is stuck and not lagging',
      weight: 'rules-out',
      finding: ({ lag }) =>
        lag !== undefined && lag.entries > 0 && lag.appliesPerSecond <= 0 ? 'it makes no progress' : undefined,
    },
    {
      id: 'far-behind',
      from: 'lag',
      means: `it has been behind for ${LASTING_MS / 1000} s, and needs ${BEHIND_MS / 1000} s to apply the backlog`,
      weight: 4,
      opens: true,
      finding: ({ lag }) => {
        if (lag === undefined || lag.appliesPerSecond <= 0 || lag.forMs < LASTING_MS) return undefined;
        const behindMs = (lag.entries / lag.appliesPerSecond) * 1000;
        return behindMs < BEHIND_MS
          ? undefined
          : `${lag.entries} entries behind for ${Math.round(lag.forMs / 1000)} s, at ${Math.round(lag.appliesPerSecond)} a second`;
      },
    },
    {
      id: 'silent',
      from: 'kernel',
      means: 'it is silent, so it makes no progress',
      weight: -4,
      finding: (f) => (f.silence === undefined ? undefined : 'it is silent'),
    },
  ],
  experiments: ['connect'],
  ladder: [['wait'], ['throttle'], ['page']],
  cooldownMs: 120_000,
  verification: ['identity', 'lag', 'soak', 'lag', 'identity'],
  neighbours: ['slow-disk', 'unhealthy'],
  suppresses: [],
  waitsFor: ['slow-disk', 'full-partition'],
  follows: ['sameHost', 'sameGroup'],
};
