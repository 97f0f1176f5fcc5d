// Whole rollouts in virtual time. `UPDATE_GOLDEN=1` rewrites the transcripts in golden/: `>` marks an input, and its effects follow.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Effect, Input, RolloutOptions } from '@reknit/rollout';
import { describe, expect, it } from 'vitest';
import { job, program } from '../../../src/rollout/programs.js';
import { type RolloutRun, runRollout } from '../../../src/rollout/run-rollout.js';
import { type Adapt, withDriver } from '../../rollout/adapt.js';

const cache = program('cache', 'v1', 1);
const before = [program('web', 'v1', 2), cache];
const migrated = (version: string, instances: number) => {
  const web = program('web', version, instances);
  return [job('migrate', version), { ...web, policy: { ...web.policy, dependsOn: ['migrate'] } }];
};
const STORIES = {
  migration: { before: migrated('v1', 1), after: migrated('v2', 2) },
  restart: { before, after: [program('web', 'v2', 2), cache] },
  'add-and-remove': { before, after: [program('web', 'v1', 3), program('queue', 'v1', 1)] },
  'first-instance-fails': { before, after: [program('web', 'broken', 2), cache] },
  'last-instance-fails': { before, after: [program('queue', 'v1', 1), program('web', 'broken:web-2', 2)] },
  'cannot-start': { before, after: [program('web', 'missing:web-2', 2), cache] },
  'migration-fails': { before: migrated('v1', 1), after: migrated('v2', 2).with(0, job('migrate', 'broken')) },
  cancelled: { before, after: [program('web', 'unwell:web-2', 2), cache], meanwhile: { afterMs: 1500, request: 'cancel' } },
  replaced: {
    before,
    after: [program('web', 'unwell', 2), cache],
    meanwhile: { afterMs: 300, request: [program('web', 'v3', 2), cache] },
  },
  'replacement-fails': {
    before,
    after: [program('web', 'unwell:web-2', 2), cache],
    meanwhile: { afterMs: 1500, request: [program('web', 'broken', 2), cache] },
  },
} satisfies Record<string, RolloutRun>;

function inputLine(input: Input): string {
  if (input.kind === 'exit') return `exit ${input.subject} ${JSON.stringify(input.exit)}`;
  if (input.kind !== 'answer' || input.result === undefined) return input.kind;
  const { result } = input;
  if (typeof result === 'object' && 'awaited' in result)
    return `answer ${result.awaited.length === 0 ? 'it may stop' : `wait for ${result.awaited}`}`;
  return `answer ${typeof result === 'string' ? result : 'failure' in result ? result.failure : 'accepted'}`;
}

function effectLine(effect: Effect): string {
  if (effect.kind === 'publish' && effect.progress.waitingFor !== undefined)
    return `publish: waiting for ${effect.progress.waitingFor}`;
  if (effect.kind === 'log') return `log ${effect.text}`;
  const what = effect.kind === 'command' ? effect.command : effect;
  if (what.kind === 'journal' || what.kind === 'commit') {
    const { revision, rollout } = what.record;
    const steps = rollout?.steps?.map(({ action, subject, outcome = 'open' }) => `${action} ${subject} ${outcome}`);
    return `${what.kind} revision ${revision} ${rollout?.phase}: ${steps?.join(', ')}`;
  }
  if (what.kind === 'declare') return [what.declaration === undefined ? 'forget' : 'declare', ...what.forget].join(' ');
  return 'subject' in what ? `${what.kind} ${what.subject}` : what.kind;
}

async function transcriptOf(run: RolloutRun): Promise<string> {
  const steps: string[] = [];
  const onStep = (input: Input, effects: readonly Effect[]): void => {
    const text = [`> ${inputLine(input)}`, ...effects.map((effect) => `    ${effectLine(effect)}`)].join('\n');
    if (steps.at(-1) !== text) steps.push(text);
  };
  expect((await runRollout({ ...run, adapt: (options) => ({ ...options, onStep }) })).violations).toEqual([]);
  return `${steps.join('\n')}\n`;
}

const TRANSCRIPTS = { ...STORIES, 'agent-dies': { ...STORIES.restart, kill: { afterEffect: 7, downMs: 100 } } };

it.each(Object.entries(TRANSCRIPTS))('%s goes as its transcript says', async (name, run) => {
  const text = await transcriptOf(run);
  const path = join(import.meta.dirname, '../../rollout/golden', `${name}.txt`);
  if (process.env.UPDATE_GOLDEN === '1') writeFileSync(path, text);
  expect(text).toBe(readFileSync(path, 'utf8'));
});

it.each(Object.entries(STORIES))('%s keeps its promises with the agent killed after every effect', async (_name, run) => {
  const { effects } = await runRollout(run);
  expect(effects).toBeGreaterThan(15);
  const found: string[] = [];
  for (let afterEffect = 1; afterEffect <= effects; afterEffect++)
    for (const downMs of 'meanwhile' in run ? [5] : [5, 500]) {
      const { violations } = await runRollout({ ...run, kill: { afterEffect, downMs } });
      found.push(...violations.map((each) => `killed after effect ${afterEffect} for ${downMs} ms: ${each}`));
    }
  expect(found).toEqual([]);
});

it.each([
  ['with a port and no declared soak', [8001, 8002], {}, true],
  ['without a port', [], {}, false],
  ['with a declared soak', [8001, 8002], { soakMs: 200 }, false],
])('whether a proxy gets 11 s between two restarts of instances %s', async (_name, ports, soak, isGiven) => {
  const web = (version: string) => {
    const {
      policy: { soakMs: _, ...policy },
      ...rest
    } = program('web', version, 2);
    return [{ ...rest, ports, policy: { ...policy, ...soak } }];
  };
  // In virtual time.
  const times: number[] = [];
  const adapt = (options: RolloutOptions): RolloutOptions => ({
    ...options,
    onStep: (_input, effects) => {
      if (effects.some((effect) => /^restart|has ended/.test(effectLine(effect)))) times.push(options.runtime.clock.now());
    },
  });
  expect((await runRollout({ before: web('v1'), after: web('v2'), adapt })).violations).toEqual([]);
  expect(times.slice(1).map((time, at) => time - times[at]! > 11_000)).toEqual([isGiven, false]);
});

describe('the checkers notice', () => {
  const alsoRestarting =
    (...subjects: string[]): Adapt =>
    (options) => ({
      ...options,
      onDeclared: () => subjects.map((each) => options.engine.restart(each, { by: 'ada', force: false })),
    });
  const withoutDrift = withDriver((driver) => ({
    drift: (components) => driver.drift(components).map((each) => ({ ...each, outdatedFields: [] })),
  }));
  const withoutPrevious: Adapt = ({ journal, ...options }) => ({
    ...options,
    journal: { ...journal, record: { ...journal.record, previous: undefined } },
  });
  const withSilentProbes = withDriver(() => ({ verify: () => new Promise(() => undefined) }));
  const declaringAtOnce = withDriver((driver) => ({ declare: () => driver.declare(STORIES.migration.after) }));
  const retryingJobs: Adapt = (options) => {
    const restart = options.engine.restart.bind(options.engine);
    options.engine.restart = (subject, request) => restart(subject, { ...request, holdsDependants: true });
    return options;
  };
  const killed = { ...STORIES['first-instance-fails'], kill: { afterEffect: 1, downMs: 5 } };

  it.each<[string, RolloutRun, Adapt, RegExp]>([
    ['two instances that are out', STORIES.restart, alsoRestarting('web-2', 'cache-1'), /at most one instance/],
    ['a needless restart', STORIES.restart, alsoRestarting('cache-1'), /needlessly/],
    ['a lost previous declaration', killed, withoutPrevious, /leads back/],
    ['a change that is only reported', STORIES.restart, withoutDrift, /only when it is true/],
    ['a dependant that overtakes its job', STORIES.migration, declaringAtOnce, /a changed job finishes/],
    ['a job that is repeated', STORIES['migration-fails'], retryingJobs, /is not repeated/],
    ['a step that waits for ever', STORIES.restart, withSilentProbes, /it ends/],
  ])('%s', async (_name, run, adapt, promise) => {
    expect((await runRollout({ ...run, adapt })).violations).toContainEqual(expect.stringMatching(promise));
  });
});
