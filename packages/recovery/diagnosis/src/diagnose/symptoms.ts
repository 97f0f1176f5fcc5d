// Describes a sickness and finds its onset. A silence is described by its length, an illness by its detectors' signals,
// and anything else by the evidence of its fault class.

import { joined, say, type Wording } from '@reknit/base/codes';
import type { Facts } from '@reknit/model';
import { badAmong, saySignal } from '@reknit/model';
import { CATALOGUE } from './faults/catalogue.js';

/** These rules are evaluated in every round, for each subject that has any of the facts of `clusterFactsOf`. */
const OPENING = CATALOGUE.flatMap(({ evidence }) => evidence.filter(({ opens }) => opens === true));

/** Returns the evidence against a subject that answers well and that no detector calls ill. */
export const circumstantial = (facts: Facts): readonly string[] => OPENING.flatMap(({ finding }) => finding(facts) ?? []);

interface Onset {
  readonly onset: number;
  readonly onsetSource: 'last heartbeat' | 'signal';
  readonly alarm?: number;
}

/** Clients have had errors since the first failed probe, which may be long before enough of them have failed for an alarm. */
export function onsetOf(facts: Facts, lastHeardAt: number): Onset {
  const alarm = alarmOf(facts, lastHeardAt);
  const first = Math.min(...badAmong(facts.signals).flatMap((signal) => (signal.kind === 'probe' ? (signal.since ?? []) : [])));
  return first < alarm.onset ? { onset: first, onsetSource: 'signal', alarm: alarm.onset } : alarm;
}

/** A silent subject has been sick since its last answer, and an ill one since the first moment that a signal reports. */
function alarmOf(facts: Facts, lastHeardAt: number): Onset {
  if (facts.silence !== undefined) return { onset: lastHeardAt, onsetSource: 'last heartbeat' };
  const lasted = [facts.quorum, facts.lag].map((each) => facts.at - (each?.forMs ?? 0));
  const first = Math.min(facts.at, ...badAmong(facts.signals).map(({ at }) => at), ...lasted);
  return { onset: first, onsetSource: 'signal' };
}

export function saySickness(facts: Facts): Wording {
  if (facts.silence !== undefined) return say('detected.silence', { ms: Math.round(facts.silence.ms) });
  const bad = [...badAmong(facts.signals).map(saySignal), ...circumstantial(facts)];
  return bad.length > 0 ? joined(bad) : say('detected.unheard');
}
