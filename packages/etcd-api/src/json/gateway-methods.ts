// etcd serves every method as JSON under /v3/. This file lists the paths, and gives each method its translations.
import { methods } from '../generated/methods.js';
import { messageFromJson } from './from-json.js';
import { messageType } from './message-types.js';
import { JsonPrinter } from './to-json.js';

/** The paths below /v3/, by the name of the method. No two services have a method of the same name. */
const PATHS: Readonly<Record<string, readonly string[]>> = {
  Range: ['kv/range'],
  Put: ['kv/put'],
  DeleteRange: ['kv/deleterange'],
  Txn: ['kv/txn'],
  Compact: ['kv/compaction'],
  Watch: ['watch'],
  LeaseGrant: ['lease/grant'],
  LeaseRevoke: ['lease/revoke', 'kv/lease/revoke'],
  LeaseKeepAlive: ['lease/keepalive'],
  LeaseTimeToLive: ['lease/timetolive', 'kv/lease/timetolive'],
  LeaseLeases: ['lease/leases', 'kv/lease/leases'],
  MemberAdd: ['cluster/member/add'],
  MemberRemove: ['cluster/member/remove'],
  MemberUpdate: ['cluster/member/update'],
  MemberList: ['cluster/member/list'],
  MemberPromote: ['cluster/member/promote'],
  Alarm: ['maintenance/alarm'],
  Status: ['maintenance/status'],
  Defragment: ['maintenance/defragment'],
  Hash: ['maintenance/hash'],
  HashKV: ['maintenance/hashkv'],
  Snapshot: ['maintenance/snapshot'],
  MoveLeader: ['maintenance/transfer-leadership'],
  Downgrade: ['maintenance/downgrade'],
  AuthEnable: ['auth/enable'],
  AuthDisable: ['auth/disable'],
  AuthStatus: ['auth/status'],
  Authenticate: ['auth/authenticate'],
  UserAdd: ['auth/user/add'],
  UserGet: ['auth/user/get'],
  UserList: ['auth/user/list'],
  UserDelete: ['auth/user/delete'],
  UserChangePassword: ['auth/user/changepw'],
  UserGrantRole: ['auth/user/grant'],
  UserRevokeRole: ['auth/user/revoke'],
  RoleAdd: ['auth/role/add'],
  RoleGet: ['auth/role/get'],
  RoleList: ['auth/role/list'],
  RoleDelete: ['auth/role/delete'],
  RoleGrantPermission: ['auth/role/grant'],
  RoleRevokePermission: ['auth/role/revoke'],
  Lock: ['lock/lock'],
  Unlock: ['lock/unlock'],
  Campaign: ['election/campaign'],
  Proclaim: ['election/proclaim'],
  Leader: ['election/leader'],
  Observe: ['election/observe'],
  Resign: ['election/resign'],
};

export interface GatewayMethod {
  /** The gRPC path of the method. */
  readonly path: string;
  /** Encodes the first JSON value in these bytes as a request. Throws `MalformedBytesError` with etcd's text. */
  parseRequest(json: Uint8Array): Uint8Array;
  /** Returns the JSON text of the response that these pieces make up. `next` gives a part of it until it is `done`. */
  printResponse(pieces: readonly Uint8Array[]): { next(): string; readonly done: boolean };
}

/** Returns all methods by their HTTP paths, such as `/v3/kv/put`. */
export function gatewayMethods(): ReadonlyMap<string, GatewayMethod> {
  return new Map(
    methods.flatMap(({ method, path, requestType, responseType }) => {
      const translated: GatewayMethod = {
        path,
        parseRequest: (json) => messageFromJson(messageType(requestType), json),
        printResponse: (pieces) => new JsonPrinter(messageType(responseType), pieces),
      };
      return (PATHS[method] ?? []).map((below) => [`/v3/${below}`, translated] as const);
    }),
  );
}
