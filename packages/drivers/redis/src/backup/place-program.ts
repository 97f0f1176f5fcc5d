// The process of one job on the place (place-job.ts). It streams, so its memory does not depend on the size of the database.

import {
  BackupError,
  type Chunks,
  claimForDumps,
  type DumpListing,
  expiredDumps,
  explainLocal,
  keyInUse,
  listDumps,
  openStorage,
  type Repository,
  readDump,
  readKeyFiles,
  writeDump,
} from '@reknit/backup/files';
import { reserveOf, shortage } from '@reknit/databases';
import { sizeText, spaceAt } from '@reknit/linux';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import { createNodeClock } from '@reknit/runtime/node';
import type { PlaceJob, PlaceMessage, PlaceTask } from './place-job.js';
import { openSnapshot } from './snapshot-stream.js';

const PROGRESS_EVERY_MS = 500;
/** A file that is still being written changes more often. */
const PART_ABANDONED_AFTER_MS = 600_000;
const EXIT_WITHIN_MS = 3000;
const STANDARD_OUTPUT = 1;

const stopping = new AbortController();
const { signal } = stopping;

const send = (message: PlaceMessage): Promise<unknown> => new Promise((resolve) => process.send?.(message, resolve));

async function* withProgress(chunks: Chunks, verb: string): Chunks {
  let [bytes, toldAt] = [0, Number.NEGATIVE_INFINITY];
  for await (const chunk of chunks) {
    bytes += chunk.length;
    if (performance.now() - toldAt >= PROGRESS_EVERY_MS) {
      toldAt = performance.now();
      void send({ kind: 'progress', text: `${verb} ${(bytes / 1e6).toFixed(1)} MB` });
    }
    yield chunk;
  }
}

async function fetchDump(repository: Repository, { dump, directory }: Extract<PlaceTask, { kind: 'fetch' }>): Promise<void> {
  let [bytes, written, isFull] = [0, 0, false];
  for await (const chunk of withProgress(readDump(repository, dump, signal), 'fetched')) {
    bytes += chunk.length;
    // The rest is only counted, so that the error can name the size.
    isFull ||= shortage(directory, chunk.length) !== undefined;
    if (isFull) continue;
    written = bytes;
    try {
      fs.writeFileSync(STANDARD_OUTPUT, chunk);
    } catch (error) {
      throw explainLocal(directory, error);
    }
  }
  if (!isFull) return;
  const { freeBytes, totalBytes } = spaceAt(directory);
  const [needed, free] = [bytes + reserveOf(totalBytes), freeBytes + written].map(sizeText);
  throw new BackupError(
    'scratch-full',
    `The snapshot needs ${needed}, and the disk of ${directory} has ${free} free. Make room there.`,
  );
}

/** The engine has looked at the place too, but that may have changed since. */
function requireOwn(to: string, { place, origin, dumps }: DumpListing, task: Extract<PlaceTask, { origin: string }>): void {
  if ((origin ?? task.origin) !== task.origin)
    throw new BackupError('other-cluster', `${to} holds the backup of another database. Choose another destination.`);
  if (place === undefined && (task.kind === 'store' || task.kind === 'expire'))
    throw new BackupError('other-place', `${to} was unmounted or emptied. Mount it, or put its files back.`);
  if (dumps.some(({ generation }) => generation > task.generation))
    throw new BackupError(
      'competing',
      `A restored copy of this database writes to ${to}. Give one of the two a new destination.`,
    );
}

async function change(repository: Repository, listing: DumpListing, task: Extract<PlaceTask, { origin: string }>): Promise<void> {
  const { storage } = repository;
  requireOwn(storage.place, listing, task);
  if (task.kind === 'check') return;
  const abandoned = listing.parts.filter(({ changedAt = 0 }) => Date.now() - changedAt > PART_ABANDONED_AFTER_MS);
  const expired = task.kind === 'expire' ? expiredDumps(listing.dumps, task) : [];
  for (const { name } of [...abandoned, ...expired]) await storage.remove(name, signal);
  if (listing.place === undefined) await claimForDumps(repository, task.origin, signal);
  if (task.kind !== 'store') return;
  const key = await keyInUse(repository, signal, listing.dumps.toReversed());
  const content = await openSnapshot(task.source, signal);
  await writeDump({ storage, key }, { ...task, time: Date.now() }, withProgress(content, 'stored'), signal);
}

async function run({ task, settings }: PlaceJob): Promise<PlaceMessage> {
  try {
    const repository = { storage: await openStorage(settings, createNodeClock()), ...(await readKeyFiles(settings)) };
    if (task.kind === 'list-folders') {
      const folders = (await repository.storage.list(signal)).map(({ name }) => name.split('/', 1)[0]!);
      return { kind: 'done', listing: { place: undefined, origin: undefined, dumps: [], parts: [], folders } };
    }
    const listing = await listDumps(repository, signal);
    if (task.kind === 'fetch') await fetchDump(repository, task);
    else if (task.kind !== 'list') await change(repository, listing, task);
    return { kind: 'done', listing };
  } catch (error) {
    return { kind: 'failed', fault: error instanceof BackupError ? error.fault : undefined, message: (error as Error).message };
  }
}

// A killed agent closes the channel.
for (const event of ['SIGTERM', 'disconnect'])
  process.on(event, () => {
    stopping.abort();
    setTimeout(() => process.kill(process.pid, 'SIGKILL'), EXIT_WITHIN_MS).unref();
  });
process.once(
  'message',
  (job: PlaceJob) =>
    void run(job)
      .then(send)
      .then(() => process.exit()),
);
