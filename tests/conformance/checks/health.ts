import { expect } from 'vitest';
import { type Checks, eventually, outcome, type Probe } from '../probe.js';
import { raiseAlarm } from './maintenance.js';

async function get(t: Probe, path: string): Promise<[number, string]> {
  const response = await fetch(t.url + path);
  return [response.status, await response.text()];
}

const HEALTHY = [200, '{"health":"true","reason":""}'];
const READY_CHECKS = ['data_corruption', 'linearizable_read', 'non_learner', 'serializable_read'];
const linesOf = (text: string): string[] => text.trim().split('\n').sort();

export function healthChecks({ check, since }: Checks): void {
  check('/version names the versions of the server and the cluster', async (t) => {
    const { version } = await t.call('Status');
    const expected = { etcdserver: version, etcdcluster: version.replace(/\.\d+$/, '.0') };
    await eventually(async () => expect(JSON.parse((await get(t, '/version'))[1])).toMatchObject(expected));
  });
  check('/health says true', async (t) => {
    const [status, text] = await get(t, '/health');
    expect([status, JSON.parse(text).health]).toEqual([200, 'true']);
  });
  for (const [path, version] of [
    ['/health', '3.4'],
    ['/version', '3.4'],
    ['/livez', '3.6'],
    ['/readyz', '3.6'],
  ] as const) {
    since(version).check(`${path} allows only GET`, async (t) => {
      const { status, headers } = await fetch(t.url + path, { method: 'POST' });
      expect([status, headers.get('allow')]).toEqual([405, 'GET']);
    });
  }
  check("/metrics has the series of etcd's dashboard", async (t) => {
    await t.put('a');
    const [, text] = await get(t, '/metrics');
    expect(text).toMatch(/^etcd_server_has_leader 1$/m);
    expect(text).toMatch(/^grpc_server_handled_total\{(?=.*grpc_code="OK")(?=.*grpc_method="Put").*\} [1-9]/m);
    const names = text.split('\n').map((line) => line.split(/[ {]/)[0]);
    const missing =
      `etcd_server_leader_changes_seen_total etcd_server_proposals_committed_total etcd_server_proposals_applied_total
      etcd_server_proposals_pending etcd_server_proposals_failed_total etcd_server_quota_backend_bytes
      etcd_mvcc_db_total_size_in_bytes etcd_mvcc_db_total_size_in_use_in_bytes etcd_disk_wal_fsync_duration_seconds_bucket
      etcd_disk_backend_commit_duration_seconds_bucket etcd_network_client_grpc_sent_bytes_total
      etcd_network_client_grpc_received_bytes_total grpc_server_started_total process_resident_memory_bytes`
        .split(/\s+/)
        .filter((name) => !names.includes(name));
    expect(missing).toEqual([]);
  });
  check('gRPC health says that the server is serving', async (t) => {
    expect(await t.call('Health.Check')).toEqual({ status: 'SERVING' });
    expect(await t.stream('Health.Watch').send({}).halfClose().next()).toEqual({ status: 'SERVING' });
  });
  check('gRPC health does not know a foreign service', async (t) => {
    expect(await outcome(t.call('Health.Check', { service: 'foreign' }))).toMatch(/^NOT_FOUND /);
  });

  const recent = since('3.6');
  for (const path of ['/livez', '/readyz', '/livez/serializable_read', ...READY_CHECKS.map((name) => `/readyz/${name}`)]) {
    recent.check(`${path} says ok`, async (t) => expect(await get(t, path)).toEqual([200, 'ok\n']));
  }
  recent.check('/readyz?verbose lists the checks that are not excluded', async (t) => {
    const [, text] = await get(t, '/readyz?verbose&exclude=data_corruption&exclude=unknown');
    expect(linesOf(text)).toEqual([...READY_CHECKS.slice(1).map((name) => `[+]${name} ok`), 'ok']);
  });
  recent.check('/health can read locally', async (t) => expect(await get(t, '/health?serializable=true')).toEqual(HEALTHY));
  recent.wholeCluster.check('NOSPACE fails /health unless it is excluded, and not /readyz', async (t) => {
    await raiseAlarm(t, 'NOSPACE');
    const [status, text] = await get(t, '/health');
    expect([status, JSON.parse(text)]).toEqual([503, { health: 'false', reason: 'ALARM NOSPACE' }]);
    expect(await get(t, '/health?exclude=NOSPACE')).toEqual(HEALTHY);
    expect(await get(t, '/readyz')).toEqual([200, 'ok\n']);
  });
  recent.wholeCluster.check('CORRUPT fails /readyz, which then lists all checks, and not /livez', async (t) => {
    await raiseAlarm(t, 'CORRUPT');
    const [status, text] = await get(t, '/readyz');
    expect([status, text]).toEqual([503, expect.stringContaining('[-]data_corruption failed: ')]);
    expect(text).toContain('[+]non_learner ok');
    expect(await get(t, '/livez')).toEqual([200, 'ok\n']);
  });
}
