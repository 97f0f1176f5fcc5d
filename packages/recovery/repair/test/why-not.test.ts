// The rules of `whyNot`, and that `status` and `why` show its answer of this moment.

import type { Incident } from '@reknit/model';
import {
  type Asker,
  BACK_OFF_DEFAULTS,
  BRAKE_DEFAULTS,
  DEFAULT_POLICY,
  type HostView,
  type Intent,
  whyNot,
} from '@reknit/repair';
import { describe, expect, it } from 'vitest';
import { components } from '../../engine/test/support/components.js';
import { World } from '../../engine/test/support/world.js';

const by = 'Ada';
const incident = { id: 'n1-x', moments: { onset: 0 }, diagnosis: { verdict: 'blocked-loop', facts: {} } } as Incident;
const ill = { group: 'store', isUp: true, isWell: false, isUnderRepair: false };

/** Nothing beyond this host is in order. */
const TROUBLED: HostView = {
  at: 1000,
  policy: DEFAULT_POLICY,
  restraints: [],
  condition: 'serving',
  lacksQuorum: true,
  lacksRepairLock: true,
  underRepair: [{ subject: 'n2', fault: 'crash' }],
  brakes: { kin: ['n1', 'n2', 'n3'].map((subject) => ({ subject, ...ill })), past: [], settings: BRAKE_DEFAULTS },
};
const FORBIDDEN: HostView = {
  ...TROUBLED,
  policy: { ...DEFAULT_POLICY, mode: 'passive' },
  killSwitch: { path: '/switch', state: 'present', lastKnown: 'present' },
  unconfirmed: 'no quorum confirms it',
  plannedStop: { by },
  restraints: [{ scope: '*', mode: 'maintenance', until: 5000, by, command: 'pause' }],
  missingDependencies: ['db'],
  restarts: { budget: { restarts: 10, lastAt: 0 }, backOff: BACK_OFF_DEFAULTS },
};

const kinds = (action: Intent, asker: Asker, view: HostView): string =>
  whyNot(action, { subject: 'n1', asker, incident, view })
    .map(({ kind }) => kind)
    .join(' ');

describe('whyNot', () => {
  it.each(['engine', 'controller'] as const)('binds the %s by every reason, in one order', (asker) => {
    expect(kinds('restart', asker, FORBIDDEN)).toBe(
      'kill-switch unconfirmed planned-stop maintenance approval dependency majority repair-lock other-repair brake restart-budget',
    );
  });

  it('lets an order pass what only holds the engine, and --force what protects the majority', () => {
    expect(kinds('restart', 'operator', FORBIDDEN)).toBe('kill-switch unconfirmed majority repair-lock other-repair');
    expect(kinds('restart', 'operator-with-force', FORBIDDEN)).toBe('kill-switch unconfirmed');
    expect(kinds('replace', 'operator-with-force', FORBIDDEN)).toBe('kill-switch quorum');
  });

  it('holds no reflex for a quorum, a lock or a brake, unless the instance must not run twice', () => {
    const down: HostView = { ...TROUBLED, condition: 'down' };
    expect([kinds('restart', 'engine', down), kinds('start', 'engine', down)]).toEqual(['', '']);
    expect(kinds('start', 'engine', { ...down, unconfirmed: 'no quorum confirms it' })).toBe('unconfirmed');
  });

  it('lets only reflexes pass a kill switch that cannot be read', () => {
    const killSwitch = { path: '/switch', state: 'unreadable', lastKnown: 'absent' } as const;
    const view: HostView = { ...TROUBLED, condition: 'down', lacksQuorum: false, killSwitch };
    expect([kinds('start', 'engine', view), kinds('rebuild', 'engine', view)]).toEqual(['', 'kill-switch']);
  });

  it('names the end of a reason and the command that ends it sooner', () => {
    const reasons = whyNot('start', { subject: 'n1', asker: 'engine', view: FORBIDDEN });
    expect(reasons).toContainEqual(expect.objectContaining({ kind: 'maintenance', until: 5000, next: 'reknit resume' }));
  });
});

describe('a pause and a maintenance', () => {
  it('are ended by either command, and a pause leaves a lasting mode as it was', async () => {
    const world = new World();
    const { engine } = await world.healthy();
    engine.setMode({ mode: 'passive', by });
    engine.pause({ forMs: 60_000, by });
    engine.setMode({ subject: 'n1', mode: { kind: 'maintenance', until: world.clock.wall() + 60_000 }, by });
    engine.resume({ by });
    engine.pause({ subject: 'n2', forMs: 60_000, by });
    engine.setMode({ subject: 'n2', mode: undefined, by });
    expect(engine.status()).toMatchObject({ pauses: [], modes: [{ mode: 'passive' }] });
  });
});

describe('the state that is shown', () => {
  it('has the reasons of this moment', async () => {
    const world = new World();
    const { engine } = await world.healthy();
    engine.pause({ forMs: 60_000, by });
    world.kill('n2');
    await world.clock.advance(10_000);
    engine.setMode({ subject: 'n2', mode: 'observe', by });
    const { heldBy, summary } = engine.status().subjects[1]!;
    expect(heldBy).toEqual([expect.stringContaining('for another 50 s'), expect.stringContaining('mode observe')]);
    expect(engine.why('n2').now).toContain(`n2: ${summary}; next:  reknit resume`);
  });

  it('names the dependant that a stop of everything waits for', async () => {
    const policy = (subject: string) => ({ group: subject, voters: undefined, dependsOn: subject === 'n2' ? ['n1'] : [] });
    const { agent } = await components({ actions: [], policy }, () => false);
    void agent.engine.stopAll(by);
    expect(agent.engine.status().subjects.map(({ heldBy }) => heldBy)).toEqual([
      ['n2 depends on it and still runs'],
      undefined,
      undefined,
    ]);
  });

  it('is not "all quiet" while something that lives waits for a human', async () => {
    const { world, agent, ill } = await components({ actions: [] }, () => false);
    ill.add('n2');
    await world.clock.until(() => agent.engine.incidents()[0]?.phase.kind === 'escalated');
    expect(agent.engine.why().now).toEqual([
      expect.stringMatching(/^n2: down, incident (\S+) \(escalated: .*reknit incident \1$/),
    ]);
  });
});
