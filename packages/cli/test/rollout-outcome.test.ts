import { expect, test } from 'vitest';
import { capture } from '../../../tests/support/output.js';
import { showOutcome } from '../src/output/rollout.js';
import { createTerminal } from '../src/output/terminal.js';

test.each([
  ['done', '✔ The restart of web is complete.'],
  ['skipped', '✗ The restart of web has left out web-1.'],
] as const)("the outcome of a fleet's restart says that its step was %s", (outcome, sentence) => {
  let output = '';
  capture('stdout', (text) => (output += text));
  showOutcome(createTerminal(process.stdout), {
    ...{ revision: 2, by: 'operator', phase: 'applied', onFailure: 'stop', isOfFleet: true },
    changes: [{ kind: 'restarted', component: 'web', subjects: ['web-1'], causes: [] }],
    steps: [{ action: 'restart', subject: 'web-1', replaces: '', outcome }],
  });
  expect(output.trim()).toBe(sentence);
});

test('a failed restart says that a corrected file needs apply', () => {
  let output = '';
  capture('stdout', (text) => (output += text));
  showOutcome(createTerminal(process.stdout), {
    ...{ revision: 2, by: 'operator', phase: 'failed', onFailure: 'stop' },
    changes: [{ kind: 'restarted', component: 'web', subjects: ['web-1'], causes: [] }],
    steps: [{ action: 'restart', subject: 'web-1', replaces: '', outcome: 'failed' }],
  });
  expect(output).toContain('run  reknit apply');
});
