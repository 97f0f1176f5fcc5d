// Sets the role of one Redis or Valkey instance.

import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { type Millis, messageOf } from '@reknit/base';
import type { DatabaseDriver, ReplicatedInstance } from '@reknit/databases';
import { notesOn, pathTo, settingsToRead } from '@reknit/databases';
import type { DatabaseActivity } from '@reknit/diagnosis/causes';
import type { BackupReader, BackupSource, RestoreOutlook } from '@reknit/failover';
import { type Endpoint, textOfEndpoint } from '@reknit/linux';
import { isListening } from '@reknit/linux/is-listening';
import type { Call, FileScan, Inspection, Observation, Peer, Position, ReplicaSet, Volume } from '@reknit/model';
import { discard, installRestored, previewRestore, type Site, setAside } from './backup/directories.js';
import { RedisBackup } from './backup/redis-backup.js';
import { type Command, Connection, failedWith, type Login, unlessUnreachable } from './connection.js';
import type { DataDirectory } from './data-directory.js';
import { explainRefusal } from './explain-refusal.js';
import { activityOf, INSPECTED_SETTINGS, inspectionOf } from './inspection.js';
import { InstanceData } from './instance-data.js';
import { type Changes, LimitedCalls } from './limited-calls.js';
import {
  type Info,
  isLoading,
  isPrimary,
  isStreamingAsWanted,
  isVolatile,
  parseInfo,
  positionOf,
  roleOf,
  upstreamOf,
} from './observation.js';
import { serversIn } from './other-server.js';
import { Passwords, replicationPassword, requirePassword } from './passwords.js';
import { planReload, planUpgrade } from './reload.js';
import { admitReplicas, loginOfReplica } from './replica-logins.js';
import { configurationOf, NO_UPSTREAM, PASSWORD_VARIABLE, passwordIn, persistenceOf, type RedisSettings } from './settings.js';
import { SlowLog } from './slow-log.js';
import { DISCONNECT_CLIENTS, StrayClients } from './stray-clients.js';

const OBSERVE_MS_MAX: Millis = 2000;
const CHANGE_MS_MAX: Millis = 5000;
/** Files are synced, which takes long on a busy disk. */
const FILES_MS_MAX: Millis = 30_000;
const COPY_MS_MAX: Millis = 6 * 3_600_000;
/** The contract asks for a minute. */
const PAUSE_MS: Millis = 90_000;

const READY_PAUSES_MS: readonly Millis[] = [0, 20, 40, 80, 160];

const EVENTS = 'notify-keyspace-events';

export class RedisDriver implements DatabaseDriver<RedisSettings> {
  readonly #instance: ReplicatedInstance<RedisSettings>;
  readonly #server: Connection;
  readonly #calls: LimitedCalls;
  readonly #slowLog: SlowLog;
  readonly #strays: StrayClients | undefined;
  #knownData: InstanceData | undefined;
  #lastInfo: Info = {};
  #isUpgraded = false;
  /** The settings of a reload that has not succeeded. */
  #unapplied: RedisSettings | undefined;
  /** The last history in which a key was written and read back. */
  #verifiedHistory: string | undefined;

  constructor(instance: ReplicatedInstance<RedisSettings>) {
    this.#instance = instance;
    this.#server = new Connection(instance.self, () => this.#logins(), 'reknit-agent');
    const pid = (): number => Number(this.#lastInfo.process_id ?? 0);
    this.#slowLog = new SlowLog(() => new Connection(instance.self, () => this.#logins()), pid);
    this.#calls = new LimitedCalls(instance.self.subject, this.#server, this.#slowLog);
    this.#strays = instance.hasSentinel ? new StrayClients() : undefined;
  }

  observe(isRunning: boolean, call: Call): Promise<Observation> {
    if (!isRunning) this.#knownData?.positions?.noteExit();
    // Without a process it searches all others, which takes long on a busy machine, and a start depends on it.
    return this.#calls.within(isRunning ? OBSERVE_MS_MAX : FILES_MS_MAX, call, async () => {
      if (!isRunning) {
        await this.#knownData?.positions?.settle();
        return { ...(await this.#directory.observe()), role: (await this.#isUsedByOther()) ? 'unmanaged' : 'stopped' };
      }
      const { info, isLast = false } = (await this.#info().catch(unlessUnreachable)) ?? {};
      if (info === undefined) return { ...(await this.#directory.observe()), role: 'starting' };
      if (!(await this.#isOwn(info))) return { ...(await this.#directory.observe()), role: 'unmanaged' };
      const [data, fault] = await Promise.all([this.#data.observe(info), this.#faultOf(info)]);
      const { settings } = this.#instance;
      // A call that has ended sends nothing more, and what it had sent on this connection ran before INFO.
      const staysReadOnly = isLast && !isPrimary(info) && info.slave_read_only === '1';
      return {
        ...data,
        ...roleOf(info, this.#instance),
        fault,
        staysReadOnly,
        isVolatile: isVolatile(info, persistenceOf(settings)),
      };
    });
  }

  scan(call: Call): Promise<FileScan> {
    return this.#calls.within(COPY_MS_MAX, call, () => this.#data.scan(call));
  }

  volume(isRunning: boolean): Volume | undefined {
    return this.#data.positions && this.#data.volume.look(isRunning);
  }

  initialize(call: Call): Promise<void> {
    return this.#calls.within(FILES_MS_MAX, call, async (changes) => {
      const directory = this.#directory;
      const info = (await isListening(this.#instance.self)) ? await this.#ownInfo() : undefined;
      if ((await (info === undefined ? this.#directory.observe() : this.#data.loaded.of(info))).dataset !== undefined)
        return await changes.write(() => directory.separateCopy(this.#instance.launch().ids));
      if (info !== undefined && (await this.#data.loaded.of(info)).isDisplaced)
        throw new Error(`other data have appeared in ${directory.path}`);
      if (info === undefined) await this.#refuseOtherServer();
      if (info === undefined && !(await directory.hasFiles()))
        throw new Error(`its server has not started yet; if that lasts, see  reknit why ${this.#instance.self.subject}`);
      if (info === undefined) await changes.write(() => this.#data.handOver(call).then(() => this.#prepareFiles()));
      const label = { dataset: randomUUID(), labelledIn: info?.run_id };
      await changes.write(() => directory.writeLabel(label, this.#instance.launch().ids));
    });
  }

  prepareStart(call: Call): Promise<void> {
    return this.#whileStopped(call, async () => {
      if (this.#instance.peers.length === 1) await this.#directory.requireOwnLinks();
      await this.#data.handOver(call);
      await this.#data.trimTornEnd(call);
      await this.#prepareFiles();
      await this.#data.noteStart();
    });
  }

  setAside(call: Call): Promise<void> {
    return this.#whileStopped(call, () => setAside(this.#site, call), COPY_MS_MAX);
  }

  installRestored(dataset: string, call: Call): Promise<void> {
    return this.#whileStopped(call, () => installRestored(this.#site, dataset, call), COPY_MS_MAX);
  }

  previewRestore(outlook: RestoreOutlook): Promise<readonly string[]> {
    return previewRestore(this.#site, outlook);
  }

  get backup(): RedisBackup | undefined {
    const { backup } = this.#instance.settings;
    return backup && new RedisBackup(backup, this.#site);
  }

  readBackup(history: string, source?: BackupSource): BackupReader {
    return new RedisBackup(settingsToRead(source ?? this.#instance.settings.backup), this.#site, history);
  }

  discardAfterRestore(what: 'scratch' | 'replaced'): Promise<void> {
    return discard(this.#site, what);
  }

  get #site(): Site {
    return { instance: this.#instance, directory: () => this.#directory, logins: () => this.#logins() };
  }

  /** Redis itself takes a full copy when the histories have diverged. */
  follow(primary: Peer, dataset: string, call: Call): Promise<'ok'> {
    return this.#calls.within<'ok'>(FILES_MS_MAX, call, async (changes) => {
      const info = await this.#infoOnceReady();
      if (info === undefined) return 'ok';
      if (isPrimary(info)) throw new Error(`${this.#instance.self.subject} is a primary, and cannot follow ${primary.name}`);
      // Data that were still loading when they were judged may hold anything.
      const { copy } = call.clearance ?? {};
      if (copy !== undefined && (copy.role !== 'replica' || copy.incarnation !== info.run_id)) return 'ok';
      await this.#claimFor(dataset, info, changes);
      const isRepeated = upstreamOf(info, this.#instance) === primary.name;
      if (!isRepeated) await changes.write(() => this.#data.saveBeforeFollowing(call));
      await changes.write(async () => await this.#data.positions?.expectSource(info, dataset, call.clearance?.source));
      const login = loginOfReplica(dataset, replicationPassword(this.#instance), call);
      if (isRepeated && isStreamingAsWanted(info, this.#instance)) return 'ok';
      await changes.send(['CONFIG', 'SET', 'masteruser', login.user, 'masterauth', login.password]);
      const disconnect = isRepeated ? [] : (this.#strays?.atNewPrimary() ?? []);
      const path = pathTo(this.#instance, primary);
      // Redis ignores this if it names the present upstream, so a copy that is under way goes on.
      await changes.send(['REPLICAOF', path.address, `${path.port}`], ...disconnect);
      await changes.send(['CLIENT', 'UNPAUSE']);
      if (isRepeated) await explainRefusal({ primary, path, login }, this.#calls, call);
      return 'ok';
    });
  }

  detach(call: Call): Promise<void> {
    return this.#calls.within(CHANGE_MS_MAX, call, async (changes) => {
      const info = await this.#ownInfo();
      const detach: Command = ['REPLICAOF', ...NO_UPSTREAM];
      if (isPrimary(info))
        await changes.send(
          ['CONFIG', 'SET', 'replica-priority', '100', 'replica-read-only', 'yes'],
          detach,
          ...DISCONNECT_CLIENTS,
        );
      else if (upstreamOf(info, this.#instance) !== undefined) await changes.send(detach);
      // A pause would also hold up the stream from the next primary. It ends only now that the waiting writes are gone.
      await changes.send(['CLIENT', 'UNPAUSE']);
    });
  }

  setReplicas(_replicas: ReplicaSet, call: Call): Promise<void> {
    return this.#calls.within(CHANGE_MS_MAX, call, async (changes) => {
      const info = await this.#ownInfo();
      const [dataset, users] = await Promise.all([
        this.#datasetOf(info),
        this.#server.send(['ACL', 'USERS']) as Promise<string[]>,
      ]);
      const server = { dataset, users, isNewPrimary: !isPrimary(info), isPersistent: this.#data.positions !== undefined };
      await changes.send(...admitReplicas({ password: replicationPassword(this.#instance), ...server }, call));
    });
  }

  promote(call: Call): Promise<void> {
    return this.#calls.within(CHANGE_MS_MAX, call, async (changes) => {
      const info = await this.#ownInfo();
      const dataset = await this.#datasetOf(info);
      if (!isPrimary(info)) await changes.write(async () => await this.#data.positions?.expectPromotion(info, dataset));
      if (!isPrimary(info)) await changes.send(['REPLICAOF', 'NO', 'ONE'], ...DISCONNECT_CLIENTS);
      await changes.send(['CLIENT', 'UNPAUSE']);
    });
  }

  drain(call: Call): Promise<Position> {
    return this.#calls.within(CHANGE_MS_MAX, call, async (changes) => {
      if (!isPrimary(await this.#ownInfo())) throw new Error(`${this.#instance.self.subject} is not a primary`);
      await changes.send(['CLIENT', 'PAUSE', `${PAUSE_MS}`, 'WRITE']);
      const position = positionOf(await this.#ownInfo());
      if (position === undefined) throw new Error(`${this.#instance.self.subject} restarted while its writes were paused`);
      return position;
    });
  }

  /** Redis copies its data while it runs, so damaged or discarded ones only make way. */
  async resync(_from: Peer, _dataset: string, _how: string, call: Call): Promise<'done'> {
    await this.#whileStopped(call, () => this.#data.makeWay(call));
    return 'done';
  }

  discardOldData(): Promise<void> {
    return this.#data.discardOld();
  }

  /** After a short write to a full disk, Redis 7.0 goes on with an append-only file that it cannot read back. */
  repairFiles(call: Call): Promise<void> {
    return this.#calls.within(CHANGE_MS_MAX, call, async (changes) => {
      const info = await this.#ownInfo();
      if (info.aof_enabled === '1' && info.aof_rewrite_in_progress !== '1') await changes.send(['BGREWRITEAOF']);
      // A server that could not save for its shutdown does not try again, and is killed when its grace period ends.
      const isUnsaved = info.aof_enabled !== '1' && info.rdb_changes_since_last_save !== '0';
      if (isUnsaved && info.rdb_bgsave_in_progress !== '1') await changes.send(['BGSAVE']);
    });
  }

  /** The configuration file is written before the next start. A server that accepts a setting has applied it. */
  async reload(previous: RedisSettings, call: Call): Promise<'done' | 'needs-restart'> {
    const { settings } = this.#instance;
    const { commands, removedUsers, needsRestart } = planReload(previous, settings);
    // A user that a failed reload was to declare may have existed before, and its clients must not be locked out.
    const removals = previous === this.#unapplied ? [] : removedUsers.map((name): Command => ['ACL', 'DELUSER', name]);
    this.#unapplied = previous === this.#unapplied ? undefined : settings;
    if (this.#unapplied !== undefined) await this.backup?.checkChange(previous.backup, call);
    return await this.#calls
      .within<'done' | 'needs-restart'>(CHANGE_MS_MAX, call, async (changes) => {
        await this.#ownInfo();
        for (const command of [...commands, ...removals]) await changes.send(command);
        if (needsRestart) return 'needs-restart';
        this.#unapplied = undefined;
        return 'done';
      })
      .catch((error: unknown) =>
        /(immutable|protected) config/.test(messageOf(error)) ? 'needs-restart' : Promise.reject(error),
      );
  }

  /** The server is observed all the time, so this sends nothing that could get between the commands of a failover. */
  async activity(): Promise<DatabaseActivity> {
    return { ...activityOf(this.#lastInfo), slowCommand: this.#slowLog.slowest() };
  }

  inspect(call: Call): Promise<Inspection> {
    return this.#calls.within(OBSERVE_MS_MAX, call, async (changes) => {
      const info = await this.#ownInfo();
      if (info.slave_read_only === '0') await changes.send(['CONFIG', 'SET', 'replica-read-only', 'yes']);
      await changes.send(...(this.#strays?.atInspection(info) ?? []));
      await this.#data.expireTail();
      await this.#data.expireFilesAside();
      if (!this.#isUpgraded) await this.#upgrade(changes);
      const inForce = await this.#inForce(...INSPECTED_SETTINGS);
      const users = (await this.#server.send(['ACL', 'LIST'])) as readonly string[];
      await this.passwords.followDeclared(inForce.requirepass ?? '', changes);
      const passwords: string[] = [];
      for await (const { password } of this.#logins()) passwords.push(password);
      const { component, settings: declared } = this.#instance;
      return { ...inspectionOf({ info, inForce, users, passwords, component, declared }), ...notesOn(this.#instance, call) };
    });
  }

  /**
   * The key exists only within the transaction, so no client reads it and no crash leaves it behind. It would still cause keyspace
   * events and snapshots. After the first time it is therefore written only to test an append-only file, and only without such
   * events. Otherwise `SET XX` passes every check of a write, and finds no key to change.
   */
  async verifyWrite(through: Endpoint, call: Call): Promise<void> {
    const client = new Connection(through, () => this.#logins());
    const value = randomUUID();
    const key = `reknit:verify:${value}`;
    await this.#calls
      .within(CHANGE_MS_MAX, call, async () => {
        const own = await this.#ownInfo();
        const hasEvents = async (): Promise<boolean> => (await this.#inForce(EVENTS))[EVENTS] !== '';
        const writesKey = this.#verifiedHistory !== own.master_replid || (own.aof_enabled === '1' && !(await hasEvents()));
        const write: readonly Command[] = writesKey
          ? [
              ['SET', key, value],
              ['GETDEL', key],
            ]
          : [['SET', key, value, 'XX']];
        const replies = await client.transact([...write, ['INFO', 'server']]);
        if (writesKey && replies[1] !== value)
          throw new Error(`a write through ${textOfEndpoint(through)} could not be read back`);
        if (parseInfo(replies.at(-1)).run_id !== own.run_id)
          throw new Error(`${textOfEndpoint(through)} leads to another server than ${this.#instance.self.subject}`);
        this.#verifiedHistory = own.master_replid;
      })
      .finally(() => client.close());
  }

  get passwords(): Passwords {
    const settings = (): Promise<Info> => this.#ownInfo().then(() => this.#inForce('requirepass'));
    return new Passwords(this.#instance, { connection: this.#server, calls: this.#calls, directory: this.#directory, settings });
  }

  close(): void {
    this.#server.close();
    this.#slowLog.close();
  }

  // The data.

  get #data(): InstanceData {
    return (this.#knownData ??= new InstanceData(this.#instance));
  }

  get #directory(): DataDirectory {
    return this.#data.directory;
  }

  #whileStopped(call: Call, change: () => Promise<void>, limitMs: Millis = FILES_MS_MAX): Promise<void> {
    return this.#calls.within(limitMs, call, async (changes) => {
      await this.#refuseOtherServer();
      await this.#data.positions?.settle();
      await changes.write(change);
    });
  }

  async #faultOf(info: Info): Promise<string | undefined> {
    const { settings } = this.#instance;
    const { path } = this.#directory;
    if (persistenceOf(settings) === 'none') return undefined;
    if (await this.#directory.isFull()) return `the disk of ${path} is full`;
    if (info.aof_enabled === '1' && info.aof_last_write_status === 'err')
      return `its append-only file in ${path} cannot be written`;
    if (info.rdb_last_bgsave_status !== 'err') return undefined;
    const { save, 'stop-writes-on-bgsave-error': stops } = await this.#inForce('save', 'stop-writes-on-bgsave-error');
    return save !== '' && stops === 'yes' ? `its snapshot in ${path} cannot be written` : undefined;
  }

  async #datasetOf(info: Info): Promise<string> {
    const { dataset } = await this.#data.loaded.of(info);
    if (dataset !== undefined) return dataset;
    throw new Error(`${this.#instance.self.subject} has no copy of the dataset, so as the primary it would erase its replicas`);
  }

  /** Only empty data and copies of the same dataset may be overwritten. */
  async #claimFor(dataset: string, info: Info, changes: Changes): Promise<void> {
    const own = await this.#data.loaded.of(info);
    if (own.isDisplaced === true) throw new Error(`its server does not use ${this.#directory.path}, and must be restarted`);
    if (own.dataset === dataset) return;
    if (own.data === 'empty') {
      const label = { dataset, labelledIn: info.run_id, isForCopy: true };
      if (isDeepStrictEqual(label, await this.#directory.label())) return;
      return await changes.write(() => this.#directory.writeLabel(label, this.#instance.launch().ids));
    }
    const whose = own.dataset === undefined ? 'that were not adopted' : 'of another dataset';
    throw new Error(
      `${this.#directory.path} holds data ${whose}; to replace them, stop the instance and move that directory away`,
    );
  }

  async #prepareFiles(): Promise<void> {
    const { self, settings, launch } = this.#instance;
    const configuration = configurationOf(settings, { self, directory: this.#directory.path, password: this.#password() });
    await this.#directory.prepare(configuration, persistenceOf(settings), launch().ids);
  }

  // The server.

  #password(): string {
    return requirePassword(this.#instance.self, this.#instance.launch().env[PASSWORD_VARIABLE] ?? '');
  }

  /** The password with which the process started comes first, so that an edit of the env file does not lock the agent out. */
  async *#logins(): AsyncIterable<Login> {
    const atStart = passwordIn((await this.#directory.configuration()) ?? '');
    if (atStart !== undefined) yield { user: 'default', password: atStart };
    yield { user: 'default', password: this.#password() };
  }

  /** The kept connection may be that of the previous process. */
  async #info(): Promise<{ readonly info: Info; readonly isLast: boolean }> {
    const ask = (): ReturnType<Connection['sendLast']> => this.#server.sendLast(['INFO']);
    const { reply, isLast } = await ask().catch((error: unknown) =>
      failedWith(error, 'closed') ? ask() : Promise.reject(error),
    );
    const info = parseInfo(reply);
    this.#lastInfo = info;
    return { info, isLast };
  }

  async #inForce(...names: readonly string[]): Promise<Info> {
    const words = (await this.#server.send(['CONFIG', 'GET', ...names])) as readonly string[];
    return Object.fromEntries(words.flatMap((word, at) => (at % 2 === 0 ? [[word, words[at + 1]]] : [])));
  }

  async #upgrade(changes: Changes): Promise<void> {
    const configuration = (await this.#directory.configuration()) ?? '';
    await changes.send(...planUpgrade(this.#instance.settings, configuration, await this.#inForce(...INSPECTED_SETTINGS)));
    this.#isUpgraded = true;
  }

  #isOwn(info: Info): Promise<boolean> {
    return this.#directory.isConfiguredBy(info.config_file ?? '');
  }

  async #ownInfo(): Promise<Info> {
    const { info } = await this.#info();
    if (await this.#isOwn(info)) return info;
    throw new Error(
      `the server at ${textOfEndpoint(this.#instance.self)} was not started by Reknit; stop it, or choose another port`,
    );
  }

  /** Returns undefined for a server that still loads. Most starts are over sooner than the caller would ask again. */
  async #infoOnceReady(): Promise<Info | undefined> {
    for (const pauseMs of READY_PAUSES_MS) {
      if (pauseMs > 0) await sleep(pauseMs);
      const info = await this.#ownInfo().catch(unlessUnreachable);
      if (info !== undefined && !isLoading(info)) return info;
    }
    return undefined;
  }

  async #isUsedByOther(): Promise<boolean> {
    return (await isListening(this.#instance.self)) || (await serversIn(this.#directory.path)).length > 0;
  }

  async #refuseOtherServer(): Promise<void> {
    if (!(await this.#isUsedByOther())) return;
    const used = `${textOfEndpoint(this.#instance.self)} or ${this.#directory.path}`;
    throw new Error(`another server uses ${used}; stop it, or give each instance a port and a directory of its own`);
  }
}
