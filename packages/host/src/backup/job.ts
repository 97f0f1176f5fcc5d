// One job of a backup process: storing or verifying. The truth checker runs it in virtual time, so the time, the storage and the cluster
// come from the platform.
import {
  type BackupClock,
  BackupError,
  backupNow,
  inKnownPlace,
  isMarkCompared,
  type PlaceMemory,
  type Repository,
  readCatalogue,
  readKeyFiles,
  runBackup,
  type Storage,
} from '@reknit/backup';
import type { Client } from '@reknit/client';
import type { Failure, Job, Message, Task } from '../agent/backup/messages.js';
import { backupCredentials } from '../agent/backup/secrets.js';
import { BackupDiffersError } from './compare.js';
import { placeMemoryIn } from './place-memory.js';
import type { VerifyOptions } from './verify-backup.js';

export interface JobPlatform extends Pick<VerifyOptions, 'restoreMember'> {
  readonly clock: BackupClock;
  /** Sends a message to the agent. */
  readonly tell: (message: Message) => Promise<void>;
  readonly openStorage: (settings: Job['settings']) => Promise<Storage>;
  /** Returns a client of the keyspace. */
  readonly connect: (job: Job, keyspace: 'default' | '_system') => Client;
}

interface Work extends Repository, Pick<JobPlatform, 'clock' | 'tell' | 'restoreMember'> {
  readonly client: Client;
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
  const { tell } = work;
  const outdated = new AbortController();
  await runBackup({
    ...work,
    everyMs: settings.everyMs,
    keepMs: settings.keepMs,
    signal: AbortSignal.any([work.signal, outdated.signal]),
    readKeys: () => readKeyFiles(settings),
    onStatus: ({ snapshot, problem, problems = [], ...status }) => {
      const point = snapshot && { revision: snapshot.revision, time: snapshot.time };
      void tell({ kind: 'progress', ...status, snapshot: point, failure: problem, otherFailures: problems.slice(1) });
      if (problem !== undefined && credentialsOf(settings) !== credentials) outdated.abort(problem);
    },
  });
  if (outdated.signal.aborted) await tell({ kind: 'failed', failure: outdated.signal.reason });
}

const credentialsOf = (settings: Job['settings']): string => backupCredentials(settings, {}).join();

async function verify(work: Work, { unlessAfter, snapshotFirst, acceptsLoss }: Extract<Task, { kind: 'verify' }>): Promise<void> {
  const { tell, clock } = work;
  const { branches } = await readCatalogue(work.storage, work.signal);
  // A mark in an older branch says nothing about the history that is stored now.
  const mark = branches[0]?.marks.toSorted((a, b) => a.time - b.time).at(-1);
  if (mark !== undefined && (await isMarkCompared(work.storage, mark, work.signal))) {
    const isFresh = mark.time > unlessAfter && mark.time <= clock.wall();
    await tell({ kind: isFresh ? 'verified' : 'known', verified: { revision: mark.revision, time: mark.time } });
    if (isFresh) return;
  }
  if (snapshotFirst) await backupNow(work);
  // The process that only stores does without the code of a member.
  const { verifyBackup } = await import('./verify-backup.js');
  const { revision, verifiedAt, comparison } = await verifyBackup({ ...work, acceptsLoss, live: work.client });
  if (comparison.kind !== 'none') return await tell({ kind: 'verified', verified: { revision, time: verifiedAt } });
  const message = `the last restore was not compared, because ${comparison.reason}`;
  await tell({ kind: 'failed', failure: { fault: 'not-compared', message } });
}

async function perform(job: Job, platform: JobPlatform, signal: AbortSignal): Promise<void> {
  const { task, settings, scratchDirectory } = job;
  const { clock, tell, restoreMember } = platform;
  const credentials = credentialsOf(settings);
  const storage = await platform.openStorage(settings);
  const keys = await readKeyFiles(settings);
  const client = platform.connect(job, 'default');
  const memory = placeMemoryIn(platform.connect(job, '_system'), settings);
  const work = { storage, ...keys, client, memory, scratchDirectory, signal, clock, tell, restoreMember };
  if (task.kind === 'store') await store(work, settings, credentials);
  else await inKnownPlace(work, (known) => verify({ ...work, storage: known }, task));
}

function failureOf(error: unknown): Failure {
  if (error instanceof BackupError) return { fault: error.fault, message: error.message };
  if (error instanceof BackupDiffersError) return { fault: 'differs', message: error.message };
  return { fault: 'crashed', message: `the backup has failed and is tried again: ${error}` };
}
