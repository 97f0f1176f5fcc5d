// Calls any unary method by its name with a partial request, and sets up a cluster with users.

import * as api from '@reknit/etcd-api';
import { expect } from 'vitest';
import type { MemberOptions } from '../../src/index.js';
import { bytes } from './etcd-calls.js';
import { responseOf } from './messages.js';
import { type Answer, TestCluster, type TestMember } from './test-cluster.js';

export class AuthClient {
  readonly cluster: TestCluster;
  readonly member: TestMember;
  readonly metadata: Readonly<Record<string, string>>;

  constructor(cluster: TestCluster, member: TestMember = cluster.leader(), metadata: Readonly<Record<string, string>> = {}) {
    this.cluster = cluster;
    this.member = member;
    this.metadata = metadata;
  }

  at(member: TestMember): AuthClient {
    return new AuthClient(this.cluster, member, this.metadata);
  }

  with(metadata: Readonly<Record<string, string>>): AuthClient {
    return new AuthClient(this.cluster, this.member, metadata);
  }

  logIn(name: string, password = `${name}'s password`): AuthClient {
    return this.with({ token: this.must<{ token: string }>('Auth/Authenticate', { name, password }).token });
  }

  /** Starts the call, and lets no time pass. */
  begin(method: string, request: object = {}, connection: { peer?: string; commonName?: string } = {}): Answer {
    return this.member.begin(method, request, { metadata: this.metadata, ...connection });
  }

  /** Returns `ok`, or the text of the failure without etcd's prefix. */
  try(method: string, request: object = {}): string {
    return outcomeOf(this.cluster.settle(this.begin(method, request)));
  }

  must<Response>(method: string, request: object = {}): Response {
    const { response, failure } = this.cluster.settle(this.begin(method, request));
    expect(failure, method).toBeUndefined();
    return responseOf(method, response!) as Response;
  }

  addUser(name: string, role: string): void {
    this.must('Auth/UserAdd', { name, password: `${name}'s password` });
    this.must('Auth/UserGrantRole', { user: name, role });
  }

  permit(name: string, type: keyof typeof api.PermissionType, key: string, rangeEnd = ''): void {
    this.must('Auth/RoleGrantPermission', { name, perm: { permType: api.PermissionType[type], ...keys(key, rangeEnd) } });
  }
}

export const outcomeOf = ({ failure }: Answer): string => failure?.message.replace('etcdserver: ', '') ?? 'ok';

export const keys = (key: string, rangeEnd = ''): { key: Uint8Array; rangeEnd: Uint8Array } => ({
  key: bytes(key),
  rangeEnd: bytes(rangeEnd),
});

export interface ClusterWithUsers {
  readonly cluster: TestCluster;
  readonly nobody: AuthClient;
  readonly root: AuthClient;
  /** She has the role `app`, which may read and write `app/…`, read `read/…` and write `write/…`. */
  readonly alice: AuthClient;
}

export function clusterWithUsers(size = 1, options: Partial<MemberOptions> = {}): ClusterWithUsers {
  const cluster = new TestCluster(size, options).started();
  const nobody = new AuthClient(cluster);
  nobody.addUser('root', 'root');
  nobody.must('Auth/RoleAdd', { name: 'app' });
  nobody.permit('app', 'READWRITE', 'app/', 'app0');
  nobody.permit('app', 'READ', 'read/', 'read0');
  nobody.permit('app', 'WRITE', 'write/', 'write0');
  nobody.addUser('alice', 'app');
  nobody.must('Auth/AuthEnable');
  return { cluster, nobody, root: nobody.logIn('root'), alice: nobody.logIn('alice') };
}
