import type { ProcessComponent } from '@reknit/kinds';
import { expect, test } from 'vitest';
import { areSameComponents } from '../../host/src/agent/desired/same-components.js';
import { componentOf, type RunOptions } from '../src/commands/run-component.js';

const address = '127.0.0.1:8080';
const declared = (options: RunOptions = {}, program: string = 'server'): ProcessComponent =>
  componentOf([program], { probe: [address], ready: address, ...options });

const { probe } = declared().verify.probes[0]!;
const ofVersion01: ProcessComponent = {
  ...declared(),
  detect: [{ kind: 'probe', probe, everyMs: 1000, timeoutMs: 500, failures: 3 }],
  verify: { probes: [{ probe, timeoutMs: 500 }] },
};

test.each([
  ['nothing', declared(), true],
  ['the time-out', declared({ timeout: '2s' }), false],
  ['the interval', declared({ every: '2s' }), false],
  ['the program', declared({}, 'other'), false],
])('an agent of version 0.1 is compared with a declaration in which %s has changed', (_, component, isSame) => {
  expect(areSameComponents([ofVersion01], [component])).toBe(isSame);
});

test('an agent of this version is compared exactly', () => {
  expect(areSameComponents([declared()], [declared()])).toBe(true);
  expect(areSameComponents([declared({ timeout: '500ms' })], [declared()])).toBe(false);
});
