// The guard in front of the gRPC methods while authentication is on. A method that is not listed here needs the role root.

import { MalformedBytesError } from '@reknit/base';
import { AlarmAction, decodeAlarmRequest } from '@reknit/etcd-api';
import {
  type BidirectionalHandler,
  type CallContext,
  type Failure,
  type Method,
  type RequestStream,
  Status,
  type UnaryReply,
} from '@reknit/grpc';
import type { Group } from '../../group/group.js';
import { type ApiMember, KEYSPACE_METADATA, leaderRequired } from '../context.js';
import { HeldStream, IGNORED } from '../held-stream.js';
import { admitProof, isProven, passesInDoubt, systemRefusal, UNSURE } from './cluster-proof.js';
import { type AccessCheck, denial, tokenOf } from './identify.js';
import { mayHaveMissedEnabling } from './missed-enabling.js';

/** The check of `handler` depends on the keys or names in the request, so the method's handler makes it. */
type Rule = 'handler' | 'user' | 'root' | 'alarm';

const RULES: Readonly<Record<string, readonly [Rule, ...string[]]>> = {
  'etcdserverpb.KV': ['handler', 'Range', 'RangeStream', 'Put', 'DeleteRange', 'Txn'],
  'etcdserverpb.Watch': ['handler', 'Watch'],
  'etcdserverpb.Lease': ['handler', 'LeaseGrant', 'LeaseRevoke', 'LeaseKeepAlive', 'LeaseTimeToLive', 'LeaseLeases'],
  'v3lockpb.Lock': ['handler', 'Lock', 'Unlock'],
  'v3electionpb.Election': ['handler', 'Campaign', 'Proclaim', 'Leader', 'Observe', 'Resign'],
  'etcdserverpb.Cluster': ['user', 'MemberList'],
  'etcdserverpb.Maintenance': ['user', 'Status'],
  'reknit.v1.Configuration': ['user', 'Show'],
  'reknit.v1.History': ['user', 'Identify'],
  'reknit.v1.Keyspaces': ['user', 'List', 'Describe'],
};

function ruleOf(path: string): Rule {
  if (path === '/etcdserverpb.Maintenance/Alarm') return 'alarm';
  const [, service = '', name = ''] = path.split('/');
  if (service === 'etcdserverpb.Auth') return 'handler';
  const [rule, ...names] = RULES[service] ?? ['root'];
  return names.includes(name) ? rule : 'root';
}

/** These calls only concern this member's own copy, and operators need them most when there is no leader. */
const LOCAL = /\/(Snapshot|Hash|HashKV|Defragment)$/;

/** These calls can show keys or leases from this member's state, without a barrier or a log entry. */
const REVEALING = /\/(Range|RangeStream|Txn|Watch|LeaseTimeToLive|LeaseLeases|Leader|Observe|Snapshot)$/;

/** Tells whether users may be on elsewhere although they are off here. A learner refuses reads anyway until it has caught up. */
function isInDoubt(member: ApiMember, group: Group, path: string): boolean {
  if (member.authEnabled || !mayHaveMissedEnabling(member) || member.closed || !REVEALING.test(path)) return false;
  return !member.isLearner || group.caughtUpOnce || path.endsWith('/Snapshot');
}

/** The caller answers a challenge with a proof. A wrong proof counts as none while users are off. */
const isChallenge = (failure: Failure | undefined): failure is Failure => failure?.code === Status.unauthenticated;

const ANY_USER: AccessCheck = (access, caller) => access.checkUser(caller);
const ROOT_ONLY: AccessCheck = (access, caller) => access.checkRoot(caller);

/** Returns the method behind its guard. While authentication is off, a call passes at once. */
export function guarded(member: ApiMember, path: string, method: Method): Method {
  const rule = ruleOf(path);
  if (method.kind === 'bidirectional') return { ...method, handle: guardedStream(member, path, rule, method.handle) };
  const changes = method.kind === 'unary' && method.undecided !== undefined;
  /**
   * A member that was down or rebuilt may not know yet that authentication is on. Writes to `default` are checked when they are
   * applied, but calls for root and writes to `_system` are checked only here, so they first wait for a barrier.
   */
  const mayMissUsers = (group: Group, context: CallContext): boolean => {
    const exposed = rule === 'root' || rule === 'alarm' || (changes && context.metadata(KEYSPACE_METADATA) === '_system');
    const isServed = !member.isLearner || path.endsWith('/Snapshot');
    return exposed && isServed && !member.closed && (group.hasLeader || !LOCAL.test(path));
  };
  const nextStep = (
    group: Group,
    context: CallContext,
    unproven: Failure | undefined,
    doubts: boolean,
  ): Failure | 'enter' | 'wait' => {
    if (member.authEnabled) return unproven ?? (isBehindToken(member, group, context) ? 'wait' : 'enter');
    if (!doubts) return isProven(context) ? 'enter' : 'wait';
    if (isChallenge(unproven)) return unproven;
    // A derived secret must not spare a call the barrier that it needs anyway.
    const needsBarrier = !isProven(context) && !group.caughtUpOnce && mayMissUsers(group, context);
    if (passesInDoubt(member, context) && !needsBarrier) return 'enter';
    return LOCAL.test(path) && group.lacksLeader ? UNSURE : 'wait';
  };
  const guard =
    <Reply extends Pick<UnaryReply, 'fail'>>(handle: (request: Uint8Array, context: CallContext, reply: Reply) => void) =>
    (request: Uint8Array, context: CallContext, reply: Reply): void => {
      const group = member.group('default');
      if (group === undefined) return handle(request, context, reply);
      const { enabled } = group.auth.access;
      const doubts = !enabled && isInDoubt(member, group, path);
      if (!enabled && !doubts && (group.caughtUpOnce || !mayMissUsers(group, context))) return handle(request, context, reply);
      const unproven = admitProof(member, path, context);
      const next = nextStep(group, context, unproven, doubts);
      if (typeof next !== 'string') return reply.fail(next);
      const enter = (bytes: Uint8Array): void => {
        const failure = member.authEnabled
          ? (unproven ?? refusal(member, group, context, rule === 'alarm' ? alarmRule(bytes) : rule))
          : undefined;
        if (failure === undefined) handle(bytes, context, reply);
        else reply.fail(failure);
      };
      if (next === 'enter') return enter(request);
      afterBarrier(group, request, context, reply, enter);
    };
  return method.kind === 'unary' ? { ...method, handle: guard(method.handle) } : { ...method, handle: guard(method.handle) };
}

function afterBarrier(
  group: Group,
  request: Uint8Array,
  context: CallContext,
  reply: Pick<UnaryReply, 'fail'>,
  enter: (request: Uint8Array) => void,
): void {
  const noLeader = leaderRequired(group, context);
  if (noLeader !== undefined) return reply.fail(noLeader);
  // The request's bytes belong to the connection.
  const copy = new Uint8Array(request);
  group.read({ ready: () => context.open && enter(copy), failed: (failure) => reply.fail(failure) });
}

function refusal(member: ApiMember, group: Group, context: CallContext, rule: Rule): Failure | undefined {
  if (!group.auth.access.enabled) return undefined;
  if (context.metadata(KEYSPACE_METADATA) === '_system') return systemRefusal(context);
  return rule === 'handler' ? undefined : denial(member, group, context, rule === 'user' ? ANY_USER : ROOT_ONLY);
}

/** Any user may list the alarms, but only root may raise or disarm one. */
function alarmRule(request: Uint8Array): Rule {
  try {
    return decodeAlarmRequest(request).action === AlarmAction.GET ? 'user' : 'root';
  } catch (error) {
    if (error instanceof MalformedBytesError) return 'root';
    throw error;
  }
}

/** A client may log in at one member and call another, which must first catch up to know the token. */
function isBehindToken(member: ApiMember, { auth, space }: Group, context: CallContext): boolean {
  const token = tokenOf(context);
  return token !== undefined && !member.closed && auth.tokens.isAhead(token, auth.access, space.applied.index);
}

function guardedStream(member: ApiMember, path: string, rule: Rule, handle: BidirectionalHandler): BidirectionalHandler {
  return (context, reply) => {
    const group = member.group('default');
    const doubts = group !== undefined && isInDoubt(member, group, path);
    if (group === undefined || !(member.authEnabled || doubts)) return handle(context, reply);
    const unproven = admitProof(member, path, context);
    const open = (): RequestStream => {
      const failure = member.authEnabled ? (unproven ?? refusal(member, group, context, rule)) : undefined;
      if (failure === undefined) return handle(context, reply);
      reply.fail(failure);
      return IGNORED;
    };
    if (doubts ? passesInDoubt(member, context) : !isBehindToken(member, group, context)) return open();
    const held = new HeldStream((failure) => reply.fail(failure));
    const atOnce = isChallenge(unproven) ? unproven : leaderRequired(group, context);
    if (atOnce !== undefined) held.fail(atOnce);
    else group.read({ ready: () => held.release(context.open ? open : () => IGNORED), failed: (failure) => held.fail(failure) });
    return held;
  };
}
