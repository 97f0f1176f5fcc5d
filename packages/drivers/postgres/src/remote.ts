// What an instance asks of other servers, over TCP and with a password.
import { type Millis, messageOf } from '@reknit/base';
import type { MessageCode } from '@reknit/base/codes';
import { pathTo } from '@reknit/databases';
import { originOf } from '@reknit/failover';
import { isSameEndpoint, WHITE_SPACE_HINT } from '@reknit/linux';
import type { Call, Peer } from '@reknit/model';
import { isSegment } from './archive/wal-files.js';
import { usesTls } from './configuration.js';
import { passwordVariable, REPLICATION_USER, SUPERUSER, type User } from './names.js';
import { HAS_GRANTS } from './roles.js';
import { codeOf, NOT_ADMITTED, Session, type SessionOptions, WRONG_PASSWORD } from './session.js';
import type { Site } from './site.js';
import { type Lineage, parseLineage, parseLsn, segmentStart } from './timelines.js';

const ANSWER_MS: Millis = 5000;

type Address = Pick<Peer, 'address' | 'port'>;

export interface Login extends Pick<SessionOptions, 'as' | 'name' | 'keepsReadOnly'> {
  readonly user: User;
  readonly call: Call;
  readonly withinMs?: Millis;
}

/** The caller closes the session. @param to a peer, or an address of this host that clients use */
export async function openRemote(
  site: Site,
  to: Peer | Address,
  { call, withinMs = ANSWER_MS, ...login }: Login,
): Promise<Session> {
  const { address, port } = to;
  const path = 'name' in to ? pathTo(site.instance, to) : to;
  const isEncrypted = isSameEndpoint(path, to) && usesTls(site);
  const options = { ...login, host: path.address, port: path.port, password: site.password(login.user), isEncrypted };
  return await Session.open(options, { signal: call.signal, withinMs }).catch((cause: unknown) => {
    const code = codeOf(cause);
    const detailCode: MessageCode | undefined = code === WRONG_PASSWORD ? 'error.password-refused' : undefined;
    throw Object.assign(new Error(explain(cause, `${address}:${port}`, login.user, site.instance.component), { cause }), {
      code,
      detailCode,
    });
  });
}

/** Runs the work in a session of its own. */
export async function withRemote<Result>(
  site: Site,
  to: Peer,
  login: Login,
  work: (session: Session) => Promise<Result>,
): Promise<Result> {
  const session = await openRemote(site, to, login);
  try {
    return await work(session);
  } finally {
    session.close();
  }
}

function explain(error: unknown, server: string, user: User, component: string): string {
  if (codeOf(error) === WRONG_PASSWORD)
    return `${server} refuses the password of the user ${user} ${WHITE_SPACE_HINT}: correct ${passwordVariable(user)} in the env file, or set it with  reknit passwords ${component} --set`;
  const cure = codeOf(error) === NOT_ADMITTED ? `: let  hba:  admit ${user} from this host to  postgres,replication` : '';
  return `cannot connect to ${server} (${messageOf(error)})${cure}`;
}

/** Returns the user that may read the peer's files. Only a database that version 0.2 still runs needs the superuser for that. */
export function fileReaderAt(site: Site, peer: Peer, call: Call): Promise<User> {
  return withRemote(site, peer, { user: REPLICATION_USER, as: 'wal-sender', call }, async (session) => {
    const granted = await session.query(`select where ${HAS_GRANTS}`, { signal: call.signal, withinMs: ANSWER_MS });
    return granted.length > 0 ? REPLICATION_USER : SUPERUSER;
  });
}

export interface Source {
  readonly major: number;
  readonly lineage: Lineage;
  readonly flushed: number;
  /** The names in its pg_wal. They were listed after `flushed` was read, so a file that is absent is not merely too new. */
  readonly files: ReadonlySet<string>;
  /** The start of the oldest WAL that it still has. */
  readonly oldest: number;
  readonly segmentBytes: number;
}

const FACTS = `select pg_is_in_recovery() as "isStandby", current_setting('server_version_num')::int / 10000 as major,
  pg_size_bytes(current_setting('wal_segment_size'))::int as "segmentBytes"`;

/** @throws unless the peer is a primary of this dataset */
export function askSource(site: Site, peer: Peer, dataset: string, call: Call, withinMs: Millis = ANSWER_MS): Promise<Source> {
  const limit = { signal: call.signal, withinMs };
  return withRemote(site, peer, { user: REPLICATION_USER, as: 'wal-sender', call, withinMs }, async (session) => {
    const facts = await session.one<{ isStandby: boolean; major: number; segmentBytes: number }>(FACTS, limit);
    const { systemid, timeline, xlogpos } = await session.one<Identity>('IDENTIFY_SYSTEM', limit);
    if (systemid !== originOf(dataset))
      throw new Error(`${peer.name} runs another cluster (${systemid}, not ${dataset}): check its  data:  and  ports:`);
    if (facts.isStandby) throw new Error(`${peer.name} is not a primary now`);
    const number = Number(timeline);
    const history = number === 1 ? '' : (await session.one<{ content: unknown }>(`TIMELINE_HISTORY ${number}`, limit)).content;
    const { major, segmentBytes } = facts;
    const names = (await session.query<{ name: string }>('select name from pg_ls_waldir()', limit)).map(({ name }) => name);
    const flushed = parseLsn(xlogpos);
    const oldest = names.filter(isSegment).reduce((least, name) => Math.min(least, segmentStart(name, segmentBytes)), flushed);
    return { major, segmentBytes, oldest, files: new Set(names), lineage: parseLineage(number, `${history}`), flushed };
  });
}

/** The answer to IDENTIFY_SYSTEM. A standby names the timeline that it replays, and the end of the WAL that it has of it. */
export interface Identity {
  readonly systemid: string;
  readonly timeline: number | string;
  readonly xlogpos: string;
}
