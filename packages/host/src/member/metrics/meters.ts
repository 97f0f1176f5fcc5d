// The metrics that are recorded as events happen: durations and the results of health checks. They have etcd's names and buckets
// where etcd has the same metric.
import type { Millis } from '@reknit/base';
import type { MemberMeters } from '@reknit/store';
import { Counter, exponentialBuckets, Gauge, type Registry } from 'prom-client';
import { idLabel } from './collectors.js';
import { histogram, type Meter } from './histogram.js';

const DISK_BUCKETS = exponentialBuckets(0.001, 2, 14);
const SNAPSHOT_BUCKETS = exponentialBuckets(0.01, 2, 17);
const DEFRAGMENTATION_BUCKETS = exponentialBuckets(0.1, 2, 13);
const ROUND_TRIP_BUCKETS = exponentialBuckets(0.0001, 2, 16);
const LOOP_BUCKETS = exponentialBuckets(0.001, 2, 13);
/** This is the default of etcd's --warning-apply-duration. */
const SLOW_APPLY: Millis = 100;

export type HealthMeter = (type: 'health' | 'livez' | 'readyz', name: string, passed: boolean) => void;

/** `missesHeartbeat` tells whether a tick that is so late has made this member, as a leader, skip a heartbeat. */
export function createMeters(registry: Registry, missesHeartbeat: (late: Millis) => boolean): Required<MemberMeters> {
  const registers = [registry];
  const meter = (name: string, help: string, buckets: readonly number[]): Meter => histogram(registry, name, help, buckets)({});
  const counter = (name: string, help: string): Counter => new Counter({ name, help, registers });
  const loopDelay = meter('reknit_event_loop_delay_seconds', 'How late the ticks of the event loop come.', LOOP_BUCKETS);
  const lateHeartbeats = counter('etcd_server_heartbeat_send_failures_total', 'Stalls of the leader longer than a heartbeat.');
  const slowApplies = counter('etcd_server_slow_apply_total', `Batches that took more than ${SLOW_APPLY} ms to apply.`);
  const roundTrip = histogram(
    registry,
    'etcd_network_peer_round_trip_time_seconds',
    'The time to a peer and back.',
    ROUND_TRIP_BUCKETS,
    ['To'],
  );
  const roundTrips = new Map<string, Meter>();
  return {
    loopDelay: (late) => {
      loopDelay(late);
      if (missesHeartbeat(late)) lateHeartbeats.inc();
    },
    logSync: meter('etcd_disk_wal_fsync_duration_seconds', 'Writing and syncing one batch of the log.', DISK_BUCKETS),
    flush: meter('etcd_disk_backend_commit_duration_seconds', "Making the state's changes durable.", DISK_BUCKETS),
    apply: (took) => {
      if (took > SLOW_APPLY) slowApplies.inc();
    },
    snapshotSent: meter('etcd_disk_backend_snapshot_duration_seconds', 'Sending the state to a peer.', SNAPSHOT_BUCKETS),
    snapshotInstalled: meter(
      'etcd_debugging_snap_save_total_duration_seconds',
      "Fetching and saving a peer's state.",
      DISK_BUCKETS,
    ),
    defragmented: meter('etcd_disk_backend_defrag_duration_seconds', 'Defragmenting the state.', DEFRAGMENTATION_BUCKETS),
    peerRoundTrip: (peer, took) => {
      if (!roundTrips.has(peer)) roundTrips.set(peer, roundTrip({ To: idLabel(peer) }));
      roundTrips.get(peer)?.(took);
    },
  };
}

export function createHealthMeter(registry: Registry): HealthMeter {
  const registers = [registry];
  const successes = new Counter({ name: 'etcd_server_health_success', help: 'Requests to /health that passed.', registers });
  const failures = new Counter({ name: 'etcd_server_health_failures', help: 'Requests to /health that failed.', registers });
  const help = 'The last result of each check of /livez and /readyz.';
  const results = new Gauge({ name: 'etcd_server_healthcheck', help, labelNames: ['type', 'name'], registers });
  return (type, name, passed) => {
    if (type === 'health') (passed ? successes : failures).inc();
    else results.set({ type, name }, Number(passed));
  };
}
