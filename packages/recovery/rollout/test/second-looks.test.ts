import { expect, test } from 'vitest';
import type { Component } from '../src/components.js';
import { leavesInForce, type Rollout, type Step } from '../src/record.js';
import { secondLooksAfter } from '../src/second-looks.js';

const step = (text: string): Step => {
  const [action, subject, outcome] = text.split(' ');
  return { action, subject, ...(outcome && { outcome }) } as Step;
};

const component = (name: string, dependsOn: readonly string[] = [], instances = 0): Component =>
  ({ name, policy: { dependsOn }, ...(instances > 0 && { replication: { peers: Array(instances).fill({}) } }) }) as Component;

const COMPONENTS = [
  component('db', [], 2),
  component('db-proxy'),
  component('api', ['db-proxy']),
  component('web', ['api']),
  component('mail'),
];

test.each([
  ['a program that depends on it through others', ['start db-2', 'restart web-1'], ['db-2']],
  ['only its proxy and an unrelated program', ['start db-2', 'start db-proxy-1', 'restart mail-1'], []],
  ['a restart of its own, which needs the replica', ['start db-2', 'restart db-1', 'restart web-1'], []],
])('the start of a replica before %s gets the second looks that it needs', (_, updates, expected) => {
  expect(secondLooksAfter(updates.map(step), COMPONENTS).map(({ subject }) => subject)).toEqual(expected);
});

test.each([
  [['start db-2 skipped', 'restart web-1 done', 'start db-2'], true],
  [['start db-2 skipped', 'restart web-1 done', 'start db-2', 'remove mail-1'], true],
  [['start db-2 skipped', 'restart web-1 done', 'start db-2', 'remove db-1'], false],
  [['start db-2', 'restart web-1', 'start db-2'], false],
])('a failure in %j leaves the declaration in force: %s', (steps, expected) => {
  const rollout: Rollout = {
    revision: 2,
    by: 'a test',
    phase: 'applying',
    onFailure: 'restore',
    changes: [],
    steps: steps.map(step),
  };
  expect(leavesInForce(rollout)).toBe(expected);
});
