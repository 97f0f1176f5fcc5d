import { expect, test } from 'vitest';
import { createTerminal, stepPrinter } from '../src/output/terminal.js';

test('a pipe gets one line for a wait that is reported again and again', () => {
  const lines: string[] = [];
  const print = stepPrinter(createTerminal({ write: (text: string) => lines.push(text) } as never));
  for (const kind of ['waiting', 'waiting', 'waiting', 'done', 'waiting'] as const) print(kind, 'a move');
  expect(lines).toEqual(['  … waiting: a move\n', '  ✔ a move\n', '  … waiting: a move\n']);
});
