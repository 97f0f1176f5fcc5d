// What keeps a standby from replaying the WAL that it has, and how a promotion gets past that.
import type { Call, Observation } from '@reknit/model';
import { type LocalServer, OUT_OF_WAL, type Status } from './local-server.js';
import { parseLsn } from './timelines.js';

interface Obstacle {
  readonly cause: string;
  readonly removal: string;
}

const REPLAY = "(select pid from pg_stat_get_activity(null) where backend_type = 'startup')";

/** A cancel would not reach a session that is idle in a transaction. */
const query = (cause: string, condition: string): Obstacle => ({
  cause: `a query that ${cause}`,
  removal: `select pg_terminate_backend(pid) from pg_stat_get_activity(null) where pg_is_in_recovery()
    and pid <> pg_backend_pid() and datid is not null and ${condition}`,
});

/** pg_blocking_pids does not know the process that replays. */
const LOCK = query(
  'holds a lock',
  `pid in (select held.pid from pg_locks held, pg_locks wanted where wanted.pid = ${REPLAY} and not wanted.granted
    and held.granted and (held.locktype, held.database, held.relation, held.objid)
      is not distinct from (wanted.locktype, wanted.database, wanted.relation, wanted.objid))`,
);

const PIN = query('pins a page', 'xact_start is not null');

/** The keys are wait events of the process that replays. Only for a lock does PostgreSQL say for whom it waits. */
const OBSTACLES: ReadonlyMap<string | null, Obstacle> = new Map([
  ['RecoveryPause', { cause: 'pg_wal_replay_pause()', removal: 'select pg_wal_replay_resume() where pg_is_in_recovery()' }],
  ['relation', LOCK],
  ['object', LOCK],
  ['RecoveryConflictSnapshot', query('needs rows which the primary has removed', 'backend_xmin is not null')],
  ['BufferPin', PIN],
  // PostgreSQL 19 has renamed it.
  ['BufferCleanup', PIN],
  ['RecoveryConflictTablespace', query('uses a dropped tablespace', 'xact_start is not null')],
]);

export const isReplayBlocked = ({ replayWait }: Status): boolean => OBSTACLES.has(replayWait);

/**
 * Nobody can apply the first part of a record, so that does not count once no more can arrive.
 * @param offset its position, which was read later, and may include more WAL that has arrived
 */
export function replayState(
  { received, replayed, replayWait }: Status,
  offset: number,
): Pick<Observation, 'unappliedBytes' | 'replayBlockedBy'> {
  const isDone = received === null || replayed === null || replayWait === OUT_OF_WAL;
  return {
    unappliedBytes: isDone ? 0 : Math.max(0, Math.max(offset, parseLsn(received)) - parseLsn(replayed)),
    replayBlockedBy: OBSTACLES.get(replayWait)?.cause,
  };
}

/** A promotion may end meanwhile, and the callers repeat this. So a failure is ignored. */
export async function unblockReplay(server: LocalServer, { replayWait }: Status, call: Call): Promise<void> {
  const obstacle = OBSTACLES.get(replayWait);
  if (obstacle !== undefined) await server.query(obstacle.removal, call).catch(() => undefined);
}
