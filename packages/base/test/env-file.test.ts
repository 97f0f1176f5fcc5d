import { parseEnv } from 'node:util';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type EnvFileError, parseEnvFile } from '../src/index.js';

function outcome(text: string, mode: 'program' | 'credentials') {
  try {
    return parseEnvFile(text, mode);
  } catch (error) {
    return (error as EnvFileError).line;
  }
}

test.each([
  ['A=b#c', 1, { A: 'b#c' }],
  ['A=b c', { A: 'b c' }, 1],
  ['A="b\nc"', { A: 'b\nc' }, 1],
  ['A="b\\nc"', { A: 'b\nc' }, { A: 'b\\nc' }],
  ['\uFEFF# note\r\nexport A = b # note\r\n', { A: 'b' }, { A: 'b' }],
  ['A=1\n\nB', 3, 3],
])('%j is read by each mode in its own way, or refused with its line', (text, program, credentials) => {
  expect([outcome(text, 'program'), outcome(text, 'credentials')]).toEqual([program, credentials]);
});

/** The grammar of credentials as one expression for each line, as cdf68679 has it. */
function releasedCredentials(text: string) {
  const env: Record<string, string> = {};
  for (const [at, line] of text.split(/\r\n?|\n/).entries()) {
    if (/^\s*(#|$)/.test(line)) continue;
    const found = /^(?:export )?(\w+) ?= ?(?:"([^"]*)"|'([^']*)'|([^ "']+))?(?: #.*)?$/.exec(line.trim().replace(/\s+/g, ' '));
    if (found === null) return at + 1;
    env[found[1]!] = found[2] ?? found[3] ?? found[4] ?? '';
  }
  return env;
}

test('credentials are read as the released version reads them', async () => {
  const piece = fc.constantFrom(
    'A=',
    '\nB=',
    'export ',
    'x',
    '1',
    '=',
    ' ',
    '\t',
    '\u00a0',
    '#',
    ' #',
    '"',
    "'",
    '"x y"',
    '\r\n',
    '\\n',
  );
  await fc.assert(
    fc.property(fc.array(piece, { maxLength: 7 }), (pieces) => {
      for (const text of [pieces.join(''), `A=${pieces.join('')}`])
        expect(outcome(text, 'credentials')).toEqual(releasedCredentials(text));
    }),
    { seed: 1, numRuns: 5000 },
  );
});

test('a quoted value of a program means what it means to Node.js', async () => {
  const text = fc.array(fc.constantFrom('x', ' ', '#', '\\', 'n', '\n', '$', '=', '`'), { maxLength: 6 });
  await fc.assert(
    fc.property(fc.constantFrom('"', "'"), text, (quote, pieces) => {
      const line = `A=${quote}${pieces.join('')}${quote}`;
      expect(outcome(line, 'program')).toEqual({ ...parseEnv(line) });
    }),
    { seed: 1, numRuns: 2000 },
  );
});
