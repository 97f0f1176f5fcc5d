import { expect, test } from 'vitest';
import { cleaned, failedWithCode, joined, means, render, saidBy, say, withCode, withCodeOfOldText } from '../src/codes/index.js';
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

test('a code decides, and never a text', () => {
  const text = 'its promotion needs an approval';
  expect(means(text, 'promotion.needs-approval')).toBe(false);
  expect(means(say('promotion.blocked', { reason: text }), 'promotion.needs-approval')).toBe(false);
  expect(means({ ...joined(['x', say('promotion.rejected')]), text: '' }, 'promotion.rejected')).toBe(true);
});

test.each([
  ['disk full: 0 B are free; free some space', 'incident.disk-full'],
  ['web-1: fenced by its watchdog', 'incident.fenced'],
  ['n2 is not available; n3 was removed', 'incident.member-removed'],
  ['superseded by a new incident of the same subject', 'incident.superseded'],
  [
    'exit code 1; a later run of a job is not retried; correct it, and apply the file again, or apply the previous version, which then runs again',
    'restraint.job-not-retried',
  ],
  ['rebuild needs a quorum of the store, and none answers', 'restraint.no-quorum'],
  ['ada (rollback to 12)', 'revision.rollback'],
])('the text "%s" of 0.4.0 gets the code %s, and values that make the same text', (text, code) => {
  const record = withCodeOfOldText({ text }, text);
  expect([means(record, code), render(record)]).toEqual([true, text]);
});

test('a record keeps its own code, and gets none for a text that no decision reads', () => {
  for (const record of [{ text: 'disk full: x', code: 'quoted' }, { text: 'the disk is not full' }])
    expect(withCodeOfOldText(record, record.text)).toBe(record);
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

test('an error keeps the code of its cause, whatever its message says', () => {
  const cause = Object.assign(new Error('connection refused'), { detailCode: 'error.tls-name' });
  expect(saidBy(new Error('outer', { cause }))).toEqual({ text: 'outer', code: 'error.tls-name' });
  expect(failedWithCode(cause, 'error.tls-name')).toBe(true);
  expect(failedWithCode(cause, 'error.connection-refused')).toBe(false);
  expect(failedWithCode(new Error(cause.message), 'error.connection-refused')).toBe(false);
});
