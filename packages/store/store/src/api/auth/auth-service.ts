// etcdserverpb.Auth. Users belong to the keyspace `default`, whichever keyspace a call names. Every call first passes a read
// barrier, so its caller is judged by the newest users and roles. A change is judged once more when its entry is applied.
import { EMPTY_BYTES, fromBinaryString } from '@reknit/base';
import {
  decodeAuthDisableRequest,
  decodeAuthEnableRequest,
  decodeAuthenticateRequest,
  decodeAuthRoleAddRequest,
  decodeAuthRoleDeleteRequest,
  decodeAuthRoleGetRequest,
  decodeAuthRoleGrantPermissionRequest,
  decodeAuthRoleListRequest,
  decodeAuthRoleRevokePermissionRequest,
  decodeAuthStatusRequest,
  decodeAuthUserAddRequest,
  decodeAuthUserChangePasswordRequest,
  decodeAuthUserDeleteRequest,
  decodeAuthUserGetRequest,
  decodeAuthUserGrantRoleRequest,
  decodeAuthUserListRequest,
  decodeAuthUserRevokeRoleRequest,
  encodeAuthEnableResponse,
  encodeAuthenticateResponse,
  encodeAuthRoleGetResponse,
  encodeAuthRoleListResponse,
  encodeAuthStatusResponse,
  encodeAuthUserAddRequest,
  encodeAuthUserChangePasswordRequest,
  encodeAuthUserGetResponse,
  encodeAuthUserListResponse,
  PermissionType,
  type ResponseHeader,
} from '@reknit/etcd-api';
import { type CallContext, type Failure, Status, type UnaryHandler, type UnaryReply } from '@reknit/grpc';
import type { Access } from '../../auth/access.js';
import { type Caller, encodeCallerRequest } from '../../auth/caller.js';
import { AuthChange } from '../../auth/changes.js';
import { AuthErrors } from '../../auth/errors.js';
import { OPEN_END, type PermissionRecord, ROOT } from '../../auth/record.js';
import { EtcdErrors } from '../../errors.js';
import { Operation } from '../../group/envelope.js';
import type { Group } from '../../group/group.js';
import { keyspaceNamed } from '../../shards/table.js';
import {
  type ApiMember,
  decoded,
  headerOf,
  isTooLarge,
  KEYSPACE_METADATA,
  leaderRequired,
  learnersRefusal,
  MALFORMED,
} from '../context.js';
import { enableVeto } from './cluster-proof.js';
import { identify } from './identify.js';
import { Passwords } from './passwords.js';

/** A call that has passed its read barrier. */
interface AuthCall<Request> {
  readonly group: Group;
  readonly request: Request;
  readonly bytes: Uint8Array;
  readonly context: CallContext;
  readonly reply: UnaryReply;
}

type Decode<Request> = (bytes: Uint8Array) => Request;

/** Answers with the request for the log. */
type Prepare<Request> = (call: AuthCall<Request>, done: (request: Uint8Array | Failure) => void) => void;

/** etcd shows this permission for the role root. */
const EVERYTHING: PermissionRecord = { type: PermissionType.READWRITE, key: '', rangeEnd: OPEN_END };

export function authMethods(member: ApiMember): Record<string, UnaryHandler> {
  const passwords = new Passwords(member);

  /** @param isOwn tells whether the request is about the calling user, who then needs no role root */
  const query = <Request>(
    decode: Decode<Request>,
    answer: (access: Access, header: ResponseHeader, request: Request) => Uint8Array | Failure,
    isOwn: (access: Access, user: string, request: Request) => boolean = () => false,
  ): UnaryHandler =>
    afterBarrier(member, decode, ({ group, request, context, reply }) => {
      const { access } = group.auth;
      const caller = identify(member, group, context);
      if ('code' in caller) return reply.fail(caller);
      const failure = caller.kind === 'user' && isOwn(access, caller.name, request) ? undefined : access.checkRoot(caller);
      const response = failure ?? answer(access, headerOf(member, group), request);
      if ('code' in response) reply.fail(response);
      else reply.ok(response);
    });

  const change = <Request>(
    name: keyof typeof AuthChange,
    decode: Decode<Request>,
    prepare: Prepare<Request> = ({ bytes }, done) => done(bytes),
  ): UnaryHandler =>
    afterBarrier(member, decode, (call) => {
      const { group, context, reply } = call;
      const caller = identify(member, group, context);
      if ('code' in caller) return reply.fail(caller);
      const failure = group.auth.access.checkRoot(caller);
      if (failure !== undefined) return reply.fail(failure);
      prepare(call, (request) => ('code' in request ? reply.fail(request) : propose(member, call, { name, caller, request })));
    });

  return {
    Authenticate: afterBarrier(member, decodeAuthenticateRequest, ({ group, request, context, reply }) =>
      passwords.logIn(group, request, context, (token) => {
        if (typeof token === 'string') reply.ok(encodeAuthenticateResponse({ header: headerOf(member, group), token }));
        else reply.fail(token);
      }),
    ),
    AuthStatus: afterBarrier(member, decodeAuthStatusRequest, ({ group, context, reply }) => {
      const caller = identify(member, group, context);
      if ('code' in caller) return reply.fail(caller);
      const { enabled, record } = group.auth.access;
      reply.ok(encodeAuthStatusResponse({ header: headerOf(member, group), enabled, authRevision: record.revision }));
    }),
    AuthEnable: change('enable', decodeAuthEnableRequest, ({ group }, done) => {
      if (group.auth.access.enabled) done(EMPTY_BYTES);
      else enableVeto(member, (refusal) => done(refusal ?? EMPTY_BYTES));
    }),
    AuthDisable: change('disable', decodeAuthDisableRequest),

    UserAdd: change('userAdd', decodeAuthUserAddRequest, ({ request, context }, done) => {
      const add = (hash: string | Failure): void =>
        done(typeof hash === 'string' ? encodeAuthUserAddRequest({ ...request, password: '', hashedPassword: hash }) : hash);
      if (request.options?.noPassword === true) add('');
      else passwords.hash(request, context, add);
    }),
    UserChangePassword: change('userChangePassword', decodeAuthUserChangePasswordRequest, ({ request, context }, done) => {
      const { name, password, hashedPassword } = request;
      const set = (hash: string | Failure): void =>
        done(typeof hash === 'string' ? encodeAuthUserChangePasswordRequest({ name, password: '', hashedPassword: hash }) : hash);
      // As in etcd, changing to an empty password leaves the user without any that matches.
      if (password === '' && hashedPassword === '') set('');
      else passwords.hash(request, context, set);
    }),
    UserDelete: change('userDelete', decodeAuthUserDeleteRequest),
    UserGrantRole: change('userGrantRole', decodeAuthUserGrantRoleRequest),
    UserRevokeRole: change('userRevokeRole', decodeAuthUserRevokeRoleRequest),
    UserList: query(decodeAuthUserListRequest, ({ users }, header) =>
      encodeAuthUserListResponse({ header, users: users.names() }),
    ),
    UserGet: query(
      decodeAuthUserGetRequest,
      ({ users }, header, { name }) => {
        const user = users.get(name);
        return user === undefined ? AuthErrors.userNotFound : encodeAuthUserGetResponse({ header, roles: user.roles });
      },
      (_access, user, { name }) => user === name,
    ),

    RoleAdd: change('roleAdd', decodeAuthRoleAddRequest, ({ request, bytes }, done) =>
      done(roleRefusal(member, request.name) ?? bytes),
    ),
    RoleDelete: change('roleDelete', decodeAuthRoleDeleteRequest),
    RoleGrantPermission: change(
      'roleGrantPermission',
      decodeAuthRoleGrantPermissionRequest,
      ({ request, bytes, context }, done) => done(grantRefusal(request.name, context) ?? bytes),
    ),
    RoleRevokePermission: change('roleRevokePermission', decodeAuthRoleRevokePermissionRequest),
    RoleList: query(decodeAuthRoleListRequest, ({ roles }, header) =>
      encodeAuthRoleListResponse({ header, roles: roles.names() }),
    ),
    RoleGet: query(
      decodeAuthRoleGetRequest,
      (access, header, { role }) => describeRole(access, header, role),
      ({ users }, user, { role }) => users.get(user)?.roles.includes(role) === true,
    ),
  };
}

/** etcd allows any name, so only one that is plainly meant for a sharded keyspace is refused. */
function roleRefusal({ shards }: ApiMember, role: string): Failure | undefined {
  const [, keyspace, use] = /^keyspace:([^:]+):(.*)$/.exec(role) ?? [];
  if (keyspace === undefined || use === 'read' || use === 'write') return undefined;
  if (use !== 'readwrite' && keyspaceNamed(shards.table, keyspace) === undefined) return undefined;
  return {
    code: Status.invalidArgument,
    message: `reknit: the role ${role} would give no access to keyspace ${keyspace}; add keyspace:${keyspace}:read, or keyspace:${keyspace}:write, which also allows reading`,
  };
}

/** A permission names keys of `default`. One that was meant for a sharded keyspace would open those, and limit nothing. */
function grantRefusal(role: string, context: CallContext): Failure | undefined {
  const addressed = context.metadata(KEYSPACE_METADATA)?.split(/[#/]/)[0];
  const ofRole = /^keyspace:([^:]+):(?:read|write)$/.exec(role)?.[1];
  const keyspace = [ofRole, addressed].find((name) => name !== undefined && name !== 'default' && name !== '_system');
  if (keyspace === undefined) return undefined;
  return {
    code: Status.invalidArgument,
    message: `reknit: keyspace ${keyspace} has no permissions by key: the roles keyspace:${keyspace}:read and keyspace:${keyspace}:write cover all of it. Keep private keys in another keyspace, and grant keys of default to another role, at default's address`,
  };
}

function describeRole({ roles }: Access, header: ResponseHeader, name: string): Uint8Array | Failure {
  const role = roles.get(name);
  if (role === undefined) return AuthErrors.roleNotFound;
  const perm = (name === ROOT ? [EVERYTHING] : role.permissions).map(({ type, key, rangeEnd }) => ({
    permType: type,
    key: fromBinaryString(key),
    rangeEnd: fromBinaryString(rangeEnd),
  }));
  return encodeAuthRoleGetResponse({ header, perm });
}

function afterBarrier<Request>(
  member: ApiMember,
  decode: Decode<Request>,
  serve: (call: AuthCall<Request>) => void,
): UnaryHandler {
  return (received, context, reply) => {
    const group = member.group('default');
    if (member.closed) return reply.fail(EtcdErrors.stopped);
    if (group === undefined) return reply.fail(EtcdErrors.noLeader);
    const failure = learnersRefusal(member) ?? leaderRequired(group, context);
    if (failure !== undefined) return reply.fail(failure);
    if (isTooLarge(member, group, received)) return reply.fail(EtcdErrors.requestTooLarge);
    // The request's bytes belong to the connection.
    const bytes = new Uint8Array(received);
    const request = decoded(decode, bytes, reply);
    if (request === undefined) return;
    group.read({
      ready: () => context.open && serve({ group, request, bytes, context, reply }),
      failed: (cause) => reply.fail(cause),
    });
  };
}

interface Proposal {
  readonly name: keyof typeof AuthChange;
  readonly caller: Caller;
  readonly request: Uint8Array;
}

function propose(member: ApiMember, call: AuthCall<unknown>, proposal: Proposal): void {
  const { group, context, reply } = call;
  const { name, caller, request } = proposal;
  if (!context.open) return;
  if (member.closed) return reply.fail(EtcdErrors.stopped);
  group.write(Operation.auth, encodeCallerRequest({ operation: AuthChange[name], caller, request }), {
    applied: (result) => {
      if (result.kind !== 'auth') return reply.fail(MALFORMED);
      const by = caller.kind === 'user' ? caller.name : caller.kind;
      const { revision } = group.auth.access.record;
      member.runtime.log.log('info', 'users and roles were changed', { change: name, by, authRevision: revision });
      // The responses of all changes consist of a header, so they have the same bytes.
      reply.ok(encodeAuthEnableResponse({ header: headerOf(member, group) }));
    },
    failed: (failure) => reply.fail(failure),
  });
}
