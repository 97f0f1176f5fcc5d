// The backup driver of PostgreSQL. It checks whose repository the place is, and hands each call to the file that does that job.
import { isDeepStrictEqual } from 'node:util';
import { BackupError } from '@reknit/backup/files';
import { attempt } from '@reknit/base';
import type { DatabaseBackupSettings } from '@reknit/config';
import { HISTORIES_FOLDER, laterHistoriesAmong } from '@reknit/databases';
import type { BackupDriver, BackupReader, Restored, RestoreOrder, Survey } from '@reknit/failover';
import type { Call } from '@reknit/model';
import { isSegment, timelineOf } from '../archive/wal-files.js';
import { readControl } from '../data-directory.js';
import { LocalServer } from '../local-server.js';
import type { Site } from '../site.js';
import { segmentStart } from '../timelines.js';
import { archivesTo, noteHome, pointArchiveAt } from './archive-command.js';
import { type Archiver, readArchiver, requireArchiver, type ServerJob, storeKnownWrite, wakeArchiver } from './archiver.js';
import { forgetGapsBefore } from './backlog.js';
import { discard } from './directories.js';
import type { PlaceJob } from './pgbackrest.js';
import { openPlace, ownHistory } from './place.js';
import {
  type Extent,
  identify,
  listNames,
  otherDatabase,
  type PlaceIdentity,
  type Repository,
  RepositoryReader,
  withKeyInUse,
} from './repository.js';
import { restore } from './restore.js';
import { type Examined, StoredWal } from './stored-wal.js';
import { assess, restorable, rivalError } from './survey.js';
import { createRepository, expireBackups, takeBackup } from './take-backup.js';
import { noteTimeline } from './timeline-numbers.js';
import { runTrial, tokenOf } from './trial.js';

export class PostgresBackup implements BackupDriver, BackupReader {
  readonly isContinuous = true;
  readonly settings: DatabaseBackupSettings;
  readonly #site: () => Site;
  /** If it is set, this is a `BackupReader`, which leaves the instance's archive alone. */
  readonly #historyToRead: string | undefined;
  readonly #reader: RepositoryReader = new RepositoryReader();
  readonly #wal: StoredWal = new StoredWal();
  /** What the primary's last survey has found. */
  #surveyed: (Examined & { readonly history: string }) | undefined;

  constructor(settings: DatabaseBackupSettings, site: () => Site, historyToRead?: string) {
    this.#historyToRead = historyToRead;
    this.settings = settings;
    this.#site = site;
  }

  survey(call: Call): Promise<Survey> {
    return this.#run(call, async (job) => {
      const survey = await this.#survey(job, 'recent');
      // A file may only seem to be missing, because it has arrived late in an older folder.
      return survey.needsBackup === true && this.#reader.isLarge ? this.#survey(job, 'all') : survey;
    });
  }

  laterHistories(call: Call): Promise<readonly string[]> {
    return this.#run(call, async (job) => laterHistoriesAmong(await listNames(job, HISTORIES_FOLDER)));
  }

  prepare(call: Call): Promise<void> {
    return this.#run(call, async (job) => {
      const { dataset } = await requireArchiver(job);
      attempt(() => noteHome(job.site.layout));
      await createRepository(job, await identifyOwn(job), dataset);
      this.#pointArchive(job);
      wakeArchiver(job.site.layout);
    });
  }

  backUp({ isFull }: { readonly isFull: boolean }, call: Call): Promise<void> {
    return this.#run(call, async (job) =>
      takeBackup(job, { ...(await this.#openForChange(job)), isFull, keepMs: this.settings.keepMs }),
    );
  }

  mark(call: Call): Promise<string> {
    return this.#run(call, async (job) => tokenOf(await storeKnownWrite(job)));
  }

  trial(token: string, call: Call): Promise<string> {
    return this.#run(call, async (job) =>
      runTrial(job, await this.#read(job, (await identifyOwn(job)).origin, 'all'), { token, query: this.settings.verifyQuery }),
    );
  }

  expire(order: { readonly before: number; readonly verified: string }, call: Call): Promise<void> {
    return this.#run(call, async (job) => expireBackups(job, (await this.#openForChange(job)).repository, order));
  }

  restore(order: RestoreOrder, call: Call): Promise<Restored> {
    return this.#run(call, async (job) => {
      const repository = await this.#read(job, (await identify(job)).origin, 'all');
      return restore(job, await this.#wal.examine(job, repository), order);
    });
  }

  async discard(what: 'scratch' | 'replaced'): Promise<void> {
    await discard(this.#site().layout, what);
  }

  /** Moves the archive of a running server to the declared place. @throws if that cannot be used, and then changes nothing */
  adoptPlace(call: Call): Promise<void> {
    return this.#run(call, async (job) => {
      if (archivesTo(job.site.layout, job.place)) return;
      await identifyOwn(job);
      this.#pointArchive(job);
    });
  }

  /** Whether the archive can do without a file of a former primary, because it has it, or because every backup is later. */
  isSettled(name: string): boolean {
    if (this.#surveyed?.history !== ownHistory(this.#site())) return false;
    const { segmentFiles, histories, segmentBytes, backups } = this.#surveyed;
    if (!isSegment(name)) return [...histories.keys()].some((number) => number >= timelineOf(name));
    return (
      segmentFiles.has(name) ||
      (backups.length > 0 && backups.every(({ start }) => segmentStart(name, segmentBytes) + segmentBytes <= start))
    );
  }

  /** Each call has a connection of its own, if it needs one, so none waits for another. */
  async #run<Result>(call: Call, work: (job: ServerJob) => Promise<Result>): Promise<Result> {
    const site = this.#site();
    const declared = await openPlace(site, this.settings, this.#historyToRead ?? ownHistory(site));
    const place = await withKeyInUse({ site, call, place: declared });
    const server = new LocalServer(site.layout);
    return work({ site, call, place, server }).finally(() => server.close());
  }

  async #survey(job: ServerJob, extent: Extent): Promise<Survey> {
    // A server that does not answer must not hide what can be restored.
    const archiver = await readArchiver(job).catch(() => undefined);
    const { id: place, origin } = await identify(job);
    if (origin === undefined) return { place, backups: [], ranges: [] };
    const repository = await this.#wal.examine(job, await this.#read(job, origin, extent));
    const found = { place, origin, ...restorable(repository) };
    if (this.#historyToRead !== undefined || origin !== ownOrigin(job)) return found;
    attempt(() => this.#pointArchive(job));
    forgetGapsBefore(job.site.layout, found.backups.at(-1)?.time ?? 0);
    if (archiver === undefined) return found;
    this.#surveyed = { ...repository, history: job.place.history };
    if (archiver.failing !== null) wakeArchiver(job.site.layout);
    return { ...found, ...assess(job, archiver, repository) };
  }

  async #read(job: PlaceJob, origin: string | undefined, extent: Extent): Promise<Repository> {
    const { layout, instance } = job.site;
    if (origin === undefined)
      throw new BackupError(
        'storage-away',
        `${instance.self.subject} finds no backup in ${job.place.to}: mount the same share on every host, or correct  to:`,
      );
    const repository = await this.#reader.read(job, origin, extent);
    layout.makeDirectory(layout.own);
    noteTimeline(layout, Math.max(...repository.histories.keys(), ...new Set([...repository.segments].map(timelineOf))));
    return repository;
  }

  async #openForChange(job: ServerJob): Promise<{ readonly archiver: Archiver; readonly repository: Repository }> {
    const archiver = await requireArchiver(job);
    const repository = await this.#read(job, (await identifyOwn(job)).origin, 'all');
    const rival = rivalError(job, archiver, repository);
    if (rival !== undefined) throw rival;
    return { archiver, repository };
  }

  /** The archive gets only options that have worked, so a key file that has gone bad does not stop it. */
  #pointArchive({ site, place }: PlaceJob): void {
    // A restore may have replaced the data since the job began.
    if (place.history !== ownHistory(site)) return;
    if (!site.isClosed && isDeepStrictEqual(site.instance.settings.backup, this.settings)) pointArchiveAt(site.layout, place);
  }
}

const ownOrigin = ({ site }: PlaceJob): string | undefined => attempt(() => readControl(site.layout.data)?.dataset);

/** @throws if the place holds another database */
async function identifyOwn(job: PlaceJob): Promise<PlaceIdentity> {
  const identity = await identify(job);
  const { origin } = identity;
  if (origin !== undefined && origin !== (ownOrigin(job) ?? origin))
    throw otherDatabase(job.place, `system identifier ${origin}`);
  return identity;
}
