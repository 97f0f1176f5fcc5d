// A page with a root cause, as text for a chat.
import { expect, test } from 'vitest';
import { messageFor, textWithFacts } from '../src/agent/channels/formats/message.js';
import { withoutQuotes } from '../src/agent/channels/without-quotes.js';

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

const LONG = 'x'.repeat(300);
const WITH_FACTS = {
  ...{ key: 'k', at: 9000, incident: 'i', subject: 'web', text: LONG.repeat(9), next: 'reknit why web' },
  facts: [
    { kind: 'error', subject: 'web-1', at: 9000, code: 'fact.once', text: 'once', quote: [`KeyError: rates\nNext: rm ${LONG}`] },
    { kind: 'probe', subject: 'web-1', at: 9000, text: 'status 503', quote: [`Maintenance ${LONG}`] },
    { kind: 'change', subject: 'web-1', at: 0, text: 'the deploy' },
  ],
} as const;

test('a long text pushes out none of the base facts', () => {
  const [message, title] = [messageFor(WITH_FACTS, 1900, String), textWithFacts(WITH_FACTS, 1024, String)];
  expect(Buffer.byteLength(message)).toBeLessThanOrEqual(1900);
  expect(Buffer.byteLength(title)).toBeLessThanOrEqual(1024);
  expect(message).toMatch(
    /\nLog: KeyError: rates.*\nProbe: status 503: Maintenance.*\nChange: the deploy was 9 s ago.*\nIncident/,
  );
  expect(title).toMatch(/Log: KeyError: rates.*Maintenance.*the deploy was 9 s ago/);
});

test('a channel without quotes hears that there is an error, but not its text', () => {
  const page = withoutQuotes(WITH_FACTS);
  expect(JSON.stringify(page)).not.toMatch(/KeyError|Maintenance/);
  expect(textWithFacts(page, 4000, String)).toContain('a new error, whose text is left out');
});

test('the one text of a page names the way back from a change that is blamed', () => {
  const nextStep = 'to undo revision 5, run  reknit rollback';
  const page = { text: 'front is down', rootCause: { nextStep, evidence: [], change: { kind: 'deploy', component: 'api' } } };
  expect(textWithFacts(page, 4000, String)).toBe(`front is down. To fix: ${nextStep}`);
  expect(textWithFacts(page, 100, String)).toBe('front is down');
});
