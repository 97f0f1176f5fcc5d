import { expect, it } from 'vitest';
import { type Decision, HELD_FOR_MS, reconcile, type StepView, timeLeft } from '../src/reconcile.js';
import type { Step } from '../src/record.js';

const VERIFIED: StepView = {
  state: 'living',
  isWell: true,
  hasOpenIncident: false,
  isJob: false,
  isOutdated: false,
  isOrdered: false,
  soakMs: 3000,
  hasSoaked: true,
  isProbeDue: false,
  failAfterMs: 30_000,
  probes: { kind: 'good' },
  ageMs: 0,
  limitMs: 60_000,
};

const WAIT = { kind: 'wait' } as const;
const ASK = { kind: 'ask-probes' } as const;
const RESTART = { kind: 'restart', ifRefused: 'fail' } as const;
const STOP_FIRST = { kind: 'restart', ifRefused: 'stop-first' } as const;
const [DONE, SKIPPED, FAILED] = (['done', 'skipped', 'failed'] as const).map((outcome) => ({ kind: 'finish', outcome }) as const);
const joining = (isFailing: boolean): Partial<StepView> => ({ joining: { text: 'no stream', isFailing } });
const KEPT: Partial<StepView> = { joining: { text: 'its copy is kept', isFailing: true, isKept: true } };
const bad = (times: number): Partial<StepView> => ({ probes: { kind: 'bad', times, detail: '503' } });

it.each<[string, Step['action'], Partial<StepView>, Decision | undefined]>([
  ['an outdated instance is restarted', 'restart', { isOutdated: true }, RESTART],
  ['an outdated instance is reloaded', 'reload', { isOutdated: true }, { kind: 'reload' }],
  ['a database takes new settings while it runs', 'reload', { isOutdated: true, update: 'reload' }, { kind: 'reconfigure' }],
  ['a database that cannot reload them is restarted', 'reload', { isOutdated: true, update: 'restart' }, RESTART],
  ['a restart for another cause brings the settings along', 'restart', { isOutdated: true, update: 'reload' }, RESTART],
  ['an order is given once', 'restart', { isOutdated: true, isOrdered: true }, WAIT],
  ['what an earlier agent has restarted is only verified', 'restart', { probes: { kind: 'unasked' } }, ASK],
  ['an instance under repair does not wait for it', 'restart', { isOutdated: true, hasOpenIncident: true }, STOP_FIRST],
  ['an instance that never gets ready is restarted, not reloaded', 'reload', { isOutdated: true, state: 'starting' }, STOP_FIRST],
  ['an instance that was given up is tried again', 'start', { state: 'halted' }, RESTART],
  ['an instance that is being stopped is left alone', 'restart', { isOutdated: true, state: 'stopping' }, WAIT],
  ['an open incident is waited for', 'restart', { isOrdered: true, hasOpenIncident: true, isWell: false }, WAIT],
  ['an instance that the judge calls down does not pass', 'restart', { isOrdered: true, isWell: false }, WAIT],
  ['the soak is waited for', 'start', { hasSoaked: false }, WAIT],
  ['a verified instance is done', 'restart', { isOrdered: true }, DONE],
  ['a replica is not done before it streams', 'restart', { ...joining(false), ageMs: 600_000 }, WAIT],
  ['a replica that is being copied is not skipped', 'start', { ...joining(false), state: 'held', ageMs: 600_000 }, WAIT],
  ['its copy is not waited for if a later step does that', 'start', { ...joining(false), mayJoinLater: true }, SKIPPED],
  ['a failing copy is not left to a later step', 'start', { ...joining(true), mayJoinLater: true }, WAIT],
  ['a replica that cannot stream fails the step', 'restart', { ...joining(true), ageMs: 31_000 }, FAILED],
  ['a kept copy fails the step before it is restarted', 'restart', { isOutdated: true, ...KEPT }, FAILED],
  ['an exit fails the step, though the instance is back', 'restart', { failure: 'it exited' }, FAILED],
  ['new probes are asked before the soak is over', 'probe', { hasSoaked: false, probes: { kind: 'unasked' } }, ASK],
  ['new probes get a few tries', 'probe', bad(3), ASK],
  ['new probes that keep failing fail the step', 'probe', bad(4), FAILED],
  ['a new instance gets more tries', 'start', bad(4), ASK],
  ['the tries of a new instance end', 'start', { ...bad(20), failingMs: 30_000 }, FAILED],
  ['an instance that never gets ready has as long', 'restart', { state: 'starting', failingMs: 30_000 }, FAILED],
  ['an instance may be warming up until then', 'restart', { state: 'starting', failingMs: 29_999 }, WAIT],
  ['probes are asked during the soak', 'restart', { hasSoaked: false, isProbeDue: true }, ASK],
  ['a changed job runs again', 'restart', { isJob: true, state: 'finished' }, RESTART],
  ['a job is not done while it runs', 'start', { isJob: true }, WAIT],
  ['a job is done when it has finished', 'start', { isJob: true, state: 'finished' }, DONE],
  ['an instance on another host is skipped', 'restart', { state: 'elsewhere', isOutdated: true }, SKIPPED],
  ['an instance that is held back is waited for', 'start', { state: 'held' }, WAIT],
  ['an instance that stays held back is skipped', 'start', { state: 'held', ageMs: HELD_FOR_MS }, SKIPPED],
  ['every step has an end', 'start', { state: 'starting', ageMs: 60_001 }, FAILED],
  ['a pause holds back a restart, however long', 'restart', { isOutdated: true, restraint: 'paused', ageMs: 60_001 }, WAIT],
  ['a pause holds back a removal', 'remove', { restraint: 'paused' }, WAIT],
  ['an instance is removed in any state', 'remove', { state: 'halted' }, { kind: 'remove' }],
])('%s', (_name, action, view, decision) => {
  expect(reconcile({ action, subject: 'web-1' }, { ...VERIFIED, ...view })).toMatchObject(decision!);
});

it.each(['finished', 'halted', 'starting'] as const)('a job that is %s is not run again on the way back', (state) => {
  const view: StepView = { ...VERIFIED, isJob: true, state, isOutdated: true };
  expect(reconcile({ action: 'restart', subject: 'job-1', isRestoring: true }, view)).toMatchObject(SKIPPED!);
});

it('the way back leaves a kept copy as it is', () => {
  const step: Step = { action: 'restart', subject: 'db-2', isRestoring: true };
  expect(reconcile(step, { ...VERIFIED, isOutdated: true, ...KEPT })).toMatchObject(SKIPPED);
});

it.each<[string, Partial<StepView>, number | undefined]>([
  ['a start', { state: 'starting', ageMs: 1000 }, 59_000],
  ['probes that fail', { ...bad(1), failingMs: 4000, ageMs: 9000 }, 26_000],
  ['an instance that is held back', { state: 'held', ageMs: 4000 }, 6000],
  ['a replica that is being copied', joining(false), 6 * 3_600_000],
  ['a replica that fails to join', joining(true), 30_000],
  ['a pause', { restraint: 'paused' }, undefined],
])('a step names the deadline of %s', (_name, view, leftMs) => {
  expect(timeLeft({ action: 'start', subject: 'web-1' }, { ...VERIFIED, ...view })).toBe(leftMs);
});
