// The KV and cluster calls of the tests: messages in, decoded answers out.
import { utf8Encode } from '@reknit/base';
import type { Failure } from '@reknit/grpc';
import { type RequestOf, type ResponseOf, responseOf } from './messages.js';
import { type Answer, type CallOptions, TestCluster, type TestMember } from './test-cluster.js';

export const bytes = utf8Encode;
export const text = (value: Uint8Array): string => new TextDecoder().decode(value);
/** Above every key. */
export const ALL: Uint8Array = new Uint8Array([0]);

export type Result<T> =
  { readonly value: T; readonly failure?: undefined } | { readonly value?: undefined; readonly failure: Failure };

/** One client of one member; each call runs the world until it is answered. */
export class EtcdCalls {
  readonly #cluster: TestCluster;
  readonly #member: TestMember;
  readonly #options: CallOptions;

  constructor(cluster: TestCluster, member: TestMember, options: CallOptions = {}) {
    this.#cluster = cluster;
    this.#member = member;
    this.#options = options;
  }

  range(request: RequestOf<'KV/Range'>) {
    return this.#call('KV/Range', request);
  }

  put(request: RequestOf<'KV/Put'>) {
    return this.#call('KV/Put', request);
  }

  remove(request: RequestOf<'KV/DeleteRange'>) {
    return this.#call('KV/DeleteRange', request);
  }

  txn(request: RequestOf<'KV/Txn'>) {
    return this.#call('KV/Txn', request);
  }

  compact(request: RequestOf<'KV/Compact'>) {
    return this.#call('KV/Compact', request);
  }

  memberList(linearizable: boolean) {
    return this.#call('Cluster/MemberList', { linearizable });
  }

  memberAdd(peerURLs: readonly string[], isLearner = false) {
    return this.#call('Cluster/MemberAdd', { peerURLs, isLearner });
  }

  memberRemove(ID: bigint) {
    return this.#call('Cluster/MemberRemove', { ID });
  }

  memberUpdate(ID: bigint, peerURLs: readonly string[]) {
    return this.#call('Cluster/MemberUpdate', { ID, peerURLs });
  }

  memberPromote(ID: bigint) {
    return this.#call('Cluster/MemberPromote', { ID });
  }

  status() {
    return this.#call('Maintenance/Status', {});
  }

  alarm(request: RequestOf<'Maintenance/Alarm'>) {
    return this.#call('Maintenance/Alarm', request);
  }

  hash(revision: number) {
    return this.#call('Maintenance/HashKV', { revision });
  }

  grant(request: RequestOf<'Lease/LeaseGrant'>) {
    return this.#call('Lease/LeaseGrant', request);
  }

  revoke(ID: bigint) {
    return this.#call('Lease/LeaseRevoke', { ID });
  }

  timeToLive(ID: bigint, keys = false) {
    return this.#call('Lease/LeaseTimeToLive', { ID, keys });
  }

  leases() {
    return this.#call('Lease/LeaseLeases', {});
  }

  /** A call in any bytes, not waited for. */
  raw(method: string, request: Uint8Array): Answer {
    return this.#member.call(`/etcdserverpb.${method}`, request, this.#options);
  }

  /** Starts the call, and lets no time pass. */
  begin<Method extends string>(method: Method, request: RequestOf<Method>): Answer {
    return this.#member.begin(method, request, this.#options);
  }

  #call<Method extends string>(method: Method, request: RequestOf<Method>): Result<ResponseOf<Method>> {
    const { response, failure } = this.#cluster.settle(this.begin(method, request));
    return response === undefined ? { failure: failure! } : { value: responseOf(method, response) };
  }
}

export const callsOf = (cluster: TestCluster, member: TestMember, metadata: Readonly<Record<string, string>> = {}): EtcdCalls =>
  new EtcdCalls(cluster, member, { metadata });

/** Starts a cluster, and connects a client to its leader. */
export function clusterWithClient(...settings: ConstructorParameters<typeof TestCluster>) {
  const cluster = new TestCluster(...settings).started();
  return { cluster, calls: callsOf(cluster, cluster.leader()) };
}
