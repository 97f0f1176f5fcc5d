// The backup in virtual time: the production jobs in place of the agents' child processes, restores, and a trial. Key and scratch files
// are real. A restored member is a production member on a simulated disk.
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  BackupError,
  type Branch,
  type Materialized,
  materialize,
  readCatalogue,
  readKeyFile,
  removeBranch,
} from '@reknit/backup';
import { type Millis, utf8Decode } from '@reknit/base';
import { type Client, createClient } from '@reknit/client';
import { BACKUP_DEFAULTS, type BackupSettings } from '@reknit/config';
import { openSnapshotFile } from '@reknit/etcd-snapshot/node';
import { type Clock, type Random, sleep } from '@reknit/runtime';
import type { World } from '@reknit/runtime/simulated';
import type { Job, Message } from '../../../packages/host/src/agent/backup/messages.js';
import type { Launch, WorkerEvents } from '../../../packages/host/src/agent/backup/term.js';
import { type JobPlatform, performJob } from '../../../packages/host/src/backup/job.js';
// A job imports these when it first verifies, which would take virtual time.
import '../../../packages/host/src/backup/verify-backup.js';
import '../../../packages/host/src/backup/verify-keyspaces.js';
import { DECLARED, type Restored } from '../world.js';
import { PLACE, Place } from './place.js';
import { SECRET, SoloMember } from './solo-member.js';
import type { VirtualTime } from './time.js';
import { type Dial, transportOver } from './transport.js';

export const WRITE_PREFIX = 'write/';
const TRIAL_KEY = 'trial';
/** A restore replays the log since the last snapshot, so frequent snapshots keep a run cheap. */
const SNAPSHOT_EVERY_MS: Millis = 60_000;
const PROCESS_START_MS: Millis = 200;
const TRIAL_WITHIN_MS: Millis = 20_000;
const KEYS = { original: 'the original key of the backup, 32 bytes or more', changed: 'another key that somebody wrote over it' };

/** Where a job runs. */
export interface Site {
  readonly name: string;
  readonly endpoints: readonly string[];
  readonly dial: Dial;
  /** It aborts when the agent or its host ends. */
  readonly ended: AbortSignal;
}

export class Backups {
  readonly place: Place = new Place();
  readonly settings: BackupSettings & { readonly keyFile: string };
  readonly #world: World;
  readonly #time: VirtualTime;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #directory: string;
  readonly #jobs: Set<Promise<void>> = new Set();
  #trialBranches: readonly string[] = [];
  #names = 0;

  /** @param clock it outlives the hosts, so that the job of a lost one still closes its files */
  constructor(world: World, time: VirtualTime, clock: Clock, directory: string) {
    this.#directory = directory;
    this.#world = world;
    this.#time = time;
    this.#random = world.prng('backups');
    this.#clock = time.withRealWork(clock);
    const schedule = { everyMs: SNAPSHOT_EVERY_MS, verifyEveryMs: DECLARED.verifyEveryMs };
    this.settings = { ...BACKUP_DEFAULTS, ...schedule, to: PLACE, keyFile: join(this.#directory, 'key') };
    this.setKey('original');
  }

  setKey(key: keyof typeof KEYS): void {
    writeFileSync(this.settings.keyFile, KEYS[key], { mode: 0o600 });
  }

  launchAt(site: Site): Launch {
    return (task, settings, events) => {
      const stopping = new AbortController();
      const scratchDirectory = this.#newPath();
      const job: Job = { task, settings, endpoints: site.endpoints, tls: undefined, secret: { file: '' }, scratchDirectory };
      const running = this.#run(job, site, events, stopping).finally(() => this.#jobs.delete(running));
      this.#jobs.add(running);
      return {
        stop: () => {
          this.#time.noteRealWork();
          stopping.abort();
          return running;
        },
      };
    };
  }

  async restore(): Promise<Restored> {
    const file = this.#newPath();
    try {
      await this.#materialize(file);
    } catch (error) {
      if (!(error instanceof BackupError)) throw error;
      return { ok: false, error: error.message };
    }
    const snapshot = openSnapshotFile(file);
    const keys = Array.from(snapshot.versions(), ({ key }) => utf8Decode(key));
    snapshot.close();
    rmSync(file);
    const writes = keys.filter((key) => key.startsWith(WRITE_PREFIX)).map((key) => Number(key.slice(WRITE_PREFIX.length)));
    return { ok: true, writes, foreign: keys.includes(TRIAL_KEY) };
  }

  /** A backup that cannot be restored gives no trial. @param token with production's, the trial has the same cluster id */
  async trial(token: string | undefined): Promise<void> {
    const file = this.#newPath();
    const made = await this.#materialize(file).catch((error) =>
      error instanceof BackupError ? undefined : Promise.reject(error),
    );
    if (made === undefined) return;
    const before = (await this.#branches()).map(({ name }) => name);
    const member = new SoloMember(this.#world.machine(`trial-${++this.#names}`), token);
    await member.restore(file, 'jump', made.highestRevision);
    await this.#serving(member, async (client, dial) => {
      const ending = new AbortController();
      let storedRevision = 0;
      const onMessage = (message: Message): void => {
        if (message.kind === 'progress') storedRevision = message.storedRevision ?? storedRevision;
      };
      const launch = this.launchAt({ name: 'trial', endpoints: SOLO, dial, ended: ending.signal });
      const worker = launch({ kind: 'store' }, this.settings, { onMessage, onExit: () => undefined });
      const { revision } = (await client.kv.put({ key: TRIAL_KEY, value: '' })).header!;
      const deadline = this.#clock.now() + TRIAL_WITHIN_MS;
      while (storedRevision < revision && this.#clock.now() < deadline) await sleep(this.#clock, 1000);
      await worker.stop();
    });
    this.#trialBranches = (await this.#branches()).map(({ name }) => name).filter((name) => !before.includes(name));
  }

  /** The judge sees what follows from a refusal. */
  async removeTrial(): Promise<void> {
    for (const branch of this.#trialBranches)
      await removeBranch({ storage: this.place.seenFrom('elsewhere'), branch }).catch((error) => {
        if (!(error instanceof BackupError)) throw error;
      });
    this.#trialBranches = [];
  }

  /** The agents must have ended. */
  async close(): Promise<void> {
    await Promise.all(this.#jobs);
  }

  async #run(job: Job, site: Site, { onMessage, onExit }: WorkerEvents, stopping: AbortController): Promise<void> {
    const clock = this.#clock;
    const abort = (): void => {
      this.#time.noteRealWork();
      stopping.abort();
    };
    const isAlive = (): boolean => !site.ended.aborted;
    site.ended.addEventListener('abort', abort);
    const clients: Client[] = [];
    const platform: JobPlatform = {
      clock,
      random: this.#random,
      tell: async (message) => void (isAlive() && onMessage(message)),
      openStorage: async () => this.place.seenFrom(site.name, isAlive),
      connect: ({ endpoints }, keyspace) => {
        clients.push(createClient({ endpoints, keyspace, secret: SECRET, transport: transportOver(site.dial, clock) }));
        return clients.at(-1)!;
      },
      restoreMember: async (file, _signal, work) => {
        const member = new SoloMember(this.#world.machine(`scratch-${++this.#names}`));
        const keys = await member.restore(file, 'keep');
        await this.#serving(member, (scratch) => work(scratch, keys));
        return keys;
      },
    };
    await sleep(clock, PROCESS_START_MS);
    await performJob(job, platform, stopping.signal);
    site.ended.removeEventListener('abort', abort);
    for (const client of clients) client.close();
    rmSync(job.scratchDirectory, { recursive: true, force: true });
    if (isAlive()) onExit('with exit code 0');
  }

  async #serving(member: SoloMember, work: (client: Client, dial: Dial) => Promise<void>): Promise<void> {
    const dial: Dial = (request, receiver) => member.open(request, receiver);
    const client = createClient({ endpoints: SOLO, transport: transportOver(dial, this.#clock) });
    try {
      await member.start();
      await work(client, dial);
    } finally {
      client.close();
      member.kill();
    }
  }

  /** It runs on another machine, which has the share and a copy of the declared key file. */
  async #materialize(file: string): Promise<Materialized> {
    this.#time.noteRealWork();
    const key = await readKeyFile(this.settings.keyFile);
    const options = { storage: this.place.seenFrom('elsewhere'), key, file };
    try {
      return await materialize(options);
    } catch (error) {
      // Only a trial gives an operator a reason to choose.
      if (!(error instanceof BackupError && error.fault === 'other-cluster') || this.#trialBranches.length === 0) throw error;
      const own = (await this.#branches()).find(({ name }) => !this.#trialBranches.includes(name));
      return await materialize({ ...options, branch: own?.name });
    }
  }

  async #branches(): Promise<readonly Branch[]> {
    return (await readCatalogue(this.place.seenFrom('elsewhere'))).branches;
  }

  #newPath(): string {
    return join(this.#directory, `${++this.#names}`);
  }
}

const SOLO = ['http://solo:2379'];
