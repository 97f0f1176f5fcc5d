// reknit.v1.Configuration: what etcd has no calls for. JSON in unary calls, because operators and scripts read it.
//
//   Show    {}                          → the configuration, the plan under way and where each keyspace stands
//   Change  { id?, epoch?, change }     → the same, once the change is in force, or announced where a member has yet to start

import { MalformedBytesError, utf8Decode, utf8Encode } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import { type Failure, Status, type UnaryHandler } from '@reknit/grpc';
import { reportedLevel } from '../cluster/level.js';
import { isProtocolName, PROTOCOL_NAMES } from '../cluster/protocol.js';
import { type GivenUp, vouch } from '../cluster/vouch.js';
import { type Change, concerns, type Request } from '../configuration/changes.js';
import { describePlan, newcomer, phaseOf } from '../configuration/plans.js';
import type { Configuration } from '../configuration/record.js';
import { upgradeOf } from '../configuration/upgrade.js';
import { EtcdErrors } from '../errors.js';
import { newNodeId, peerUrlsOf, systemFor } from './cluster.js';
import type { ApiMember } from './context.js';

export function configurationMethods(member: ApiMember): Record<string, UnaryHandler> {
  return {
    Show: (_bytes, _context, reply) => {
      if (member.closed) return reply.fail(EtcdErrors.stopped);
      const configuration = member.reconfiguration.applied;
      if (configuration === undefined) reply.fail(EtcdErrors.noLeader);
      else reply.ok(show(member, configuration));
    },
    Change: (bytes, context, reply) => {
      const system = systemFor(member, context, reply);
      if (system === undefined) return;
      const request = readRequest(member, bytes);
      if ('code' in request) return reply.fail(request);
      const submit = (): void =>
        member.reconfiguration.request(request, system.requestTimeout, {
          done: (configuration) => reply.ok(show(member, configuration)),
          failed: (failure) => reply.fail(failure),
        });
      if (request.givenUp === undefined) return submit();
      vouch(member, request.givenUp, (vouching) =>
        'why' in vouching ? reply.fail({ code: Status.failedPrecondition, message: `reknit: ${vouching.why}` }) : submit(),
      );
    },
  };
}

function show(member: ApiMember, configuration: Configuration): Uint8Array {
  const { version, epoch, protocol, members, plan } = configuration;
  const keyspaces = [...member.groups].map(({ name, status, stage }) => ({
    name,
    epoch: status.epoch,
    protocol: status.protocol,
    phase: status.handOver.kind,
    leader: status.leader,
    voters: stage.voters,
  }));
  const underWay = plan && {
    id: plan.id,
    what: describePlan(plan, members),
    change: plan.change,
    phase: isMet(configuration) ? phaseOf(plan.phase) : 'planned',
    missing: missing(member, configuration),
  };
  const shown = members.map(({ id, name, peerUrls, role, incarnation }) => ({
    id,
    name,
    peerUrls,
    role,
    started: incarnation !== undefined,
  }));
  const level = reportedLevel(configuration, member.level);
  const upgrade = upgradeOf(configuration, member.reconfiguration.participants(configuration));
  return utf8Encode(JSON.stringify({ version, epoch, protocol, members: shown, plan: underWay, keyspaces, level, upgrade }));
}

function isMet({ plan, members }: Configuration): boolean {
  const needed = plan && newcomer(plan);
  return needed === undefined || members.some(({ id, incarnation }) => id === needed && incarnation !== undefined);
}

/** Lists what the plan waits for: a shard, or the members in the pre-flight of `_system`, which only its leader knows. */
function missing(member: ApiMember, configuration: Configuration): readonly string[] {
  const { plan, members } = configuration;
  const need = member.reconfiguration.whyNeeded(configuration);
  if (need !== undefined) return [need.message.replace('reknit: ', '')];
  const preflight = member.group('_system')?.status.preflight;
  if (preflight === undefined || !concerns(plan, preflight.stage.plan)) return [];
  return preflight.missing.map(({ id, why }) => `${members.find((each) => each.id === id)?.name || id} ${why}`);
}

interface ApiRequest extends Request {
  /** A majority must vouch for these data first. */
  readonly givenUp?: GivenUp | undefined;
}

/** With `renew`, a removal announces a successor at the same address. */
function renewing(member: ApiMember, request: Request, renew: unknown): ApiRequest | Failure {
  const { change } = request;
  if (change.kind !== 'remove' || renew === undefined) return request;
  if (renew !== 'if-vouched' && renew !== 'always') return invalid('renew: if-vouched or always');
  const old = member.cluster.members.find(({ nodeId }) => nodeId === change.member);
  const successor = old && { id: member.newRequestId() as NodeId, peerUrls: old.peerUrls };
  const givenUp = renew === 'always' ? undefined : { name: old?.name || change.member, member: change.member, shards: [] };
  return { ...request, change: { ...change, successor }, givenUp };
}

function readRequest(member: ApiMember, bytes: Uint8Array): ApiRequest | Failure {
  try {
    const { id, epoch, change } = fields(JSON.parse(utf8Decode(bytes)));
    if (id !== undefined && (typeof id !== 'string' || id === '' || id.length > REQUEST_ID_MAX))
      return invalid(`id: a text of 1 to ${REQUEST_ID_MAX} characters`);
    if (epoch !== undefined && typeof epoch !== 'number') return invalid('epoch: a number');
    const meant = changeOf(member, fields(change));
    return 'code' in meant
      ? meant
      : renewing(member, { id: id ?? member.newRequestId(), epoch, change: meant }, fields(change).renew);
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof MalformedBytesError) return invalid('{ id, epoch, change } as JSON');
    throw error;
  }
}

/** The caller chooses a request's id. Its length is bounded because the configuration keeps the latest ones. */
const REQUEST_ID_MAX = 64;

function changeOf(member: ApiMember, given: Readonly<Record<string, unknown>>): Change | Failure {
  switch (given.kind) {
    case 'remove':
    case 'promote':
      return isNodeId(given.member) ? { kind: given.kind, member: given.member } : NO_MEMBER;
    case 'add':
    case 'update':
    case 'replace':
      return changeWithUrls(member, given.kind, given);
    case 'switch':
      return isProtocolName(given.protocol)
        ? { kind: 'switch', protocol: given.protocol }
        : invalid(`protocol: ${String(given.protocol)} is unknown, there are ${PROTOCOL_NAMES.join(', ')}`);
    case 'finish-upgrade':
      return { kind: given.kind };
    case 'cancel':
      return { kind: 'cancel', plan: typeof given.plan === 'string' ? given.plan : undefined };
    default:
      return invalid(`change.kind: ${String(given.kind)} is unknown`);
  }
}

function changeWithUrls(
  member: ApiMember,
  kind: 'add' | 'update' | 'replace',
  given: Readonly<Record<string, unknown>>,
): Change | Failure {
  const urls = Array.isArray(given.peerUrls) ? given.peerUrls.filter((url): url is string => typeof url === 'string') : [];
  const peerUrls = peerUrlsOf(urls);
  if (peerUrls === undefined) return EtcdErrors.badMemberUrls;
  const id = newNodeId(member, peerUrls);
  if (kind === 'add') return { kind, id, peerUrls, learner: given.learner === true };
  if (!isNodeId(given.member)) return NO_MEMBER;
  return kind === 'update' ? { kind, member: given.member, peerUrls } : { kind, member: given.member, id, peerUrls };
}

const fields = (value: unknown): Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null ? { ...value } : {};

const isNodeId = (value: unknown): value is NodeId => typeof value === 'string' && /^[0-9a-f]{16}$/.test(value);

const invalid = (what: string): Failure => ({ code: Status.invalidArgument, message: `reknit: a change needs ${what}` });

const NO_MEMBER: Failure = invalid('member: an id of 16 hex digits');
