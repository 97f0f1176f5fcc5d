// `reknit logs`: the output of instances and members, each line with the name of its source.

import { deploymentIn, findCluster, task } from '@reknit/operations/cluster';
import { orElse, unreachableError } from '@reknit/operations/common';
import { type LogLine, type LogSource, logSources, readLogs } from '@reknit/operations/logs';
import * as v from 'valibot';
import { EXIT } from '../exit-codes.js';
import type { RoutedFlags } from '../flag-values.js';
import { jsonLine } from '../output/json.js';
import { createTerminal } from '../output/terminal.js';

export interface LogsFlags extends RoutedFlags {
  readonly follow?: boolean;
  readonly lines?: number;
  readonly since?: number;
}

const LINES_DEFAULT = 50;

const NUMBER = v.exactOptional(v.number());
const QUERY = v.object({
  name: v.optional(v.string()),
  others: v.optional(v.array(v.string())),
  follow: v.exactOptional(v.boolean()),
  lines: NUMBER,
  since: NUMBER,
});

/** `width` is that of the longest name. */
export const LOGS = task(
  'logs',
  QUERY,
  async (query: v.InferOutput<typeof QUERY>, onLine: (line: LogLine & { width: number }) => unknown) => {
    const { name, others = [], follow, since, lines = since === undefined ? LINES_DEFAULT : Number.POSITIVE_INFINITY } = query;
    const found = findCluster(undefined).dataDir;
    if (found === undefined) throw unreachableError('no data directory is known here', 'name it with --data');
    const { dataDir } = deploymentIn(found);
    const find = (): readonly LogSource[] => [
      ...new Map([name, ...others].flatMap((each) => logSources(dataDir, each)).map((each) => [each.path, each])).values(),
    ];
    let known = find();
    // A component that is removed meanwhile may come back.
    const sources = (): readonly LogSource[] => {
      known = orElse(find, known);
      return known;
    };
    const readerGone = new AbortController();
    process.stdout.once('error', () => readerGone.abort());
    for await (const each of readLogs(sources, { lines, since, followUntil: follow === true ? readerGone.signal : undefined }))
      await onLine({ width: Math.max(...known.map(({ subject }) => subject.length)), ...each });
  },
);

export async function logs([name, ...others]: readonly string[], flags: LogsFlags): Promise<number> {
  const { line, paint } = createTerminal();
  const undated = new Set<string>();
  let isEmpty = true;
  await LOGS.run({ ...flags, name, ...(others.length > 0 && { others }) }, ({ subject, at, text, width }) => {
    isEmpty = false;
    if (flags.since !== undefined && at === undefined && !undated.has(subject)) {
      undated.add(subject);
      console.error(`warning: ${subject} has lines without a time; they may be older than --since`);
    }
    if (flags.json === true) jsonLine<'logs'>({ format: 1, subject, at: at ?? null, text });
    else line(`${paint.cyan(subject.padEnd(width))} | ${text}`);
  });
  if (isEmpty && name !== undefined && flags.host !== undefined)
    console.error(`host ${flags.host} has no matching log lines of ${name};  reknit status  shows where it runs`);
  return EXIT.ok;
}
