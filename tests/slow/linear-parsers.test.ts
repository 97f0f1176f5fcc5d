// Whoever writes a file, a log or a page of metrics decides how long it is, not how long a reader is busy with it: readers need linear time.
//
// Only CPU time is judged, so that a loaded machine changes nothing. A reader fails when it needs ten times as much as its own
// time for a short text predicts; a quadratic one needs 320 times as much.
import { createContext, Script } from 'node:vm';
import { createRedactor, parseDuration, parseLenientDuration } from '@reknit/base';
import { fillIn, variablesIn } from '@reknit/config';
import { parseSample, parseThreshold, samplesNamed } from '@reknit/diagnosis';
import { parseReknitFile } from '@reknit/host/components';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { sanitize } from '../../packages/cli/src/output/sanitize.js';
import { wrap } from '../../packages/cli/src/output/table.js';
import { parseCommandLine } from '../../packages/config/src/schema/command-line.js';
import { isAddress, parseBytes, parseShare } from '../../packages/config/src/schema/units.js';
import { Flags, flagsFromWords } from '../../packages/host/src/member/flags/given-flags.js';
import { readSettings } from '../../packages/host/src/member/flags/read-settings.js';
import { secretValues } from '../../packages/operations/src/bundle/redact.js';
import { parseEndpoints } from '../../packages/operations/src/cluster/deployment/find-cluster.js';

const SHORT = 300;
const TIMES_LONGER = 320;
const TOLERANCE = 10;
/** Garbage collection and compilation count as CPU time, too. */
const ALLOWED_MS_MIN = 2000;
/** By the wall clock; it only ends a reader that would never return. */
const INTERRUPT_AFTER_MS = 240_000;

type Read = (text: string) => unknown;

/** What reading is made of, said over and over: a text that is hostile to a reader repeats what it hesitates at. */
const READERS: Readonly<Record<string, readonly [read: Read, pieces: readonly string[], runs?: number]>> = {
  duration: [parseDuration, ['1', '.', 's', 'ms', 'h', ' ']],
  'lenient duration': [parseLenientDuration, ['1', '.', 'min', 's', ' ']],
  'amount of bytes': [parseBytes, ['1', '.', ' ', 'k', 'B', '!']],
  share: [parseShare, ['1', '.', ' ', '%']],
  address: [isAddress, ['a', ':', '1', '[', ']', '.']],
  sample: [(text) => parseSample(`up${text}`), ['{', '}', ' ', 'a', '="', '"', '\\', ',', '1', '.', 'e', '+']],
  'value of a sample': [(text) => parseSample(`up ${text}x`), ['1', '.', 'e', '+']],
  'page of metrics': [(text) => samplesNamed(text, 'up'), ['up', '{a="', '"', '} ', '1', '\n', '#']],
  threshold: [parseThreshold, ['a', ' ', '{', '="', '"', '\\', '}', '>', '1', 'm', ' for ', 'rate(', ')']],
  'time of a threshold': [(text) => parseThreshold(`a > 1 for ${text}`), ['1', '.', 's', ' ']],
  redaction: [
    createRedactor([]),
    [
      'a',
      '.',
      '-',
      '_',
      'token',
      'passwd',
      'file',
      '"',
      "'",
      '\\',
      ':',
      '=',
      ' ',
      '/',
      '://',
      '@',
      'eyJa',
      '_pass',
      '/bot1',
      '@tcp',
      'sk-',
      '-----BEGIN ',
      'PRIVATE KEY-----',
    ],
    150,
  ],
  'queries in a configuration': [secretValues, ['http://', '?', 'a', ' ', '/']],
  'command line': [parseCommandLine, ['a', ' ', "'", '"', '\\']],
  variables: [(text) => [variablesIn(text), fillIn(text, { port: '1' })], ['$', '{', '}', 'port', ' ']],
  'reknit.yaml': [
    (text) => parseReknitFile(text, '/'),
    ['{', '}', '[', ']', 'a', ':', ' ', '\n', '- ', '"', "'", '&a ', '*a ', '#', '|', '? ', ',', '!', '\t'],
    12,
  ],
  'keys of reknit.yaml': [
    (text) => parseReknitFile(Array.from({ length: text.length / 10 }, (_, at) => `k${at}: 1`).join('\n'), '/'),
    ['a'],
    1,
  ],
  'dependency in reknit.yaml': [
    (text) =>
      parseReknitFile(`components: { ? ${text} : { driver: process, command: a, recover: { dependsOn: ${text}b } } }`, '/'),
    ['a'],
    1,
  ],
  endpoints: [orRefuse((text) => parseEndpoints(text, '--endpoints')), ['a', ':', '1', ',', 'http://', '[', ']', '/']],
  'initial cluster': [orRefuse((text) => readMemberFlags([`--initial-cluster=${text}`])), ['a', '=', 'http://', ':1', ',', '/']],
  'name of a flag': [orRefuse((text) => readMemberFlags([`--${text}`])), ['a', '-', '=', 'name']],
  'text for a terminal': [sanitize, ['a', '\u001b', '[', '1', ';', 'm', '\u009b']],
  'lines of a terminal': [(text) => wrap(text, Number.POSITIVE_INFINITY, ''), ['a', ' ', '\u001b[1m']],
};

/** The flags are read before the first `await`, so their time is counted. A refusal comes as a rejection. */
function readMemberFlags(words: readonly string[]): unknown {
  return readSettings(new Flags([flagsFromWords(words)], []), []).catch((error) => error);
}

function orRefuse(read: Read): Read {
  return (text) => {
    try {
      return read(text);
    } catch (error) {
      return error;
    }
  };
}

const context: { run: () => void } = { run: () => undefined };
createContext(context);
const script = new Script('run()');

function timed(run: () => void): number {
  context.run = run;
  const began = process.cpuUsage();
  script.runInContext(context, { timeout: INTERRUPT_AFTER_MS });
  const { user, system } = process.cpuUsage(began);
  return (user + system) / 1000;
}

test('a line of metrics that is too long is skipped, and a metric with too many series gives no reading', () => {
  expect(samplesNamed(`up ${'1'.repeat(200_000)}\nup 1`, 'up')).toMatchObject({ samples: [{ value: 1 }], malformed: 1 });
  expect(samplesNamed('up 1\n'.repeat(100_001), 'up').tooMany).toBe(true);
});

test.each(Object.entries(READERS))('a %s is read in linear time, whatever stands in it', async (_, [read, pieces, runs = 40]) => {
  const unit = fc.array(fc.constantFrom(...pieces), { minLength: 1, maxLength: 4 }).map((parts) => parts.join(''));
  const lead = fc.constantFrom('', ...pieces);
  await fc.assert(
    fc.property(lead, unit, lead, (before, repeated, after) => {
      const text = (length: number): string => before + repeated.repeat(length / repeated.length) + after;
      const shortMs = Math.min(...[1, 2, 3].map(() => timed(() => void read(text(SHORT)))));
      const allowedMs = Math.max(ALLOWED_MS_MIN, shortMs * TIMES_LONGER * TOLERANCE);
      const long = text(SHORT * TIMES_LONGER);
      expect(timed(() => void read(long))).toBeLessThan(allowedMs);
    }),
    { seed: 1, numRuns: runs, endOnFailure: true },
  );
});
