// One job of a backup process: storing or verifying. The truth checker runs it in virtual time, so the time, the storage and the cluster
// come from the platform.
import {
  type BackupClock,
  BackupError,
  backupNow,
  type Repository,
  readCatalogue,
  readKeyFile,
  runBackup,
  type Storage,
} from '@reknit/backup';
import type { Client } from '@reknit/client';
import type { Failure, Job, Message, Task } from '../agent/backup/messages.js';
import { backupCredentials } from '../agent/backup/secrets.js';
import { BackupDiffersError } from './compare.js';
import type { VerifyOptions } from './verify-backup.js';

export interface JobPlatform extends Pick<VerifyOptions, 'restoreMember'> {
  readonly clock: BackupClock;
  /** Sends a message to the agent. */
  readonly tell: (message: Message) => Promise<void>;
  readonly openStorage: (settings: Job['settings']) => Promise<Storage>;
  readonly connect: (job: Job) => Client;
}

interface Work extends Repository, Pick<JobPlatform, 'clock' | 'tell' | 'restoreMember'> {
  readonly client: Client;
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
    onStatus: ({ storedUntil, storedRevision, snapshot, problem }) => {
      const point = snapshot && { revision: snapshot.revision, time: snapshot.time };
      void tell({ kind: 'progress', storedUntil, storedRevision, snapshot: point, failure: problem });
      if (problem !== undefined && credentialsOf(settings) !== credentials) outdated.abort(problem);
    },
  });
  if (outdated.signal.aborted) await tell({ kind: 'failed', failure: outdated.signal.reason });
}

const credentialsOf = (settings: Job['settings']): string => backupCredentials(settings, {}).join();

async function verify(work: Work, { unlessAfter, snapshotFirst }: Extract<Task, { kind: 'verify' }>): Promise<void> {
  const { tell, clock } = work;
  const { branches } = await readCatalogue(work.storage, work.signal);
  // A mark in an older branch says nothing about the history that is stored now.
  const mark = branches[0]?.marks.toSorted((a, b) => a.time - b.time).at(-1);
  if (mark !== undefined) {
    const isFresh = mark.time > unlessAfter && mark.time <= clock.wall();
    await tell({ kind: isFresh ? 'verified' : 'known', verified: { revision: mark.revision, time: mark.time } });
    if (isFresh) return;
  }
  if (snapshotFirst) await backupNow(work);
  // The process that only stores does without the code of a member.
  const { verifyBackup } = await import('./verify-backup.js');
  const { revision, verifiedAt } = await verifyBackup({ ...work, live: work.client });
  await tell({ kind: 'verified', verified: { revision, time: verifiedAt } });
}

async function perform(job: Job, platform: JobPlatform, signal: AbortSignal): Promise<void> {
  const { task, settings, scratchDirectory } = job;
  const { clock, tell, restoreMember } = platform;
  const credentials = credentialsOf(settings);
  const storage = await platform.openStorage(settings);
  const key = settings.keyFile === undefined ? undefined : await readKeyFile(settings.keyFile);
  const client = platform.connect(job);
  const work = { storage, key, client, scratchDirectory, signal, clock, tell, restoreMember };
  await (task.kind === 'store' ? store(work, settings, credentials) : verify(work, task));
}

function failureOf(error: unknown): Failure {
  if (error instanceof BackupError) return { fault: error.fault, message: error.message };
  if (error instanceof BackupDiffersError) return { fault: 'differs', message: error.message };
  return { fault: 'crashed', message: `the backup has failed and is tried again: ${error}` };
}
