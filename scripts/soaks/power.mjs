// Cuts the power of PostgreSQL and Redis, and drops what they have not synced.
import { siteSoak } from '../runner/site-rounds.mjs';

export const { options, usage, isSeeded, plan } = siteSoak({
  name: 'power',
  kinds: ['postgres', 'redis'],
  modes: ['strict', 'sync'],
  notes: `It fails if a database needs a person to serve again, or loses more than its settings allow.
It needs root, three loop devices for each kind, and Debian's postgresql, redis-server, e2fsprogs and perl-base.`,
});
