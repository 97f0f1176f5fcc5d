// The process in which an agent has its backup stored or verified. It does one job, and ends when it is told to or its agent is gone.
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';
import { BackupError, backupNow, openStorage, type Repository, readCatalogue, readKeyFile, runBackup } from '@reknit/backup';
import { type Client, createClient } from '@reknit/client';
import { readSecret } from '../agent/agent-files.js';
import type { Failure, Job, Message, Task } from '../agent/backup/messages.js';
import { backupCredentials } from '../agent/backup/secrets.js';
import { followSecretFile } from '../secret-file.js';
import { BackupDiffersError } from './compare.js';

/** Without an agent nobody would kill a process whose storage hangs. */
const END_WITHIN_MS = 7000;
/** The members come first, but a busy host must not starve the verification. */
const VERIFYING_NICENESS = 5;

interface Work extends Repository {
  readonly client: Client;
  readonly scratchDirectory: string;
  readonly signal: AbortSignal;
}

const tell = (message: Message): Promise<void> =>
  new Promise((resolve) => (process.connected ? process.send?.(message, undefined, {}, () => resolve()) : resolve()));

/** Credentials are read once, so the process makes way for another when it has a problem and they were changed. */
async function store(work: Work, settings: Job['settings'], credentials: string): Promise<void> {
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
  setPriority(Math.max(getPriority(), VERIFYING_NICENESS));
  const { branches } = await readCatalogue(work.storage, work.signal);
  // A mark in an older branch says nothing about the history that is stored now.
  const mark = branches[0]?.marks.toSorted((a, b) => a.time - b.time).at(-1);
  if (mark !== undefined) {
    const isFresh = mark.time > unlessAfter && mark.time <= Date.now();
    await tell({ kind: isFresh ? 'verified' : 'known', verified: { revision: mark.revision, time: mark.time } });
    if (isFresh) return;
  }
  if (snapshotFirst) await backupNow(work);
  // The process that only stores does without the code of a member.
  const { verifyBackup } = await import('./verify-backup.js');
  const { revision, verifiedAt } = await verifyBackup({ ...work, live: work.client });
  await tell({ kind: 'verified', verified: { revision, time: verifiedAt } });
}

async function perform(job: Job, signal: AbortSignal): Promise<void> {
  const { task, settings, endpoints, tls, secretFile, scratchDirectory } = job;
  const credentials = credentialsOf(settings);
  const storage = await openStorage(settings);
  const key = settings.keyFile === undefined ? undefined : await readKeyFile(settings.keyFile);
  const client = createClient({ endpoints, tls, secret: followSecretFile(secretFile, readSecret(secretFile)) });
  const work = { storage, key, client, scratchDirectory, signal };
  await (task.kind === 'store' ? store(work, settings, credentials) : verify(work, task));
}

function failureOf(error: unknown): Failure {
  if (error instanceof BackupError) return { fault: error.fault, message: error.message };
  if (error instanceof BackupDiffersError) return { fault: 'differs', message: error.message };
  return { fault: 'crashed', message: `the backup has failed and is tried again: ${error}` };
}

async function main(): Promise<void> {
  const ending = new AbortController();
  const end = (): void => {
    ending.abort();
    setTimeout(() => process.exit(1), END_WITHIN_MS);
  };
  for (const event of ['SIGTERM', 'SIGINT', 'disconnect']) process.on(event, end);
  const [job] = (await once(process, 'message', { signal: ending.signal })) as [Job];
  process.on('exit', () => rmSync(job.scratchDirectory, { recursive: true, force: true }));
  await perform(job, ending.signal).catch((error) =>
    ending.signal.aborted ? undefined : tell({ kind: 'failed', failure: failureOf(error) }),
  );
}

void main().finally(() => process.exit(0));
