// Keeps the identity of a backup's place in `_system`. Every host reads the same record there, and a restored cluster begins without it.
import { BackupError, type PlaceMemory, type PlaceRecord } from '@reknit/backup';
import { utf8Decode } from '@reknit/base';
import { type Client, compare } from '@reknit/client';

const KEY_PREFIX = 'reknit/backup-places/';

/** @param system a client of the keyspace `_system` */
export function placeMemoryIn(
  system: Client,
  { to, endpoint }: { readonly to: string; readonly endpoint?: string | undefined },
): PlaceMemory {
  const key = `${KEY_PREFIX}${endpoint === undefined ? to : `${endpoint} ${to}`}`;
  const textOf = ({ place, history }: PlaceRecord): string => JSON.stringify({ format: 1, place, history });
  const recall = async (signal: AbortSignal): Promise<PlaceRecord | undefined> => {
    const [found] = (await system.kv.range({ key }, { signal })).kvs;
    if (found === undefined) return undefined;
    const { format, place, history } = JSON.parse(utf8Decode(found.value));
    if (format === 1) return { place, history };
    throw new BackupError('newer', `A later version of Reknit has recorded the destination ${to}. Upgrade this host.`);
  };
  return {
    recall,
    async replace(previous, next, signal) {
      const unchanged = previous === undefined ? compare.absent(key) : compare.value(key, '=', textOf(previous));
      await system.kv.txn({ compare: [unchanged], success: [{ put: { key, value: textOf(next) } }] }, { signal });
      return (await recall(signal)) ?? next;
    },
  };
}
