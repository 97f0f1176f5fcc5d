// Reads stored segments back. That finds damage, and tells how far in time a chain reaches. The date of a file cannot tell that,
// because a backlog arrives late and a copy has new dates.

import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { attempt } from '@reknit/base';
import { isInS3 } from '@reknit/config';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import { readControl } from '../data-directory.js';
import { removeTree } from '../layout.js';
import { parseLsn, segmentStart } from '../timelines.js';
import { reportingExit, requireEndOfPipedWal } from '../wal-dump.js';
import { type Chain, chainsOf } from './chains.js';
import { DOWNLOAD_PREFIX } from './directories.js';
import { type PlaceJob, pgBackRest } from './pgbackrest.js';
import { stanzaOf } from './place.js';
import { type Repository, stampOf, unlessDamaged } from './repository.js';
import { requireRoom } from './room.js';
import { runProgram } from './run-program.js';

/** Each segment costs about 50 ms of a core. */
const CHECKED_AT_ONCE = 4;
/** The primary commits every two seconds, so few segments in a row have no commit. */
const SEARCHED_MAX = 64;

const CHECKSUM_AND_LAST_COMMIT = `sha1sum <"$1" && ${reportingExit('"$0" --rmgr=Transaction "$1"')} | grep -a 'desc: COMMIT' | tail -n 1 | cut -c -300`;

/** A client waits for each of these records as for a commit. */
const COMMIT_LINE =
  /lsn: (\w+\/\w+), prev \S+ desc: (?:COMMIT|\w+_PREPARED \d+:|PREPARE gid .*:) (\d{4}-\d\d-\d\d) ([\d:]{8})\.(\d{6}) UTC/;

export interface Commit {
  /** All commits that were acknowledged before this time lie before it in the WAL. */
  readonly time: number;
  /** The same time in microseconds. */
  readonly micros: number;
  readonly offset: number;
}

export interface DatedChain extends Chain {
  readonly lastCommit: Commit | undefined;
}

export interface Examined extends Repository {
  readonly chains: readonly DatedChain[];
}

interface Reading {
  readonly isDamaged: boolean;
  readonly lastCommit?: Commit | undefined;
}

export class StoredWal {
  /** By the stamp of the file, so that one that has changed is read again. */
  readonly #readings: Map<string, Reading> = new Map();
  #lastSeen: Repository['segmentFiles'] = new Map();

  /** Returns the repository without the segments that are known to be damaged. */
  async examine(job: PlaceJob, repository: Repository): Promise<Examined> {
    const { segmentFiles } = repository;
    const stamps = new Map([...segmentFiles].map(([name, file]) => [name, stampOf(file)]));
    const present = new Set(stamps.values());
    for (const stamp of this.#readings.keys()) if (!present.has(stamp)) this.#readings.delete(stamp);
    for (const name of this.#dueForCheck(job, repository)) await this.#read(job, repository, name);
    this.#lastSeen = segmentFiles;
    const isIntact = (name: string): boolean => this.#readings.get(stamps.get(name)!)?.isDamaged !== true;
    // The search for a commit may find more damage, which shortens a chain.
    for (;;) {
      const intact = { ...repository, segments: new Set([...repository.segments].filter(isIntact)) };
      const chains: DatedChain[] = [];
      for (const chain of chainsOf(intact)) chains.push({ ...chain, lastCommit: await this.#lastCommit(job, intact, chain) });
      if ([...intact.segments].every(isIntact)) return { ...intact, chains };
    }
  }

  async #lastCommit(job: PlaceJob, repository: Repository, { segments }: Chain): Promise<Commit | undefined> {
    for (const name of segments.slice(-SEARCHED_MAX).reverse()) {
      const { lastCommit } = await this.#read(job, repository, name);
      if (lastCommit !== undefined) return lastCommit;
    }
    return undefined;
  }

  /** Files that have changed come first. In a folder, the WAL since the newest backup follows. */
  #dueForCheck({ place }: PlaceJob, repository: Repository): readonly string[] {
    const { segmentFiles, segmentBytes } = repository;
    const changed = [...segmentFiles].flatMap(([name, file]) =>
      stampOf(this.#lastSeen.get(name) ?? file) === stampOf(file) ? [] : [name],
    );
    const chain = isInS3(place.to) ? undefined : chainsOf(repository).at(-1);
    const needed =
      chain?.segments.filter((name) => segmentStart(name, segmentBytes) + segmentBytes > chain.backups.at(-1)!.start) ?? [];
    return [...needed, ...changed]
      .filter((name) => !this.#readings.has(stampOf(segmentFiles.get(name)!)))
      .slice(-CHECKED_AT_ONCE);
  }

  async #read(job: PlaceJob, repository: Repository, name: string): Promise<Reading> {
    const stamp = stampOf(repository.segmentFiles.get(name)!);
    const isNew = stampOf(this.#lastSeen.get(name) ?? repository.segmentFiles.get(name)!) === stamp;
    const reading =
      this.#readings.get(stamp) ??
      (isNew && isInS3(job.place.to) ? await readLocalCopy(job, repository, name) : undefined) ??
      (await download(job, repository, name));
    this.#readings.set(stamp, reading);
    return reading;
  }
}

/** This saves a download from S3, if the checksum shows that the segment in pg_wal is the stored one. */
async function readLocalCopy(job: PlaceJob, repository: Repository, name: string): Promise<Reading | undefined> {
  const { wal, data } = job.site.layout;
  if (!fs.existsSync(join(wal, name)) || attempt(() => readControl(data))?.dataset !== repository.origin) return undefined;
  // The server may recycle it at any moment.
  const reading = await readSegment(job, repository, { directory: wal, name }).catch(() => undefined);
  return reading?.isDamaged === false ? reading : undefined;
}

export function download(job: PlaceJob, repository: Repository, name: string): Promise<Reading> {
  return withDownloads(job, repository, job.site.layout.own, async (directory) =>
    (await fetchSegment(job, repository, { directory, name, file: name }))
      ? await readSegment(job, repository, { directory, name })
      : { isDamaged: true },
  );
}

/** Lends a new directory below `parent` to `fetchSegment`. */
export async function withDownloads<Result>(
  { site: { layout } }: PlaceJob,
  repository: Repository,
  parent: string,
  use: (directory: string) => Promise<Result>,
): Promise<Result> {
  const directory = join(parent, `${DOWNLOAD_PREFIX}${process.pid}-${randomUUID()}`);
  requireRoom(parent, { bytes: 2 * repository.segmentBytes, purpose: 'reading the stored WAL' });
  for (const each of [directory, join(directory, 'global')]) layout.makeDirectory(each);
  try {
    layout.write(join(directory, 'global/pg_control'), repository.control);
    return await use(directory);
  } finally {
    await removeTree(directory);
  }
}

/** Returns false if the segment is damaged or missing. */
export async function fetchSegment(
  job: PlaceJob,
  { origin }: Repository,
  { directory, name, file }: Record<'directory' | 'name' | 'file', string>,
): Promise<boolean> {
  const words = ['archive-get', `--stanza=${stanzaOf(origin)}`, `--pg1-path=${directory}`, name, join(directory, file)];
  return (await pgBackRest(job, words).catch(unlessDamaged)) !== undefined;
}

async function readSegment(
  job: PlaceJob,
  { major, segmentFiles }: Repository,
  { directory, name }: Record<'directory' | 'name', string>,
): Promise<Reading> {
  const program = join(job.site.tools(job.call, major).directory, 'pg_waldump');
  const exit = await runProgram(job, ['/bin/sh', '-c', CHECKSUM_AND_LAST_COMMIT, program, join(directory, name)], {
    env: { TZ: 'UTC' },
  });
  const checksum = /^[0-9a-f]{40}/.exec(exit.output)?.[0];
  if (checksum === undefined)
    throw new Error(`sha1sum has failed on the WAL segment ${name} (${exit.errors.trim()}): check that it is installed`);
  if (!segmentFiles.get(name)!.path.includes(checksum)) return { isDamaged: true };
  requireEndOfPipedWal(exit);
  return { isDamaged: false, lastCommit: parseCommit(exit.output) };
}

/** @param line a line of pg_waldump, in UTC */
export function parseCommit(line: string): Commit | undefined {
  const [, lsn, day, clock, fraction] = COMMIT_LINE.exec(line) ?? [];
  if (lsn === undefined) return undefined;
  const micros = Date.parse(`${day}T${clock}Z`) * 1000 + Number(fraction);
  return { offset: parseLsn(lsn), micros, time: Math.floor(micros / 1000) };
}
