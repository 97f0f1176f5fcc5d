// A page as the text for a chat.
import { expect, test } from 'vitest';
import { messageFor } from '../src/agent/channels/formats/message.js';
import { withoutQuotes } from '../src/agent/channels/without-quotes.js';

const PAGE = { key: 'k', at: 9000, incident: 'i', subject: 'component/web', next: 'reknit why web', outage: true } as const;

test('rows that take many bytes share the room, and leave the step and the command whole', () => {
  const last = [`to fix   ${'修'.repeat(200)}`, 'more     reknit why web'];
  const rows = ['since', 'log', 'log', 'probe', 'change', 'Reknit'].map((label) => label.padEnd(9) + '错'.repeat(240));
  const message = messageFor({ ...PAGE, text: ['web is down', ...rows, ...last].join('\n') }, 1900, String);
  expect(Buffer.byteLength(message)).toBeLessThanOrEqual(1900);
  expect(message.split('\n')).toEqual(['Reknit: web is down', ...rows.map(() => expect.stringMatching(/错{20}…$/)), ...last]);
});

test('a channel without quotes hears that there is an error, but not its text', () => {
  const page = withoutQuotes({
    ...{ ...PAGE, text: 'web is down: KeyError', lastWords: 'KeyError', verdict: 'unhealthy' },
    facts: [
      { kind: 'error', subject: 'web-1', at: 9000, code: 'fact.once', text: 'once', quote: ['KeyError: rates'] },
      { kind: 'probe', subject: 'web-1', at: 9000, text: 'status 503', quote: ['Maintenance'] },
    ],
  });
  expect(JSON.stringify(page)).not.toMatch(/KeyError|Maintenance/);
  expect(page.text.split('\n')).toEqual([
    'web is down: its fault is unhealthy',
    'since    00:00:09 UTC or earlier',
    'log      a new error, whose text is left out (once)',
    'to fix   look into it with the command below',
    'more     reknit why web',
  ]);
});
