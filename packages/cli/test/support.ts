import type { LoadVerdict } from '../../drill/src/load/checked-load.js';
import { createPaint } from '../src/output/sanitize.js';
import type { Terminal } from '../src/output/terminal.js';

export interface Recorded extends Terminal {
  readonly lines: string[];
}

export function recordingTerminal(width: number = 100): Recorded {
  const lines: string[] = [];
  return {
    lines,
    paint: createPaint(false),
    width,
    interactive: false,
    line: (text = '') => void lines.push(text),
    progress: () => undefined,
    endProgress: () => undefined,
  };
}

/** Nothing against it. */
export const cleanVerdict: LoadVerdict = {
  clean: true,
  linearizability: { kind: 'linearizable' },
  revisions: { kind: 'ordered' },
  writes: {
    acknowledged: 5,
    lost: 0,
    stale: 0,
    unknown: 1,
    failed: 2,
    verdict: 'clean',
    unread: [],
    examples: { lost: [], stale: [] },
  },
  operations: 20,
  reads: 12,
};
