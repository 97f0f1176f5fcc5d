// What clients get from a member that was added as a voter and still catches up.
import { decodeRangeResponse, decodeStatusResponse } from '@reknit/etcd-api';
import { expect, it } from 'vitest';
import { AuthClient, keys, outcomeOf } from '../support/auth-calls.js';
import { clusterWithClient } from '../support/etcd-calls.js';
import { WatchClient } from '../support/watch-client.js';

function withNewVoter() {
  const { cluster, calls: founder } = clusterWithClient(2);
  for (let at = 0; at < 50; at++) founder.put(keys('a'));
  founder.memberAdd(['http://n3:2380']);
  const added = cluster.newcomer('n3').start();
  cluster.until(() => added.up && added.member.started, 'it has opened its groups');
  expect(added.member.isLearner).toBe(true);
  return { cluster, added, client: new AuthClient(cluster, added) };
}

it('holds calls until it votes, and then answers with all data', () => {
  const { cluster, added, client } = withNewVoter();
  const watch = new WatchClient(added).create(keys('b'));
  const reads = [false, true].map((serializable) => client.begin('KV/Range', { ...keys('a'), serializable }));
  const [status, put] = [client.begin('Maintenance/Status'), client.begin('KV/Put', keys('b'))];
  for (const read of reads) expect(decodeRangeResponse(cluster.settle(read).response!).kvs[0]?.version).toBe(50);
  expect(decodeStatusResponse(cluster.settle(status).response!)).toMatchObject({ isLearner: false, header: { revision: 51 } });
  expect(outcomeOf(cluster.settle(put))).toBe('ok');
  cluster.run(100);
  expect(watch.news()).toEqual(['0 created', '0 put b=@52']);
});

it('answers at once to agents, and to clients that demand a leader or can ask another member', () => {
  const { client } = withNewVoter();
  const put = (metadata: Record<string, string>): string => client.with(metadata).try('KV/Put', keys('b'));
  expect(put({ hasleader: 'true' })).toBe('no leader');
  expect(put({ 'reknit-failover': 'true' })).toBe('rpc not supported for learner');
  expect(client.with({ 'reknit-keyspace': 'default' }).must('Maintenance/Status')).toMatchObject({ isLearner: true });
});

it('fails held calls for lack of a leader if it cannot catch up', () => {
  const { cluster, added, client } = withNewVoter();
  for (const each of cluster.members) if (each !== added) each.machine.kill();
  expect([client.try('KV/Put', keys('b')), client.try('Maintenance/Status')]).toEqual(['no leader', 'no leader']);
});
