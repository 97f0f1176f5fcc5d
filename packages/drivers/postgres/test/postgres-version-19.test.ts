// What differs in PostgreSQL 19.
import { expect, test } from 'vitest';
import { limitsIn } from '../src/limits.js';
import type { Status } from '../src/local-server.js';
import { replayState } from '../src/replay.js';

test('the limit on locks is the default of the version unless it is set', () => {
  const locks = (major: number, values: [string, string][] = []) =>
    limitsIn(new Map(values), major).get('max_locks_per_transaction');
  expect([locks(18), locks(19), locks(19, [['max_locks_per_transaction', '64']])]).toEqual(['64', '128', '64']);
});

test.each(['BufferPin', 'BufferCleanup'])('a replay that waits for %s is blocked by a query', (replayWait) => {
  const status = { received: '0/20', replayed: '0/10', replayWait } as Status;
  expect(replayState(status, 0).replayBlockedBy).toBe('a query that pins a page');
});
