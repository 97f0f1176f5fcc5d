import { joined, say, TEXTS } from '@reknit/base/codes';
import { expect, test, vi } from 'vitest';
import { CHINESE_CODES } from '../src/text/chinese-codes.js';
import { loadTranslations, translated } from '../src/text/coded.js';

vi.hoisted(() => vi.stubGlobal('navigator', { language: 'zh-CN' }));
await loadTranslations();

test('every code has a Chinese text with the same placeholders', () => {
  const placeholders = (text: string) => new Set(text.match(/\{\w+\}/g));
  expect(Object.keys(CHINESE_CODES).sort()).toEqual(Object.keys(TEXTS).sort());
  for (const [code, chinese] of Object.entries(CHINESE_CODES)) {
    const english = TEXTS[code as keyof typeof TEXTS];
    expect(placeholders(chinese), code).toEqual(placeholders(english));
    if (/[a-z]{3}/.test(english.replace(/\{\w+\}/g, ''))) expect(chinese, code).toMatch(/\p{Script=Han}/u);
  }
});

test('a reason is translated with its parts, and a quoted log line stays as it is', () => {
  const reason = joined([say('incident.no-step-left'), say('incident.last-log-line', { line: 'Error: no {line}' })]);
  const down = say('instance.down', { name: 'web-1', reason });
  expect(translated(down.text, down)).toBe('web-1 不可用：没有剩余的修复步骤；最后一行日志：Error: no {line}');
});

test('a duration gets its Chinese unit, but not inside a quoted line', () => {
  const seen = say('fact.seen', { fact: say('incident.last-log-line', { line: 'waited 5 min' }), age: '2 min' });
  expect(translated(seen.text, seen)).toBe('最后一行日志：waited 5 min，最后一次见于 2 分钟前');
});

test.each([
  ['no code', {}],
  ['an unknown code', { code: 'host.melted' }],
  ['an unknown code in a value', { code: 'host.down', values: { reason: { code: 'host.melted' } } }],
  ['a missing value', { code: 'host.lost' }],
  ['the code of another text', { code: 'plan.harmless' }],
])('a text with %s is shown as it is', (_, coded) => {
  expect(translated('all is lost', coded)).toBe('all is lost');
});
