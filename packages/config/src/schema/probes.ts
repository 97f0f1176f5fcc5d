// The probes of `detect:` and `verify:`, and their timing.

import { type Millis, parseLenientDuration } from '@reknit/base';
import type { ProbeSpec, ProbeTiming } from '@reknit/diagnosis';
import * as v from 'valibot';
import { texts, words } from './commands.js';
import { directoryOf, pathOf } from './paths.js';
import { duration, oneOf, PORT, parsed, pattern, template, text, whole } from './scalars.js';
import { convert, field, type Group, group, inOrder, named, notEmpty, oneOrMany, type Schema, withKeywords } from './schema.js';
import * as stored from './stored-form.js';
import { probeTls } from './tls.js';
import { isAddress, parseShare } from './units.js';

export const url = template(
  `a URL such as http://127.0.0.1:${PORT}/health`,
  (sample) => URL.canParse(sample) && ['http:', 'https:'].includes(new URL(sample).protocol),
);
const address = template(`host:port, such as 127.0.0.1:${PORT}`, isAddress);

export const name = field(text('a name'), 'Its name in incidents. The default is what it checks.');
export const tls = field(probeTls, 'How the certificate behind an https URL is checked.');

const STATUS = /^([1-5]\d\d)(?:-([1-5]\d\d))?$/;
const status = withKeywords(
  parsed('a status such as 200, or a range such as 200-299', (source) => {
    const [, from, to = from] = STATUS.exec(source) ?? [];
    return Number(from) <= Number(to) ? { from: Number(from), to: Number(to) } : undefined;
  }),
  { pattern: STATUS.source, minimum: 100, maximum: 599 },
);
const statuses = oneOrMany(notEmpty(named('status', status)));

const withName = stored.changing({ name: stored.text });

export const PROBES: Readonly<Record<'http' | 'tcp' | 'grpc' | 'command', Group<ProbeSpec>>> = {
  http: convert(
    group({
      http: field(url, 'The URL to request.', { as: 'url', required: true, provides: (value) => ({ url: value }) }),
      tls,
      method: field(oneOf(['GET', 'HEAD', 'POST']), 'The method of the request.', { default: 'GET' }),
      headers: field(texts('a map of headers'), 'The headers of the request.', { default: {} }),
      expect: field(
        { ...statuses, read: (given, scope) => (given.isPresent ? statuses.read(given, scope) : undefined) },
        'The good statuses, single or as ranges.',
        { as: 'expectStatus', default: '200-399' },
      ),
      body: field(pattern, 'A regular expression that the body must match.', { as: 'expectBody' }),
      name,
    }),
    (probe) =>
      inOrder(
        { kind: 'http' as const, name: `http ${probe.url}`, ...probe },
        'kind',
        'name',
        'url',
        'method',
        'headers',
        'expectStatus',
      ),
    withName,
  ),
  tcp: convert(
    group({ tcp: field(address, 'The `host:port` that must accept a connection.', { as: 'address', required: true }), name }),
    (probe) => ({ kind: 'tcp' as const, name: `tcp ${probe.address}`, ...probe }),
    withName,
  ),
  grpc: convert(
    group({
      grpc: field(address, 'The `host:port` to ask with `grpc.health.v1`.', { as: 'address', required: true }),
      service: field(text('the name of a service'), 'The service to ask about. The default is the whole server.'),
      name,
    }),
    ({ service = '', ...probe }) => ({
      kind: 'grpc' as const,
      name: `grpc ${probe.address}${service === '' ? '' : ` ${service}`}`,
      ...probe,
      service,
    }),
    stored.changing({ service: stored.string }),
  ),
  command: convert(
    group({
      command: field(words, 'The command that must exit with 0.', { as: 'line', required: true }),
      cwd: field(directoryOf(pathOf(template('a directory'))), 'Its working directory.'),
      env: field(texts('a map of variables'), 'Its additional variables.', { default: {} }),
      name,
    }),
    ({ line, ...probe }) => {
      const spec = {
        kind: 'command' as const,
        name: `command ${line.join(' ')}`,
        command: line[0]!,
        args: line.slice(1),
        ...probe,
      };
      return inOrder(spec, 'kind', 'name', 'command', 'args', 'env');
    },
    stored.changing({ line: undefined, command: stored.string, args: stored.list(stored.string) }),
  ),
};

/** A busy program answers within seconds. An exit or a stop is told by the kernel, and does not wait for this. */
export const timeout = (minMs: Millis) =>
  field(duration({ minMs }), 'A later answer is a failure.', { as: 'timeoutMs', default: '5s' });

export const every = (fallback: string, minMs: Millis = 50) =>
  field(duration({ minMs }), 'The time between two checks. The longer default is that of `command`, `disk` and the databases.', {
    as: 'everyMs',
    default: fallback,
  });

/**
 * The default is eight of ten. Probed once a second, a program that fails one answer in ten at random reaches that about
 * once a month.
 */
const SHARE = 0.8;
const WINDOW_ANSWERS = 10;
/** A probe that is asked seldom must not take minutes to fail. */
const WINDOW_DEFAULT_MS_MAX: Millis = 30_000;
/** Every answer within the window is kept. */
const WINDOW_MS_MAX: Millis = 600_000;
const FAILURES_MIN = 3;

const inARow = convert(whole(1, 100), (count) => ({ failures: count }));
const asShare = parsed('a share of a time up to 10m, such as 50% over 30s, or a number of bad answers in a row', (source) => {
  const [amount = '', time = '', ...rest] = source.split(' over ');
  const share = parseShare(amount.trim()) ?? 0;
  const overMs = parseLenientDuration(time.trim()) ?? 0;
  const isRight = share > 0 && overMs > 0 && overMs <= WINDOW_MS_MAX && rest.length === 0;
  return isRight ? { failures: FAILURES_MIN, window: { share, overMs } } : undefined;
});
const failures: Schema<Pick<ProbeTiming, 'failures' | 'window'>> = named('failures', {
  expected: asShare.expected,
  shape: v.union([inARow.shape, v.pipe(v.string(), v.regex(/^[\d.]+ ?% +over +\S.*$/))]),
  read: (given, scope) => (given.source?.includes('%') ? asShare : inARow).read(given, scope),
});

export const probeTiming = (defaults: { readonly every: string; readonly slow: string }): Group<ProbeTiming> =>
  convert(
    group({
      every: every(defaults.every),
      timeout: timeout(10),
      slow: field(
        duration({ minMs: 10 }),
        'Slower answers are reported, and nothing is done about them. The longer default is that of `command` and the databases.',
        {
          as: 'slowMs',
          default: defaults.slow,
        },
      ),
      failures: field(
        failures,
        'The bad answers that make it fail: a number in a row, or a share such as `50% over 30s`. The default is 80% over ten intervals, 30s at most.',
      ),
    }),
    ({ failures: given, ...timing }) => {
      const window = { share: SHARE, overMs: Math.min(WINDOW_ANSWERS * timing.everyMs, WINDOW_DEFAULT_MS_MAX) };
      return { ...timing, ...(given ?? { failures: FAILURES_MIN, window }) };
    },
  );
