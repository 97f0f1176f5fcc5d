// The durable tables of a running member. All members of a process share one thread for their copies.
import { Worker } from 'node:worker_threads';
import type { PagesHome } from '@reknit/mvcc';
import { CopyThread, lmdbPagesHome } from '@reknit/mvcc/lmdb';

// The flags of an embedding application, such as --input-type, may not suit the thread.
const copyThread = new CopyThread(
  () => new Worker(new URL('copy-thread.js', import.meta.url), { execArgv: [], trackUnmanagedFds: false }),
);

export const memberPagesHome = (_name: string, directory: string, salt: string = ''): PagesHome =>
  lmdbPagesHome({ directory, keyspace: salt, copyThread });
