// Evidence that every class of living but silent processes weighs alike.

import { say } from '@reknit/base/codes';
import type { Facts, Silence } from '@reknit/model';
import { type EvidenceRule, worded } from '../fault-class.js';
import { current } from './current-signals.js';

export const ANSWERS: EvidenceRule = {
  id: 'answers-health',
  from: 'health probe',
  means: 'it answers its health probe, whatever the result',
  weight: 'rules-out',
  ...worded((f) => (f.health === 'good' || f.health === 'bad' ? say('finding.answers', { health: f.health }) : undefined)),
};

/** One unanswered probe is not enough. A silence is a gap that the usual rhythm of heartbeats does not explain. */
export const NOT_SILENT: EvidenceRule = {
  id: 'not-silent',
  from: 'health probe',
  means: 'its heartbeats arrive as usual',
  weight: 'rules-out',
  ...worded((f) => (f.silence === undefined && f.processState !== 'stopped' ? say('finding.heard') : undefined)),
};

export const acceptsButSilent = (weight: number): EvidenceRule => ({
  id: 'accepts-but-silent',
  from: 'port',
  means: 'its port accepts connections, but the application does not answer',
  weight,
  ...worded((f) => (f.connect === 'accepted' && f.health === 'silent' ? say('finding.silent') : undefined)),
});

/**
 * An answer takes a millisecond. A process that has run this long within one silence would have answered if its loop had
 * turned.
 */
const RAN_LONG_MS = 1500;

const shareOf = (silence: Silence, ms: number | undefined): number => (ms === undefined ? 0 : ms / Math.max(1, silence.ms));

/** Its main thread runs and does not answer: for half of the silence, or for long, however many others want the processor. */
export const computes = ({ silence }: Facts): boolean =>
  silence?.ranMs !== undefined && (shareOf(silence, silence.ranMs) >= 0.5 || silence.ranMs >= RAN_LONG_MS);

/** Its main thread neither runs nor wants to. */
export const isIdle = ({ silence }: Facts): boolean =>
  silence?.ranMs !== undefined &&
  silence.queuedMs !== undefined &&
  shareOf(silence, silence.ranMs) < 0.1 &&
  shareOf(silence, silence.queuedMs) < 0.1;

/** True if it is silent because it does not get a processor. */
export const isStarved = (f: Facts): boolean =>
  f.silence !== undefined && shareOf(f.silence, f.silence.queuedMs) >= 0.5 && (f.silence.ranMs ?? 0) < RAN_LONG_MS;

export const idleThread = (weight: number): EvidenceRule => ({
  id: 'idle',
  from: 'effort',
  means: 'its main thread is idle and not waiting for a processor',
  weight,
  ...worded((f) => (isIdle(f) ? say('finding.idle') : undefined)),
});

export const STARVED: EvidenceRule = {
  id: 'starved',
  from: 'effort',
  means: 'it waited for a processor for half of the time without an answer',
  weight: -4,
  ...worded((f) => (isStarved(f) ? say('finding.starved') : undefined)),
};

/** As in Lifeguard, an observer that was this late doubts itself instead of the subject. */
const OWN_LATENESS_MS = 500;

export const OBSERVER_LATE: EvidenceRule = {
  id: 'observer-late',
  from: 'own clock',
  means: 'this observer itself stalled for half a second',
  weight: -3,
  finding: (f) =>
    f.observerLateMs >= OWN_LATENESS_MS ? `this observer itself stalled for ${Math.round(f.observerLateMs)} ms` : undefined,
};

export const PORT_REFUSES: EvidenceRule = {
  id: 'port-refuses',
  from: 'port',
  means: 'its port refuses connections, while a hung process would still accept them',
  weight: -3,
  ...worded((f) => (f.connect === 'refused' ? say('finding.no-socket') : undefined)),
};

export const PEERS_SUSPECT: EvidenceRule = {
  id: 'peers-suspect',
  from: 'peers',
  means: 'none of its peers hears it',
  weight: 1,
  finding: ({ votes, silence }) =>
    silence !== undefined && votes.length > 0 && votes.every(({ vote }) => vote === 'down')
      ? `its peers do not hear it either (${votes.map(({ name }) => name).join(', ')})`
      : undefined,
};

/** This indicates a gray failure: the subject is sick for this observer and well for others. */
export const PEERS_HEAR: EvidenceRule = {
  id: 'peers-hear',
  from: 'peers',
  means: 'a peer hears it',
  weight: -2,
  finding: ({ votes, silence }) => {
    const hearing = votes.filter(({ vote }) => vote === 'up');
    if (silence === undefined || hearing.length === 0) return undefined;
    return `not suspected by its ${hearing.length === 1 ? 'peer' : 'peers'} ${hearing.map(({ name }) => name).join(', ')}`;
  },
};

/** Garbage collections and large requests stay below this delay. */
export const LATE_LOOP_MS = 200;

/** Returns the worst recent delay that the subject has reported. */
export const loopDelayOf = (f: Facts): number =>
  Math.max(f.vitals?.loopDelayMs ?? 0, ...current(f, 'loop').map(({ delayMs }) => delayMs));

/** A process whose own loop runs late answers everybody late. */
export const OWN_LOOP_LATE: EvidenceRule = {
  id: 'own-loop-late',
  from: 'own word',
  means: `its own event loop was recently ${LATE_LOOP_MS} ms late, which explains why others do not hear it`,
  weight: -4,
  finding: (f) => (loopDelayOf(f) >= LATE_LOOP_MS ? `its own event loop was ${Math.round(loopDelayOf(f))} ms late` : undefined),
};
