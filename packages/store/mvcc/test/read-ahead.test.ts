import { closeSync, openSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { onTestFinished, test } from 'vitest';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { ReadAhead } from '../src/lmdb/read-ahead.js';

const PAGE_BYTES = 4096;
const PAGES = 100;

test('gives each page its own bytes in any order, and refuses those that the file does not hold whole', async () => {
  const directory = scratchDirectory();
  const content = Buffer.from(Uint8Array.from({ length: PAGES * PAGE_BYTES + 100 }, (_, at) => at + Math.floor(at / PAGE_BYTES)));
  writeFileSync(join(directory, 'pages'), content);
  const file = openSync(join(directory, 'pages'), 'r');
  onTestFinished(() => {
    closeSync(file);
  });
  const steps = fc.array(fc.constantFrom(1, 1, 1, 1, 1, 1, 2, 3, 0, -1, 17, -40), { maxLength: 300, size: 'max' });
  await fc.assert(
    fc.property(steps, (moves) => {
      const ahead = new ReadAhead(file);
      const page = Buffer.alloc(PAGE_BYTES);
      let number = 0;
      return moves.every((move) => {
        number = (number + move + PAGES + 2) % (PAGES + 2);
        const position = number * PAGE_BYTES;
        if (!ahead.read(page, position)) return number >= PAGES;
        return page.equals(content.subarray(position, position + PAGE_BYTES));
      });
    }),
  );
});
