// Addresses, log-in links and the words of the page.
import { expect, test, vi } from 'vitest';
import { tokenIn } from '../src/api/client.js';
import { componentLink, parseRoute, withQuery } from '../src/route.js';
import { CHINESE } from '../src/text/chinese.js';
import { duration, size } from '../src/text/format.js';
import { readLogLine } from '../src/text/log-line.js';
import { ringCaption } from '../src/text/ring-caption.js';
import { t } from '../src/text/translate.js';

// The language of Node.js is that of the machine.
vi.hoisted(() => vi.stubGlobal('navigator', { language: 'en-US' }));

test.each(['web', 'a/b?c=d#e', '100%', '<b>名</b> &'])('the name %s survives an address', (name) => {
  expect(parseRoute(componentLink(name))).toEqual({ view: 'component', name, query: {} });
  expect(parseRoute(withQuery('#/keys', { prefix: name, after: undefined }))).toEqual({
    view: 'keys',
    name: '',
    query: { prefix: name },
  });
});

test('a malformed address is still a route', () => {
  expect(parseRoute('#/incident/%E0%')).toMatchObject({ view: 'incident', name: '%E0%' });
  expect(parseRoute('#anything')).toMatchObject({ view: '' });
});

test('a token is taken from a link or by itself, and nothing else is one', () => {
  expect([' http://127.0.0.1:7401/#token=a-B_9\n', 'a-B_9'].map(tokenIn)).toEqual(['a-B_9', 'a-B_9']);
  for (const text of ['', 'http://127.0.0.1:7401/', '#token=', '#token=令牌', 'two words']) expect(tokenIn(text)).toBeUndefined();
});

test('each translation has the placeholders of its text', () => {
  const placeholders = (text: string): string[] => [...(text.match(/\{\w+\}/g) ?? [])].sort();
  for (const [english, chinese] of Object.entries(CHINESE)) expect(placeholders(chinese), english).toEqual(placeholders(english));
});

test('a value that looks like a placeholder is inserted as it is', () => {
  expect(t('Restart {name}?', { name: '$& {name}' })).toBe('Restart $& {name}?');
});

test('a JSON log line is shown as its message and fields, and any other line as it is', () => {
  const line = '{"level":"warn","ts":"2026-01-01T00:00:00Z","peer":"n2","lag":{"entries":3},"msg":"slow"}';
  expect(readLogLine(line)).toEqual({ message: 'slow', level: 'warn', fields: 'peer=n2 lag={"entries":3}' });
  for (const text of ['plain', '{"cut', '{"msg":{"type":"img"}}', '{}']) expect(readLogLine(text)).toEqual({ message: text });
});

test.each([
  [1, 1, 'shard × 1 replica'],
  [1, 3, 'shard × 3 replicas'],
  [4, 1, 'shards × 1 replica'],
  [4, 3, 'shards × 3 replicas'],
])('the ring of %i by %i says "%s"', (shards, replicas, caption) => {
  expect(ringCaption(shards, replicas)).toBe(caption);
});

test('durations and sizes get a unit that fits', () => {
  expect([-3, 0.42, 250, 1450, 42_000, 600_000, 7_200_000].map(duration).join()).toBe('0 ms,0.4 ms,250 ms,1.4 s,42 s,10 min,2 h');
  expect([0, 999, 1000, 12_345_678].map(size).join()).toBe('0 B,999 B,1 kB,12.3 MB');
});
