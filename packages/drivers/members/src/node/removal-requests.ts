// A rebuild asks the cluster to remove the old member. That request may time out and be decided much later, when the member runs again
// with its old data. So its id is noted first, as an empty file in the data directory, which outlasts the agent and is set aside with the data.
import type { Millis } from '@reknit/base';
import { type Client, Code, EtcdError } from '@reknit/client';
import { type Disk, DiskError } from '@reknit/runtime';

const PREFIX = 'removal-request-';
/** No configuration has this epoch, so a request that expects it changes nothing. */
const NO_EPOCH = -1;

/** Sends the request with a note of it. A disk that takes no note must not prevent the rebuild. */
export async function withNotedRequest<Result>(
  disk: Disk,
  { dataDir, id }: { readonly dataDir: string; readonly id: string },
  send: () => Promise<Result>,
): Promise<Result> {
  const path = `${dataDir}/${PREFIX}${encodeURIComponent(id)}`;
  const isNew = unlessDiskFails(() => {
    disk.open(path, 'create').close();
    disk.syncDirectory(dataDir);
    return true;
  });
  try {
    return await send();
  } catch (error) {
    // A note that was there already is an earlier agent's, whose request may still be decided.
    if (isNew === true && error instanceof EtcdError && error.outcome === 'refused') unlessDiskFails(() => disk.remove(path));
    throw error;
  }
}

export function notedRequests(disk: Disk, dataDir: string): readonly string[] {
  const names = unlessDiskFails(() => disk.list(dataDir)) ?? [];
  return names.filter((name) => name.startsWith(PREFIX)).map((name) => decodeURIComponent(name.slice(PREFIX.length)));
}

/** The store confirms a request that it has carried out before it compares the epoch, and refuses any other. */
export async function wasCarriedOut(
  client: Client,
  { member, id, timeoutMs }: { readonly member: string; readonly id: string; readonly timeoutMs: Millis },
): Promise<boolean> {
  try {
    await client.configuration.change({ kind: 'remove', member }, { id, epoch: NO_EPOCH, timeoutMs });
    return true;
  } catch (error) {
    if (error instanceof EtcdError && error.code === Code.failedPrecondition) return false;
    throw error;
  }
}

function unlessDiskFails<Result>(use: () => Result): Result | undefined {
  try {
    return use();
  } catch (error) {
    if (error instanceof DiskError) return undefined;
    throw error;
  }
}
