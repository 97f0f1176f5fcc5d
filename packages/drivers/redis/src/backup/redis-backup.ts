// The backup of Redis: snapshots from a replica, in the storage that the store's backup uses.
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { BackupError, type Dump, type DumpLabel, type DumpListing, explainLocal, isFileFault } from '@reknit/backup/files';
import { isoTime, shellWord } from '@reknit/base';
import type { DatabaseBackupSettings } from '@reknit/config';
import { createScratch, historiesIn, laterHistoriesAmong, pathTo, placeOfHistory, USE_SCRATCH } from '@reknit/databases';
import {
  type BackupDriver,
  type BackupReader,
  generationOf,
  historyOf,
  MAIN_HISTORY,
  originOf,
  type Restored,
  type RestoreOrder,
  type Survey,
  withGeneration,
} from '@reknit/failover';
import { guardedFs as fs, listDirectory, makeDirectory } from '@reknit/linux/guarded-fs';
import type { Call, Peer } from '@reknit/model';
import type { Login } from '../connection.js';
import { SNAPSHOT } from '../data-directory.js';
import { discard, disksOf, finishStaging, removeScratch, type Site, scratchFor } from './directories.js';
import { keyOf, makeKnownWrite, NO_TOKEN } from './known-write.js';
import { type PlaceTask, runOnPlace } from './place-job.js';
import { loadAndFind, type Scratch, serverCommand, whyNoMemory } from './scratch-server.js';

export class RedisBackup implements BackupDriver, BackupReader {
  readonly settings: DatabaseBackupSettings;
  readonly isContinuous = false;
  readonly #site: Site;
  /** It is set for a `BackupReader`. */
  readonly #historyToRead: string | undefined;

  constructor(settings: DatabaseBackupSettings, site: Site, historyToRead?: string) {
    this.#historyToRead = historyToRead;
    this.settings = settings;
    this.#site = site;
  }

  async survey(call: Call): Promise<Survey> {
    const { place, origin, dumps } = await this.#run({ kind: 'list' }, call);
    const [newest, owner] = [dumps.at(-1), await this.#owner().catch(() => undefined)];
    const isOwn = newest?.generation === owner?.generation;
    return {
      place,
      origin,
      generation: newest && dumps.reduce((highest, { generation }) => Math.max(highest, generation), 0),
      backups: dumps.map(({ name, time, bytes, changedAt = 0 }) => ({
        id: name,
        kind: 'full',
        time,
        bytes,
        stamp: `${bytes}/${changedAt}`,
      })),
      ranges: dumps.map(({ time }) => ({ from: time, to: time })),
      storedUntil: isOwn ? newest?.completeUntil : undefined,
      needsBackup: !isOwn,
    };
  }

  async laterHistories(call: Call): Promise<readonly string[]> {
    const settings = { ...this.settings, to: historiesIn(this.settings.to) };
    return laterHistoriesAmong((await runOnPlace({ task: { kind: 'list-folders' }, settings }, call)).folders ?? []);
  }

  /** Refuses a changed place or key that cannot be used, so that the working one stays declared. It writes nothing. */
  async checkChange(previous: DatabaseBackupSettings | undefined, call: Call): Promise<void> {
    const accessOf = (settings: object | undefined): object => ({ ...settings, everyMs: 0, keepMs: 0, verifyEveryMs: 0 });
    if (isDeepStrictEqual(accessOf(previous), accessOf(this.settings))) return;
    const owner = await this.#owner().catch(() => undefined);
    await this.#run(owner === undefined ? { kind: 'list' } : { kind: 'check', ...owner }, call);
  }

  async prepare(call: Call): Promise<void> {
    await this.#site.directory().noteHome(this.#site.instance.launch().ids);
    await this.#run({ kind: 'claim', ...(await this.#owner()) }, call);
  }

  async backUp({ replicas }: { readonly replicas: readonly Peer[] }, call: Call): Promise<void> {
    const logins: Login[] = [];
    for await (const login of this.#site.logins()) logins.push(login);
    const [owner, completeUntil] = [await this.#owner(), Date.now()];
    const { instance } = this.#site;
    const reached = replicas.map((replica): Peer => {
      const { address, port } = pathTo(instance, replica);
      return { ...replica, address, port };
    });
    const { token, source, release } = await makeKnownWrite({ self: instance.self, replicas: reached, logins }, call);
    const passwords = logins.map(({ password }) => password);
    const onProgress = (text: string): void => {
      release();
      call.onProgress(`${text} from ${source.subject}`);
    };
    await this.#run(
      { kind: 'store', ...owner, completeUntil, token, source: { ...source, passwords } },
      { ...call, onProgress },
    ).finally(release);
  }

  async mark(call: Call): Promise<string> {
    const { token = NO_TOKEN } = (await this.#run({ kind: 'list' }, call)).dumps.at(-1) ?? {};
    if (token !== NO_TOKEN) return token;
    throw new Error(
      `the newest snapshot has no known write, because the primary refused or evicted it: let it take writes, and run  reknit backup now --component ${this.#site.instance.component}`,
    );
  }

  async trial(token: string, call: Call): Promise<string> {
    const dump = (await this.#run({ kind: 'list' }, call)).dumps.find((each) => each.token === token);
    if (dump === undefined)
      throw new BackupError('missing', `the newest snapshot is not in ${this.settings.to}: check that all hosts share it`);
    const directory = scratchFor(disksOf(this.#site), 'trial');
    try {
      await this.#fetchToScratch(dump, directory, call);
      const shortage = await whyNoMemory(directory);
      if (shortage !== undefined) throw new BackupError('scratch-full', shortage);
      if (await loadAndFind(this.#scratch(directory), keyOf(token), call)) return dump.name;
      throw new BackupError('damaged', `${dump.name} lacks the write that was made for it, so a new snapshot is needed`);
    } finally {
      await removeScratch(directory);
    }
  }

  async expire(order: { readonly before: number; readonly verified: string }, call: Call): Promise<void> {
    await this.#run({ kind: 'expire', ...order, ...(await this.#owner()) }, call);
  }

  async restore({ to = Number.POSITIVE_INFINITY, target }: RestoreOrder, call: Call): Promise<Restored> {
    const [dump, earlier] = (await this.#run({ kind: 'list' }, call)).dumps.filter(({ time }) => time <= to).reverse();
    if (dump === undefined)
      throw new BackupError('out-of-range', `${this.settings.to} has no snapshot of that time: choose a later one`);
    try {
      if ('into' in target) return await this.#copy(dump, target.into, call);
      const history = target.history ?? (await this.#history());
      return await this.#stage(dump, withGeneration(dump.origin, target.generation, history), call);
    } catch (error) {
      if (!isFileFault(error)) throw error;
      const cure =
        earlier === undefined ? 'There is no earlier snapshot' : `Take the one before it with  --to ${isoTime(earlier.time)}`;
      throw new BackupError(error.fault, `${error.message.replace(/\.?$/, '.')} ${cure}`, { cause: error });
    }
  }

  discard(what: 'scratch' | 'replaced'): Promise<void> {
    return discard(this.#site, what);
  }

  async #copy(dump: Dump, into: string, call: Call): Promise<Restored> {
    if (`${into}/`.startsWith(`${this.#site.directory().path}/`))
      throw new BackupError('bad-setting', `${into} lies in the data directory of the database: name a directory outside it`);
    const exists = fs.existsSync(into);
    if (exists && (!fs.statSync(into).isDirectory() || listDirectory(into).some((name) => name !== 'lost+found')))
      throw new BackupError('bad-setting', `${into} is not an empty directory: name a new one`);
    await this.#fetch(dump, into, call).catch(async (error: unknown) => {
      if (!exists && fs.existsSync(into)) await fs.promises.rm(into, { recursive: true });
      throw error;
    });
    const startCommand = serverCommand(this.#scratch(into)).map(shellWord).join(' ');
    return { time: dump.time, dataset: withGeneration(dump.origin, dump.generation), startCommand };
  }

  /** If the memory allows it, a snapshot that this server cannot load is found out while the database still serves. */
  async #stage(dump: Dump, dataset: string, call: Call): Promise<Restored> {
    const directory = scratchFor(disksOf(this.#site), dataset);
    try {
      await this.#fetchToScratch(dump, directory, call);
      if ((await whyNoMemory(directory)) === undefined) await loadAndFind(this.#scratch(directory), keyOf(dump.token), call);
      return { time: dump.time, dataset, roomBytes: await finishStaging(this.#site, dataset, call) };
    } catch (error) {
      await removeScratch(directory);
      throw error;
    }
  }

  async #fetchToScratch(dump: Dump, directory: string, call: Call): Promise<void> {
    makeDirectory(this.#site.directory().path, this.#site.instance.launch().ids);
    createScratch(disksOf(this.#site));
    await removeScratch(directory);
    await this.#fetch(dump, directory, call).catch((error: unknown) => {
      const isFull = error instanceof BackupError && error.fault === 'scratch-full';
      throw isFull ? new BackupError('scratch-full', `${error.message.replace(/\.$/, '')}, or ${USE_SCRATCH}`) : error;
    });
  }

  /** The snapshot gets its name only once it is whole. */
  async #fetch(dump: Dump, directory: string, call: Call): Promise<void> {
    const { ids } = this.#site.instance.launch();
    const draft = join(directory, `${SNAPSHOT}.part`);
    try {
      makeDirectory(directory, ids);
      const file = await fs.promises.open(draft, 'wx');
      try {
        if (ids !== undefined) await file.chown(ids.uid, ids.gid);
        await this.#run({ kind: 'fetch', dump, directory, output: file.fd }, call);
        await file.sync();
        await fs.promises.rename(draft, join(directory, SNAPSHOT));
      } finally {
        await Promise.all([file.close(), fs.promises.rm(draft, { force: true })]);
      }
      const folder = await fs.promises.open(directory);
      await folder.sync().finally(() => folder.close());
    } catch (error) {
      throw explainLocal(directory, error);
    }
  }

  #scratch(directory: string): Scratch {
    const { settings, launch } = this.#site.instance;
    return { directory, settings, launch: launch() };
  }

  async #owner(): Promise<Pick<DumpLabel, 'origin' | 'generation'> & { readonly history: string }> {
    const { dataset } = (await this.#site.directory().label()) ?? {};
    if (dataset === undefined) throw new Error(`${this.#site.instance.self.subject} has no copy of the database`);
    return { origin: originOf(dataset), generation: generationOf(dataset), history: historyOf(dataset) };
  }

  async #history(): Promise<string> {
    return this.#historyToRead ?? (await this.#owner().catch(() => undefined))?.history ?? MAIN_HISTORY;
  }

  /** A task that writes brings the history of its owner. */
  async #run(task: PlaceTask & { readonly history?: string }, call: Call): Promise<DumpListing> {
    const to = placeOfHistory(this.settings.to, task.history ?? (await this.#history()));
    return await runOnPlace({ task, settings: { ...this.settings, to } }, call);
  }
}
