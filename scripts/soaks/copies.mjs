// Reverts, tears and removes the volumes of real databases and of a sharded store.
import { siteSoak } from '../runner/site-rounds.mjs';

export const { options, usage, isSeeded, plan } = siteSoak({
  name: 'copies',
  kinds: ['postgres', 'redis', 'store'],
  modes: ['strict', 'sync', 'async'],
  notes: `It fails if a repair destroys a better copy, or a single bad disk does not heal.
It needs root, and Debian's postgresql, redis-server and rsync.`,
});
