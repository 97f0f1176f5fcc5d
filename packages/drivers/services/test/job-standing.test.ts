import type { ServiceState, TimedJob } from '@reknit/owners';
import { expect, it } from 'vitest';
import { asLastRun } from '../src/job-standing.js';

const FAILURE = { end: { reason: 'failure', isOutOfMemory: false, exit: { code: 3 } }, invocation: 'a', at: 1 } as const;
const RUN = { sinceMs: 1, isQueued: false, pastMs: [1], periodMs: undefined, mayBeDaemon: false };

const TOLD: Readonly<Record<string, Partial<TimedJob>>> = {
  idle: {},
  failed: { failure: FAILURE },
  'running after a success': { underWay: RUN },
  'running after a failure': { underWay: RUN, failure: { ...FAILURE, isOfJournal: true } },
  'running without a journal': { underWay: { ...RUN, pastMs: [] } },
};

it.each([
  [['failed', 'running after a failure'], 'down'],
  [['failed', 'running without a journal'], 'down'],
  [['running after a failure'], 'down'],
  [['failed', 'running after a failure', 'idle'], 'finished'],
  [['failed', 'running after a success'], 'finished'],
  [['failed', 'idle', 'running after a failure'], 'finished'],
])('shows the engine a job that was %j as %s', (series, phase) => {
  let shown: ServiceState | undefined;
  for (const step of series)
    shown = asLastRun(
      { name: 'job', phase: 'starting', restarts: 0, timed: { timers: [], staysActive: false, ...TOLD[step] } },
      shown,
    );
  expect(shown?.phase).toBe(phase);
});
