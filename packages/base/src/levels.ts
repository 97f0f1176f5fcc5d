// Lists the formats and features that came with each *level* of a cluster. Members and agents announce the level that they speak.
// The cluster has its own level, which only rises, and uses nothing from a later one. Two versions thus work side by side, and the
// older one can be started again until the level has risen. packages/store/src/configuration/upgrade.ts decides when it rises.
//
// To add a format or a feature, add a line below with the level after that of the last release, and one in docs/reference/formats.md.
// Writers ask `formatAt`, `mayWrite` or `speaks`. Readers also accept the older formats.

export interface FormatSince {
  readonly level: number;
  readonly format: number;
}

/** The level that is assumed for a cluster or a member that has not announced one. */
export const FIRST_LEVEL = 1;
/**
 * The level of the first release. No older version exists, so every cluster rises to it by itself. An agent that announces no
 * level speaks this one.
 */
export const FIRST_RELEASED_LEVEL = 3;

export type Format =
  | 'log'
  | 'state'
  | 'operation'
  | 'part'
  | 'configuration'
  | 'reknit/agents/'
  | 'reknit/backup'
  | 'reknit/backup-places/'
  | 'reknit/canary/'
  | 'reknit/controller'
  | 'reknit/fleet'
  | 'reknit/incidents/'
  | 'reknit/placement/'
  | 'reknit/roles/'
  | 'reknit/rollout'
  | 'reknit/turns/';

/** Each list starts with the oldest format. */
export const FORMATS: Readonly<Record<Format, readonly FormatSince[]>> = {
  /** The format of a log segment, as its header states it: packages/wal/src/format. */
  log: [{ level: 1, format: 2 }],
  /** The format of the record that ends each flush and each snapshot: packages/mvcc/src/meta.ts. */
  state: [{ level: 1, format: 3 }],
  /** The highest operation of an entry: packages/store/src/group/envelope.ts. */
  operation: [
    { level: 1, format: 9 },
    { level: 4, format: 11 },
    { level: 6, format: 12 },
  ],
  /** The highest kind of a part in the frames between members: packages/store/src/peers/frames.ts. */
  part: [
    { level: 1, format: 14 },
    { level: 4, format: 16 },
    { level: 5, format: 17 },
    { level: 6, format: 18 },
    { level: 7, format: 19 },
    { level: 9, format: 20 },
  ],
  /**
   * The format of the cluster's record: packages/store/src/configuration/record.ts. A member drops fields that it does not know,
   * so a new field needs a new format or a feature.
   */
  configuration: [{ level: 1, format: 1 }],
  // The records that agents share in `_system`, by key prefix. A record that names no format has the first.
  'reknit/agents/': [{ level: 1, format: 1 }],
  /** Only agents that can run a backup read this key and the next, so they need no level. */
  'reknit/backup': [{ level: 1, format: 1 }],
  'reknit/backup-places/': [{ level: 1, format: 1 }],
  'reknit/canary/': [{ level: 1, format: 1 }],
  'reknit/controller': [{ level: 1, format: 1 }],
  /** Older versions do not read it, and it is needed before the level rises. */
  'reknit/fleet': [{ level: 1, format: 1 }],
  'reknit/incidents/': [{ level: 1, format: 1 }],
  'reknit/placement/': [{ level: 1, format: 1 }],
  /** An older controller would misjudge the incident of a failover, so no role is taken below this level. */
  'reknit/roles/': [
    { level: 5, format: 1 },
    // Only a database that is or was restored has it. An older agent would hold an election during the restore.
    { level: 6, format: 2 },
  ],
  'reknit/rollout': [{ level: 6, format: 1 }],
  'reknit/turns/': [{ level: 1, format: 1 }],
};

export type Feature =
  | 'alarms'
  | 'log-positions'
  | 'withdrawals'
  | 'users'
  | 'backup-histories'
  | 'restore-room'
  | 'copy-links'
  | 'copy-positions'
  | 'database-tunnels'
  | 'declared-databases'
  | 'deferred-voters'
  | 'fleet-rollouts'
  | 'fork-repairs'
  | 'hash-checks'
  | 'held-jobs'
  | 'history-checks'
  | 'keyspaces'
  | 'hold-promises'
  | 'host-drains'
  | 'instance-names'
  | 'lease-ages'
  | 'lease-recall'
  | 'owned-services'
  | 'postgres-roles'
  | 'program-proxies'
  | 'quarantine-returns'
  | 'shard-hash-checks'
  | 'shard-recovery'
  | 'short-leases'
  | 'sleeping-shards';

/** Features that older versions would misunderstand although no format changes. */
export const FEATURES: Readonly<Record<Feature, number>> = {
  alarms: 2,
  'log-positions': 2,
  withdrawals: 3,
  /** An older member would drop the users from the record of `default`, and would serve everybody. */
  users: 4,
  /** An older leader would never give a vote to a pending member that has no plan. */
  'deferred-voters': 4,
  'hash-checks': 4,
  /** An older member would drop the shard table from the cluster's record. */
  keyspaces: 5,
  /** An older member would refuse a session that carries only snapshots. */
  'copy-links': 6,
  /** An older agent would never remove the record of a lost host, so its instances would not move. */
  'hold-promises': 6,
  /** An older agent would take the steps of all hosts in its configuration for its own, and would not wait for their turn. */
  'fleet-rollouts': 6,
  /** An older controller would order instances to a drained host. */
  'host-drains': 6,
  /** An older agent logs in to PostgreSQL as `postgres`, also on other hosts. */
  'postgres-roles': 6,
  /** An older member would not replace its replica after the alarm CORRUPT, and the shard would refuse writes for good. */
  'shard-hash-checks': 6,
  /** An older member would drop a shard's first revision and its survivor from the shard table. */
  'shard-recovery': 6,
  /** An older member reads no list of quiet shards, and would replace a leader that sends no heartbeats. */
  'sleeping-shards': 6,
  /** An older leader answers renewals without telling the voters, so its successor would end leases early. */
  'lease-ages': 7,
  /** An older leader would end the session of a voter that asks for the age of a lease. */
  'lease-recall': 8,
  /** An older version names the instances of a database by the positions of their hosts. */
  'instance-names': 7,
  /** The fencing watchdog of an older agent would kill a primary too late. */
  'short-leases': 7,
  /** An older agent would back a restored database up into the history that it was read from. */
  'backup-histories': 7,
  /** An older agent cannot read a report that asks a replica whether it has room for a restore. */
  'restore-room': 7,
  /** An older agent would neither report nor record what tells the better copy of a database. */
  'copy-positions': 8,
  /** The primary of an older agent would not create them. */
  'declared-databases': 9,
  /** An older agent cannot run the proxy of a program. */
  'program-proxies': 9,
  /** An older member would drop the history from a group's record, and report none. */
  'history-checks': 9,
  /** An older leader would not read which replicas a forked member wants to hand over. */
  'fork-repairs': 10,
  /** An older leader would go on ignoring a quarantined member that has returned. */
  'quarantine-returns': 10,
  /** An older agent would try to start a unit or a container as a program. */
  'owned-services': 10,
  /** An older agent would run the subscriptions and scheduled jobs of a database that was restored from another. */
  'held-jobs': 11,
  /** An older agent runs no tunnel, and would not recognise the upstream of a replica that streams through one. */
  'database-tunnels': 11,
};

/** The level that this version speaks. */
export const newestLevel = (): number =>
  Math.max(
    FIRST_RELEASED_LEVEL,
    ...Object.values(FEATURES),
    ...Object.values(FORMATS)
      .flat()
      .map(({ level }) => level),
  );

/** The format that a cluster of this level writes. */
export const formatAt = (what: Format, level: number): number => FORMATS[what].findLast((since) => since.level <= level)!.format;

/** Whether the cluster's level allows this format. `level` is not called for a format that every version reads. */
export const mayWrite = (what: Format, format: number, level: () => number): boolean =>
  format <= FORMATS[what][0]!.format || format <= formatAt(what, level());

/** The newest format that this version reads. Each reader handles formats older than the table's first by itself. */
export const newestFormat = (what: Format): number => FORMATS[what].at(-1)!.format;

export const speaks = (level: number, feature: Feature): boolean => level >= FEATURES[feature];
