// One job of a backup process: storing or verifying. The truth checker runs it in virtual time, so the time, the storage and the cluster
// come from the platform.
import {
  type BackupClock,
  BackupError,
  backupNow,
  backupShardsNow,
  type ClusterBackupStatus,
  inKnownPlace,
  isMarkCompared,
  type PlaceMemory,
  type Repository,
  readCatalogue,
  readKeyFiles,
  runBackup,
  runClusterBackup,
  type Storage,
  type VerifiedMark,
} from '@reknit/backup';
import type { Client } from '@reknit/client';
import type { Random } from '@reknit/runtime';
import type { Failure, Job, Message, Task } from '../agent/backup/messages.js';
import { backupCredentials } from '../agent/backup/secrets.js';
import { BackupDiffersError } from './compare.js';
import { placeMemoryIn } from './place-memory.js';
import type { VerifyOptions } from './verify-backup.js';

export interface JobPlatform extends Pick<VerifyOptions, 'restoreMember'> {
  readonly clock: BackupClock;
  readonly random: Random;
  /** Sends a message to the agent. */
  readonly tell: (message: Message) => Promise<void>;
  readonly openStorage: (settings: Job['settings']) => Promise<Storage>;
  /** Returns a client of the keyspace. */
  readonly connect: (job: Job, keyspace: 'default' | '_system') => Client;
  /** Returns a client of a shard. Without it only `default` is backed up. */
  readonly connectShard?: (job: Job, address: string) => Client;
}

interface Work extends Repository, Pick<JobPlatform, 'clock' | 'random' | 'tell' | 'restoreMember'> {
  readonly client: Client;
  readonly connectShard: ((address: string) => Client) | undefined;
  readonly memory: PlaceMemory;
  readonly scratchDirectory: string;
  readonly signal: AbortSignal;
}

/** A failure is told to the agent, unless the job was aborted. */
export const performJob = (job: Job, platform: JobPlatform, signal: AbortSignal): Promise<void> =>
  perform(job, platform, signal).catch((error) =>
    signal.aborted ? undefined : platform.tell({ kind: 'failed', failure: failureOf(error) }),
  );

/** Credentials are read once, so the process makes way for another when it has a problem and they were changed. */
async function store(work: Work, settings: Job['settings'], credentials: string): Promise<void> {
  const { tell, connectShard } = work;
  const outdated = new AbortController();
  const options = {
    ...work,
    everyMs: settings.everyMs,
    keepMs: settings.keepMs,
    signal: AbortSignal.any([work.signal, outdated.signal]),
    readKeys: () => readKeyFiles(settings),
    onStatus: ({ snapshot, problem, problems = [], ...status }: ClusterBackupStatus) => {
      const point = snapshot && { revision: snapshot.revision, time: snapshot.time };
      void tell({ kind: 'progress', ...status, snapshot: point, failure: problem, otherFailures: problems.slice(1) });
      if (problem !== undefined && credentialsOf(settings) !== credentials) outdated.abort(problem);
    },
  };
  await (connectShard === undefined ? runBackup(options) : runClusterBackup({ ...options, connectShard }));
  if (outdated.signal.aborted) await tell({ kind: 'failed', failure: outdated.signal.reason });
}

const credentialsOf = (settings: Job['settings']): string => backupCredentials(settings, {}).join();

/** A mark in an older branch says nothing about the history that is stored now. */
async function newestComparedMark(storage: Storage, signal: AbortSignal): Promise<VerifiedMark | undefined> {
  const { branches } = await readCatalogue(storage, signal);
  const mark = branches[0]?.marks.toSorted((a, b) => a.time - b.time).at(-1);
  return mark !== undefined && (await isMarkCompared(storage, mark, signal)) ? mark : undefined;
}

/** The backup counts as verified since the oldest verification of `default` and the shards. */
async function verify(work: Work, { unlessAfter, snapshotFirst, acceptsLoss }: Extract<Task, { kind: 'verify' }>): Promise<void> {
  const { tell, clock, signal, connectShard, client: live } = work;
  const notCompared = (reason: string): Promise<void> =>
    tell({ kind: 'failed', failure: { fault: 'not-compared', message: `the last restore was not compared, because ${reason}` } });
  // The process that only stores does without the code of a member.
  const [{ verifyBackup }, { storedAndLacking, verifyShard }] = await Promise.all([
    import('./verify-backup.js'),
    import('./verify-keyspaces.js'),
  ]);
  const { shards = [], lacking = [] } = connectShard === undefined ? {} : await storedAndLacking({ ...work, live });
  // The process that stores reports it if this lasts.
  if (lacking.length > 0) return await notCompared(`${lacking.join(', ')} is not stored yet`);
  const marks: (VerifiedMark | undefined)[] = [];
  for (const { storage } of [work, ...shards]) marks.push(await newestComparedMark(storage, signal));
  const known = marks.filter((mark) => mark !== undefined);
  if (known[0] !== undefined && known.length === marks.length) {
    const isFresh = known.every(({ time }) => time > unlessAfter && time <= clock.wall());
    const verified = { revision: known[0].revision, time: Math.min(...known.map(({ time }) => time)) };
    await tell({ kind: isFresh ? 'verified' : 'known', verified });
    if (isFresh) return;
  }
  if (snapshotFirst) await backupNow(work);
  if (snapshotFirst && connectShard !== undefined) await backupShardsNow({ ...work, connectShard });
  const options = { ...work, acceptsLoss, live };
  const { revision, verifiedAt, comparison } = await verifyBackup(options);
  if (comparison.kind === 'none') return await notCompared(comparison.reason);
  for (const shard of shards) {
    const ofShard = (await verifyShard({ ...options, connectShard: connectShard! }, shard)).comparison;
    if (ofShard.kind === 'none') return await notCompared(`${ofShard.reason} in shard ${shard.name}`);
  }
  await tell({ kind: 'verified', verified: { revision, time: verifiedAt } });
}

async function perform(job: Job, platform: JobPlatform, signal: AbortSignal): Promise<void> {
  const { task, settings, scratchDirectory } = job;
  const { clock, random, tell, restoreMember } = platform;
  const credentials = credentialsOf(settings);
  const storage = await platform.openStorage(settings);
  const keys = await readKeyFiles(settings);
  const client = platform.connect(job, 'default');
  const memory = placeMemoryIn(platform.connect(job, '_system'), settings);
  const connectShard = platform.connectShard?.bind(undefined, job);
  const work = { storage, ...keys, client, connectShard, memory, scratchDirectory, signal, clock, random, tell, restoreMember };
  if (task.kind === 'store') await store(work, settings, credentials);
  else await inKnownPlace(work, (known) => verify({ ...work, storage: known }, task));
}

function failureOf(error: unknown): Failure {
  if (error instanceof BackupError) return { fault: error.fault, message: error.message };
  if (error instanceof BackupDiffersError) return { fault: 'differs', message: error.message };
  return { fault: 'crashed', message: `the backup has failed and is tried again: ${error}` };
}
