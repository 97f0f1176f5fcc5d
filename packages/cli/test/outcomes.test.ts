// A command succeeds only if what it has ordered has happened.
import type { ClusterConfiguration, ConfigurationChange } from '@reknit/client';
import type { Incident } from '@reknit/model';
import { expect, test } from 'vitest';
import { hasBegun, type OrderKind } from '../../operations/src/cluster/orders/orders.js';
import { isInEffect } from '../../operations/src/cluster/store/change-outcome.js';
import { whyUnfulfilled } from '../../recovery/rollout/src/goals/order-goal.js';
import { whyNotResumed } from '../src/commands/restraints.js';

const [OLD, NEW] = [10, 11];
const identity = (pid: number) => ({ pid, startTime: pid });

test.each<[OrderKind, number, string, string, RegExp | undefined]>([
  ['reload', OLD, 'reload succeeded', 'living', undefined],
  ['reload', NEW, 'reload succeeded', 'living', /ended the program, and it was started again/],
  ['reload', OLD, 'reload succeeded', 'finished', /ended the program;/],
  ['reload', OLD, 'reload failed', 'living', /reload was not carried out/],
  ['restart', NEW, 'restart succeeded', 'living', undefined],
  ['restart', OLD, 'restart failed', 'living', /same process still runs/],
  ['repair', NEW, 'rebuild succeeded', 'living', undefined],
  ['repair', NEW, 'restart succeeded', 'living', /repair was not carried out/],
  ['replace', NEW, 'relocate succeeded', 'living', undefined],
  ['replace', OLD, 'replace failed', 'living', /replace was not carried out/],
])('a %s that is resolved with pid %i after "%s", and is %s, is judged as %s', (kind, pid, run, state, expected) => {
  const [action, outcome] = run.split(' ');
  const ended = {
    phase: { kind: 'resolved', boot: { process: identity(pid) } },
    runs: [{ action, outcome }],
  } as unknown as Incident;
  const why = whyUnfulfilled({ kind: 'order', action: kind, before: identity(OLD) }, ended, state === 'finished');
  expect(why).toEqual(expected && expect.stringMatching(expected));
});

test('an order that is not waited for fails only if it has failed already', () => {
  const inPhase = (kind: string): Incident => ({ phase: { kind } }) as Incident;
  expect(['recovering', 'escalated'].map((phase) => hasBegun('repair', inPhase(phase)))).toEqual([true, false]);
});

const CONFIGURATION = {
  protocol: 'raft',
  members: [
    { id: '1', role: 'voter', peerUrls: ['http://a:2380'] },
    { id: '2', role: 'learner', peerUrls: ['http://b:2380'] },
  ],
} as unknown as ClusterConfiguration;

test.each([
  [{ kind: 'promote', member: '1' }, true],
  [{ kind: 'promote', member: '2' }, false],
  [{ kind: 'remove', member: '3' }, true],
  [{ kind: 'remove', member: '2' }, false],
  [{ kind: 'add', peerUrls: ['http://b:2380/'] }, true],
  [{ kind: 'add', peerUrls: ['http://c:2380'] }, false],
  [{ kind: 'replace', member: '3', peerUrls: ['http://a:2380'] }, true],
  [{ kind: 'replace', member: '1', peerUrls: ['http://b:2380'] }, false],
  [{ kind: 'switch', protocol: 'raft' }, true],
  [{ kind: 'switch', protocol: 'zab' }, false],
])('%j is in effect once its plan has ended: %s', (change, expected) => {
  expect(isInEffect(change as ConfigurationChange, CONFIGURATION)).toBe(expected);
});

test('healing is not resumed under the kill switch or a pause of everything', () => {
  const pause = { by: 'ada', until: 1 };
  expect(whyNotResumed({ pauses: [{ ...pause, subject: 'n1' }], modes: [] })).toBeUndefined();
  expect(whyNotResumed({ pauses: [pause], modes: [] })).toMatch(/ada has paused everything/);
  expect(whyNotResumed({ pauses: [], modes: [], killSwitch: { path: '/d/kill-switch', state: 'present' } })).toMatch(/rm \/d\//);
});
