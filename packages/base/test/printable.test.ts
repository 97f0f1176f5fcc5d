import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { printable, printableJson } from '../src/printable.js';

/** Control characters of both sets, and those that turn the direction of a text. */
const ORDER = /[^\P{Cc}\t\n]|[\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/u;
const text = fc.string({
  unit: fc.constantFrom(
    'a',
    '"',
    '\\',
    '\n',
    '\t',
    '\u0000',
    '\u001b',
    '[2J',
    '\u007f',
    '\u009b',
    '\u200f',
    '\u202e',
    '\u2066',
    '健',
  ),
});

test('no order for a terminal is left in a text, nor in JSON, which means the same', async () => {
  await fc.assert(
    fc.property(text, fc.constantFrom(undefined, 2), (any, indent) => {
      const json = printableJson({ [any]: [any] }, indent);
      expect(printable(any)).not.toMatch(ORDER);
      expect(json).not.toMatch(ORDER);
      expect(JSON.parse(json)).toEqual({ [any]: [any] });
    }),
    { seed: 1 },
  );
});
