// The store's metrics under the names that etcd's dashboards and alert rules use. They describe the keyspace `default`, which is
// the one that clients see.
import { getHeapStatistics } from 'node:v8';
import { ETCD_API_VERSION, type Group, type StoreMember } from '@reknit/store';
import { type Collectors, idLabel, type Sample } from './collectors.js';

type GroupMetric = readonly [name: string, help: string, read: (group: Group) => number];

const GROUP_GAUGES: readonly GroupMetric[] = [
  ['etcd_server_has_leader', 'Whether a leader is known.', (group) => Number(group.hasLeader)],
  ['etcd_server_is_leader', 'Whether this member leads.', (group) => Number(group.status.role === 'leader')],
  ['etcd_server_proposals_committed_total', 'The highest decided index.', (group) => group.status.commit],
  ['etcd_server_proposals_applied_total', 'The highest applied index.', (group) => group.space.applied.index],
  ['etcd_server_proposals_pending', 'Writes that wait for their outcome.', (group) => group.waitingWrites],
  [
    'etcd_server_snapshot_apply_in_progress_total',
    'Whether a snapshot is being fetched.',
    (group) => Number(group.fetchesSnapshot),
  ],
  ['etcd_debugging_auth_revision', 'The revision of users and roles.', (group) => group.auth.access.record.revision],
  ['etcd_mvcc_db_total_size_in_bytes', 'The size of the state on disk.', (group) => group.size.sizeBytes],
  ['etcd_mvcc_db_total_size_in_use_in_bytes', 'The part of it that holds data.', (group) => group.size.inUseBytes],
  ['etcd_debugging_mvcc_keys_total', 'Live keys.', (group) => group.space.statistics().keys ?? 0],
  ['etcd_debugging_mvcc_current_revision', 'The current revision.', (group) => group.space.revision],
  ['etcd_debugging_mvcc_compact_revision', 'The last compacted revision.', (group) => Math.max(0, group.space.compactRevision)],
  ['etcd_debugging_mvcc_watcher_total', 'Watchers.', (group) => group.watches.statistics().watchers],
  ['etcd_debugging_mvcc_watch_stream_total', 'Watch streams.', (group) => group.watches.statistics().streams],
  ['etcd_debugging_mvcc_slow_watcher_total', 'Watchers that are behind.', (group) => group.watches.statistics().slowWatchers],
];

const GROUP_COUNTERS: readonly GroupMetric[] = [
  ['etcd_server_leader_changes_seen_total', 'New leaders seen.', (group) => group.leaderChanges],
  [
    'etcd_server_proposals_failed_total',
    'Writes that failed after they were queued.',
    (group) => group.requestCounts.failedWrites,
  ],
  ['etcd_server_slow_read_indexes_total', 'Read barriers that had to be repeated.', (group) => group.requestCounts.slowBarriers],
  ['etcd_server_read_indexes_failed_total', 'Linearizable reads that timed out.', (group) => group.requestCounts.failedReads],
  ['etcd_mvcc_put_total', 'Puts applied.', (group) => group.space.counts.puts],
  ['etcd_mvcc_delete_total', 'Deletes applied.', (group) => group.space.counts.deletes],
  ['etcd_mvcc_range_total', 'Ranges read.', (group) => group.space.counts.ranges],
  ['etcd_mvcc_txn_total', 'Transactions evaluated.', (group) => group.space.counts.txns],
  [
    'etcd_debugging_mvcc_db_compaction_keys_total',
    'Versions removed by compaction.',
    (group) => group.space.counts.compactedVersions,
  ],
  ['etcd_debugging_mvcc_events_total', 'Events given to watchers.', (group) => group.watches.statistics().events],
  ['etcd_debugging_lease_granted_total', 'Leases granted.', ({ leases }) => leases.counts.granted],
  ['etcd_debugging_lease_revoked_total', 'Leases ended.', ({ leases }) => leases.counts.revoked + leases.counts.expired],
  ['etcd_debugging_lease_renewed_total', 'Keep-alives answered as leader.', ({ leases }) => leases.counts.renewed],
  ['etcd_debugging_server_lease_expired_total', 'Leases that expired.', ({ leases }) => leases.counts.expired],
];

export function collectEtcdMetrics(collectors: Collectors, member: StoreMember): void {
  const ofDefault = (read: GroupMetric[2]) => (): number => {
    const group = member.group('default');
    return group === undefined ? 0 : read(group);
  };
  for (const [name, help, read] of GROUP_GAUGES) collectors.gauge(name, help, ofDefault(read));
  for (const [name, help, read] of GROUP_COUNTERS) collectors.counter(name, help, ofDefault(read));
  collectServer(collectors, member);
  collectPeers(collectors, member);
  collectAlwaysZero(collectors);
}

function collectServer({ gauge }: Collectors, member: StoreMember): void {
  const info = (name: string, help: string, label: string, value: string): void =>
    gauge(name, help, () => [[{ [label]: value }, 1]], [label]);
  info('etcd_server_version', 'The version of etcd whose API is served.', 'server_version', ETCD_API_VERSION);
  info('etcd_cluster_version', 'Its major and minor number.', 'cluster_version', ETCD_API_VERSION.replace(/\.\d+$/, ''));
  info('etcd_server_id', 'The id of this member.', 'server_id', idLabel(member.self.nodeId));
  gauge('etcd_server_is_learner', 'Whether this member receives the log without a vote.', () => Number(member.isLearner));
  gauge(
    'etcd_server_quota_backend_bytes',
    'The quota, or without one the size of the file system.',
    () => member.diskSpace.quotaBytes,
  );
  gauge('etcd_disk_defrag_inflight', 'Whether a defragmentation runs.', () => Number(member.housekeeping.defragmenting));
  const alarms = (): Sample[] =>
    (member.group('default')?.alarms.raised ?? []).map((alarm) => [
      { server_id: idLabel(alarm.member), alarm_type: alarm.kind.toUpperCase() },
      1,
    ]);
  gauge('etcd_debugging_server_alarms', 'The alarms that are raised.', alarms, ['server_id', 'alarm_type']);
  gauge('go_memstats_alloc_bytes', 'The used part of the JavaScript heap.', () => getHeapStatistics().used_heap_size);
}

function collectPeers({ gauge, counter }: Collectors, member: StoreMember): void {
  const traffic = (name: string, help: string, label: string, read: (each: StoreMember['peerTraffic'][number]) => number): void =>
    counter(name, help, () => member.peerTraffic.map((each) => [{ [label]: idLabel(each.peer) }, read(each)]), [label]);
  traffic('etcd_network_peer_sent_bytes_total', 'Bytes sent to a peer.', 'To', (each) => each.sentBytes);
  traffic('etcd_network_peer_received_bytes_total', 'Bytes received from a peer.', 'From', (each) => each.receivedBytes);
  traffic('etcd_network_peer_sent_failures_total', 'Messages dropped on a dead or full link.', 'To', (each) => each.sendFailures);
  traffic('etcd_network_peer_received_failures_total', 'Incoming sessions lost.', 'From', (each) => each.receiveFailures);
  const active = (): Sample[] =>
    member.peerTraffic.map(({ peer, up }) => [{ Local: idLabel(member.self.nodeId), Remote: idLabel(peer) }, Number(up)]);
  gauge('etcd_network_active_peers', 'Whether the link to a peer is up.', active, ['Local', 'Remote']);
  const known = (): Sample[] =>
    [member.self.nodeId, ...member.peerTraffic.map(({ peer }) => peer)].map((id) => [
      { Local: idLabel(member.self.nodeId), Remote: idLabel(id) },
      1,
    ]);
  gauge('etcd_network_known_peers', 'The members that this one knows, itself included.', known, ['Local', 'Remote']);
}

/** These count what does not exist here. Monitoring agents report an error if they are missing. */
function collectAlwaysZero({ gauge, counter }: Collectors): void {
  gauge('etcd_debugging_mvcc_pending_events_total', 'Always 0: a slow watcher keeps a revision, not a queue of events.', () => 0);
  const help = "Always 0: there is no store for etcd's v2 API.";
  counter('etcd_debugging_store_reads_total', help, () => [[{ action: 'get' }, 0]], ['action']);
  counter('etcd_debugging_store_writes_total', help, () => [[{ action: 'set' }, 0]], ['action']);
  counter('etcd_debugging_store_expires_total', help, () => 0);
}
