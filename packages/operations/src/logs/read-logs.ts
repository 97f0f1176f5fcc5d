// Merges the logs of instances and members on this host. It reads only files, so it works without an agent.
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { subjectsOf } from '@reknit/config';
import { timeOfLine } from '@reknit/examine';
import { agentLogPath, componentsDirectory } from '@reknit/host/agent';
import { asRunnable } from '@reknit/kinds';
import { instantiate } from '@reknit/launch';
import { subjectsNamed } from '../cluster/agent/agent-request.js';
import { readConfigWithFound } from '../cluster/layout/agent-config.js';
import { privateMemberIn } from '../cluster/layout/layout.js';
import { sleep } from '../common/sleep.js';
import { LogFile, type RawLine } from './log-file.js';

export interface LogSource {
  readonly subject: string;
  readonly path: string;
}

export interface LogLine {
  readonly subject: string;
  /** The time in the line, or else in the last line before it that has one. */
  readonly at: number | undefined;
  readonly text: string;
}

export interface LogOptions {
  /** The number of past lines of each log. */
  readonly lines: number;
  readonly since?: number | undefined;
  /** New lines follow until it is aborted. */
  readonly followUntil?: AbortSignal | undefined;
}

const FOLLOW_EVERY_MS = 200;
/** A banner or the rest of a stack trace takes its place from the next time, if that comes within this many lines. */
const UNDATED_HEAD_MAX = 1000;

/**
 * @param name a component, an instance, a member or `agent`; by default all but the agent
 * @throws OperationError if there is no such name
 */
export function logSources(dataDir: string, name: string | undefined): readonly LogSource[] {
  const all = declaredSources(dataDir);
  const isTaken = all.some(({ subject, component }) => [subject, component].includes('agent'));
  if (name === 'agent' && !isTaken) return [{ subject: name, path: agentLogPath(dataDir) }];
  const wanted = name === undefined ? undefined : subjectsNamed(dataDir, name);
  const hidden = privateMemberIn(dataDir);
  const named = all.filter(({ subject }) => wanted?.includes(subject) ?? subject !== hidden);
  // Instances that share a file appear once, under the name of their component.
  return named
    .filter((source) => named.find(({ path }) => path === source.path) === source)
    .map(({ subject, component, path }) => ({
      subject: all.some((other) => other.path === path && other.subject !== subject) ? component : subject,
      path,
    }));
}

function declaredSources(dataDir: string): readonly (LogSource & { readonly component: string })[] {
  const { nodes = [], components = [] } = readConfigWithFound(dataDir) ?? {};
  const ofInstances = components.map(asRunnable).flatMap((component) =>
    subjectsOf(component).map((subject, at) => {
      const { file } = instantiate(component, { instance: at + 1, port: component.ports[at] }).log;
      return { subject, component: component.name, path: file ?? join(componentsDirectory(dataDir), `${subject}.log`) };
    }),
  );
  return [...nodes.map(({ name, logFile }) => ({ subject: name, component: name, path: logFile })), ...ofInstances];
}

/** @param sources is asked again while following, so that new instances join */
export async function* readLogs(sources: () => readonly LogSource[], options: LogOptions): AsyncGenerator<LogLine> {
  const { lines, since = 0, followUntil } = options;
  const readers = new Map<string, Reader>();
  const addNew = (): readonly Reader[] =>
    sources()
      .filter(({ path }) => !readers.has(path))
      .map(({ subject, path }) => readers.set(path, { subject, file: new LogFile(path), at: undefined }).get(path)!);
  function* past({ file }: Reader): Generator<RawLine> {
    yield* file.past(lines, since);
    if (followUntil === undefined) yield* file.unfinished();
  }
  const pastOfNew = (): Iterator<Timed>[] => addNew().map((reader) => timed(reader, past(reader), since));
  yield* merged(pastOfNew());
  while (followUntil?.aborted === false) {
    await sleep(FOLLOW_EVERY_MS);
    yield* merged([...[...readers.values()].map((reader) => timed(reader, reader.file.fresh(), 0)), ...pastOfNew()]);
  }
}

interface Reader {
  readonly subject: string;
  readonly file: LogFile;
  at: number | undefined;
}

/** A line without a time is ordered by the last change of its file. */
type Timed = LogLine & { readonly order: number };

function* timed(reader: Reader, lines: Iterable<RawLine>, since: number): Generator<Timed> {
  const undated: Timed[] = [];
  for (const { text: raw, modifiedAt } of lines) {
    const text = stripVTControlCharacters(raw);
    reader.at = timeOfLine(text) ?? reader.at;
    const line = { subject: reader.subject, at: reader.at, text, order: reader.at ?? modifiedAt };
    if (reader.at === undefined && undated.length < UNDATED_HEAD_MAX) undated.push(line);
    else {
      yield* [...undated.map((each) => ({ ...each, order: Math.min(each.order, line.order) })), line].filter(
        ({ order }) => order >= since,
      );
      undated.length = 0;
    }
  }
  yield* undated.filter(({ order }) => order >= since);
}

/** The lines of one log keep their order, whatever their times say. */
function* merged(logs: readonly Iterator<Timed>[]): Generator<LogLine> {
  const next = (log: Iterator<Timed>): Timed | undefined => log.next().value;
  const heads = logs.map(next);
  try {
    for (;;) {
      const orders = heads.map((head) => head?.order ?? Number.POSITIVE_INFINITY);
      const first = orders.indexOf(Math.min(...orders));
      const line = heads[first];
      if (line === undefined) return;
      yield { subject: line.subject, at: line.at, text: line.text };
      heads[first] = next(logs[first]!);
    }
  } finally {
    for (const log of logs) log.return?.();
  }
}
