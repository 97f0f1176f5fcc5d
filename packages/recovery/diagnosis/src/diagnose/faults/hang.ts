// The process exists and the kernel still completes connections for it, but the application is silent and does nothing:
// stopped (SIGSTOP), in uninterruptible sleep, or waiting for what never comes. It may wake up at any moment and go on as
// if nothing had happened, so it is fenced before it is replaced.

import { say, TEXTS } from '@reknit/base/codes';
import type { Silence } from '@reknit/model';
import { FULL_VERIFICATION } from '@reknit/model';
import { type FaultDefinition, worded } from './fault-class.js';
import { KERNEL_NOT_ASKED, PROCESS_GONE } from './shared/process.js';
import {
  ANSWERS,
  acceptsButSilent,
  computes,
  isIdle,
  NOT_SILENT,
  OBSERVER_LATE,
  PEERS_HEAR,
  PEERS_SUSPECT,
  PORT_REFUSES,
  STARVED,
} from './shared/silence.js';

/** A process that is idle or waits for a disk, and is silent for this long, has missed every turn of its event loop. */
const LONG_SILENCE_MS = 2000;

/** A sync on a disk that is well takes a few milliseconds. */
const SLOW_SYNC_MS = 500;

const isLong = (silence: Silence | undefined): boolean => silence !== undefined && silence.ms >= LONG_SILENCE_MS;

export const HANG: FaultDefinition = {
  name: 'hang',
  title: TEXTS['fault.hang'],
  severity: 20,
  scope: 'process',
  evidence: [
    KERNEL_NOT_ASKED,
    PROCESS_GONE,
    NOT_SILENT,
    ANSWERS,
    {
      id: 'stopped',
      from: 'kernel',
      means: 'its process is stopped (state T)',
      weight: 5,
      ...worded((f) => (f.processState === 'stopped' ? say('finding.stopped') : undefined)),
    },
    {
      id: 'blocked',
      from: 'kernel',
      means: `its process is in uninterruptible sleep (state D), after ${LONG_SILENCE_MS / 1000} s of silence`,
      weight: 2,
      ...worded((f) => (f.processState === 'blocked' && isLong(f.silence) ? say('finding.blocked') : undefined)),
    },
    acceptsButSilent(2),
    {
      id: 'idle',
      from: 'effort',
      means: `its main thread was idle during ${LONG_SILENCE_MS / 1000} s of silence`,
      weight: 1,
      ...worded((f) =>
        isIdle(f) && isLong(f.silence) ? say('finding.idle-in-silence', { ms: Math.round(f.silence?.ms ?? 0) }) : undefined,
      ),
    },
    {
      id: 'computes',
      from: 'effort',
      means: 'its main thread runs, so it is busy and not hung',
      weight: -4,
      ...worded((f) => (computes(f) ? say('finding.busy') : undefined)),
    },
    {
      id: 'log-was-slow',
      from: 'own word',
      means: `it is in state D, and syncs of its log took ${SLOW_SYNC_MS} ms before it fell silent`,
      weight: 1,
      finding: ({ vitals, processState }) =>
        processState === 'blocked' && (vitals?.logSyncMs ?? 0) >= SLOW_SYNC_MS
          ? `syncs of its log took ${vitals?.logSyncMs} ms before it fell silent: look at its disk`
          : undefined,
    },
    PEERS_SUSPECT,
    PEERS_HEAR,
    STARVED,
    OBSERVER_LATE,
    PORT_REFUSES,
  ],
  experiments: ['connect', 'read-log'],
  ladder: [['fence', 'restart'], ['relocate'], ['page']],
  cooldownMs: 10_000,
  verification: FULL_VERIFICATION,
  neighbours: ['crash', 'blocked-loop', 'slow-disk', 'dependency-down', 'observer-fault', 'unhealthy', 'correlated'],
  suppresses: ['unhealthy'],
  waitsFor: [],
  follows: ['dependsOn', 'sameHost'],
};
