// Finds the record at which a restore to a moment stops.
//
// PostgreSQL's own recovery to a time stops only at the first commit after it. By then it has replayed what no rollback undoes, such as
// the removal of the files by DROP DATABASE. So Reknit looks for the last commit before the moment, and recovers to that.
import { join } from 'node:path';
import { BackupError } from '@reknit/backup/files';
import { segmentName } from '../archive/wal-files.js';
import { segmentStart } from '../timelines.js';
import { reportingExit, requireEndOfPipedWal } from '../wal-dump.js';
import type { PlaceJob } from './pgbackrest.js';
import type { Repository } from './repository.js';
import { LONG_SILENCE_MS, runProgram, splitOutput } from './run-program.js';
import { download, fetchSegment, parseCommit, withDownloads } from './stored-wal.js';

const TRANSACTIONS = `${reportingExit('"$0" --rmgr=Transaction --path=. "$@"')} | cut -c -500`;

interface Search {
  readonly repository: Repository;
  /** They follow each other, and the last of them has a commit at or after the moment. */
  readonly segments: readonly string[];
  readonly micros: number;
  /** The downloads go below this directory. */
  readonly parent: string;
}

/** @returns its offset, or 0 if these segments have none */
export async function lastCommitBefore(job: PlaceJob, search: Search): Promise<number> {
  const { repository, parent, micros } = search;
  const { segmentBytes, major } = repository;
  job.call.onProgress('looking for the last commit before the moment');
  const around = await segmentsAround(job, search);
  let [offset, isPassed] = [0, false];
  const onOutput = splitOutput(/\n/, (line) => {
    const commit = isPassed ? undefined : parseCommit(line);
    if (commit === undefined) return;
    if (commit.micros < micros) offset = commit.offset;
    else isPassed = true;
  });
  // A record may span segments, so they are read together. pg_waldump needs them under the names of one timeline.
  await withDownloads(job, repository, parent, async (directory) => {
    const files: string[] = [];
    for (const name of around) {
      const file = segmentName(1, segmentStart(name, segmentBytes), segmentBytes);
      if (!(await fetchSegment(job, repository, { directory, name, file }))) break;
      files.push(file);
    }
    const program = join(job.site.tools(job.call, major).directory, 'pg_waldump');
    const options = { cwd: directory, env: { TZ: 'UTC' }, silenceMs: LONG_SILENCE_MS, onOutput };
    if (files.length === 0) return;
    const exit = await runProgram(job, ['/bin/sh', '-c', TRANSACTIONS, program, files[0]!, files.at(-1)!], options);
    if (!isPassed) requireEndOfPipedWal(exit);
  });
  if (isPassed) return offset;
  throw new BackupError(
    'damaged',
    `the WAL in ${job.place.to} cannot be read around that moment: choose an earlier one with  --to`,
  );
}

/** Bisects. The result begins with the last segment whose last commit is earlier, and ends with the next one that has a commit. */
async function segmentsAround(job: PlaceJob, { repository, segments, micros }: Search): Promise<readonly string[]> {
  let [first, last] = [0, segments.length - 1];
  // The segments from `end` to `last` are known to have no commit.
  for (let end = last; end - first > 1;) {
    const middle = Math.floor((first + end) / 2);
    let at = middle - 1;
    let found: number | undefined;
    while (found === undefined && ++at < end) found = (await download(job, repository, segments[at]!)).lastCommit?.micros;
    if (found !== undefined && found < micros) first = at;
    else [end, last] = [middle, found === undefined ? last : at];
  }
  return segments.slice(first, last + 1);
}
