// Its wall clock is not where it should be. Nothing of Reknit decides by wall clocks, so nothing is done to it; but leases
// of others, certificates and logs do, and a human sets clocks right.
//
// A jump alone may be the correction of an older error. It counts where the clock differs from its peers' now.
import { TEXTS } from '@reknit/base/codes';
import { isStep } from '@reknit/model';
import type { FaultDefinition } from './fault-class.js';
import { current } from './shared/current-signals.js';
import { alarmed } from './shared/member-reports.js';
import { PROCESS_GONE } from './shared/process.js';

export const CLOCK_JUMP: FaultDefinition = {
  name: 'clock-jump',
  title: TEXTS['fault.clock-jump'],
  severity: 12,
  scope: 'host',
  evidence: [
    PROCESS_GONE,
    {
      id: 'jumped',
      from: 'detectors',
      means: 'its wall clock jumped relative to its monotonic clock',
      weight: 2,
      finding: (f) => {
        const jump = current(f, 'clock').find((signal) => signal.off && isStep(signal));
        return jump === undefined ? undefined : `its wall clock jumped by ${Math.round(jump.offsetMs)} ms`;
      },
    },
    {
      id: 'off-its-peers',
      from: 'detectors',
      means: 'its wall clock differs from the median of its peers',
      weight: 4,
      finding: (f) => {
        const off = current(f, 'clock').find((signal) => signal.off && !isStep(signal));
        return off === undefined ? undefined : `its wall clock is ${Math.round(off.offsetMs)} ms off the ${off.against}`;
      },
    },
    {
      id: 'agrees-with-peers',
      from: 'detectors',
      means: 'its wall clock agrees with the median of its peers, so the jump was a correction',
      weight: -2,
      finding: (f) => {
        const even = current(f, 'clock').find((signal) => !signal.off && !isStep(signal));
        return even === undefined ? undefined : `its wall clock agrees with the ${even.against}`;
      },
    },
    alarmed(2, 'its store reports a clock problem', 'clock'),
  ],
  experiments: [],
  ladder: [['wait'], ['page']],
  cooldownMs: 600_000,
  verification: ['metrics', 'soak', 'metrics'],
  neighbours: ['observer-fault', 'split-brain'],
  suppresses: [],
  waitsFor: [],
  follows: ['sameHost'],
};
