// The record of an incident, as commands return it and as hooks get it.

import type { Incident } from '@reknit/model';
import * as v from 'valibot';
import { BASE_FACT, ROOT_CAUSE } from '../../generated/causes.js';
import { SAMPLES, UNAVAILABLE } from './cause-schema.js';
import { anyObject, CODE, CODED, described, flag, integer, list, mark, number, objectOf, oneOf, text } from './fields.js';

export const PHASE = oneOf([
  ...(['suspected', 'detected', 'diagnosed', 'planned', 'awaiting-approval', 'recovering', 'verifying'] as const),
  ...(['resolved', 'escalated', 'rejected', 'expired'] as const),
]);
export const PROCESS = v.object({ pid: integer(), startTime: integer() });
const BOOT = v.object({ process: PROCESS, bootId: text(), incarnation: text() });
const EVIDENCE = list(v.object({ id: text(), text: text(), weight: v.union([number(), v.literal('rules-out')]) }));

const DIAGNOSIS = v.object({
  verdict: text(),
  confidence: v.pipe(number(), v.minValue(0), v.maxValue(1)),
  hypotheses: list(v.object({ fault: text(), ruledOut: flag(), score: number(), for: EVIDENCE, against: EVIDENCE })),
  facts: anyObject(),
});

const PLAN = v.object({
  steps: list(
    v.object({
      action: text(),
      text: text(),
      rung: v.optional(integer('steps of one rung are carried out in order, then verified; absent: one rung')),
      skipped: v.optional(text('why it will not be tried')),
      ...CODED,
      coded: v.optional(v.object({ skipped: v.optional(CODE) })),
    }),
  ),
  blastRadius: text(),
  expectedLoss: text(),
  coded: v.optional(v.partial(v.object({ blastRadius: CODE, expectedLoss: CODE }))),
  expectedDurationMs: number(),
  choices: v.optional(
    list(
      v.object({
        text: text('what an operator can do, the plan among it; what loses least comes first'),
        until: v.optional(number('the time up to which it keeps the writes')),
        command: v.optional(text()),
      }),
    ),
  ),
  since: v.optional(integer('attempts begun before it was made')),
  number: v.optional(integer('how many plans there were, this one among them')),
});

const RUN = v.object({
  step: integer(),
  action: text(),
  attempt: integer(),
  delayMs: number(),
  startedAt: number(),
  endedAt: v.optional(number()),
  outcome: v.optional(oneOf(['succeeded', 'failed', 'interrupted'])),
  detail: v.optional(text()),
  ...CODED,
  process: v.optional(described(PROCESS, 'the process that it was meant for')),
  epoch: v.optional(integer("the controller's, where it was needed")),
});

const REQUEST = v.object({ action: oneOf(['restart', 'reload', 'repair', 'replace', 'switchover']), by: text() });
export const FACTS = list(BASE_FACT, 'the errors, changes, probes and waiting that were seen, whatever the cause');
const EXIT = v.object({
  code: v.optional(integer()),
  signal: v.optional(text()),
  oomKilled: mark('the kernel killed it for lack of memory'),
  isClean: mark('its owner has counted the exit as a success, and has kept neither code nor signal'),
});

export const INCIDENT = objectOf<Incident>()({
  format: v.literal(1),
  id: text(),
  subject: text(),
  change: integer('rises with every change of the record'),
  attempt: integer(),
  phase: v.object({
    kind: PHASE,
    at: number(),
    step: v.optional(integer()),
    attempt: v.optional(integer()),
    by: v.optional(text('engine, operator or itself; of a rejection, who rejected it')),
    boot: v.optional(BOOT),
    reason: v.optional(text()),
    ...CODED,
    fingerprint: v.optional(text('of the plan that waits for an approval')),
    expiresAt: v.optional(number('until when an approval is taken')),
  }),
  history: list(v.object({ phase: PHASE, at: number(), attempt: integer() })),
  cause: v.variant('kind', [
    v.object({
      kind: v.literal('root'),
      evidence: text(),
      problem: v.optional(text('the kind of a lasting problem, such as outage')),
      ...CODED,
    }),
    v.object({ kind: v.literal('incident'), id: text() }),
  ]),
  owner: v.optional(text('the agent whose duty it is to finish it')),
  request: v.optional(described(REQUEST, 'an act that somebody asked for: there was no fault, and there is no diagnosis')),
  observers: list(v.object({ name: text(), vote: oneOf(['up', 'down', 'stale']), at: number() })),
  patient: v.partial(v.object({ process: PROCESS, boot: BOOT, exit: EXIT })),
  diagnosis: v.optional(DIAGNOSIS),
  rootCause: v.optional(ROOT_CAUSE),
  tracedCause: v.optional(ROOT_CAUSE),
  facts: v.optional(FACTS),
  hidesCrash: v.optional(flag('it exited with code 0, but after a stack trace or a fatal error')),
  examination: v.optional(v.object({ samples: SAMPLES, unavailable: UNAVAILABLE })),
  plan: v.optional(PLAN),
  runs: list(RUN),
  readings: list(v.object({ check: text(), attempt: integer(), at: number(), ok: flag(), detail: text(), ...CODED })),
  kept: v.optional(
    list(v.object({ at: number(), source: text(), text: text() }), 'what was seen of a running process before it was stopped'),
  ),
  moments: v.object({
    onset: number(),
    onsetSource: text(),
    ...v.entriesFromList(['alarm', 'detected', 'firstAction', 'servedAgain', 'redundancyRestored'], v.optional(number())),
  }),
  times: v.object(v.entriesFromList(['mttd', 'mtta', 'mttm', 'mttr'], v.optional(number()))),
  approval: v.optional(v.object({ by: text(), at: number(), fingerprint: text() })),
  release: v.optional(
    described(
      v.object({ name: text(), by: text(), at: number(), revision: integer() }),
      'the one that has failed, or that an order starts',
    ),
  ),
  acknowledged: v.optional(described(v.object({ by: text(), at: number() }), 'nobody is paged for it any more')),
});
