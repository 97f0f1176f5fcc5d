// What comes from the store may have been written by anybody: to a terminal it is text, and not orders.
import { expect, test } from 'vitest';
import { createPaint, sanitize } from '../src/output/sanitize.js';
import { visibleLength } from '../src/output/terminal.js';

test.each([
  ['a title', '\u001b]0;mine\u0007', '\\x1b]0;mine\\x07'],
  ['a line that is overwritten', 'sick\r\u001b[2Kwell', 'sick\\x0d\\x1b[2Kwell'],
  ['a text that runs backwards', 'a\u202eb', 'a\\x202eb'],
])('%s is shown, and not obeyed', (_, text, shown) => {
  expect(sanitize(text)).toBe(shown);
});

test('colours that this command sets, tabs and line ends stay; those of others are shown', () => {
  const { red, bold } = createPaint(true);
  const others = '\u001b[32mwell\u001b[39m\u009b2J\u202e';
  const shown = '\\x1b[32mwell\\x1b[39m\\x9b2J\\x202e';
  expect(sanitize(`${red(others)}\tand\n健康 ${others}`)).toBe(`\u001b[31m${shown}\u001b[39m\tand\n健康 ${shown}`);
  expect(sanitize(bold(`a ${red('b')} c`))).toBe('\u001b[1ma \u001b[31mb\u001b[39m c\u001b[22m');
  expect(visibleLength(bold(red('ab')))).toBe(2);
});
