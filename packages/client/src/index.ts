export {
  type CompactionResponse,
  type DeleteRangeResponse,
  type HashKVResponse,
  type KeyValue,
  type LeaseGrantResponse,
  type LeaseKeepAliveResponse,
  type LeaseLeasesResponse,
  type LeaseRevokeResponse,
  type LeaseTimeToLiveResponse,
  type MemberListResponse,
  type PutResponse,
  type RangeResponse,
  type ResponseHeader,
  SortOrder,
  SortTarget,
  type StatusResponse,
  type TxnResponse,
} from '@reknit/etcd-api';
export type { Credentials } from './auth-token.js';
export type { CallOptions } from './caller.js';
export { type Client, createClient, type KeyClient } from './client.js';
export { type Comparison, type Comparisons, compare } from './compare.js';
export type {
  ChangeOptions,
  ClusterConfiguration,
  ConfigurationChange,
  ConfigurationClient,
  ConfiguredMember,
  PlanUnderWay,
  ProtocolName,
  UpgradeUnderWay,
} from './configuration.js';
export type { LockOptions, PlaceOptions } from './coordination/acquire.js';
export type { Candidacy, CandidacyOptions } from './coordination/candidacy.js';
export type { Coordination } from './coordination/coordination.js';
export type { Election, Leader, Leadership } from './coordination/election.js';
export type { Lock, Semaphore } from './coordination/lock.js';
export type { Balance } from './endpoints.js';
export { Code, CompactedError, EtcdError, type FailedOutcome, type FailureReason, LeaseLostError } from './errors.js';
export {
  type Bytes,
  type CompareInput,
  type DeleteRangeInput,
  type KeyInput,
  type OperationInput,
  type PutInput,
  prefixEnd,
  type RangeInput,
  type TxnInput,
} from './inputs.js';
export type {
  CreateKeyspaceOptions,
  DrainOptions,
  FillOptions,
  KeyspaceChangeOptions,
  KeyspaceDescription,
  KeyspaceSummary,
  KeyspacesClient,
  KeyspacesOverview,
  RecoverShardsOptions,
  ReplicaMove,
  ShardDescription,
  ShardSurvey,
} from './keyspace/administration.js';
export type { ShardContent } from './keyspace/fill.js';
export type { Keyspace } from './keyspace/keyspace.js';
export type { KeyspaceWatch, KeyspaceWatchInput, ShardBatch, WatchCursor } from './keyspace/merged-watch.js';
export type { ScanInput, ScanOptions } from './keyspace/scan.js';
export type { KvClient, ReadOptions } from './kv.js';
export type { Lease, LeaseOptions } from './lease/keep-alive-lease.js';
export type { LeaseCalls, LeaseGrantInput } from './lease/lease-calls.js';
export type { ClusterClient, MaintenanceClient } from './maintenance.js';
export type { Metadata, MetadataHook } from './metadata.js';
export type { TlsOptions } from './node/tls.js';
export { createNodeTransport } from './node/transport.js';
export { type ClientOptions, optionsFromEnvironment } from './options.js';
export type { RetryEvent } from './retries.js';
export type {
  CallOutcome,
  CallRequest,
  ConnectionEvent,
  OpenStream,
  PendingCall,
  StreamEnd,
  StreamHandlers,
  StreamRequest,
  Timer,
  Transport,
} from './transport.js';
export { bytesCodec, type Codec, DecodeError, jsonCodec, textCodec } from './values/codecs.js';
export type { TxnBuilder, TxnResult } from './values/txn-builder.js';
export type { Entry, FollowOptions, PendingValue, TextValues, Values } from './values/values.js';
export type { LiveView, ViewOptions } from './values/view.js';
export type { PutOptions, WriteOptions } from './values/writes.js';
export type { WatchBatch, WatchEvent, WatchInput } from './watch/events.js';
export type { Watch, WatchOptions } from './watch/watch.js';
export type { Subscription, WatchHandlers } from './watch/watcher.js';
