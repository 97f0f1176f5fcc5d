import { expect, test } from 'vitest';
import { componentRestartResult } from '../src/dashboard/restart-message.js';

const waiting = { kind: 'awaiting-approval', at: 0, fingerprint: 'f', expiresAt: 1 } as const;
const OTHERS = [
  { id: 'a', subject: 'db-1', phase: waiting },
  { id: 'b', subject: 'web-1', phase: { kind: 'detected', at: 0 } },
] as const;

test('the restart of a component names the approval that one of its instances waits for', () => {
  expect(componentRestartResult('web', ['web-1', 'web-2'], [...OTHERS, { id: 'c', subject: 'web-2', phase: waiting }])).toEqual({
    message: 'the restart of web is ordered, but the repair of web-2 waits for an approval',
    incident: 'c',
  });
});

test('other incidents do not change the answer', () => {
  expect(componentRestartResult('web', ['web-1', 'web-2'], OTHERS)).toEqual({ message: 'web is being restarted' });
});
