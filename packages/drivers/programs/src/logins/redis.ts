// The questions of a probe to Redis and Valkey.
import { messageOf } from '@reknit/base';
import { say } from '@reknit/base/codes';
import type { DatabaseActivity, DatabaseSession } from '@reknit/diagnosis/causes';
import {
  activityOf,
  type Info,
  isLoading,
  isPrimary,
  isStreaming,
  parseInfo,
  RedisConnection,
  RedisError,
  slowestIn,
} from '@reknit/redis';
import type { Access, LoginClient, LoginFailure, LoginSession, ServerState } from './contract.js';

const SESSIONS_MAX = 1000;
const RULES = '+info +ping +client|list +slowlog|get';

/** Some policies evict only keys that expire. */
function isOutOfMemory(info: Info): boolean {
  const { maxmemory_policy: policy = '', maxmemory, used_memory: used, mem_not_counted_for_evict: spared = 0 } = info;
  const canExpire = Object.values(info).some((line) => /^keys=\d+,expires=[1-9]/.test(line ?? ''));
  const canEvict = policy.startsWith('allkeys') || (policy.startsWith('volatile') && canExpire);
  return Number(maxmemory) > 0 && Number(used) - Number(spared) > Number(maxmemory) && !canEvict;
}

function refusalIn(info: Info, cannotSave: boolean): ServerState['refusal'] {
  if (!isPrimary(info)) return say('login.is-replica');
  if (cannotSave) return say('term.cannot-save');
  if (isOutOfMemory(info)) return say('term.at-maxmemory');
  return info.min_slaves_good_slaves === '0' ? say('term.too-few-replicas') : undefined;
}

const isForbidden = (answer: unknown): boolean => messageOf(answer).includes('NOPERM');

async function readState(connection: RedisConnection): Promise<ServerState> {
  const text = await connection
    .send(['INFO'])
    .catch((error: unknown) => (isForbidden(error) ? undefined : Promise.reject(error)));
  if (text === undefined) return { isReplica: undefined, isReadOnly: false, missingRules: RULES };
  const info = parseInfo(text);
  if (isLoading(info)) throw new RedisError('refused', 'LOADING it is loading its data');
  // PING is refused whenever a write would be because of the disk.
  const pong = await connection.send(['PING']).catch(messageOf);
  const isReplica = !isPrimary(info);
  const reason = say(info.master_sync_in_progress === '1' ? 'login.copying' : 'login.no-source');
  return {
    ...{ isReplica, isReadOnly: isReplica, refusal: refusalIn(info, String(pong).includes('MISCONF')) },
    interruption: isReplica && !isStreaming(info) ? { reason, isOnRequest: false } : undefined,
    replicas: Object.entries(info).filter(([name, line]) => /^slave\d+$/.test(name) && line?.includes('state=online')).length,
    ...(isForbidden(pong) && { missingRules: RULES }),
  };
}

/** Its clients share few connections, so an idle one says nothing. They are listed only to be counted. */
function sessionIn(line: string): DatabaseSession {
  const { id, addr = '', name, user, age }: Info = Object.fromEntries(line.split(' ').map((pair) => pair.split('=')));
  const client = `${user ?? 'default'}${name ? ` with ${name}` : ''} from ${addr.replace(/:\d+$/, '')}`;
  const clientPort = Number(addr.split(':').at(-1)) || -1;
  return { id: Number(id), client, clientPort, state: 'connected', stateMs: 1000 * Number(age), blockedBy: [], statement: '' };
}

async function readActivity(connection: RedisConnection): Promise<DatabaseActivity> {
  const [info, clients, slow] = await Promise.all([
    connection.send(['INFO']),
    connection.send(['CLIENT', 'LIST', 'TYPE', 'normal']).catch(() => ''),
    connection.send(['SLOWLOG', 'GET', '64']).catch(() => []),
  ]);
  return {
    ...activityOf(parseInfo(info)),
    sessions: String(clients).split('\n', SESSIONS_MAX).filter(Boolean).map(sessionIn),
    slowCommand: slowestIn(slow as Parameters<typeof slowestIn>[0], Date.now()),
  };
}

export class RedisClient implements LoginClient {
  readonly server = 'Redis';
  readonly limitSetting = 'maxclients';

  async open({ to, user, password = '', tls }: Access): Promise<LoginSession> {
    const endpoint = 'path' in to ? { address: to.path, port: 0 } : { address: to.host, port: to.port };
    const connection = new RedisConnection({ ...endpoint, tls }, () => [{ user, password }]);
    return {
      state: () => readState(connection),
      activity: () => readActivity(connection),
      close: () => connection.close(),
    };
  }

  /** The connection's own advice is meant for a managed server. */
  describe(error: unknown): string {
    return error instanceof RedisError && error.kind === 'password' ? 'WRONGPASS' : messageOf(error);
  }

  failureOf(error: unknown): LoginFailure | undefined {
    if (!(error instanceof RedisError)) return undefined;
    const { kind, message, detailCode } = error;
    if (kind === 'unreachable') return /closed/i.test(message) ? 'closed' : undefined;
    if (kind === 'closed') return 'closed';
    if (kind === 'password' || /NOAUTH|DENIED|refuses AUTH/.test(message)) return 'denied';
    return message.startsWith('LOADING') ? 'starting' : detailCode === 'error.too-many-clients' ? 'full' : 'busy';
  }
}
