// In which words a sickness shows, and since when: of a silence its length, of an illness what the detectors say, and of what no
// detector has a word for, the evidence of its class.

import { CATALOGUE } from '../faults/catalogue.js';
import type { Facts } from './facts.js';
import { badAmong, describeSignal } from './signal.js';

/** Looked for at every round, of everybody. */
const OPENING = CATALOGUE.flatMap(({ evidence }) => evidence.filter(({ opens }) => opens === true));

/** What speaks against who answers well and whom no detector calls ill. */
export const circumstantial = (facts: Facts): readonly string[] => OPENING.flatMap(({ finding }) => finding(facts) ?? []);

interface Onset {
  readonly onset: number;
  readonly onsetSource: 'last heartbeat' | 'signal';
}

/** What is silent is sick since its last word; what is ill, since the first moment of which that is said. */
export function onsetOf(facts: Facts, lastHeardAt: number): Onset {
  if (facts.silence !== undefined) return { onset: lastHeardAt, onsetSource: 'last heartbeat' };
  const lasted = [facts.quorum, facts.lag].map((each) => facts.at - (each?.forMs ?? 0));
  const first = Math.min(facts.at, ...badAmong(facts.signals).map(({ at }) => at), ...lasted);
  return { onset: first, onsetSource: 'signal' };
}

export function spokenSickness(facts: Facts): string {
  if (facts.silence !== undefined) return `not heard for ${Math.round(facts.silence.ms)} ms`;
  const bad = [...badAmong(facts.signals).map(describeSignal), ...circumstantial(facts)];
  return bad.length > 0 ? bad.join('; ') : 'its peers do not hear it';
}
