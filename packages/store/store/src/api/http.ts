// The plain HTTP routes of the client port: etcd's health checks, the version, metrics, and the identity proof by which an
// agent checks that the expected process listens on this port. While users are on, the routes below /reknit/ need the proof of the
// cluster's secret. In a private store all routes but the health checks need it.

import { hmac } from '@noble/hashes/hmac.js';
import { sha256 } from '@noble/hashes/sha2.js';
import {
  acceptedSecrets,
  currentSecret,
  MalformedBytesError,
  SECRET_ID_BYTES,
  SECRET_ID_TEXT,
  toHex,
  utf8Encode,
} from '@reknit/base';
import type { HttpHandler, HttpRequest, HttpResponse } from '@reknit/grpc';
import { reportedLevel } from '../cluster/level.js';
import type { Scrubber } from '../health/scrubber.js';
import { identityProof } from '../peers/handshake.js';
import { shardsOf } from '../shards/table.js';
import { decodeRecoveryOrder, takeRecoveryOrder } from '../unsafe-recovery/order.js';
import type { RecoveryMember } from '../unsafe-recovery/report.js';
import { holdingsOf } from '../unsafe-recovery/report.js';
import { barrierBeforeRefusal, routeRefusal } from './auth/cluster-proof.js';
import { type ApiMember, clientTerm } from './context.js';
import { type HealthObserver, healthRoutes } from './health-checks.js';
import { ETCD_API_VERSION, ETCD_CLUSTER_VERSION } from './maintenance.js';
import { streamVitals, type VitalsMember, vitalsNow } from './vitals.js';

const JSON_HEADERS = { 'content-type': 'application/json' } as const;
const TEXT_HEADERS = { 'content-type': 'text/plain; charset=utf-8' } as const;
/** A challenge is only a nonce, so a longer one is refused. */
const CHALLENGE_CHARACTERS_MAX = 128;

/** The part of a member that the HTTP routes use. `StoreMember` implements it. */
export type HttpMember = ApiMember &
  RecoveryMember &
  VitalsMember & {
    readonly bootId: string;
    readonly isReady: boolean;
    readonly replicas: ApiMember['groups'];
    readonly scrubber: Pick<Scrubber, 'stateDamaged' | 'scrubNow' | 'tornAtStart'>;
  };

type Metrics = () => Promise<{ readonly contentType: string; readonly text: string }>;

type GetRoute = (query: string, respond: (response: HttpResponse) => void) => void;

/**
 * @param metrics the Prometheus text, gathered when it is asked for
 * @param release the program's version, which tells two versions of the same level apart
 * @param requests the number of calls that clients have started
 */
export function httpHandler(
  member: HttpMember,
  metrics: Metrics,
  onCheck: HealthObserver = () => undefined,
  release?: string,
  requests: () => number = () => 0,
): HttpHandler {
  const health = new Map(healthRoutes(member, onCheck));
  const isGuarded = (path: string): boolean =>
    member.options.isPrivate === true ? !health.has(path) : path.startsWith('/reknit/');
  const routes = new Map<string, GetRoute>([
    ...health,
    ['/version', (_query, respond) => respond(json(200, version(member, release)))],
    ['/metrics', (_query, respond) => gathered(metrics, respond)],
    ['/reknit/replicas', (query, respond) => respond(json(200, replicas(member, query)))],
    ['/reknit/vitals', (_query, respond) => respond(json(200, vitalsNow(member)))],
    ['/reknit/load', (_query, respond) => respond(json(200, load(member, requests())))],
    ['/reknit/scrub', (_query, respond) => scrub(member, respond)],
    ['/reknit/secrets', (_query, respond) => respond(json(200, secretIds(member)))],
    ['/reknit/identity', (query, respond) => respond(identity(member, query))],
  ]);
  const handle: HttpHandler = (request, respond) => {
    const [path = '', query = ''] = request.path.split('?');
    const isRecovery = path === '/reknit/unsafe-recovery';
    const refusal = isGuarded(path) ? routeRefusal(member, request, isRecovery ? 'refused' : 'opens') : undefined;
    if (refusal !== undefined) {
      const refuse = (): void => respond(json(401, { error: refusal }));
      const group = barrierBeforeRefusal(member, request);
      if (group === undefined) return refuse();
      const copy = { ...request, body: new Uint8Array(request.body) };
      return group.read({ ready: () => handle(copy, respond), failed: refuse });
    }
    if (isRecovery) return respond(unsafeRecovery(member, request));
    if (path === '/reknit/vitals' && streamVitals(member, request, Number(parameter(query, 'everyMs')))) return;
    const route = routes.get(path);
    if (route === undefined) return respond({ status: 404, headers: TEXT_HEADERS, body: '404 page not found\n' });
    if (request.method === 'GET') return route(query, respond);
    respond({ status: 405, headers: { allow: 'GET', ...TEXT_HEADERS }, body: 'Method Not Allowed\n' });
  };
  return handle;
}

const version = (member: HttpMember, release: string | undefined): unknown => ({
  etcdserver: ETCD_API_VERSION,
  etcdcluster: clusterVersion(member),
  storage: ETCD_CLUSTER_VERSION,
  reknit: { level: reportedLevel(member.reconfiguration.applied, member.level), knows: member.level, release },
});

/** As in etcd, the cluster version is decided a moment after the cluster has begun. */
const clusterVersion = (member: HttpMember): string =>
  member.started && member.reconfiguration.applied?.level !== undefined ? ETCD_CLUSTER_VERSION : 'not_decided';

/** GET reports what this member holds. POST orders it to continue alone. */
function unsafeRecovery(member: HttpMember, { method, body }: HttpRequest): HttpResponse {
  if (method === 'GET') {
    const report = member.closed ? undefined : holdingsOf(member);
    return report === undefined ? json(503, { error: 'the cluster has not begun' }) : json(200, report);
  }
  if (method !== 'POST') return { status: 405, headers: { allow: 'GET, POST', ...TEXT_HEADERS }, body: 'Method Not Allowed\n' };
  try {
    const answer = takeRecoveryOrder(member, decodeRecoveryOrder(body));
    return answer.accepted ? json(202, answer) : json(answer.status, { error: answer.reason });
  } catch (error) {
    if (!(error instanceof MalformedBytesError)) throw error;
    return json(400, { error: error.message });
  }
}

function gathered(metrics: Metrics, respond: (response: HttpResponse) => void): void {
  void metrics().then(
    ({ contentType, text }) => respond({ status: 200, headers: { 'content-type': contentType }, body: text }),
    (error: unknown) =>
      respond({ status: 500, headers: TEXT_HEADERS, body: `the metrics cannot be gathered: ${messageOf(error)}\n` }),
  );
}

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

const json = (status: number, value: unknown): HttpResponse => ({ status, headers: JSON_HEADERS, body: JSON.stringify(value) });

/** Reads all that this member has stored, and answers with the damage that it knows of then. */
function scrub(member: HttpMember, respond: (response: HttpResponse) => void): void {
  const { shards, self } = member;
  const inShards = (): readonly string[] =>
    [...shardsOf(shards.table)]
      .flatMap(({ shard }) => shard.replicas.filter((replica) => replica.member === self.nodeId))
      .flatMap((replica) => shards.replicas.damageOf(replica) ?? []);
  member.scrubber.scrubNow((damaged) =>
    respond(
      damaged === undefined
        ? json(503, { error: 'the member does not run' })
        : json(200, { damaged: [...damaged, ...inShards()] }),
    ),
  );
}

/** Reports what the dashboard charts. It is far cheaper than the metrics. */
function load(member: HttpMember, requests: number): unknown {
  const group = member.group('default');
  if (group === undefined) return {};
  const groups = [...member.groups, ...member.replicas];
  return {
    name: member.self.name,
    bootId: member.bootId,
    requests,
    applied: group.space.applied.index,
    diskBytes: groups.reduce((sum, { size }) => sum + size.sizeBytes, 0),
    term: clientTerm(group),
    leads: group.status.role === 'leader',
  };
}

/** Describes each replica of the member in the terms of its own protocol. With `shards=true` those of shards follow. */
function replicas(member: HttpMember, query: string): unknown {
  const shards = parameter(query, 'shards') === 'true' ? member.replicas : [];
  return [...member.groups, ...shards].map(({ name, identity, protocol, status, space }) => ({
    keyspace: name,
    shardId: member.group(name) === undefined ? identity.group : undefined,
    protocol: protocol.name,
    configuration: identity.epoch,
    roundName: protocol.roundName,
    round: status.round,
    role: status.role,
    phase: status.phase ?? null,
    leader: status.leader ?? null,
    commit: status.commit,
    applied: space.applied.index,
  }));
}

/** Names the secrets that this member uses and accepts, so that a rotation knows when it may go on. */
function secretIds({ options: { secret } }: HttpMember): unknown {
  const idOf = (bytes: Uint8Array): string => toHex(hmac(sha256, bytes, utf8Encode(SECRET_ID_TEXT)).subarray(0, SECRET_ID_BYTES));
  return { current: idOf(currentSecret(secret)), accepted: acceptedSecrets(secret).map(idOf) };
}

function identity(member: HttpMember, query: string): HttpResponse {
  const challenge = parameter(query, 'challenge') ?? '';
  if (!/^[0-9a-f]+$/.test(challenge) || challenge.length > CHALLENGE_CHARACTERS_MAX) {
    return json(400, { error: `challenge must be 1 to ${CHALLENGE_CHARACTERS_MAX} hex digits` });
  }
  const { pid, startTime } = member.runtime.processes.self;
  const { incarnation } = member.directory.identity;
  const proof = toHex(
    identityProof(member.options.secret, challenge, member.self.name, pid, startTime, incarnation, member.bootId),
  );
  return json(200, {
    name: member.self.name,
    memberId: member.self.id.toString(16),
    clusterId: member.cluster.id.toString(16),
    incarnation,
    bootId: member.bootId,
    pid,
    startTime,
    ready: member.isReady,
    proof,
  });
}

function parameter(query: string, name: string): string | undefined {
  const pair = query.split('&').find((part) => part.startsWith(`${name}=`));
  return pair?.slice(name.length + 1);
}
