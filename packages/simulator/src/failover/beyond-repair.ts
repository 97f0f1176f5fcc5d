// Tells a database that its disks have destroyed from one that Reknit has destroyed.
import type { Database } from './database.js';

type Copy = Pick<Database, 'data' | 'isDamaged' | 'lateVolumes'>;

/**
 * Call it right after a mishap. The result tells whether only a backup can help, because every copy is damaged, or was in the middle
 * of a rewind at that mishap. A rewind that begins later is no excuse: its source must still be there.
 */
export function watchForLastCopy(databases: readonly Copy[]): () => boolean {
  // A late volume may bring such files with it.
  const halfRewound = databases.filter(({ data, lateVolumes }) => data === 'broken' || lateVolumes > 0);
  const isUseless = (copy: Copy): boolean => (copy.data === 'broken' ? halfRewound.includes(copy) : copy.isDamaged);
  return () => {
    const copies = databases.filter(({ data }) => data === 'present' || data === 'broken');
    return copies.length > 0 && copies.every(isUseless);
  };
}
