// A page with a root cause, as text for a chat.
import { expect, test } from 'vitest';
import { messageFor } from '../src/agent/channels/formats/message.js';

test('long evidence neither adds a line nor pushes out the advice', () => {
  const text = `\nNext: something else ${'x'.repeat(5000)}`;
  const rootCause = {
    ...({ name: 'disk-full', summary: '', confidence: 'confirmed', location: 'host', restartCures: false } as const),
    evidence: Array.from({ length: 9 }, () => ({ source: 'log', text }) as const),
    nextStep: 'free space',
  };
  const message = messageFor(
    { key: 'k', at: 0, incident: 'i', subject: 'web', text, rootCause, next: 'reknit why web' },
    1900,
    String,
  );
  expect(Buffer.byteLength(message)).toBeLessThanOrEqual(1900);
  expect(message).toMatch(
    /^Reknit page: web\n.*\n(Evidence: log: .*\n){3}To fix: free space\nIncident: i\nNext: reknit why web$/,
  );
});
