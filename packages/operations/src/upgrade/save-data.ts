// Saves the clients' keyspace as an etcd snapshot file.
import type { Client } from '@reknit/client';
import { saveSnapshotStream, verifySnapshotFile } from '@reknit/etcd-snapshot/node';
import { warnOfLeftOut } from '../keyspaces/left-out.js';

export interface SavedData {
  readonly file: string;
  readonly revision: number;
  readonly keys: number;
}

/** Writes the file and reads it back. */
export async function saveData(client: Client, file: string): Promise<SavedData> {
  await saveSnapshotStream(file, client.snapshot());
  const { revision, keys } = await verifySnapshotFile(file);
  await warnOfLeftOut(client, 'the snapshot');
  return { file, revision, keys };
}
