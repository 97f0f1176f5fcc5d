import { createMemoryDisk, type Disk, replaceFile } from '@reknit/runtime';
import { expect, test } from 'vitest';
import { RunBook, type RunEnd } from '../src/state/run-book.js';

const begun = (component: string, id: number) =>
  ({ id: String(id), component, subject: `${component}-1`, trigger: 'manual', startedAt: id }) as const;

function record(book: RunBook, component: string, id: number, outcome: RunEnd['outcome']): void {
  book.begin(begun(component, id));
  book.end(begun(component, id), { outcome, endedAt: id + 1, log: [`run ${id}`] });
}

test('the next agent finds the runs, and a run keeps its first outcome', () => {
  const disk = createMemoryDisk();
  const book = new RunBook(disk, '/runs');
  record(book, 'mail', 1, 'failed');
  book.end(begun('mail', 1), { outcome: 'unknown', endedAt: 9, log: [] });
  expect(book.begin(begun('mail', 2))).toBe(true);
  expect(new RunBook(disk, '/runs').list('mail')).toEqual([
    begun('mail', 2),
    { ...begun('mail', 1), outcome: 'failed', endedAt: 2, log: ['run 1'] },
  ]);
});

test('a job that keeps failing pushes out neither its last success nor the runs of another job', () => {
  const book = new RunBook(createMemoryDisk(), '/runs');
  record(book, 'export', 0, 'succeeded');
  record(book, 'mail', 0, 'succeeded');
  for (let id = 1; id <= 100; id++) record(book, 'mail', id, 'failed');
  expect(book.list('mail')).toHaveLength(25);
  expect(book.list('mail').at(-1)).toMatchObject({ id: '0', outcome: 'succeeded' });
  expect(book.list('export')).toHaveLength(1);
});

test('a damaged file is an empty list, and a run that cannot be written is still listed', () => {
  const disk = createMemoryDisk();
  disk.makeDirectory('/runs');
  replaceFile(disk, '/runs/mail.json', '{"runs": [');
  const refuse = (): never => {
    throw new Error('no space left');
  };
  const full = new Proxy(disk, {
    get: (target, name: keyof Disk) => (name === 'rename' ? refuse : target[name]!.bind(target)),
  });
  const book = new RunBook(full, '/runs');
  expect(book.list('mail')).toEqual([]);
  expect(book.begin(begun('mail', 1))).toBe(false);
  expect(book.list('mail')).toEqual([begun('mail', 1)]);
});
