// The settings under `rollout:`, in virtual time.
import type { ProcessComponent } from '@reknit/kinds';
import { drainedSubjects } from '@reknit/rollout';
import { describe, expect, it } from 'vitest';
import { program } from '../../../src/rollout/programs.js';
import { type RolloutRun, runRollout } from '../../../src/rollout/run-rollout.js';
import { type Adapt, withDriver } from '../../rollout/adapt.js';

type Settings = NonNullable<ProcessComponent['rollout']>;

const COMMAND = { command: ['proxy'], timeoutMs: 1000 };
const DRAINED: Settings = { drain: COMMAND, undrain: COMMAND };
const PROBED: Settings = { probe: { probe: { kind: 'tcp', name: 'front', address: 'proxy' }, timeoutMs: 1000 } };

const web = (version: string, rollout?: Settings, instances = 2): readonly ProcessComponent[] => [
  { ...program('web', version, instances), ...(rollout && { rollout }) },
];

/** @param fails is asked for each drain, undrain and probe, with all that has happened before */
async function run(
  after: readonly ProcessComponent[],
  fails: (event: string, earlier: readonly string[]) => boolean = () => false,
  more: Partial<RolloutRun> = {},
) {
  const events: string[] = [];
  const times: number[] = [];
  const note = (event: string, at: number): void => {
    if (events.at(-1) === event && event.startsWith('probe')) return;
    events.push(event);
    times.push(at);
  };
  const withProxy = withDriver((_driver, { runtime }) => ({
    runForRollout: async (subject, part) => {
      const ok = !fails(`${part} ${subject}`, events);
      note(`${part} ${subject}`, runtime.clock.now());
      return { ok, detail: '502' };
    },
  }));
  const adapt: Adapt = (options) => ({
    ...withProxy(options),
    onStep: (input) => input.kind === 'exit' && note(`exit ${input.subject}`, options.runtime.clock.now()),
  });
  const { record, ...result } = await runRollout({ before: web('v1'), after, adapt, ...more });
  const { phase, steps = [] } = record.rollout!;
  return {
    ...result,
    events,
    times,
    phase,
    steps,
    rollout: record.rollout!,
    failure: steps.find(({ outcome }) => outcome === 'failed')?.detail,
  };
}

it('a change of the settings alone touches no instance', async () => {
  expect(await run(web('v1', { ...DRAINED, ...PROBED, pauseMs: 1 }))).toMatchObject({ phase: 'applied', events: [], steps: [] });
});

it.each([
  [{}, 30],
  [{ failAfterMs: 5000 }, 5],
])('with %j, a version that answers with errors is rolled back after %i s', async (settings, seconds) => {
  const { violations, times, failure } = await run(web('unwell', settings));
  expect([violations, Math.round((times[1]! - times[0]!) / 1000)]).toEqual([[], seconds]);
  expect(failure).toBe(`its probes have failed for ${seconds} s (rollout.failAfter): health: bad`);
});

describe('the pause', () => {
  it('lies between two instances', async () => {
    const { times } = await run(web('v2', { pauseMs: 7000 }));
    expect(Math.floor((times[1]! - times[0]!) / 1000)).toBe(7);
  });

  it('lies between the last instance of one rollout and the first of the next', async () => {
    const settings = { pauseMs: 7000 };
    const { events, times } = await run(web('v2', settings), undefined, {
      meanwhile: { afterMs: 8000, request: web('v3', settings) },
    });
    expect(events).toEqual(['exit web-1', 'exit web-2', 'exit web-1', 'exit web-2']);
    expect(Math.floor((times[2]! - times[1]!) / 1000)).toBe(7);
  });
});

describe('an instance is drained', () => {
  const cycle = (subject: string): string[] => [`drain ${subject}`, `exit ${subject}`, `undrain ${subject}`];

  it('before it stops, and undrained once it is ready', async () => {
    expect(await run(web('v2', DRAINED))).toMatchObject({ violations: [], events: [...cycle('web-1'), ...cycle('web-2')] });
  });

  it('before it is removed, and a new one is undrained', async () => {
    expect((await run(web('v1', DRAINED, 1))).events).toEqual(['drain web-2', 'exit web-2']);
    expect((await run(web('v1', DRAINED, 3))).events).toEqual(['undrain web-3']);
  });

  it('until the old version is back, though that declares no such commands', async () => {
    const { violations, events } = await run(web('unwell', { ...DRAINED, failAfterMs: 1000 }));
    expect([violations, events]).toEqual([[], ['drain web-1', 'exit web-1', ...cycle('web-1')]]);
  });

  it('or else not stopped, and a broken undrain does not block the way back', async () => {
    expect(await run(web('v2', DRAINED), () => true)).toMatchObject({
      phase: 'restored',
      failure: 'its drain command failed: 502',
      // The last one is the retry after the rollout has ended.
      events: ['drain web-1', 'undrain web-1', 'undrain web-1', 'undrain web-1'],
    });
  });

  it('and a later rollout takes one that is still drained first, or has it undrained', async () => {
    const request = [...web('v1', DRAINED), program('cache', 'v1', 1)];
    // Both undrains of the first rollout fail, and so does the retry after it.
    const fails = (event: string, earlier: readonly string[]) =>
      event === 'undrain web-2' && earlier.filter((each) => each === event).length < 3;
    const unrelated = await run(web('v2', DRAINED), fails, { meanwhile: { afterMs: 5000, request } });
    expect(unrelated.events.filter((event) => event === 'undrain web-2')).toHaveLength(4);
    expect(drainedSubjects(unrelated.rollout)).toEqual([]);
    const next = await run(web('v2', DRAINED), fails, { meanwhile: { afterMs: 5000, request: web('v3', DRAINED) } });
    expect(next.events.slice(-6)).toEqual([...cycle('web-2'), ...cycle('web-1')]);
  });

  it('and never left so, whenever the agent is killed', async () => {
    const version = 'broken:web-2';
    const { effects } = await run(web(version, DRAINED));
    for (let afterEffect = 1; afterEffect <= effects; afterEffect++) {
      const { violations, events } = await run(web(version, DRAINED), undefined, { kill: { afterEffect, downMs: 5 } });
      const last = ['web-1', 'web-2'].map((subject) => events.findLast((event) => event.endsWith(`drain ${subject}`)));
      expect([afterEffect, violations, last]).toEqual([afterEffect, [], ['undrain web-1', 'undrain web-2']]);
    }
  });
});

describe('the probe through the proxy', () => {
  it('rolls back before the next instance is touched', async () => {
    expect(await run(web('v2', PROBED), (_event, earlier) => earlier.includes('exit web-1'))).toMatchObject({
      phase: 'restored',
      failure: 'rollout.probe fails: 502',
      events: ['probe web-1', 'exit web-1', 'probe web-1', 'exit web-1'],
    });
  });

  it('may fail once', async () => {
    let asked = 0;
    const failsOnce = (_event: string, earlier: readonly string[]) => earlier.includes('exit web-1') && ++asked === 1;
    expect(await run(web('v2', PROBED), failsOnce)).toMatchObject({ phase: 'applied' });
  });

  it('judges only the last instance if it has failed before the change', async () => {
    expect(await run(web('v2', PROBED), (_event, earlier) => !earlier.includes('exit web-2'))).toMatchObject({
      phase: 'applied',
    });
    expect(await run(web('v2', PROBED), () => true)).toMatchObject({ phase: 'restored' });
  });
});
