// The main thread computes and does not return to its event loop, so nobody is served and no heartbeat leaves, although
// the process is busy. This may end by itself (a large range, a garbage collection), so it gets some time before it is
// fenced. If it was the leader, its peers have deposed it long before.

import { TEXTS } from '@reknit/base/codes';
import { FULL_VERIFICATION } from '@reknit/model';
import type { FaultDefinition } from './fault-class.js';
import { KERNEL_NOT_ASKED, PROCESS_GONE, STOPPED } from './shared/process.js';
import {
  ANSWERS,
  acceptsButSilent,
  computes,
  idleThread,
  LATE_LOOP_MS,
  loopDelayOf,
  NOT_SILENT,
  OBSERVER_LATE,
  PEERS_HEAR,
  PEERS_SUSPECT,
  PORT_REFUSES,
  STARVED,
} from './shared/silence.js';

export const BLOCKED_LOOP: FaultDefinition = {
  name: 'blocked-loop',
  title: TEXTS['fault.blocked-loop'],
  severity: 10,
  scope: 'process',
  evidence: [
    KERNEL_NOT_ASKED,
    PROCESS_GONE,
    NOT_SILENT,
    ANSWERS,
    STOPPED,
    {
      id: 'computes',
      from: 'effort',
      means: 'its main thread was busy for a long time, or for half of the time without an answer',
      weight: 3,
      finding: (f) =>
        computes(f)
          ? `its main thread ran for ${f.silence?.ranMs} of ${Math.round(f.silence?.ms ?? 0)} ms of silence`
          : undefined,
    },
    acceptsButSilent(2),
    idleThread(-3),
    {
      id: 'blocked',
      from: 'kernel',
      means: 'its process is in uninterruptible sleep (state D)',
      weight: -3,
      finding: (f) => (f.processState === 'blocked' ? 'it is in uninterruptible sleep (state D)' : undefined),
    },
    {
      id: 'loop-was-late',
      from: 'own word',
      means: `it is computing, and its event loop was ${LATE_LOOP_MS} ms late before it fell silent`,
      weight: 1,
      // This is its own report on the past. It supports what the kernel shows now, but never replaces it.
      finding: (f) =>
        computes(f) && loopDelayOf(f) >= LATE_LOOP_MS
          ? `its event loop was ${loopDelayOf(f)} ms late before it fell silent`
          : undefined,
    },
    PEERS_SUSPECT,
    PEERS_HEAR,
    STARVED,
    OBSERVER_LATE,
    PORT_REFUSES,
  ],
  experiments: ['connect', 'read-log'],
  ladder: [['wait'], ['fence', 'restart'], ['relocate'], ['page']],
  cooldownMs: 30_000,
  verification: FULL_VERIFICATION,
  neighbours: ['hang', 'overload', 'unhealthy', 'dependency-down', 'flapping', 'observer-fault'],
  suppresses: ['unhealthy'],
  waitsFor: ['crash', 'hang'],
  follows: ['dependsOn'],
};
