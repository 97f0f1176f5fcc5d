// One round of a log detector matches the new lines against a pattern. Instruments that can do this on another thread
// keep a program's output off the agent's event loop. With other instruments, a pattern that takes too long is given up
// for good.
import type { Millis } from '@reknit/base';
import { say } from '@reknit/base/codes';
import type { Signal } from '@reknit/model';
import { LINE_CHARACTERS_MAX, LogPattern } from './log-pattern.js';
import type { OutputLog, Round, RoundContext } from './round.js';
import type { DetectSpec } from './spec.js';

type LogSpec = Extract<DetectSpec, { readonly kind: 'log' }>;

/** A log is checked four times a second, which costs one stat call each time. */
const LOG_EVERY_MS: Millis = 250;
/** One round reads at most a megabyte. A pattern that needs this long for it backtracks excessively on some lines. */
const PATTERN_MS_MAX: Millis = 500;
/** It takes this many slow rounds in a row, because one may be slow while the whole machine stands still. */
const PATTERN_SLOW_LOOKS = 2;
const SKIPS_REPORTED_EVERY_MS: Millis = 60_000;

export function logRound(spec: LogSpec, context: RoundContext, output: OutputLog | undefined): Round {
  const { name, pattern, count, withinMs, source } = spec;
  const matcher = new LogPattern({ name, pattern: new RegExp(pattern), count, withinMs, redact: context.redact });
  const log: OutputLog | undefined = source.kind === 'file' ? { path: source.path, from: 'end' } : output;
  if (log !== undefined) return readElsewhere(spec, context, log, matcher) ?? readHere(spec, context, log, matcher);
  context.warn(`${name}: its output is not logged, so the pattern cannot be matched`);
  const run = async (): Promise<undefined> => void context.noteInput(say('detector.no-output').text);
  return { everyMs: LOG_EVERY_MS, run, end: () => undefined };
}

const whyUnread = ({ path }: OutputLog): string => say('detector.no-log', { path }).text;

function readElsewhere(
  { name, pattern }: LogSpec,
  context: RoundContext,
  log: OutputLog,
  matcher: LogPattern,
): Round | undefined {
  const reader = context.instruments.readLog?.({ ...log, pattern, lineCharactersMax: LINE_CHARACTERS_MAX });
  if (reader === undefined) return undefined;
  let warned = false;
  const noteSkipped = skipReporter(name, context);
  const read = async (): Promise<Signal | undefined> => {
    const { matched, last, passedOver, failed, skippedBytes = 0, isUnread } = await reader.read();
    context.noteInput(isUnread || failed !== undefined ? whyUnread(log) : undefined);
    noteSkipped(skippedBytes);
    if (failed !== undefined) context.warn(`${name}: recent log lines were skipped: ${failed}`);
    if (last !== undefined) matcher.noteMatches(matched, last, context.stamp());
    if (passedOver > 0 && !warned)
      context.warn(`${name}: the pattern ${pattern} is too slow on some lines, which are skipped: simplify it`);
    warned ||= passedOver > 0;
    return matcher.signal(context.stamp());
  };
  return { everyMs: LOG_EVERY_MS, run: read, end: () => reader.close() };
}

function readHere({ name, pattern }: LogSpec, context: RoundContext, log: OutputLog, matcher: LogPattern): Round {
  const tail = context.instruments.tail(log.path, log.from);
  const noteSkipped = skipReporter(name, context);
  let slowInARow = 0;
  const read = (): Signal | undefined => {
    if (slowInARow >= PATTERN_SLOW_LOOKS) return void context.noteInput(say('detector.slow-pattern', { pattern }).text);
    const { lines, skippedBytes, position } = tail.read();
    context.noteInput(position === undefined ? whyUnread(log) : undefined);
    noteSkipped(skippedBytes);
    const before = context.clock.now();
    matcher.note(lines, context.stamp());
    const isSlow = context.clock.now() - before > PATTERN_MS_MAX;
    if (lines.length > 0) slowInARow = isSlow ? slowInARow + 1 : 0;
    if (slowInARow >= PATTERN_SLOW_LOOKS)
      context.warn(`${name}: the pattern ${pattern} is too slow and has been disabled: simplify it`);
    return matcher.signal(context.stamp());
  };
  return { everyMs: LOG_EVERY_MS, run: () => Promise.resolve(read()), end: () => tail.close() };
}

function skipReporter(name: string, { clock, warn }: RoundContext): (bytes: number) => void {
  let unreported = 0;
  let reportedAt = Number.NEGATIVE_INFINITY;
  return (bytes) => {
    unreported += bytes;
    if (unreported === 0 || clock.now() - reportedAt < SKIPS_REPORTED_EVERY_MS) return;
    warn(`${name}: ${unreported} bytes of the log were skipped, so a match may have been missed: make the program log less`);
    [unreported, reportedAt] = [0, clock.now()];
  };
}
