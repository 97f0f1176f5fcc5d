// Reads the sessions of a PostgreSQL without a login. Each is a process, whose title has its client and its state, and ends with
// "waiting" while it waits for a lock. No title says who holds that lock.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Millis } from '@reknit/base';
import {
  BLOCKED_MS_MIN,
  type DatabaseActivity,
  type DatabaseSession,
  isBlocked,
  isInTransaction,
} from '@reknit/diagnosis/causes';
import { childrenOf, entryOf, listPids, readProcFile, SocketTables } from '@reknit/linux';

/** Reading this many takes about 50 ms. */
const SESSIONS_MAX = 1000;
const SERVERS_MAX = 16;
/** A container may start its server through several wrappers. */
const WRAPPERS_MAX = 12;
const TITLE_CHARACTERS_MAX = 512;
const SECOND_LOOK_MS: Millis = BLOCKED_MS_MIN + 50;

/** A stranger chooses the names of the user and the database before the login, so only the end of a title is trusted. */
const TITLE =
  /^postgres: (?:[^:]*: )?(?!walsender )(?<user>[^:]*) (?<database>\S+) (?:\[local\]|(?<host>\S+)\((?<port>\d+)\)) (?:(?<idle>idle(?: in transaction(?: \(aborted\))?)?)|(?<command>[A-Z][A-Z ]*))(?<waiting> waiting(?: for \w+\/\w+)?)?$/;

export interface TitledSession extends DatabaseSession {
  readonly database: string;
}

/** Returns undefined for the server's own processes, and for a client that has not logged in. */
export function sessionIn(title: string): Omit<TitledSession, 'id' | 'stateMs'> | undefined {
  const { user, database, host, port = -1, idle = 'active', command = '', waiting } = TITLE.exec(title)?.groups ?? {};
  if (database === undefined) return undefined;
  return {
    ...{ database, client: host === undefined ? user! : `${user} from ${host}`, clientPort: Number(port) },
    ...{ state: idle, statement: command, blockedBy: [] },
    ...(waiting && (waiting === ' waiting' ? { awaitsLock: true } : { awaitsReplica: true })),
  };
}

/** A session counts as the holder only if no other one of that database has a transaction that goes on. */
export function withLikelyHolders(sessions: readonly TitledSession[]): readonly DatabaseSession[] {
  const open = Map.groupBy(
    sessions.filter((each) => isInTransaction(each) && !isBlocked(each)),
    ({ database }) => database,
  );
  return sessions.map(({ database, ...session }) => {
    const [only, ...others] = isBlocked(session) ? (open.get(database) ?? []) : [];
    return only && others.length === 0 && only.stateMs >= BLOCKED_MS_MIN ? { ...session, blockedBy: [only.id] } : session;
  });
}

const isPostgres = (pid: number): boolean => /^(?:postgres|postmaster)\n/.test(readProcFile(pid, 'comm'));

const titleOf = (pid: number): string =>
  readProcFile(pid, 'cmdline').slice(0, TITLE_CHARACTERS_MAX).replaceAll('\0', ' ').trimEnd();

const isPostmaster = (pid: number): boolean => isPostgres(pid) && !isPostgres(entryOf(pid)?.parent ?? 0);

/** @param pids those of one service, the leader first */
export const postmasterAmong = (pids: readonly number[]): number | undefined => pids.slice(0, WRAPPERS_MAX).find(isPostmaster);

/** Some kernels do not list the children. */
function backendsOf(postmaster: number): readonly number[] {
  const listed = readProcFile(postmaster, `task/${postmaster}/children`).split(' ').filter(Boolean).map(Number);
  const all = listed.length > 0 ? listed : childrenOf({ pid: postmaster, startTime: 0 }).map(({ pid }) => pid);
  return all.slice(0, SESSIONS_MAX);
}

/** Returns the server of this machine that has a session from one of these client addresses. */
export const postmasterServing = (clients: readonly string[]): number | undefined =>
  listPids()
    .filter(isPostmaster)
    .slice(0, SERVERS_MAX)
    .find((postmaster) => {
      const marks = clients.map((address) => ` ${address.replace(/^\[?(.*?)\]?:(\d+)$/, '$1($2)')} `);
      return backendsOf(postmaster).some((pid) => {
        const title = titleOf(pid).replace(' ::1(', ' 127.0.0.1(');
        return marks.some((mark) => title.includes(mark));
      });
    });

/** Returns, by the client's port, how long ago data last passed over each connection to a server in that process's network. */
function silencesAt(pid: number): ReadonlyMap<number, Millis> {
  const tables = new SocketTables(pid);
  const entries = (['ipv4', 'ipv6'] as const).flatMap((family) => tables.read(family, 'all').entries);
  tables.close();
  const served = new Set(entries.flatMap(({ state, name }) => (state === 'listening' ? name : [])));
  const silences = new Map<number, Millis>();
  for (const { state, name, remotePort, receivedAgoMs, sentAgoMs } of entries)
    if (state === 'open' && served.has(name))
      silences.set(remotePort, Math.min(receivedAgoMs, sentAgoMs, silences.get(remotePort) ?? receivedAgoMs));
  return silences;
}

interface Sighting {
  readonly title: string;
  /** How often the process has gone to sleep. */
  readonly sleeps: number;
  readonly since: Millis;
}

/** The last look at each server. The kernel keeps no times for a Unix socket, so there two looks tell how long a state lasts. */
const looks: Map<number, ReadonlyMap<number, Sighting>> = new Map();

export async function readTitles(postmaster: number): Promise<DatabaseActivity> {
  let { sessions, hasNewWait } = look(postmaster);
  if (hasNewWait) ({ sessions } = await sleep(SECOND_LOOK_MS).then(() => look(postmaster)));
  return {
    server: 'PostgreSQL',
    isFromTitles: true,
    connections: { used: sessions.length, limit: Number.MAX_SAFE_INTEGER, setting: 'max_connections' },
    sessions: withLikelyHolders(sessions.toSorted((a, b) => b.stateMs - a.stateMs)),
  };
}

function look(postmaster: number): { sessions: readonly TitledSession[]; hasNewWait: boolean } {
  const [before, seen, now] = [looks.get(postmaster), new Map<number, Sighting>(), performance.now()];
  const silences = silencesAt(postmaster);
  const sessions = backendsOf(postmaster).flatMap((pid): TitledSession[] => {
    const title = titleOf(pid);
    const session = sessionIn(title);
    if (session === undefined) return [];
    const status = readProcFile(pid, 'status');
    const sleeps = Number(/^voluntary_ctxt_switches:\s*(\d+)/m.exec(status)?.[1]);
    const last = before?.get(pid);
    // A session that waits wakes once, to look for a deadlock. Any statement would wake an idle one.
    const since = last?.title === title && sleeps - last.sleeps <= Number(isBlocked(session)) ? last.since : now;
    seen.set(pid, { title, sleeps, since });
    // In a container the server knows the process by another number.
    const id = Number(/^NSpid:.*\s(\d+)$/m.exec(status)?.[1] ?? pid);
    return [{ ...session, id, stateMs: Math.round(silences.get(session.clientPort) ?? now - since) }];
  });
  looks.delete(postmaster);
  looks.set(postmaster, seen);
  if (looks.size > SERVERS_MAX) looks.delete(looks.keys().next().value!);
  const isUntimed = (each: TitledSession): boolean =>
    isInTransaction(each) && each.stateMs < BLOCKED_MS_MIN && !silences.has(each.clientPort);
  return { sessions, hasNewWait: sessions.some(isBlocked) && sessions.some(isUntimed) };
}
