// Reads what a place holds, through pgBackRest's documented commands.
//
// Beside the stanza of the database it has an empty one, `place-ID-KEY`, whose name is the place's id and the key's fingerprint.
import { basename } from 'node:path';
import { BackupError } from '@reknit/backup/files';
import { attempt, type Millis } from '@reknit/base';
import { timelineOf } from '../archive/wal-files.js';
import { digestOf } from '../generated-file.js';
import { type Layout, MB } from '../layout.js';
import { parseLineage, parseLsn } from '../timelines.js';
import type { BaseBackup, Contents } from './chains.js';
import { explainFailure, type PlaceJob, pgBackRest } from './pgbackrest.js';
import { NO_KEY, type Place, stanzaOf, withOptions } from './place.js';

/** With these annotations of each backup, a host without data can read the WAL: pgBackRest wants a pg_control for that. */
const ANNOTATIONS = { segmentBytes: 'wal-segment-bytes', control: 'pg-control' } as const;
const CONTROL_BYTES = 8192;
/** Each thousand files cost a request to S3. Of more than this, only the newest folders are listed each time. */
const SMALL_FILES_MAX = 2000;
const LIST_ALL_EVERY_MS: Millis = 5 * 60_000;
/** pgBackRest would try an unreachable service for two minutes. */
const IMPATIENT = '--io-timeout=10';
/** These codes of `info` mean "ok" and "no backup yet". */
const READABLE = [0, 2];

/** With `recent`, what is known about the older files of a large repository may be some minutes old. */
export type Extent = 'all' | 'recent';

export interface PlaceIdentity {
  readonly id: string | undefined;
  /** The system identifier of the database that it holds. */
  readonly origin: string | undefined;
}

export interface StoredFile {
  readonly path: string;
  readonly size: number;
  readonly time: number;
}

export interface Repository extends Contents {
  readonly origin: string;
  readonly major: number;
  /** A pg_control of the database. */
  readonly control: Buffer;
  readonly segmentFiles: ReadonlyMap<string, StoredFile>;
  /** The texts of the history files, by timeline. */
  readonly histories: ReadonlyMap<number, string>;
}

/** The output of `pgbackrest info`. Its times are whole seconds. */
interface Info {
  readonly repo: readonly { readonly status: { readonly code: number; readonly message: string } }[];
  readonly db: readonly { readonly id: number; readonly version: string }[];
  readonly backup: readonly {
    readonly label: string;
    readonly type: string;
    /** It holds a page with a wrong checksum. */
    readonly error?: boolean;
    readonly reference: readonly string[] | null;
    readonly annotation?: Readonly<Record<string, string>>;
    readonly archive: { readonly start: string };
    readonly lsn?: Readonly<Record<'start' | 'stop', string>>;
    readonly timestamp: { readonly stop: number };
    readonly info: { readonly size: number; readonly repository: { readonly delta: number } };
  }[];
}

/** Returns them in the form of pgBackRest's environment. A checkpoint may tear one reading of pg_control. */
export function annotationsOf(layout: Layout, segmentBytes: number): string {
  const [first, second] = [1, 2].map(() =>
    layout
      .read(layout.inData('global/pg_control'))
      ?.toString('hex')
      .replace(/(00)+$/, ''),
  );
  if (first !== second) return annotationsOf(layout, segmentBytes);
  return `${ANNOTATIONS.segmentBytes}=${segmentBytes}:${ANNOTATIONS.control}=${first}`;
}

export const stampOf = ({ path, size, time }: StoredFile): string => `${path} ${size} ${time}`;

export const otherDatabase = ({ to }: Place, what: string): BackupError =>
  new BackupError(
    'other-cluster',
    `${to} holds the backup of another database (${what}), and nothing is written there: name a destination of its own in  to:`,
  );

export const listNames = async (job: PlaceJob, ...path: readonly string[]): Promise<readonly string[]> =>
  (await pgBackRest(job, ['repo-ls', IMPATIENT, ...path])).split('\n').filter((name) => name !== '');

async function listFiles(job: PlaceJob, folder: string): Promise<readonly StoredFile[]> {
  const text = await pgBackRest(job, ['repo-ls', IMPATIENT, '--recurse', '--output=json', folder]);
  return Object.entries<StoredFile & { type: string }>(JSON.parse(text)).flatMap(([name, { type, size, time }]) =>
    type === 'file' ? [{ path: `${folder}/${name}`, size, time }] : [],
  );
}

const PLACE_STANZA = /^place-(\w+)-(\w+)$/m;

/** Chooses the reading of the key file that the repository has. */
export async function withKeyInUse(job: PlaceJob): Promise<Place> {
  const { place } = job;
  if (place.passphrases.size < 2) return place;
  const key = PLACE_STANZA.exec((await listNames(job, 'archive')).join('\n'))?.[2] ?? '';
  const passphrase = place.passphrases.get(key);
  return passphrase === undefined ? place : withOptions({ ...place, key }, { 'repo1-cipher-pass': passphrase });
}

/** @throws unless the place is empty, or is one of Reknit's that the key opens */
export async function identify(job: PlaceJob): Promise<PlaceIdentity> {
  const { to, key } = job.place;
  const names = (await listNames(job, 'archive')).filter((name) => /^[\w-]+$/.test(name));
  const [, id, keyOfPlace = key] = PLACE_STANZA.exec(names.join('\n')) ?? [];
  const origin = /^reknit-(\d+)$/m.exec(names.join('\n'))?.[1];
  if (origin === undefined) {
    const other =
      names.find((name) => !name.startsWith('place-')) ?? (await listNames(job)).find((name) => /^place-.*\.json$/.test(name));
    if (other !== undefined) throw otherDatabase(job.place, other);
  }
  if (keyOfPlace === key) return { id, origin };
  if (key === NO_KEY) throw new BackupError('key-missing', `the backup in ${to} is encrypted: name its key in  keyFile:`);
  const [cause, cure] =
    keyOfPlace === NO_KEY
      ? ['is not encrypted', 'remove  keyFile: ']
      : [`has another key (${keyOfPlace}, not ${key})`, 'put that key back'];
  throw new BackupError('wrong-key', `the backup in ${to} ${cause}: ${cure}, or use the new key with a new destination in  to:`);
}

export class RepositoryReader {
  #listing: { readonly of: string; readonly at: Millis; readonly files: readonly StoredFile[] } | undefined;
  /** By the stamp of the file. */
  #histories: ReadonlyMap<string, string> = new Map();
  /** By the label of the backup. */
  readonly #damages: Map<string, string> = new Map();

  get isLarge(): boolean {
    return (this.#listing?.files.length ?? 0) > SMALL_FILES_MAX;
  }

  async read(job: PlaceJob, origin: string, extent: Extent): Promise<Repository> {
    const stanza = stanzaOf(origin);
    const [info] = JSON.parse(await pgBackRest(job, ['info', IMPATIENT, `--stanza=${stanza}`, '--output=json'])) as [Info];
    const { code, message } = info.repo[0]!.status;
    if (message.startsWith('missing stanza'))
      throw new BackupError(
        'missing',
        `${job.place.to} lacks backup/${stanza}/backup.info: put it back, or name a new destination in  to:`,
      );
    if (!READABLE.includes(code)) throw explainFailure(job.place, message);
    const { id, version } = info.db.at(-1)!;
    const files = await this.#list(job, { wal: `archive/${stanza}/${version}-${id}`, backups: `backup/${stanza}` }, info, extent);
    const segmentFiles = new Map(
      files
        .filter(({ path }) => /^archive\/.*\/\w{24}-\w{40}(\.\w+)?$/.test(path))
        .map((file) => [basename(file.path).slice(0, 24), file]),
    );
    const histories = await this.#readHistories(job, files);
    for (const { label } of info.backup.filter((each) => each.error === true && !this.#damages.has(each.label)))
      this.#damages.set(label, await describeDamage(job, stanza, label));
    const annotated = (name: string): string | undefined =>
      info.backup.flatMap(({ annotation }) => annotation?.[name] ?? []).at(-1);
    return {
      origin,
      major: Number(version),
      backups: backupsOf(info, files).map((backup) => ({ ...backup, damage: this.#damages.get(backup.id) })),
      segmentBytes: Number(annotated(ANNOTATIONS.segmentBytes) ?? 16 * MB),
      control: Buffer.concat([Buffer.from(annotated(ANNOTATIONS.control) ?? '', 'hex')], CONTROL_BYTES),
      segments: new Set(segmentFiles.keys()),
      segmentFiles,
      storedAt: lastStoredByTimeline(files),
      histories,
      lineages: [...histories].map(([number, text]) => parseLineage(number, text)),
    };
  }

  async #list(
    job: PlaceJob,
    { wal, backups }: Record<'wal' | 'backups', string>,
    info: Info,
    extent: Extent,
  ): Promise<readonly StoredFile[]> {
    const [last, at] = [this.#listing, performance.now()];
    // A new backup, timeline or folder of segments ends the use of the last listing.
    const names = this.isLarge ? await listNames(job, wal) : undefined;
    const of = JSON.stringify([job.place.to, info.backup.map(({ label }) => label), names]);
    if (extent === 'all' || names === undefined || last?.of !== of || at - last.at > LIST_ALL_EVERY_MS) {
      this.#listing = { of, at, files: [...(await listFiles(job, wal)), ...(await listFiles(job, backups))] };
      return this.#listing.files;
    }
    const newest = `${wal}/${names.findLast((name) => /^\w{16}$/.test(name))}`;
    return [...last.files.filter(({ path }) => !path.startsWith(newest)), ...(await listFiles(job, newest))];
  }

  /** A damaged file counts as missing. The first timeline has none. */
  async #readHistories(job: PlaceJob, files: readonly StoredFile[]): Promise<ReadonlyMap<number, string>> {
    const [byStamp, byTimeline] = [new Map<string, string>(), new Map([[1, '']])];
    for (const file of files.filter(({ path }) => /^archive\/.*\/[0-9A-F]{8}\.history$/.test(path))) {
      const [stamp, timeline] = [`${job.place.to} ${stampOf(file)}`, timelineOf(basename(file.path))];
      const text =
        this.#histories.get(stamp) ?? (await pgBackRest(job, ['repo-get', IMPATIENT, file.path]).catch(unlessDamaged)) ?? '';
      byStamp.set(stamp, text);
      if (parseLineage(timeline, text).length > 1) byTimeline.set(timeline, text);
    }
    this.#histories = byStamp;
    return byTimeline;
  }
}

function lastStoredByTimeline(files: readonly StoredFile[]): ReadonlyMap<number, number> {
  const times = new Map<number, number>();
  for (const { path, time } of files.filter((file) => /^archive\/.*\/[0-9A-F]{8}[^/]+$/.test(file.path))) {
    const timeline = timelineOf(basename(path));
    times.set(timeline, Math.max(times.get(timeline) ?? 0, 1000 * time));
  }
  return times;
}

async function describeDamage(job: PlaceJob, stanza: string, label: string): Promise<string> {
  const details = await pgBackRest(job, ['info', IMPATIENT, `--stanza=${stanza}`, `--set=${label}`]).catch(unlessDamaged);
  const files = /error list: (.*)/.exec(details ?? '')?.[1]?.split(', ') ?? ['its files'];
  const named = files.slice(0, 3).join(', ') + (files.length > 3 ? ` and ${files.length - 3} more` : '');
  return `the backup ${label} has copied pages with a wrong checksum from the primary, in ${named}`;
}

/** Passes on every error but that of one bad file. */
export function unlessDamaged(error: unknown): undefined {
  if (!(error instanceof BackupError && ['damaged', 'missing'].includes(error.fault))) throw error;
}

function backupsOf({ backup: all }: Info, files: readonly StoredFile[]): readonly BaseBackup[] {
  const byLabel = new Map(all.map(({ label }) => [label, [] as StoredFile[]]));
  for (const file of files) byLabel.get(file.path.split('/')[2]!)?.push(file);
  const isManifest = ({ path }: StoredFile): boolean => /\/backup\.manifest(\.copy)?$/.test(path);
  const complete = all.flatMap(({ label, info }) => {
    const own = byLabel.get(label)!;
    const bytes = own.reduce((sum, file) => sum + (isManifest(file) ? 0 : file.size), 0);
    return own.some(isManifest) && bytes >= info.repository.delta ? [label] : [];
  });
  // A backup that somebody has taken of a stopped server has no position.
  return all.map(({ label, type, reference, archive, lsn, timestamp, info }) => {
    const needed = [label, ...(reference ?? [])];
    return {
      id: label,
      kind: type === 'full' ? 'full' : 'incremental',
      time: (timestamp.stop + 1) * 1000,
      bytes: info.repository.delta,
      stamp: digestOf(needed.flatMap((each) => byLabel.get(each)?.map(stampOf) ?? []).join()),
      full: label.split('_')[0]!,
      timeline: attempt(() => timelineOf(archive.start)) ?? 0,
      start: parseLsn(lsn?.start ?? '0/1'),
      stop: parseLsn(lsn?.stop ?? '0/1'),
      restoredBytes: info.size,
      hasAllFiles: needed.every((each) => complete.includes(each)),
    };
  });
}
