// Saves a cluster's snapshot, and reads its small parts.

import type { Client } from '@reknit/client';
import type { SnapshotAuth } from '@reknit/etcd-snapshot';
import { openSnapshotFile, saveSnapshotStream } from '@reknit/etcd-snapshot/node';
import { readHead } from '../follow/calls.js';
import type { BackupClock } from '../time.js';
import { ask, type Side } from './move-error.js';
import type { Report } from './types.js';

export interface SnapshotJob {
  readonly side: Side;
  readonly client: Client;
  readonly clock: BackupClock;
  readonly file: string;
  readonly report: Report;
  readonly signal: AbortSignal;
}

export async function saveSnapshot(job: SnapshotJob): Promise<{ readonly revision: number; readonly auth: SnapshotAuth }> {
  await ask(job.clock, job.side, async () => {
    // A member takes a snapshot of what it has applied. After a linearizable read, that includes all that was acknowledged.
    await readHead(job.client);
    await saveSnapshotStream(job.file, counted(job));
  });
  const snapshot = openSnapshotFile(job.file);
  snapshot.close();
  return { revision: snapshot.revision, auth: snapshot.auth };
}

async function* counted({ side, client, report, signal }: SnapshotJob): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  for await (const chunk of client.snapshot({ signal })) {
    bytes += chunk.length;
    if (side === 'source') report({ event: 'saving', bytes });
    yield chunk;
  }
}
