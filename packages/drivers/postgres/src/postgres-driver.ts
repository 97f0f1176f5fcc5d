// The replication driver of PostgreSQL. Each call is handed to the file that does that job.

import { isDeepStrictEqual } from 'node:util';
import type { Millis } from '@reknit/base';
import type { DatabaseDriver, ReplicatedInstance } from '@reknit/databases';
import { expireTail, notesOn, settingsToRead } from '@reknit/databases';
import type { DatabaseActivity } from '@reknit/diagnosis/causes';
import type { BackupReader, BackupSource, RestoreOutlook } from '@reknit/failover';
import type { Call, FileScan, Inspection, Observation, Peer, ReplicaSet, Volume } from '@reknit/model';
import { accessCheck } from './access-check.js';
import { readActivity } from './activity.js';
import { Archive } from './archive/archive.js';
import { dropBacklogOfStopped } from './backup/backlog.js';
import { discard, installRestored, setAside } from './backup/directories.js';
import { PostgresBackup } from './backup/postgres-backup.js';
import { previewRestore } from './backup/restore.js';
import { ClosedStandby } from './closed-standby.js';
import { ConfigurationKeeper } from './configuration-keeper.js';
import { DeclaredDatabases } from './declared-databases.js';
import { dropSupersededSlots, holdConsumersBack } from './failover-slots.js';
import type { PostgresSettings } from './fields.js';
import { checkHeldJobs } from './held-jobs.js';
import { initialize } from './initialize.js';
import { Inspector } from './inspector.js';
import { LocalServer } from './local-server.js';
import { Observer } from './observer.js';
import { acceptOutsideWrites } from './outside-writes.js';
import { Passwords } from './passwords.js';
import { prepareStart } from './prepare-start.js';
import { clone, rewind, savedWal } from './resync.js';
import { checkSettings } from './settings-check.js';
import { Shutdown } from './shutdown.js';
import { Site } from './site.js';
import { keepSlotsFor } from './slots.js';
import { Standby } from './standby.js';
import { SynchronousSet } from './synchronous.js';
import { checkTablespaces, removeWithTablespaces } from './tablespaces.js';
import { UnloggedTables } from './unlogged.js';
import { UserSlots } from './user-slots.js';
import { WriteCheck } from './verify-write.js';
import { scanFiles } from './wal-end.js';
import { discardOldWal } from './wal-volume.js';

/** A checkpoint that takes longer goes on, and the shutdown waits for the rest. */
const DRAIN_MS: Millis = 20_000;

interface Parts {
  readonly site: Site;
  readonly server: LocalServer;
  readonly synchronous: SynchronousSet;
  readonly keeper: ConfigurationKeeper;
  readonly writeCheck: WriteCheck;
  readonly databases: DeclaredDatabases;
  readonly passwords: Passwords;
  readonly observer: Observer;
  readonly shutdown: Shutdown;
  readonly standby: Standby;
  readonly inspector: Inspector;
}

export class PostgresDriver implements DatabaseDriver<PostgresSettings> {
  readonly #instance: ReplicatedInstance<PostgresSettings>;
  #opened: Parts | undefined;
  #backup: PostgresBackup | undefined;

  constructor(instance: ReplicatedInstance<PostgresSettings>) {
    this.#instance = instance;
  }

  /** They are made at the first call, because opening a driver does no I/O. */
  get #parts(): Parts {
    if (this.#opened !== undefined) return this.#opened;
    const site = new Site(this.#instance);
    const server = new LocalServer(site.layout);
    const synchronous = new SynchronousSet(site, server);
    const closed = new ClosedStandby(site);
    const observer = new Observer(site, server, synchronous, closed);
    const keeper = new ConfigurationKeeper(site);
    const writeCheck = new WriteCheck(site);
    const databases = new DeclaredDatabases(site);
    const passwords = new Passwords(site);
    const unlogged = new UnloggedTables();
    const archive = new Archive();
    const slots = new UserSlots();
    const inspector = new Inspector(site, {
      'the roles': accessCheck(),
      'the passwords': (inspected) => passwords.check(inspected),
      'the configuration': (inspected) => keeper.check(inspected),
      'the settings': checkSettings,
      'the declared databases': (inspected) => databases.check(inspected),
      'the archive': (inspected) => archive.check(inspected, this.backup),
      'the slots': (inspected) => slots.check(inspected),
      'the jobs of a copy': checkHeldJobs,
      'the tablespaces': checkTablespaces,
      'the unlogged tables': (inspected) => unlogged.check(inspected),
    });
    return (this.#opened = {
      site,
      server,
      synchronous,
      keeper,
      writeCheck,
      databases,
      passwords,
      observer,
      inspector,
      shutdown: new Shutdown(site),
      standby: new Standby(site, server, closed),
    });
  }

  get passwords(): Passwords {
    return this.#parts.passwords;
  }

  get backup(): PostgresBackup | undefined {
    const { backup } = this.#instance.settings;
    if (!isDeepStrictEqual(backup, this.#backup?.settings))
      this.#backup = backup && new PostgresBackup(backup, () => this.#parts.site);
    return this.#backup;
  }

  readBackup(history: string, source?: BackupSource): BackupReader {
    return new PostgresBackup(settingsToRead(source ?? this.#instance.settings.backup), () => this.#parts.site, history);
  }

  async previewRestore(outlook: RestoreOutlook): Promise<readonly string[]> {
    return previewRestore(this.#parts.site, outlook);
  }

  async discardAfterRestore(what: 'scratch' | 'replaced'): Promise<void> {
    await discard(this.#parts.site.layout, what);
  }

  async observe(isRunning: boolean, call: Call): Promise<Observation> {
    // No other call comes during a stop, whoever has asked for it.
    if (isRunning) this.#parts.shutdown.hasten();
    const observation = await this.#parts.observer.observe(isRunning, call);
    if (observation.role === 'stopped' && observation.fault !== undefined) {
      await this.#expireTail();
      await dropBacklogOfStopped(this.#parts.site.layout).catch(() => undefined);
    }
    return observation;
  }

  async scan(call: Call): Promise<FileScan> {
    return scanFiles(this.#parts.site, call);
  }

  volume(isRunning: boolean): Volume {
    return this.#parts.site.volume.look(isRunning);
  }

  #expireTail(): Promise<void> {
    return expireTail(savedWal(this.#parts.site.layout)).catch(() => undefined);
  }

  async initialize(call: Call): Promise<void> {
    await initialize(this.#parts.site, call);
  }

  async prepareStart(call: Call, as: 'replica' | 'primary' = 'replica'): Promise<void> {
    await prepareStart(this.#parts.site, call, as);
  }

  async follow(primary: Peer, dataset: string, call: Call): Promise<'ok' | 'diverged'> {
    return this.#parts.standby.follow(primary, dataset, call);
  }

  async detach(call: Call): Promise<void> {
    await this.#parts.standby.detach(call);
  }

  async setReplicas(replicas: ReplicaSet, call: Call): Promise<void> {
    const { site, server, synchronous } = this.#parts;
    await synchronous.set(replicas, call);
    const status = await server.statusIfUp(call);
    // A standby that answers no query gets its slots at the next call, when it is the primary and its replicas are missing.
    if (status === undefined) return;
    await keepSlotsFor(server, replicas.all, call);
    await holdConsumersBack(site, server, status, call);
  }

  async promote(call: Call): Promise<void> {
    acceptOutsideWrites(this.#parts.site.layout);
    this.#parts.databases.expect();
    await this.#parts.standby.promote(call);
  }

  /** A checkpoint while clients still write shortens that of the shutdown, during which they cannot. */
  async drain(call: Call): Promise<'by-stopping'> {
    await this.#parts.server.query('checkpoint', call, DRAIN_MS).catch(() => undefined);
    return 'by-stopping';
  }

  async resync(from: Peer, dataset: string, how: 'rewind' | 'clone', call: Call): Promise<'done' | 'needs-clone' | 'keep'> {
    const resync = { site: this.#parts.site, from, dataset, call };
    return how === 'rewind' ? rewind(resync) : clone(resync);
  }

  async discardOldData(call: Call): Promise<void> {
    const { site, server } = this.#parts;
    // A former primary that answered no query when it began to follow still has its slots.
    if ((await server.statusIfUp(call))?.isStandby === true) {
      await keepSlotsFor(server, [], call);
      await dropSupersededSlots(site, server, call);
    }
    for (const aside of site.layout.asides()) await removeWithTablespaces(site.layout, aside);
    await discardOldWal(site.layout);
  }

  async setAside(): Promise<void> {
    await setAside(this.#parts.site);
  }

  async installRestored(dataset: string, call: Call): Promise<void> {
    await installRestored(this.#parts.site, dataset, call);
  }

  async inspect(call: Call, isFresh: boolean = false): Promise<Inspection> {
    await this.#expireTail();
    return { ...(await this.#parts.inspector.inspect(call, isFresh)), ...notesOn(this.#instance, call) };
  }

  async activity(call: Call): Promise<DatabaseActivity> {
    return readActivity(this.#parts.server, call);
  }

  async verifyWrite(through: Pick<Peer, 'address' | 'port'>, call: Call): Promise<void> {
    await this.#parts.databases.beforeWrite(call);
    await this.#parts.writeCheck.verify(through, call);
  }

  async reload(previous: PostgresSettings, call: Call): Promise<'done' | 'needs-restart'> {
    if (!isDeepStrictEqual(previous.backup, this.backup?.settings)) await this.backup?.adoptPlace(call);
    if (!isDeepStrictEqual(previous.databases, this.#instance.settings.databases)) await this.#parts.databases.create(call);
    return this.#parts.keeper.reload(previous, call);
  }

  close(): void {
    if (this.#opened !== undefined) this.#opened.site.isClosed = true;
    this.#opened?.writeCheck.close();
    this.#opened?.server.close();
    this.#opened?.inspector.close();
  }
}
