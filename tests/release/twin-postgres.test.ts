// Every pair of a used state and an operation, for PostgreSQL.
import { isRoot } from '../support/postgres-servers.js';
import { OPERATIONS } from '../twin/database.js';
import { postgres } from '../twin/postgres.js';
import { describeTwins } from '../twin/twins.js';

describeTwins('PostgreSQL', postgres, [
  'unlogged tables',
  'a physical slot',
  'a logical slot',
  'ALTER SYSTEM',
  'its own access rules',
  "Debian's layout",
]);
describeTwins('PostgreSQL', postgres, ['prepared transactions', 'a long query', 'no free connection']);
// A server with an archive of its own cannot have `backup:`.
describeTwins(
  'PostgreSQL',
  postgres,
  ['an archive', "Debian's layout"],
  OPERATIONS.filter((each) => each !== 'restore'),
);
if (isRoot) describeTwins('PostgreSQL', postgres, ['a full disk', 'prepared transactions']);
