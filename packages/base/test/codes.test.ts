import { expect, test } from 'vitest';
import {
  alarmsOf,
  cleaned,
  endingOf,
  failedWithCode,
  joined,
  type MessageCode,
  means,
  problemKindOf,
  render,
  saidBy,
  say,
  TEXTS,
  withCode,
} from '../src/codes/index.js';
import { OLD_TEXTS } from '../src/codes/old-texts.js';
import { createRedactor } from '../src/index.js';

test('joined clauses keep the first code, and their text can be made again after JSON', () => {
  const reason = joined([joined([say('host.lost', { age: '9 s' }), '$& {age}']), say('loss.moving', { name: ['a', 'b'] })]);
  expect(reason.code).toBe('host.lost');
  expect(reason.text).toMatch(/for 9 s;.*; \$& \{age\}; a, b is moving/);
  expect(render(JSON.parse(JSON.stringify(reason)))).toBe(reason.text);
});

test('a general code is given only to a reason without one', () => {
  const codes = ['x', joined(['x', 'y']), say('host.ok')].map((reason) => withCode(reason, 'host.down').code);
  expect(codes).toEqual(['host.down', 'host.down', 'host.ok']);
});

test('a code decides, and a text only without one', () => {
  const text = 'its promotion needs an approval';
  expect(means(text, 'promotion.needs-approval')).toBe(true);
  expect(means(say('promotion.blocked', { reason: text }), 'promotion.needs-approval')).toBe(false);
  expect(means({ ...joined(['x', say('promotion.rejected')]), text: '' }, 'promotion.rejected')).toBe(true);
});

test('released versions still recognise the texts that they match', () => {
  for (const [code, pattern] of Object.entries(OLD_TEXTS)) {
    const text = TEXTS[code as MessageCode];
    if (text !== '{reason}') expect(text.replace(/\{\w+\}/g, '1')).toMatch(pattern);
  }
});

test('values are redacted like their text, at any depth', () => {
  const reason = say('instance.down', { name: 'web', reason: say('cause.new-error', { error: 'bad key s3cr3t-v4lue' }) });
  const clean = cleaned(reason, createRedactor(['s3cr3t-v4lue']));
  expect(JSON.stringify(clean)).not.toContain('s3cr3t');
  expect(render(clean)).toBe(clean.text);
});

test('values are left out if only the whole text shows the secret, or if it is cut', () => {
  const reason = say('instance.named', { name: 'password', reason: 'hunter2hunter2' });
  for (const clean of [createRedactor([]), (text: string) => text.slice(0, 14)])
    expect(JSON.stringify(cleaned(reason, clean))).not.toContain('hunter2');
});

test('malformed values of another host give no text', () => {
  for (const reason of [null, true, {}, { code: 'constructor' }, [null]])
    expect(render({ code: 'host.down', values: { reason } } as never)).toBeUndefined();
});

test('an error keeps the code of its cause, and its message counts only without one', () => {
  const cause = Object.assign(new Error('connection refused'), { detailCode: 'error.tls-name' });
  expect(saidBy(new Error('outer', { cause }))).toEqual({ text: 'outer', code: 'error.tls-name' });
  expect(failedWithCode(cause, 'error.tls-name')).toBe(true);
  expect(failedWithCode(cause, 'error.connection-refused')).toBe(false);
  expect(failedWithCode(new Error(cause.message), 'error.connection-refused')).toBe(true);
});

test('a field decides, and the text of a released version stands in for it', () => {
  expect(
    [{ alarms: ['CORRUPT'], error: 'x' }, { error: 'alarm NOSPACE, CORRUPT' }, { error: 'no leader' }].map(alarmsOf),
  ).toEqual([['CORRUPT'], ['NOSPACE', 'CORRUPT'], []]);
  const marks = [{ ending: 'SIGINT', reason: 'x' }, { reason: 'signal SIGTERM' }, { reason: 'fatal: signal lost' }, undefined];
  expect(marks.map(endingOf)).toEqual(['SIGINT', 'SIGTERM', 'fatal', undefined]);
  expect([{ problem: 'outage', evidence: 'x' }, { evidence: 'outage: a: b' }].map(problemKindOf)).toEqual(['outage', 'outage']);
});
