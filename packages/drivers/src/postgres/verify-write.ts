// Commits a row as a client would, and finds it in this instance.
import { randomUUID } from 'node:crypto';
import type { Millis } from '@reknit/base';
import type { Call, Peer } from '@reknit/recovery';
import type { LocalServer } from './local-server.js';
import { SUPERUSER, sqlText } from './names.js';
import { withRemote } from './remote.js';
import { codeOf, NoAnswer, type Session } from './session.js';
import type { Site } from './site.js';

const COMMIT_MS: Millis = 5000;
const TOO_MANY_CLIENTS = '53300';
const NAME = 'reknit write check';

const writing = (token: string): string => `set synchronous_commit = on; set client_min_messages = warning;
  create schema if not exists reknit;
  create table if not exists reknit.write_check (id int primary key, token text not null);
  insert into reknit.write_check values (1, ${sqlText(token)}) on conflict (id) do update set token = excluded.token`;

export async function verifyWrite(
  site: Site,
  server: LocalServer,
  through: Pick<Peer, 'address' | 'port'>,
  call: Call,
): Promise<void> {
  const limit = { signal: call.signal, withinMs: COMMIT_MS };
  const token = randomUUID();
  const where = `${through.address}:${through.port}`;
  const write = async (session: Session): Promise<void> => {
    const { name } = await session.one<{ name: string }>("select current_setting('cluster_name') as name", limit);
    if (name !== site.instance.self.subject) throw new Error(`${where} leads to ${name || 'another server'}`);
    await session.query(writing(token), limit).catch((error: unknown) => {
      if (!(error instanceof NoAnswer) || call.signal.aborted) throw error;
      throw new Error(`a commit has not ended within ${COMMIT_MS} ms: it may be waiting for a synchronous replica`);
    });
  };
  // An earlier check may still wait for a replica, and holds the lock on the row.
  await server.query(`select pg_terminate_backend(pid) from pg_stat_activity where application_name = ${sqlText(NAME)}`, call);
  const login = { user: SUPERUSER, name: NAME, call } as const;
  await withRemote(site, through, { ...login, as: 'client' }, write).catch((error: unknown) => {
    if (codeOf(error) !== TOO_MANY_CLIENTS) throw error;
    return withRemote(site, through, { ...login, as: 'wal-sender' }, write);
  });
  const found = await server.query(`select from reknit.write_check where token = ${sqlText(token)}`, call);
  if (found.length === 0) throw new Error(`a write through ${where} has not reached this instance`);
}
