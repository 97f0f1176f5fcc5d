// The metrics of a member for which etcd has no name.
import type { GrpcServer } from '@reknit/grpc';
import { type Group, type StoreMember, storeSignals } from '@reknit/store';
import type { Collectors, Sample } from './collectors.js';

export function collectReknitMetrics({ gauge }: Collectors, member: StoreMember, server: GrpcServer): void {
  // A shard's label is its address, such as `orders/7`.
  const groups = (): Group[] => [...member.groups, ...member.replicas];
  const perKeyspace = (name: string, help: string, read: (group: Group) => number): void =>
    gauge(name, help, () => groups().map((group) => [{ keyspace: group.name }, read(group)]), ['keyspace']);
  perKeyspace('reknit_configuration_epoch', 'Configurations of the keyspace so far.', (group) => group.status.epoch);
  perKeyspace('reknit_is_leader', 'Whether this member leads the keyspace.', (group) => Number(group.status.role === 'leader'));
  perKeyspace('reknit_round', 'The leadership period: a term, a ballot or an epoch.', (group) => group.status.round);
  perKeyspace('reknit_configuration', 'The number of the configuration.', (group) => group.identity.epoch);
  perKeyspace('reknit_commit_index', 'The highest decided index.', (group) => group.status.commit);
  perKeyspace('reknit_applied_index', 'The highest applied index.', (group) => group.space.applied.index);
  perKeyspace('reknit_revision', 'The revision of the keyspace.', (group) => group.space.revision);
  perKeyspace('reknit_waiting_writes', 'Writes that wait for their outcome.', (group) => group.waitingWrites);
  perKeyspace(
    'reknit_overlay_bytes',
    'Revisions in memory that are not flushed.',
    ({ space }) => space.statistics().overlayBytes,
  );
  perKeyspace('reknit_size_bytes', 'The size of the stored state.', (group) => group.size.sizeBytes);
  perKeyspace(
    'reknit_size_in_use_bytes',
    'The part of the state that counts against the quota.',
    (group) => group.size.inUseBytes,
  );
  perKeyspace('reknit_alarms', 'Alarms that make the keyspace refuse writes.', (group) => group.alarms.raised.length);
  perKeyspace('reknit_has_leader', 'Whether this member knows a leader of the keyspace.', (group) => Number(group.hasLeader));
  perKeyspace('reknit_leases', 'Leases that exist.', (group) => group.space.leases.size);

  const replicas = (): Sample[] =>
    groups().map(({ name, protocol, status: { role, phase = '' } }) => [
      { keyspace: name, protocol: protocol.name, round_name: protocol.roundName, role, phase },
      1,
    ]);
  const replicaLabels = ['keyspace', 'protocol', 'round_name', 'role', 'phase'];
  gauge(
    'reknit_replica_info',
    "The replica's state. round_name is the protocol's word for reknit_round.",
    replicas,
    replicaLabels,
  );
  const alarms = (): Sample[] => [...new Set(storeSignals(member).map(({ alarm }) => alarm))].map((alarm) => [{ alarm }, 1]);
  gauge('reknit_store_alarm', 'What is wrong with the store now.', alarms, ['alarm']);
  const { forks } = member;
  gauge('reknit_history_forked', 'Whether this member refuses clients because a peer has another history.', () =>
    Number(forks.whyUnserved() !== undefined),
  );
  gauge('reknit_kept_forks', 'Directories with a forked history, which only a person deletes.', () => forks.kept.length);

  const { wal } = member;
  gauge('reknit_wal_segments', 'Segments of the write-ahead log.', () => wal.statistics().segments);
  gauge('reknit_wal_bytes', 'Bytes of the write-ahead log.', () => wal.statistics().bytes);
  gauge('reknit_wal_syncs', 'Syncs since the start.', () => wal.statistics().syncs);
  gauge('reknit_wal_appends', 'Appends since the start; several share a sync.', () => wal.statistics().appends);
  gauge('reknit_wal_room_bytes', 'Bytes that the log can still take on a full disk.', () => wal.statistics().room);
  gauge(
    'reknit_wal_pending_milliseconds',
    'The age of the oldest append that is not durable.',
    () => wal.statistics().pendingSince,
  );
  gauge('reknit_blocked_share', 'The share of recent time in which own work blocked the loop.', () => member.vitals.lostShare);
  gauge('reknit_suspected_peers', 'Peers that the failure detector suspects.', () => member.vitals.suspected.length);
  gauge('reknit_peers_up', 'Peers with a session in both directions.', () => member.peersUp);
  gauge('reknit_voters', 'Members that count for the quorum, running or not.', () => member.voters.all.length);
  gauge(
    'reknit_failure_tolerance',
    'How many more voters may fail, of those that this member hears voting. It is negative without a quorum.',
    () => member.voters.voting.length - Math.floor(member.voters.all.length / 2) - 1,
  );
  gauge('reknit_client_connections', 'Client connections.', () => server.statistics().connections);
  gauge('reknit_open_calls', 'Calls under way.', () => server.statistics().openCalls);
}
