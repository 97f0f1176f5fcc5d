import { utf8Encode } from '@reknit/base';
import { Status } from '@reknit/grpc';
import { describe, expect, it } from 'vitest';
import { httpHandler } from '../../src/index.js';
import { OpenCall } from '../support/open-call.js';
import { TestCluster, type TestMember } from '../support/test-cluster.js';

function probe(cluster: TestCluster, member: TestMember, path: string): unknown {
  const answer = member.get(path);
  cluster.run(1500);
  return [answer.response?.status, answer.response?.body];
}

describe('/livez and /readyz', () => {
  it('pass on a member that serves, and list their checks on request', () => {
    const cluster = new TestCluster(3).started();
    const ask = (path: string): unknown => probe(cluster, cluster.follower(), path);
    expect(ask('/livez')).toEqual([200, 'ok\n']);
    expect(ask('/readyz')).toEqual([200, 'ok\n']);
    expect(ask('/readyz?verbose&exclude=data_corruption&exclude=serializable_read&exclude=unknown')).toEqual([
      200,
      '[+]linearizable_read ok\n[+]non_learner ok\nok\n',
    ]);
    expect(ask('/livez/serializable_read?verbose')).toEqual([200, '[+]serializable_read ok\nok\n']);
    expect(ask('/livez/non_learner')).toEqual([404, '404 page not found\n']);
  });

  it('without a quorum, the member is alive and not ready', () => {
    const cluster = new TestCluster(3).started();
    const left = cluster.follower();
    for (const other of cluster.members) if (other !== left) other.machine.kill();
    cluster.run(5000);
    expect(probe(cluster, left, '/livez')).toEqual([200, 'ok\n']);
    expect(probe(cluster, left, '/readyz')).toEqual([
      503,
      '[+]data_corruption ok\n[+]serializable_read ok\n[-]linearizable_read failed: etcdserver: no leader\n[+]non_learner ok\n\n',
    ]);
    expect(probe(cluster, left, '/readyz?exclude=linearizable_read')).toEqual([200, 'ok\n']);
  });

  it('report each outcome to an observer', () => {
    const cluster = new TestCluster(1).started();
    const { member } = cluster.leader();
    const seen: unknown[] = [];
    const handler = httpHandler(
      member,
      () => Promise.reject(),
      (...outcome) => seen.push(outcome),
    );
    const get = (path: string): void => handler({ method: 'GET', path, headers: {}, body: new Uint8Array(0) }, () => undefined);
    get('/livez');
    member.close();
    get('/livez');
    get('/health');
    expect(seen).toEqual([
      ['livez', 'serializable_read', true],
      ['livez', 'serializable_read', false],
      ['health', 'health', false],
    ]);
  });
});

it('an unknown path is not found, whatever the method', () => {
  const member = new TestCluster(1).started().leader();
  expect(member.post('/v3alpha/kv/range', {}).status).toBe(404);
  expect(member.post('/readyz', {}).status).toBe(405);
});

describe('grpc.health.v1', () => {
  const [SERVING, NOT_SERVING, SERVICE_UNKNOWN] = [1, 2, 3];
  const call = (member: TestMember, method: string, service: string): OpenCall =>
    new OpenCall(member, `/grpc.health.v1.Health/${method}`, Uint8Array.of(0x0a, service.length, ...utf8Encode(service)));
  const statuses = ({ answers }: OpenCall): unknown => answers.map((answer) => answer[1]);

  it('knows the server as a whole and each service', () => {
    const member = new TestCluster(1).started().leader();
    for (const service of ['', 'etcdserverpb.KV', 'grpc.health.v1.Health'])
      expect(statuses(call(member, 'Check', service))).toEqual([SERVING]);
    expect(call(member, 'Check', 'etcdserverpb').failure?.code).toBe(Status.notFound);
    expect(statuses(call(member, 'Watch', 'etcdserverpb'))).toEqual([SERVICE_UNKNOWN]);
  });

  it('says NOT_SERVING until the member serves and after it has closed, and tells watchers of each change', () => {
    const cluster = new TestCluster(3);
    const first = cluster.members[0]!.start();
    const [watch, cancelled] = [call(first, 'Watch', ''), call(first, 'Watch', '')];
    cancelled.goAway();
    cluster.run(1000);
    expect(statuses(call(first, 'Check', ''))).toEqual([NOT_SERVING]);
    for (const other of cluster.members.slice(1)) other.start();
    cluster.run(5000);
    expect(statuses(watch)).toEqual([NOT_SERVING, SERVING]);
    first.member.close();
    cluster.run(1000);
    expect(statuses(watch)).toEqual([NOT_SERVING, SERVING, NOT_SERVING]);
    expect(watch.failure?.code).toBe(Status.unavailable);
    expect(statuses(cancelled)).toEqual([NOT_SERVING]);
  });
});
