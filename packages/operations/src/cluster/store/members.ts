// Asks each member for its own view: with Status, which needs no quorum, and for its replica's state in the terms of its protocol,
// for which etcd's Status has no fields.
import { attempt } from '@reknit/base';
import { failedWithCode, saidBy } from '@reknit/base/codes';
import { type Client, Code, EtcdError } from '@reknit/client';
import type { AgentStatus } from '@reknit/host/agent';
import { withVariableNames } from '../../common/operation-error.js';
import { type ClusterAccess, connectTo, getFrom } from '../deployment/connections.js';

export interface MemberView {
  readonly endpoint: string;
  /** The member's name, or its endpoint if no member reports one. */
  readonly name: string;
  readonly role: MemberRole;
  /** This is false for a learner and for a member that the majority has outvoted, and true if it is unknown. */
  readonly votes: boolean;
  readonly id?: string;
  readonly leaderId?: string;
  readonly version?: string;
  readonly revision?: number;
  readonly raftTerm?: number;
  readonly raftIndex?: number;
  readonly raftAppliedIndex?: number;
  readonly dbSize?: number;
  /** The replica of the keyspace `default`. Only Reknit members report it. */
  readonly replica?: ReplicaView;
  /** The alarm that is raised about it, such as `NOSPACE`. */
  readonly alarm?: string;
  /** Why it refuses clients, if a peer has another history. */
  readonly forked?: string;
  /** Its directories with the data of a forked history. */
  readonly keptForks?: readonly string[];
  /** The reason why the member is unreachable. */
  readonly reason?: string;
  /** The code of that reason, if it has one. */
  readonly code?: string;
}

/** A 'learner' follows without a vote. 'no leader' answers but follows nobody. A 'removed' member no longer belongs to the cluster. */
export type MemberRole = 'leader' | 'follower' | 'learner' | 'no leader' | 'unreachable' | 'removed';

export const isLed = ({ role }: Pick<MemberView, 'role'>): boolean =>
  role === 'leader' || role === 'follower' || role === 'learner';

export interface ReplicaView {
  readonly protocol: 'raft' | 'paxos' | 'zab';
  /** The number of the configuration, counted from 1. */
  readonly configuration: number;
  /** The protocol's word for a leadership period. */
  readonly roundName: 'term' | 'ballot' | 'epoch';
  readonly round: number;
  readonly role: string;
  readonly phase: string | null;
}

/** Refines the role with the agent's knowledge of why a member does not answer. */
export const roleOf = (role: MemberRole, subject: AgentStatus['subjects'][number] | undefined): MemberRole =>
  role === 'unreachable' && subject?.state === 'retired' ? 'removed' : role;

type Listed = Awaited<ReturnType<Client['cluster']['memberList']>>['members'];

export const STATUS_TIMEOUT_MS = 1500;

export interface MembersAsked {
  /** The endpoints are all those of a fleet at which a member may serve. If a member answers, the unused ones are left out. */
  readonly areSpread?: boolean;
  /** Adds the members at other endpoints, if a member answers. */
  readonly withOthers?: boolean;
  readonly timeoutMs?: number;
}

/** Returns the members in the order of the endpoints. */
export async function readMembers(
  client: Client,
  access: ClusterAccess,
  { areSpread = false, withOthers = false, timeoutMs = STATUS_TIMEOUT_MS }: MembersAsked = {},
): Promise<readonly MemberView[]> {
  const { endpoints } = access;
  const views = await Promise.all(endpoints.map((endpoint) => viewOf(client, access, endpoint, timeoutMs)));
  const answering = views.find(({ role }) => role !== 'unreachable');
  const listed = answering === undefined ? [] : await listedBy(client, { endpoint: answering.endpoint, timeoutMs });
  const names = namesOf(listed);
  const isTaken = ({ role, endpoint }: MemberView): boolean => role !== 'unreachable' || names.size === 0 || names.has(endpoint);
  // Members are matched by id, because one that was asked at `localhost` lists itself at 127.0.0.1.
  const asked = new Set(views.map(({ id }) => id));
  const isElsewhere = ({ ID, clientURLs }: Listed[number]): boolean =>
    !asked.has(ID.toString(16)) && !clientURLs.some((url) => endpoints.includes(url));
  const elsewhere = withOthers ? listed.filter(isElsewhere) : [];
  // A member that was never started has no client URL.
  const others = await Promise.all(
    elsewhere.flatMap(({ clientURLs: [url] }) => (url === undefined ? [] : [viewOf(client, access, url, timeoutMs)])),
  );
  const learners = new Set(listed.flatMap(({ isLearner, clientURLs }) => (isLearner ? clientURLs : [])));
  return [...(areSpread ? views.filter(isTaken) : views), ...others].map((view) => ({
    ...view,
    name: names.get(view.id ?? '') ?? names.get(view.endpoint) ?? view.name,
    votes: view.votes && !learners.has(view.endpoint),
  }));
}

/** Returns the current client URLs as one member lists them, or the given endpoints if none answers. */
export async function currentEndpoints(
  access: ClusterAccess,
  of: 'voters' | 'all' = 'voters',
  timeoutMs: number = STATUS_TIMEOUT_MS,
): Promise<readonly string[]> {
  await using client = connectTo(access);
  const listed = await listedBy(client, { timeoutMs });
  const urls = listed.flatMap(({ clientURLs, isLearner }) => (isLearner && of === 'voters' ? [] : clientURLs.slice(0, 1)));
  return urls.length === 0 ? access.endpoints : urls;
}

/** A member that answers so may be healthy, and must not be shown as one without a leader. */
const isNotAdmitted = (error: EtcdError): boolean =>
  /user name is empty|authentication failed|permission denied/.test(error.message) || failedWithCode(error, 'error.needs-secret');

/**
 * A member that has not yet reached a majority answers without a status. A refused TLS connection, a proxy and another server end
 * the call with a gRPC status too, but they say nothing about a leader.
 */
const isLeaderless = (error: EtcdError): boolean =>
  error.reason === 'status' && (error.code === Code.deadlineExceeded || /^(etcdserver|reknit): /.test(error.message));

/** Every member knows the call for its status. */
const isOfOtherServer = (error: EtcdError): boolean => error.reason === 'status' && error.code === Code.unimplemented;

async function viewOf(client: Client, access: ClusterAccess, endpoint: string, timeoutMs: number): Promise<MemberView> {
  const [view, forks] = await Promise.all([statusOf(client, access, endpoint, timeoutMs), forksOf(access, endpoint, timeoutMs)]);
  return { ...view, ...forks };
}

async function forksOf(access: ClusterAccess, endpoint: string, timeoutMs: number): Promise<Partial<MemberView>> {
  const outcome = await getFrom(access, `${endpoint}/reknit/vitals`, timeoutMs);
  const vitals = outcome.kind === 'answered' && outcome.status === 200 ? attempt(() => JSON.parse(outcome.body)) : undefined;
  const { forked, keptForks }: { forked?: { why: string; votes: boolean }; keptForks?: readonly string[] } = vitals ?? {};
  return { ...(forked && { forked: forked.why, votes: forked.votes }), ...(keptForks && { keptForks }) };
}

async function statusOf(client: Client, access: ClusterAccess, endpoint: string, timeoutMs: number): Promise<MemberView> {
  try {
    const [status, replica] = await Promise.all([
      client.maintenance.status(endpoint, { timeoutMs }),
      replicaOf(access, endpoint),
    ]);
    const id = (status.header?.memberId ?? 0n).toString(16);
    const leaderId = status.leader.toString(16);
    const alarm = new RegExp(`memberID:${status.header?.memberId} +alarm:(\\w+)`).exec(status.errors.join())?.[1];
    return {
      endpoint,
      name: endpoint,
      role: status.leader === 0n ? 'no leader' : leaderId === id ? 'leader' : status.isLearner ? 'learner' : 'follower',
      votes: !status.isLearner,
      id,
      leaderId,
      version: status.version,
      revision: status.header?.revision ?? 0,
      raftTerm: status.raftTerm,
      raftIndex: status.raftIndex,
      raftAppliedIndex: status.raftAppliedIndex,
      dbSize: status.dbSize,
      ...(replica === undefined ? {} : { replica }),
      ...(alarm === undefined ? {} : { alarm }),
    };
  } catch (error) {
    return viewAfter(error, endpoint);
  }
}

function viewAfter(error: unknown, endpoint: string): MemberView {
  const unknown = { endpoint, name: endpoint, votes: true };
  if (error instanceof EtcdError && isNotAdmitted(error))
    return {
      ...unknown,
      role: 'unreachable',
      reason: 'authentication is enabled: set REKNIT_SECRET_FILE, or ETCDCTL_USER=name:password',
    };
  if (error instanceof EtcdError && isLeaderless(error)) return { ...unknown, role: 'no leader' };
  if (error instanceof EtcdError && isOfOtherServer(error))
    return {
      ...unknown,
      role: 'unreachable',
      reason: `something answers there, but not as a member (${error.message}): is this a client URL?`,
    };
  const { text, code } = saidBy(error);
  const reason = withVariableNames(text.replace(`${endpoint}: `, ''));
  return { ...unknown, role: 'unreachable', reason, ...(code !== undefined && { code }) };
}

async function replicaOf(access: ClusterAccess, endpoint: string): Promise<ReplicaView | undefined> {
  const outcome = await getFrom(access, `${endpoint}/reknit/replicas`, STATUS_TIMEOUT_MS);
  if (outcome.kind !== 'answered' || outcome.status !== 200) return undefined;
  try {
    const replicas: readonly (ReplicaView & { readonly keyspace: string })[] = JSON.parse(outcome.body);
    const replica = replicas.find(({ keyspace }) => keyspace === 'default');
    if (replica === undefined) return undefined;
    const { protocol, configuration, roundName, round, role, phase } = replica;
    return { protocol, configuration, roundName, round, role, phase };
  } catch {
    return undefined;
  }
}

const listedBy = async (client: Client, call: { readonly endpoint?: string; readonly timeoutMs?: number }): Promise<Listed> =>
  (await client.cluster.memberList({ linearizable: false, timeoutMs: STATUS_TIMEOUT_MS, ...call }).catch(() => undefined))
    ?.members ?? [];

/** Maps member ids to names, and client URLs too for members that do not answer. */
const namesOf = (members: Listed): ReadonlyMap<string, string> =>
  new Map(
    members.flatMap(({ ID, name, clientURLs }) => [
      [ID.toString(16), name] as const,
      ...clientURLs.map((url) => [url, name] as const),
    ]),
  );
