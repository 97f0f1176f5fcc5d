// Draws scenarios. Most events meet the first subject and follow each other closely, because defects hide where two things overlap.

import type { Ladder, Policy } from '@reknit/model';
import * as fc from 'fast-check';
import type { Event, Happening, Scenario } from './scenario.js';

const LADDERS: readonly Ladder[] = [
  [['run'], ['restart'], ['page']],
  [['reload'], ['stop', 'run', 'restart'], ['page']],
  [['restart'], ['roll-back'], ['page']],
  [['run'], ['page']],
  [['wait'], ['fence', 'restart'], ['relocate'], ['page']],
];

const sometimes = (declared: fc.Arbitrary<Partial<Policy>>): fc.Arbitrary<Partial<Policy>> =>
  fc.oneof({ arbitrary: fc.constant({}), weight: 3 }, { arbitrary: declared, weight: 1 });

const programPolicy: fc.Arbitrary<Partial<Policy>> = fc
  .tuple(
    fc.subarray(['before-start', 'after-stop', 'on-incident', 'check'] as const).map((hooks) => ({ hooks })),
    fc.constantFrom({}, ...LADDERS.map((ladder) => ({ ladder }))),
    sometimes(fc.constantFrom({ restart: 'never' }, { restart: 'on-failure' }, { oneShot: true })),
    sometimes(fc.constantFrom({ mode: 'passive' }, { startWithinMs: 2000 }, { budget: { repairs: 2, withinMs: 60_000 } })),
  )
  .map((parts) => Object.assign({}, ...parts));

const happening: fc.Arbitrary<Happening> = fc.oneof(
  { weight: 4, arbitrary: fc.record({ kind: fc.constantFrom('kill', 'kill', 'exit-0', 'sigstop', 'sigcont', 'start-by-hand') }) },
  {
    weight: 5,
    arbitrary: fc.record({ kind: fc.constantFrom('restart', 'reload', 'repair', 'replace', 'approve', 'reject', 'acknowledge') }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constantFrom('planned-stop', 'remove-or-add', 'stop-all') }) },
  {
    weight: 3,
    arbitrary: fc.record({ kind: fc.constantFrom('pause', 'resume', 'passive', 'observe', 'active', 'kill-switch', 'cut-off') }),
  },
  {
    weight: 4,
    arbitrary: fc.record({
      kind: fc.constant('fault'),
      fault: fc.constantFrom('ill', 'ill', 'exits', 'missing', 'never-ready', 'unkillable', 'retired', 'before-start', 'check'),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      kind: fc.constant('outcome'),
      outcome: fc.constantFrom('retry', 'busy', 'not-here', 'nowhere', 'unknown'),
    }),
  },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('agent-dies'), afterEffects: fc.nat(20) }) },
);

const event: fc.Arbitrary<Event> = fc
  .tuple(
    happening,
    fc.constantFrom(0, 0, 1, 2, 30, 100, 400, 400, 1000, 2500, 6000),
    fc.constantFrom('n1', 'n1', 'n1', 'n1', 'n2'),
  )
  .map(([what, afterMs, subject]) => ({ ...what, afterMs, subject }));

/** A repair begins under an adverse condition, and a few things happen in the middle of it. */
const disturbedRepair: fc.Arbitrary<Event[]> = fc
  .tuple(
    fc.oneof(
      fc.record({ kind: fc.constant('agent-dies'), afterEffects: fc.integer({ min: 1, max: 20 }) }),
      fc.record({ kind: fc.constant('fault'), fault: fc.constantFrom('exits', 'missing', 'never-ready', 'unkillable') }),
      happening,
    ),
    fc.oneof(
      fc.record({ kind: fc.constantFrom('kill', 'sigstop', 'exit-0', 'restart', 'reload', 'replace') }),
      fc.constant({ kind: 'fault', fault: 'ill' }),
    ),
    fc.array(fc.tuple(happening, fc.constantFrom(0, 1, 2, 100, 400, 1000, 1001, 2000, 2500)), { minLength: 2, maxLength: 6 }),
  )
  .map(([condition, cause, later]) =>
    [[condition, 2000] as const, [cause, 0] as const, ...later].map(([what, afterMs]) => ({ ...what, afterMs, subject: 'n1' })),
  );

const POLICIES: Readonly<Record<Scenario['kind'], fc.Arbitrary<readonly Partial<Policy>[]>>> = {
  programs: fc.tuple(programPolicy, sometimes(fc.constant({ dependsOn: ['n1'] }))),
  store: fc.constant([{}, {}, {}]),
  fleet: fc.tuple(programPolicy),
};

export const scenarios = (kind: Scenario['kind']): fc.Arbitrary<Scenario> =>
  fc.record({
    kind: fc.constant(kind),
    slowMs: fc.constantFrom(1, 300, 2000),
    policies: POLICIES[kind],
    events: fc.oneof(disturbedRepair, fc.array(event, { minLength: 2, maxLength: 24, size: 'max' })),
  });
