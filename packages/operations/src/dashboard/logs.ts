// Reads this host's logs for the page. Every read has a budget, because it runs in the agent, and a program can log without limit.
import { stripVTControlCharacters } from 'node:util';
import { LEFT_OUT } from '@reknit/base';
import { timeOfLine } from '@reknit/examine';
import type { LogQuery } from '@reknit/host/agent';
import { type Incident, isFailover, isFinal } from '@reknit/model';
import { orElse } from '../common/files.js';
import { LogFile, type RawLine } from '../logs/log-file.js';
import { type LogSource, logSources } from '../logs/read-logs.js';
import type { LogLine } from './api.js';
import { entryOf } from './incident-records.js';
import type { Redact } from './redaction.js';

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

export class LogFollower {
  readonly #sources: () => readonly LogSource[];
  readonly #lines: number;
  readonly #followed: Followed[] = [];
  #turn = 0;

  constructor(sources: () => readonly LogSource[], lines: number) {
    this.#sources = sources;
    this.#lines = lines;
  }

  /** Returns the last lines at first, and then the new ones. @throws OperationError if this host has no such name */
  next(): readonly LogLine[] {
    const share = Math.ceil(FRESH_LINES_MAX / this.#followed.length);
    const fresh = this.#followed.flatMap((log) => freshLines(log, share));
    const past = this.#turn % SOURCES_EVERY_TURNS === 0 ? this.#pastOfNew() : [];
    this.#turn++;
    return [...fresh, ...past];
  }

  #pastOfNew(): readonly LogLine[] {
    const added = this.#sources().filter(({ path }) => !this.#followed.some((log) => log.path === path));
    return added.flatMap((source) => {
      const log = { ...source, file: new LogFile(source.path), parse: parserOf(source.subject) };
      this.#followed.push(log);
      return log.parse(take(log.file.past(Math.ceil(this.#lines / added.length), 0), this.#lines).lines);
    });
  }
}

function freshLines(log: Followed, count: number): readonly LogLine[] {
  const { lines, isWhole } = take(log.file.fresh(), count);
  if (isWhole) return log.parse(lines);
  log.file = new LogFile(log.path);
  const last = log.parse(take(log.file.past(count, 0), count).lines);
  return [{ subject: log.subject, at: last[0]?.at, text: '… lines are left out here; see  reknit logs' }, ...last];
}

type LogWindow = Extract<LogQuery, { onset: number }>;

export function windowOf(incident: Incident): LogWindow {
  // The id of a failover begins with the instance that is promoted.
  const { subject } = isFailover(incident) ? entryOf(incident.id) : incident;
  return { name: subject, onset: incident.moments.onset, end: isFinal(incident) ? incident.phase.at : Date.now() };
}

/** Returns the lines around the onset. Lines without a time can be placed only while the incident is recent. */
export function linesNear(dataDir: string, { name: subject, onset, end }: LogWindow, redact: Redact): readonly LogLine[] {
  const [source] = orElse(() => logSources(dataDir, subject), []);
  if (source === undefined) return [];
  const from = onset - NEARBY.marginMs;
  const to = end + NEARBY.marginMs;
  const read = orElse(() => take(new LogFile(source.path).past(NEARBY.searched, from), NEARBY.searched).lines, []);
  const lines = parserOf(subject)(read);
  if (lines.every(({ at }) => at === undefined)) return Date.now() <= to ? shown(lines.slice(-NEARBY.after), redact) : [];
  const before = lines.filter(({ at }) => at !== undefined && at >= from && at < onset);
  const after = lines.filter(({ at }) => at !== undefined && at >= onset && at <= to);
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
export function inOrder(lines: readonly LogLine[]): readonly LogLine[] {
  const isMergeable = lines.every(({ at }) => at !== undefined) && lines.some(({ subject }) => subject !== lines[0]?.subject);
  return isMergeable ? lines.toSorted((left, right) => left.at! - right.at!) : lines;
}

/** Keeps the last lines that fit. The others need no redacting. */
export function shown(lines: readonly LogLine[], redact: Redact): readonly LogLine[] {
  let characters = 0;
  const dropped = lines.findLastIndex(({ text }) => (characters += text.length) > SENT_CHARACTERS_MAX);
  return lines
    .slice(dropped + 1)
    .map((line) =>
      line.text.length <= LINE_CHARACTERS.sent ? line : { ...line, text: `${redact(line.text).slice(0, LINE_CHARACTERS.sent)}…` },
    );
}
