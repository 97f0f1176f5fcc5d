// All gRPC methods of a member, by path.

import type { Method, Services, UnaryHandler } from '@reknit/grpc';
import { EtcdErrors } from '../errors.js';
import { authMethods } from './auth/auth-service.js';
import { guarded } from './auth/guards.js';
import { guardedAsPrivate, guardedForSystem } from './auth/proof-guards.js';
import { clusterMethods } from './cluster.js';
import { OpenCalls } from './concurrency/open-calls.js';
import { configurationMethods } from './configuration.js';
import { electionMethods, observeHandler } from './election.js';
import { FormingGate } from './forming-gate.js';
import { healthMethods } from './health-service.js';
import { historyMethods, type IdentifiedMember } from './identity.js';
import { withShardAnswers } from './keyspaces/across-shards.js';
import { keyspaceMethods } from './keyspaces/keyspace-service.js';
import { KeyspaceRouter } from './keyspaces/router.js';
import { kvMethods } from './kv.js';
import { keepAliveHandler } from './lease/keep-alive.js';
import { leaseMethods } from './lease/lease-service.js';
import { lockMethods } from './lock.js';
import { maintenanceMethods } from './maintenance.js';
import { rangeStreamHandler } from './range-stream.js';
import { snapshotHandler } from './snapshot.js';
import { watchHandler } from './watch/watch-service.js';

/**
 * Every other unary method may change something, so an undecided call ends with an error that etcd's client does not retry. That
 * client retries LeaseGrant anyway, and the unused lease then expires.
 */
const READS: ReadonlySet<string> = new Set([
  'Range',
  'LeaseTimeToLive',
  'LeaseLeases',
  'Leader',
  'MemberList',
  'Status',
  'Hash',
  'HashKV',
  'Show',
  'Identify',
  'List',
  'Describe',
  'Survey',
  'Authenticate',
  'AuthStatus',
  'UserGet',
  'UserList',
  'RoleGet',
  'RoleList',
]);

export function servicesOf(member: IdentifiedMember & { readonly isReady: boolean }): Services {
  const services = new Map<string, Method>();
  const add = (service: string, methods: Readonly<Record<string, UnaryHandler>>): void => {
    for (const [name, handle] of Object.entries(methods)) {
      const method = { kind: 'unary', handle } as const;
      services.set(`/${service}/${name}`, READS.has(name) ? method : { ...method, undecided: EtcdErrors.timeout });
    }
  };
  add('etcdserverpb.KV', kvMethods(member));
  services.set('/etcdserverpb.KV/RangeStream', { kind: 'server-stream', handle: rangeStreamHandler(member) });
  services.set('/etcdserverpb.Watch/Watch', { kind: 'bidirectional', handle: watchHandler(member) });
  add('etcdserverpb.Lease', leaseMethods(member));
  services.set('/etcdserverpb.Lease/LeaseKeepAlive', { kind: 'bidirectional', handle: keepAliveHandler(member) });
  const open = new OpenCalls();
  add('v3lockpb.Lock', lockMethods(member, open));
  add('v3electionpb.Election', electionMethods(member, open));
  services.set('/v3electionpb.Election/Observe', { kind: 'server-stream', handle: observeHandler(member, open) });
  add('etcdserverpb.Maintenance', maintenanceMethods(member));
  services.set('/etcdserverpb.Maintenance/Snapshot', { kind: 'server-stream', handle: snapshotHandler(member) });
  add('etcdserverpb.Cluster', clusterMethods(member));
  add('reknit.v1.Configuration', configurationMethods(member));
  add('reknit.v1.History', historyMethods(member));
  add('etcdserverpb.Auth', authMethods(member));
  const router = new KeyspaceRouter(member, new Map(services));
  for (const [path, method] of services) services.set(path, withShardAnswers(member, router, path, router.before(path, method)));
  add('reknit.v1.Keyspaces', keyspaceMethods(member, router));
  for (const [path, method] of services) services.set(path, guarded(member, path, method));
  const gate = new FormingGate(member);
  for (const [path, method] of services) services.set(path, gate.before(path, method));
  const withProof = member.options.isPrivate === true ? guardedAsPrivate : guardedForSystem;
  for (const [path, method] of services) services.set(path, withProof(member, path, method));
  // Health is open to everybody.
  for (const [path, method] of healthMethods(member, services)) services.set(path, method);
  return services;
}
