// Root causes and notices, as commands return them and as agents tell each other of them. Their words are open sets, so that a
// later version may add some.

import * as v from 'valibot';
import { CODE, CODED, flag, list, mark, number, text, texts } from './fields.js';

const EVIDENCE = list(v.object({ source: text('such as log, probe, system, history or database'), text: text(), ...CODED }));

export const ROOT_CAUSE = v.object({
  name: text('such as disk-full'),
  summary: text(),
  ...CODED,
  coded: v.optional(v.object({ nextStep: v.optional(CODE) })),
  confidence: text('confirmed: the state of the system agrees; likely: the program says so, and nothing refutes it'),
  location: text('process, deployment, host or dependency'),
  blamed: v.optional(v.object({ kind: text('component, address or process'), name: text() })),
  sharedKey: v.optional(text('opaque; causes with the same one, such as those in one disk, share a page')),
  restartCures: flag(),
  evidence: EVIDENCE,
  nextStep: text('what a person should do'),
  chain: v.optional(
    list(
      v.object({ subject: text(), component: text(), host: text(), text: text(), ...CODED, confidence: text() }),
      'the instances from the symptom to the root',
    ),
  ),
});

export const NOTICE = v.object({
  subject: text(),
  kind: text('such as memory-growth'),
  since: number(),
  isWeak: mark('no limit is in sight and no work waits, so only  reknit why  prints it'),
  summary: text(),
  ...CODED,
  coded: v.optional(v.object({ nextStep: v.optional(CODE) })),
  evidence: EVIDENCE,
  nextStep: text(),
});

export const NOTICES = list(NOTICE, 'what deserves a look although the probes pass');

export const UNAVAILABLE = texts('the facts that could not be collected');

const MEASURES = v.entriesFromList(
  ['memoryBytes', 'descriptors', 'cpuPercent', 'probeMs', 'errorsPerMinute'],
  v.optional(number()),
);

export const SAMPLES = list(v.object({ at: number(), ...MEASURES }), 'the minutes before the failure, oldest first');
