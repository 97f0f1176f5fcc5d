import { expect, onTestFinished, test, vi } from 'vitest';
import { createTerminal, stepPrinter } from '../src/output/terminal.js';

test('a pipe gets one line for a wait that is reported again and again', () => {
  const lines: string[] = [];
  const print = stepPrinter(createTerminal({ write: (text: string) => lines.push(text) } as never));
  for (const kind of ['waiting', 'waiting', 'waiting', 'done', 'waiting'] as const) print(kind, 'a move');
  expect(lines).toEqual(['  … waiting: a move\n', '  ✔ a move\n', '  … waiting: a move\n']);
});

test('a pipe gets each reason of a long wait once', () => {
  const now = vi.spyOn(performance, 'now');
  onTestFinished(() => now.mockRestore());
  const lines: string[] = [];
  const print = stepPrinter(createTerminal({ write: (text: string) => lines.push(text) } as never));
  for (const [minute, reason] of ['c is down', 'c is down', 'b is down', 'c is down'].entries()) {
    now.mockReturnValue(minute * 60_000);
    print('waiting', reason);
  }
  expect(lines).toEqual(['  … waiting: c is down\n', '  … waiting: b is down\n']);
});
