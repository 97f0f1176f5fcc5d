// `detect:` and `verify:`. The kind of an entry is given by the field that it has, such as `http` or `log`.
import { type DetectSpec, type ProbeSpec, parseThreshold, type VerifySpec } from '@reknit/diagnosis';
import * as v from 'valibot';
import { LOGINS } from './logins.js';
import { absolute } from './paths.js';
import { every, name, PROBES, probeTiming, timeout, tls, url } from './probes.js';
import { duration, PORT, parsed, pattern, template, text, whole } from './scalars.js';
import { anyMap, convert, field, type Group, inline, inOrder, list, map, notEmpty, type Schema, storedAs } from './schema.js';
import * as stored from './stored-form.js';
import { parseBytes, parseShare } from './units.js';

/** More entries are probably a mistake, and each one costs a periodic probe. */
const ENTRIES_MAX = 32;

const entries = <Value>(expected: string, kinds: Readonly<Record<string, Schema<Value>>>): Schema<readonly Value[]> =>
  list(expected, notEmpty(entry(expected, kinds), 'an entry'), { max: ENTRIES_MAX });

function entry<Value>(expected: string, kinds: Readonly<Record<string, Schema<Value>>>): Schema<Value> {
  const names = Object.keys(kinds);
  return anyMap(expected, v.union(Object.values(kinds).map(({ shape }) => shape)), (given, scope) => {
    const [kind, second] = names.filter((each) => given.has(each));
    if (kind === undefined) return given.fail(`does not say what to check: expected one of ${names.join(', ')}`);
    if (second !== undefined) return given.failAt(second, `cannot be combined with ${kind}: make two entries`);
    return given.get(kind).isPresent
      ? kinds[kind]!.read(given, scope)
      : given.failAt(kind, 'is empty: expected something to check');
  });
}

const forEachProbe = <Value>(
  probes: Readonly<Record<string, Group<ProbeSpec>>>,
  schemaOf: (probe: Group<ProbeSpec>, kind: string) => Schema<Value>,
): Record<string, Schema<Value>> =>
  Object.fromEntries(Object.entries(probes).map(([kind, probe]) => [kind, schemaOf(probe, kind)]));

const threshold = convert(text('a threshold such as "process_resident_memory_bytes > 500MB for 10s"'), (source, given) => {
  const result = parseThreshold(source);
  if (!result.ok) return given.fail(`is not a valid threshold: expected ${result.expected} at its column ${result.column}`);
  if (result.threshold.metric.includes('_bytes') && /[<>=]\s*[\d.]+\s*m\b/.test(source))
    given.warn('compares bytes with a number in "m", which means minutes: write MB or MiB');
  return { source, parts: result.threshold };
});

const metric = convert(
  map('a map', {
    metric: field(
      threshold,
      'A threshold, such as `process_resident_memory_bytes > 500MB for 10s` or `rate(errors_total) >= 5`.',
      {
        as: 'threshold',
        required: true,
      },
    ),
    url: field(url, "A page in Prometheus's text format.", {
      required: `where the metrics are, such as http://127.0.0.1:${PORT}/metrics`,
      ifEmpty: 'drop',
      provides: (value) => ({ url: value }),
    }),
    tls,
    every: every('1s'),
    timeout: timeout(10),
    name,
  }),
  ({ threshold: { source, parts }, ...spec }): DetectSpec =>
    inOrder(
      { kind: 'metric' as const, name: `metric ${source}`, ...spec, ...parts },
      'kind',
      'name',
      'url',
      'everyMs',
      'timeoutMs',
    ),
  stored.changing({ threshold: undefined, metric: stored.text }),
);

const log = convert(
  map('a map', {
    log: field(pattern, 'A regular expression that is tried on each line.', { as: 'pattern', required: true }),
    file: field(absolute(template('the path of a file')), "The file to read. The default is the instance's own output."),
    count: field(whole(1, 1_000_000), 'The number of matching lines that is a failure.', { default: 1 }),
    within: field(duration(), 'The time in which they are counted.', { as: 'withinMs', default: '1m' }),
    name,
  }),
  ({ pattern: expression, file, ...spec }): DetectSpec => ({
    kind: 'log',
    name: `log ${expression}`,
    pattern: expression,
    source: file === undefined ? { kind: 'output' } : { kind: 'file', path: file },
    ...spec,
  }),
  stored.changing({ file: undefined, source: stored.object({ kind: stored.text }) }),
);

const minFree = convert(
  parsed('an amount such as 2GB, or a share such as 10%', (source) => {
    const share = parseShare(source);
    const bytes = share === undefined ? parseBytes(source) : 0;
    return bytes === undefined ? undefined : { minFreeBytes: bytes, minFreeShare: share ?? 0 };
  }),
  (limit, given) => {
    if (/^[\d.]+$/.test(given.source ?? '') && Number(given.source) > 0)
      given.warn(`has no unit, so it means ${given.source} bytes: write a unit as in 2GB, or a share as in 10%`);
    return limit;
  },
);

const disk = convert(
  map('a map', {
    disk: field(absolute(template('any path of the file system')), 'Any path on the file system.', {
      as: 'path',
      required: true,
    }),
    minFree: field(minFree, 'The space that must be free: an amount such as `2GB`, or a share.', { default: '5%' }),
    every: every('10s', 1000),
    name,
  }),
  ({ path, minFree: limit, ...spec }, given): DetectSpec => ({
    kind: 'disk',
    name: `disk ${given.get('disk').source}`,
    path,
    ...limit,
    ...spec,
  }),
  stored.changing({ minFree: undefined }),
);

const detectors = entries<DetectSpec>(`a list such as [{ http: "http://127.0.0.1:${PORT}/health", every: 1s }]`, {
  ...forEachProbe({ ...PROBES, ...LOGINS }, (probe, kind) => {
    // A command starts a process for each check, and a login may.
    const defaults = kind === 'command' || kind in LOGINS ? { every: '10s', slow: '2s' } : { every: '1s', slow: '500ms' };
    return convert(
      map('a map', { probe: inline(probe), timing: inline(probeTiming(defaults)) }),
      (spec) => spec.probe && spec.timing && { kind: 'probe' as const, probe: spec.probe, ...spec.timing },
    );
  }),
  metric,
  log,
  disk,
});

const storedProbe = stored.object({ probe: stored.byKind(PROBES), timeoutMs: stored.milliseconds() });

export const detect = storedAs(stored.list(stored.byKind({ probe: { stored: storedProbe }, metric, log, disk })), detectors);

type Verification = VerifySpec['probes'][number] | { readonly soakMs: number };

const SINGLE_PROBES = forEachProbe<VerifySpec['probes'][number]>(PROBES, (fields) =>
  convert(map('a map', { probe: inline(fields), timeout: timeout(1) }), ({ probe, ...rest }) => probe && { probe, ...rest }),
);

export const singleProbe = storedAs(storedProbe, entry('a probe such as { http: "http://127.0.0.1:80/health" }', SINGLE_PROBES));

export const verify = convert(
  entries<Verification>(`a list such as [{ http: "http://127.0.0.1:${PORT}/ready" }, { soak: 10s }]`, {
    ...SINGLE_PROBES,
    soak: map('a map', {
      soak: field(duration({ minMs: 0 }), 'No detector may fail for this long.', { as: 'soakMs', required: true }),
    }),
  }),
  (all): VerifySpec => ({ probes: all.filter((each) => 'probe' in each), ...all.findLast((each) => 'soakMs' in each) }),
  () => stored.object({ probes: stored.list(storedProbe), soakMs: v.optional(stored.milliseconds()) }),
);
