import { Registry } from 'prom-client';
import { expect, test } from 'vitest';
import { createHealthMeter, createMeters } from '../../../src/member/metrics/meters.js';

test('durations go into histograms in seconds, under etcd’s names where it has them', async () => {
  const registry = new Registry();
  const meters = createMeters(registry, (late) => late > 100);
  meters.logSync(3);
  meters.flush(100);
  meters.loopDelay(0.5);
  const text = await registry.metrics();
  expect(text).toContain('etcd_disk_wal_fsync_duration_seconds_bucket{le="0.002"} 0');
  expect(text).toContain('etcd_disk_wal_fsync_duration_seconds_bucket{le="0.004"} 1');
  expect(text).toContain('etcd_disk_wal_fsync_duration_seconds_bucket{le="8.192"} 1');
  expect(text).toContain('etcd_disk_backend_commit_duration_seconds_sum 0.1');
  expect(text).toContain('reknit_event_loop_delay_seconds_bucket{le="0.001"} 1');
});

test('only slow applies and stalls that cost a heartbeat are counted', async () => {
  const registry = new Registry();
  const meters = createMeters(registry, (late) => late > 100);
  for (const took of [1, 100, 101, 5000]) {
    meters.apply(took);
    meters.loopDelay(took);
  }
  const text = await registry.metrics();
  expect(text).toContain('etcd_server_slow_apply_total 2\n');
  expect(text).toContain('etcd_server_heartbeat_send_failures_total 2\n');
});

test('/health is counted, and the other checks show their last result', async () => {
  const registry = new Registry();
  const onCheck = createHealthMeter(registry);
  for (const passed of [true, true, false]) {
    onCheck('health', '', passed);
    onCheck('readyz', 'linearizable_read', passed);
  }
  const text = await registry.metrics();
  expect(text).toContain('etcd_server_health_success 2\n');
  expect(text).toContain('etcd_server_health_failures 1\n');
  expect(text).toContain('etcd_server_healthcheck{type="readyz",name="linearizable_read"} 0');
});

test('each peer has its own histogram of round trips', async () => {
  const registry = new Registry();
  const meters = createMeters(registry, () => false);
  for (const took of [0.05, 1, 99_000]) meters.peerRoundTrip('00ab', took);
  meters.peerRoundTrip('00cd', 1);
  const text = await registry.metrics();
  expect(text).toContain('# TYPE etcd_network_peer_round_trip_time_seconds histogram');
  for (const line of [
    'bucket{le="0.0001",To="ab"} 1',
    'bucket{le="0.0016",To="ab"} 2',
    'bucket{le="+Inf",To="ab"} 3',
    'count{To="cd"} 1',
  ])
    expect(text).toContain(`etcd_network_peer_round_trip_time_seconds_${line}\n`);
});
