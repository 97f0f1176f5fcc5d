import { AlarmAction, AlarmType, createAlarmRequest, encodeAlarmRequest } from '@reknit/etcd-api';
import { disarmAlarms, listAlarms } from '@reknit/operations/keyspaces';
import { expect, test } from 'vitest';
import { startCluster } from '../../src/index.js';
import { eventually } from './cluster.js';

test('alarms are listed by member, and CORRUPT is disarmed only on request', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const client = cluster.client();
  const access = { endpoints: cluster.endpoints.join() };
  const [{ ID, name }] = (await client.cluster.memberList()).members as unknown as [{ ID: bigint; name: string }];
  const raise = (alarm: number): Promise<unknown> =>
    client.call(
      { path: '/etcdserverpb.Maintenance/Alarm', effect: 'idempotent-write' },
      encodeAlarmRequest(createAlarmRequest({ action: AlarmAction.ACTIVATE, memberID: ID, alarm })),
    );
  const { header } = await client.kv.put({ key: 'a', value: '1' });
  await client.kv.put({ key: 'a', value: '2' });
  expect(await listAlarms(access)).toEqual([]);
  // A new cluster takes alarms once its members know of each other's version.
  await eventually(() => raise(AlarmType.NOSPACE));
  await raise(AlarmType.CORRUPT);
  const [noSpace, corrupt] = ['NOSPACE', 'CORRUPT'].map((alarm) => ({ alarm, member: name }));
  expect(await listAlarms(access)).toMatchObject([noSpace, corrupt]);
  expect(await disarmAlarms(access)).toMatchObject({ disarmed: [noSpace], alarms: [corrupt] });

  await raise(AlarmType.NOSPACE);
  expect(await disarmAlarms({ ...access, corrupt: true, compact: true })).toMatchObject({
    disarmed: [corrupt, noSpace],
    alarms: [],
  });
  await expect(client.kv.range({ key: 'a', revision: header!.revision })).rejects.toThrow('compacted');
  await client.kv.put({ key: 'a', value: '3' });
});
