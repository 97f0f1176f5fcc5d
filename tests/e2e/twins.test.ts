// A few pairs of a used state and an operation. The release suite has all of them.
import { postgres } from '../twin/postgres.js';
import { redis } from '../twin/redis.js';
import { describeTwins } from '../twin/twins.js';

describeTwins(
  'PostgreSQL',
  postgres,
  ['unlogged tables', 'prepared transactions', 'its own access rules', "Debian's layout"],
  ['adoption', 'restart', 'leave'],
);
describeTwins('Redis', redis, ['its own users', 'full memory'], ['adoption', 'switchover']);
