// Reads which destinations a proxy of this host cannot connect to.
import { type Millis, readJson } from '@reknit/base';
import type { NoticeFacts } from '@reknit/recovery/causes';
import * as v from 'valibot';
import { readText } from '../process/proc-table.js';
import type { ClosedPaths } from '../proxy/paths.js';

/** A restart or a failover is over by then, or has been reported by its own host. */
const CLOSED_FOR_MS: Millis = 8000;
/** A proxy that runs writes the file more often while a path is closed. */
const FRESH_MS: Millis = 15_000;
const PATHS_MAX = 8;

const FILE: v.GenericSchema<unknown, ClosedPaths> = v.object({
  at: v.number(),
  closed: v.array(v.object({ address: v.string(), error: v.string(), since: v.number() })),
});

/** @param stamp the present moment, on the clock of the result */
export function closedPathsIn(file: string, stamp: number): NonNullable<NoticeFacts['closedPaths']> {
  const read = readJson(FILE, () => readText(file));
  const now = Date.now();
  if (read === undefined || Math.abs(now - read.at) > FRESH_MS) return [];
  const { at, closed } = read;
  return closed
    .filter(({ since }) => at - since >= CLOSED_FOR_MS)
    .slice(0, PATHS_MAX)
    .map((each) => ({ ...each, since: each.since + stamp - now }));
}
