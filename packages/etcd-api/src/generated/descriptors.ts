// Generated from ../../proto by scripts/generate.mjs: change those, not this.
export interface FieldDescriptor {
  readonly number: number;
  /** The name as the .proto file spells it. */
  readonly name: string;
  readonly type: 'bytes' | 'string' | 'bool' | 'uint32' | 'int64' | 'uint64' | 'enum' | 'message';
  /** The name of the message or enum that the field holds. */
  readonly of?: string;
  readonly repeated?: true;
  /** The full name of the oneof to which the field belongs. */
  readonly oneof?: string;
}

export const MESSAGE_FIELDS: Readonly<Record<string, readonly FieldDescriptor[]>> = {
  UserAddOptions: [
    { number: 1, name: 'no_password', type: 'bool' },
  ],
  User: [
    { number: 1, name: 'name', type: 'bytes' },
    { number: 2, name: 'password', type: 'bytes' },
    { number: 3, name: 'roles', type: 'string', repeated: true },
    { number: 4, name: 'options', type: 'message', of: 'UserAddOptions' },
  ],
  Permission: [
    { number: 1, name: 'permType', type: 'enum', of: 'PermissionType' },
    { number: 2, name: 'key', type: 'bytes' },
    { number: 3, name: 'range_end', type: 'bytes' },
  ],
  Role: [
    { number: 1, name: 'name', type: 'bytes' },
    { number: 2, name: 'keyPermission', type: 'message', of: 'Permission', repeated: true },
  ],
  ResponseHeader: [
    { number: 1, name: 'cluster_id', type: 'uint64' },
    { number: 2, name: 'member_id', type: 'uint64' },
    { number: 3, name: 'revision', type: 'int64' },
    { number: 4, name: 'raft_term', type: 'uint64' },
  ],
  RangeRequest: [
    { number: 1, name: 'key', type: 'bytes' },
    { number: 2, name: 'range_end', type: 'bytes' },
    { number: 3, name: 'limit', type: 'int64' },
    { number: 4, name: 'revision', type: 'int64' },
    { number: 5, name: 'sort_order', type: 'enum', of: 'SortOrder' },
    { number: 6, name: 'sort_target', type: 'enum', of: 'SortTarget' },
    { number: 7, name: 'serializable', type: 'bool' },
    { number: 8, name: 'keys_only', type: 'bool' },
    { number: 9, name: 'count_only', type: 'bool' },
    { number: 10, name: 'min_mod_revision', type: 'int64' },
    { number: 11, name: 'max_mod_revision', type: 'int64' },
    { number: 12, name: 'min_create_revision', type: 'int64' },
    { number: 13, name: 'max_create_revision', type: 'int64' },
  ],
  RangeResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'kvs', type: 'message', of: 'KeyValue', repeated: true },
    { number: 3, name: 'more', type: 'bool' },
    { number: 4, name: 'count', type: 'int64' },
  ],
  RangeStreamResponse: [
    { number: 1, name: 'range_response', type: 'message', of: 'RangeResponse' },
  ],
  PutRequest: [
    { number: 1, name: 'key', type: 'bytes' },
    { number: 2, name: 'value', type: 'bytes' },
    { number: 3, name: 'lease', type: 'int64' },
    { number: 4, name: 'prev_kv', type: 'bool' },
    { number: 5, name: 'ignore_value', type: 'bool' },
    { number: 6, name: 'ignore_lease', type: 'bool' },
  ],
  PutResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'prev_kv', type: 'message', of: 'KeyValue' },
  ],
  DeleteRangeRequest: [
    { number: 1, name: 'key', type: 'bytes' },
    { number: 2, name: 'range_end', type: 'bytes' },
    { number: 3, name: 'prev_kv', type: 'bool' },
  ],
  DeleteRangeResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'deleted', type: 'int64' },
    { number: 3, name: 'prev_kvs', type: 'message', of: 'KeyValue', repeated: true },
  ],
  TxnRequest: [
    { number: 1, name: 'compare', type: 'message', of: 'Compare', repeated: true },
    { number: 2, name: 'success', type: 'message', of: 'RequestOp', repeated: true },
    { number: 3, name: 'failure', type: 'message', of: 'RequestOp', repeated: true },
  ],
  TxnResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'succeeded', type: 'bool' },
    { number: 3, name: 'responses', type: 'message', of: 'ResponseOp', repeated: true },
  ],
  CompactionRequest: [
    { number: 1, name: 'revision', type: 'int64' },
    { number: 2, name: 'physical', type: 'bool' },
  ],
  CompactionResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
  ],
  WatchRequest: [
    { number: 1, name: 'create_request', type: 'message', of: 'WatchCreateRequest', oneof: 'etcdserverpb.WatchRequest.request_union' },
    { number: 2, name: 'cancel_request', type: 'message', of: 'WatchCancelRequest', oneof: 'etcdserverpb.WatchRequest.request_union' },
    { number: 3, name: 'progress_request', type: 'message', of: 'WatchProgressRequest', oneof: 'etcdserverpb.WatchRequest.request_union' },
  ],
  WatchResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'watch_id', type: 'int64' },
    { number: 3, name: 'created', type: 'bool' },
    { number: 4, name: 'canceled', type: 'bool' },
    { number: 5, name: 'compact_revision', type: 'int64' },
    { number: 6, name: 'cancel_reason', type: 'string' },
    { number: 7, name: 'fragment', type: 'bool' },
    { number: 11, name: 'events', type: 'message', of: 'Event', repeated: true },
  ],
  LeaseGrantRequest: [
    { number: 1, name: 'TTL', type: 'int64' },
    { number: 2, name: 'ID', type: 'int64' },
  ],
  LeaseGrantResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'ID', type: 'int64' },
    { number: 3, name: 'TTL', type: 'int64' },
    { number: 4, name: 'error', type: 'string' },
  ],
  LeaseRevokeRequest: [
    { number: 1, name: 'ID', type: 'int64' },
  ],
  LeaseRevokeResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
  ],
  LeaseKeepAliveRequest: [
    { number: 1, name: 'ID', type: 'int64' },
  ],
  LeaseKeepAliveResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'ID', type: 'int64' },
    { number: 3, name: 'TTL', type: 'int64' },
  ],
  LeaseTimeToLiveRequest: [
    { number: 1, name: 'ID', type: 'int64' },
    { number: 2, name: 'keys', type: 'bool' },
  ],
  LeaseTimeToLiveResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'ID', type: 'int64' },
    { number: 3, name: 'TTL', type: 'int64' },
    { number: 4, name: 'grantedTTL', type: 'int64' },
    { number: 5, name: 'keys', type: 'bytes', repeated: true },
  ],
  LeaseLeasesRequest: [],
  LeaseLeasesResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'leases', type: 'message', of: 'LeaseStatus', repeated: true },
  ],
  MemberAddRequest: [
    { number: 1, name: 'peerURLs', type: 'string', repeated: true },
    { number: 2, name: 'isLearner', type: 'bool' },
  ],
  MemberAddResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'member', type: 'message', of: 'Member' },
    { number: 3, name: 'members', type: 'message', of: 'Member', repeated: true },
  ],
  MemberRemoveRequest: [
    { number: 1, name: 'ID', type: 'uint64' },
  ],
  MemberRemoveResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'members', type: 'message', of: 'Member', repeated: true },
  ],
  MemberUpdateRequest: [
    { number: 1, name: 'ID', type: 'uint64' },
    { number: 2, name: 'peerURLs', type: 'string', repeated: true },
  ],
  MemberUpdateResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'members', type: 'message', of: 'Member', repeated: true },
  ],
  MemberListRequest: [
    { number: 1, name: 'linearizable', type: 'bool' },
  ],
  MemberListResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'members', type: 'message', of: 'Member', repeated: true },
  ],
  MemberPromoteRequest: [
    { number: 1, name: 'ID', type: 'uint64' },
  ],
  MemberPromoteResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'members', type: 'message', of: 'Member', repeated: true },
  ],
  AlarmRequest: [
    { number: 1, name: 'action', type: 'enum', of: 'AlarmAction' },
    { number: 2, name: 'memberID', type: 'uint64' },
    { number: 3, name: 'alarm', type: 'enum', of: 'AlarmType' },
  ],
  AlarmResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'alarms', type: 'message', of: 'AlarmMember', repeated: true },
  ],
  StatusRequest: [],
  StatusResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'version', type: 'string' },
    { number: 3, name: 'dbSize', type: 'int64' },
    { number: 4, name: 'leader', type: 'uint64' },
    { number: 5, name: 'raftIndex', type: 'uint64' },
    { number: 6, name: 'raftTerm', type: 'uint64' },
    { number: 7, name: 'raftAppliedIndex', type: 'uint64' },
    { number: 8, name: 'errors', type: 'string', repeated: true },
    { number: 9, name: 'dbSizeInUse', type: 'int64' },
    { number: 10, name: 'isLearner', type: 'bool' },
    { number: 11, name: 'storageVersion', type: 'string' },
    { number: 12, name: 'dbSizeQuota', type: 'int64' },
    { number: 13, name: 'downgradeInfo', type: 'message', of: 'DowngradeInfo' },
  ],
  DefragmentRequest: [],
  DefragmentResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
  ],
  HashRequest: [],
  HashResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'hash', type: 'uint32' },
  ],
  HashKVRequest: [
    { number: 1, name: 'revision', type: 'int64' },
  ],
  HashKVResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'hash', type: 'uint32' },
    { number: 3, name: 'compact_revision', type: 'int64' },
    { number: 4, name: 'hash_revision', type: 'int64' },
  ],
  SnapshotRequest: [],
  SnapshotResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'remaining_bytes', type: 'uint64' },
    { number: 3, name: 'blob', type: 'bytes' },
    { number: 4, name: 'version', type: 'string' },
  ],
  MoveLeaderRequest: [
    { number: 1, name: 'targetID', type: 'uint64' },
  ],
  MoveLeaderResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
  ],
  DowngradeRequest: [
    { number: 1, name: 'action', type: 'enum', of: 'DowngradeAction' },
    { number: 2, name: 'version', type: 'string' },
  ],
  DowngradeResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'version', type: 'string' },
  ],
  AuthEnableRequest: [],
  AuthEnableResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
  ],
  AuthDisableRequest: [],
  AuthDisableResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
  ],
  AuthStatusRequest: [],
  AuthStatusResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'enabled', type: 'bool' },
    { number: 3, name: 'authRevision', type: 'uint64' },
  ],
  AuthenticateRequest: [
    { number: 1, name: 'name', type: 'string' },
    { number: 2, name: 'password', type: 'string' },
  ],
  AuthenticateResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'token', type: 'string' },
  ],
  AuthUserAddRequest: [
    { number: 1, name: 'name', type: 'string' },
    { number: 2, name: 'password', type: 'string' },
    { number: 3, name: 'options', type: 'message', of: 'UserAddOptions' },
    { number: 4, name: 'hashedPassword', type: 'string' },
  ],
  AuthUserAddResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
  ],
  AuthUserGetRequest: [
    { number: 1, name: 'name', type: 'string' },
  ],
  AuthUserGetResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'roles', type: 'string', repeated: true },
  ],
  AuthUserListRequest: [],
  AuthUserListResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'users', type: 'string', repeated: true },
  ],
  AuthUserDeleteRequest: [
    { number: 1, name: 'name', type: 'string' },
  ],
  AuthUserDeleteResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
  ],
  AuthUserChangePasswordRequest: [
    { number: 1, name: 'name', type: 'string' },
    { number: 2, name: 'password', type: 'string' },
    { number: 3, name: 'hashedPassword', type: 'string' },
  ],
  AuthUserChangePasswordResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
  ],
  AuthUserGrantRoleRequest: [
    { number: 1, name: 'user', type: 'string' },
    { number: 2, name: 'role', type: 'string' },
  ],
  AuthUserGrantRoleResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
  ],
  AuthUserRevokeRoleRequest: [
    { number: 1, name: 'name', type: 'string' },
    { number: 2, name: 'role', type: 'string' },
  ],
  AuthUserRevokeRoleResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
  ],
  AuthRoleAddRequest: [
    { number: 1, name: 'name', type: 'string' },
  ],
  AuthRoleAddResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
  ],
  AuthRoleGetRequest: [
    { number: 1, name: 'role', type: 'string' },
  ],
  AuthRoleGetResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'perm', type: 'message', of: 'Permission', repeated: true },
  ],
  AuthRoleListRequest: [],
  AuthRoleListResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'roles', type: 'string', repeated: true },
  ],
  AuthRoleDeleteRequest: [
    { number: 1, name: 'role', type: 'string' },
  ],
  AuthRoleDeleteResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
  ],
  AuthRoleGrantPermissionRequest: [
    { number: 1, name: 'name', type: 'string' },
    { number: 2, name: 'perm', type: 'message', of: 'Permission' },
  ],
  AuthRoleGrantPermissionResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
  ],
  AuthRoleRevokePermissionRequest: [
    { number: 1, name: 'role', type: 'string' },
    { number: 2, name: 'key', type: 'bytes' },
    { number: 3, name: 'range_end', type: 'bytes' },
  ],
  AuthRoleRevokePermissionResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
  ],
  RequestOp: [
    { number: 1, name: 'request_range', type: 'message', of: 'RangeRequest', oneof: 'etcdserverpb.RequestOp.request' },
    { number: 2, name: 'request_put', type: 'message', of: 'PutRequest', oneof: 'etcdserverpb.RequestOp.request' },
    { number: 3, name: 'request_delete_range', type: 'message', of: 'DeleteRangeRequest', oneof: 'etcdserverpb.RequestOp.request' },
    { number: 4, name: 'request_txn', type: 'message', of: 'TxnRequest', oneof: 'etcdserverpb.RequestOp.request' },
  ],
  ResponseOp: [
    { number: 1, name: 'response_range', type: 'message', of: 'RangeResponse', oneof: 'etcdserverpb.ResponseOp.response' },
    { number: 2, name: 'response_put', type: 'message', of: 'PutResponse', oneof: 'etcdserverpb.ResponseOp.response' },
    { number: 3, name: 'response_delete_range', type: 'message', of: 'DeleteRangeResponse', oneof: 'etcdserverpb.ResponseOp.response' },
    { number: 4, name: 'response_txn', type: 'message', of: 'TxnResponse', oneof: 'etcdserverpb.ResponseOp.response' },
  ],
  Compare: [
    { number: 1, name: 'result', type: 'enum', of: 'CompareResult' },
    { number: 2, name: 'target', type: 'enum', of: 'CompareTarget' },
    { number: 3, name: 'key', type: 'bytes' },
    { number: 4, name: 'version', type: 'int64', oneof: 'etcdserverpb.Compare.target_union' },
    { number: 5, name: 'create_revision', type: 'int64', oneof: 'etcdserverpb.Compare.target_union' },
    { number: 6, name: 'mod_revision', type: 'int64', oneof: 'etcdserverpb.Compare.target_union' },
    { number: 7, name: 'value', type: 'bytes', oneof: 'etcdserverpb.Compare.target_union' },
    { number: 8, name: 'lease', type: 'int64', oneof: 'etcdserverpb.Compare.target_union' },
    { number: 64, name: 'range_end', type: 'bytes' },
  ],
  WatchCreateRequest: [
    { number: 1, name: 'key', type: 'bytes' },
    { number: 2, name: 'range_end', type: 'bytes' },
    { number: 3, name: 'start_revision', type: 'int64' },
    { number: 4, name: 'progress_notify', type: 'bool' },
    { number: 5, name: 'filters', type: 'enum', of: 'FilterType', repeated: true },
    { number: 6, name: 'prev_kv', type: 'bool' },
    { number: 7, name: 'watch_id', type: 'int64' },
    { number: 8, name: 'fragment', type: 'bool' },
  ],
  WatchCancelRequest: [
    { number: 1, name: 'watch_id', type: 'int64' },
  ],
  WatchProgressRequest: [],
  LeaseStatus: [
    { number: 1, name: 'ID', type: 'int64' },
  ],
  LeaseCheckpoint: [
    { number: 1, name: 'ID', type: 'int64' },
    { number: 2, name: 'remaining_TTL', type: 'int64' },
  ],
  Member: [
    { number: 1, name: 'ID', type: 'uint64' },
    { number: 2, name: 'name', type: 'string' },
    { number: 3, name: 'peerURLs', type: 'string', repeated: true },
    { number: 4, name: 'clientURLs', type: 'string', repeated: true },
    { number: 5, name: 'isLearner', type: 'bool' },
  ],
  AlarmMember: [
    { number: 1, name: 'memberID', type: 'uint64' },
    { number: 2, name: 'alarm', type: 'enum', of: 'AlarmType' },
  ],
  DowngradeInfo: [
    { number: 1, name: 'enabled', type: 'bool' },
    { number: 2, name: 'targetVersion', type: 'string' },
  ],
  KeyValue: [
    { number: 1, name: 'key', type: 'bytes' },
    { number: 2, name: 'create_revision', type: 'int64' },
    { number: 3, name: 'mod_revision', type: 'int64' },
    { number: 4, name: 'version', type: 'int64' },
    { number: 5, name: 'value', type: 'bytes' },
    { number: 6, name: 'lease', type: 'int64' },
  ],
  Event: [
    { number: 1, name: 'type', type: 'enum', of: 'EventType' },
    { number: 2, name: 'kv', type: 'message', of: 'KeyValue' },
    { number: 3, name: 'prev_kv', type: 'message', of: 'KeyValue' },
  ],
  CampaignRequest: [
    { number: 1, name: 'name', type: 'bytes' },
    { number: 2, name: 'lease', type: 'int64' },
    { number: 3, name: 'value', type: 'bytes' },
  ],
  CampaignResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'leader', type: 'message', of: 'LeaderKey' },
  ],
  ProclaimRequest: [
    { number: 1, name: 'leader', type: 'message', of: 'LeaderKey' },
    { number: 2, name: 'value', type: 'bytes' },
  ],
  ProclaimResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
  ],
  LeaderRequest: [
    { number: 1, name: 'name', type: 'bytes' },
  ],
  LeaderResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'kv', type: 'message', of: 'KeyValue' },
  ],
  ResignRequest: [
    { number: 1, name: 'leader', type: 'message', of: 'LeaderKey' },
  ],
  ResignResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
  ],
  LeaderKey: [
    { number: 1, name: 'name', type: 'bytes' },
    { number: 2, name: 'key', type: 'bytes' },
    { number: 3, name: 'rev', type: 'int64' },
    { number: 4, name: 'lease', type: 'int64' },
  ],
  LockRequest: [
    { number: 1, name: 'name', type: 'bytes' },
    { number: 2, name: 'lease', type: 'int64' },
  ],
  LockResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
    { number: 2, name: 'key', type: 'bytes' },
  ],
  UnlockRequest: [
    { number: 1, name: 'key', type: 'bytes' },
  ],
  UnlockResponse: [
    { number: 1, name: 'header', type: 'message', of: 'ResponseHeader' },
  ],
};

export const ENUM_VALUES: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  PermissionType: { READ: 0, WRITE: 1, READWRITE: 2 },
  AlarmType: { NONE: 0, NOSPACE: 1, CORRUPT: 2 },
  SortOrder: { NONE: 0, ASCEND: 1, DESCEND: 2 },
  SortTarget: { KEY: 0, VERSION: 1, CREATE: 2, MOD: 3, VALUE: 4 },
  AlarmAction: { GET: 0, ACTIVATE: 1, DEACTIVATE: 2 },
  DowngradeAction: { VALIDATE: 0, ENABLE: 1, CANCEL: 2 },
  CompareResult: { EQUAL: 0, GREATER: 1, LESS: 2, NOT_EQUAL: 3 },
  CompareTarget: { VERSION: 0, CREATE: 1, MOD: 2, VALUE: 3, LEASE: 4 },
  FilterType: { NOPUT: 0, NODELETE: 1 },
  EventType: { PUT: 0, DELETE: 1 },
};
