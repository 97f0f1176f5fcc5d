// Reads this host's logs for the page. Every read has a budget, because it runs in the agent, and a program can log without limit.
import { stripVTControlCharacters } from 'node:util';
import { LEFT_OUT } from '@reknit/base';
import { type Incident, isFailover, isFinal } from '@reknit/recovery';
import { orElse } from '../common/files.js';
import { timeOfLine } from '../logs/line-time.js';
import { LogFile, type RawLine } from '../logs/log-file.js';
import { type LogSource, logSources } from '../logs/read-logs.js';
import type { LogLine, Streams } from './api.js';
import type { EventStream } from './event-stream.js';
import { entryOf } from './incident-records.js';
import type { Redact } from './redaction.js';

const FOLLOW_EVERY_MS = 500;
/** Nobody reads faster. If a log has more new lines, the follower jumps to its end. */
const FRESH_LINES_MAX = 100;
/** The configuration is read again after this many turns, so that new instances join. */
const SOURCES_EVERY_TURNS = 10;
const READ_CHARACTERS_MAX = 2 * 1024 * 1024;
const SENT_CHARACTERS_MAX = 256 * 1024;
/** A line is redacted before it is cut, and this far, so that a secret at the cut is still recognised. */
const LINE_CHARACTERS = { redacted: 8000, sent: 2000 };
const NEARBY = { searched: 5000, marginMs: 60_000, before: 30, after: 50 };

type Followed = LogSource & { file: LogFile; readonly parse: (lines: readonly RawLine[]) => readonly LogLine[] };

/** @throws OperationError if this host has no such name */
export async function followLogs(
  stream: EventStream<Streams['GET /api/logs']['events']>,
  sources: () => readonly LogSource[],
  { lines, redactor }: { readonly lines: number; readonly redactor: () => Promise<Redact> },
): Promise<void> {
  const followed: Followed[] = [];
  const pastOfNew = (): readonly LogLine[] => {
    const added = sources().filter(({ path }) => !followed.some((log) => log.path === path));
    return added.flatMap((source) => {
      const log = { ...source, file: new LogFile(source.path), parse: parserOf(source.subject) };
      followed.push(log);
      return log.parse(take(log.file.past(Math.ceil(lines / added.length), 0), lines).lines);
    });
  };
  const send = async (found: readonly LogLine[]): Promise<boolean> =>
    stream.send('lines', shown(inOrder(found), await redactor()));
  const past = pastOfNew();
  stream.open();
  await send(past);
  for (let turn = 1; await stream.pause(FOLLOW_EVERY_MS); turn++) {
    if (stream.isBlocked) continue;
    const share = Math.ceil(FRESH_LINES_MAX / followed.length);
    const found = [
      ...followed.flatMap((log) => freshLines(log, share)),
      ...(turn % SOURCES_EVERY_TURNS === 0 ? pastOfNew() : []),
    ];
    if (found.length > 0) await send(found);
  }
}

function freshLines(log: Followed, count: number): readonly LogLine[] {
  const { lines, isWhole } = take(log.file.fresh(), count);
  if (isWhole) return log.parse(lines);
  log.file = new LogFile(log.path);
  const last = log.parse(take(log.file.past(count, 0), count).lines);
  return [{ subject: log.subject, at: last[0]?.at, text: '… lines are left out here; see  reknit logs' }, ...last];
}

/** Returns the lines around the onset. Lines without a time can be placed only while the incident is recent. */
export function linesNear(dataDir: string, incident: Incident, redact: Redact): readonly LogLine[] {
  const { moments, phase } = incident;
  // The id of a failover begins with the instance that is promoted.
  const { subject } = isFailover(incident) ? entryOf(incident.id) : incident;
  const [source] = orElse(() => logSources(dataDir, subject), []);
  if (source === undefined) return [];
  const from = moments.onset - NEARBY.marginMs;
  const to = (isFinal(incident) ? phase.at : Date.now()) + NEARBY.marginMs;
  const read = orElse(() => take(new LogFile(source.path).past(NEARBY.searched, from), NEARBY.searched).lines, []);
  const lines = parserOf(subject)(read);
  if (lines.every(({ at }) => at === undefined)) return Date.now() <= to ? shown(lines.slice(-NEARBY.after), redact) : [];
  const before = lines.filter(({ at }) => at !== undefined && at >= from && at < moments.onset);
  const after = lines.filter(({ at }) => at !== undefined && at >= moments.onset && at <= to);
  return shown([...before.slice(-NEARBY.before), ...after.slice(0, NEARBY.after)], redact);
}

function take(all: Iterable<RawLine>, count: number): { readonly lines: readonly RawLine[]; readonly isWhole: boolean } {
  const lines: RawLine[] = [];
  let characters = 0;
  for (const line of all) {
    characters += line.text.length;
    if (lines.length >= count || characters > READ_CHARACTERS_MAX) return { lines, isWhole: false };
    lines.push(line);
  }
  return { lines, isWhole: true };
}

/** A line without a time gets that of the line before. A private key spans lines, so it is removed here. */
function parserOf(subject: string): Followed['parse'] {
  let at: number | undefined;
  let isInKey = false;
  return (lines) =>
    lines.map((line) => {
      const text = stripVTControlCharacters(line.text.slice(0, LINE_CHARACTERS.redacted));
      const wasInKey = isInKey;
      const mark = text.includes('PRIVATE KEY-----')
        ? text.match(/-----(?:BEGIN|END)(?= [A-Z ]*PRIVATE KEY-----)/g)?.at(-1)
        : undefined;
      if (mark !== undefined) isInKey = mark.endsWith('BEGIN');
      at = timeOfLine(text) ?? at;
      return { subject, at, text: wasInKey ? LEFT_OUT : text };
    });
}

/** Logs are merged by time only if every line has one. */
function inOrder(lines: readonly LogLine[]): readonly LogLine[] {
  const isMergeable = lines.every(({ at }) => at !== undefined) && lines.some(({ subject }) => subject !== lines[0]?.subject);
  return isMergeable ? lines.toSorted((left, right) => left.at! - right.at!) : lines;
}

/** Keeps the last lines that fit. The others need no redacting. */
function shown(lines: readonly LogLine[], redact: Redact): readonly LogLine[] {
  let characters = 0;
  const dropped = lines.findLastIndex(({ text }) => (characters += text.length) > SENT_CHARACTERS_MAX);
  return lines
    .slice(dropped + 1)
    .map((line) =>
      line.text.length <= LINE_CHARACTERS.sent ? line : { ...line, text: `${redact(line.text).slice(0, LINE_CHARACTERS.sent)}…` },
    );
}
