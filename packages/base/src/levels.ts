// Lists the formats and features that came with each *level* of a cluster. Members and agents announce the level that they speak.
// The cluster has its own level, which only rises, and uses nothing from a later one. Two versions thus work side by side, and the
// older one can be started again until the level has risen. packages/store/store/src/configuration/upgrade.ts decides when it rises.
//
// To add a format or a feature, add a line below with the level after that of the last release, and one in docs/reference/formats.md.
// Writers ask `formatAt`, `mayWrite` or `speaks`. Readers also accept the older formats.

export interface FormatSince {
  readonly level: number;
  readonly format: number;
}

/**
 * The lowest level at which this version works, and the highest of 0.7.0. Everything up to it is always in use. Data of a lower
 * level are opened only among members and agents of this version, and their level then rises by itself.
 */
export const FLOOR_LEVEL = 10;
/** The level of the first release, which stored and announced none. */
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
  | 'reknit/schedules/'
  | 'reknit/turns/';

/** Each list starts with the newest format of the floor. Readers accept the older ones by themselves. */
export const FORMATS: Readonly<Record<Format, readonly FormatSince[]>> = {
  /** The format of a log segment, as its header states it: packages/store/wal/src/format. */
  log: [{ level: FLOOR_LEVEL, format: 2 }],
  /** The format of the record that ends each flush and each snapshot: packages/store/mvcc/src/meta.ts. */
  state: [{ level: FLOOR_LEVEL, format: 3 }],
  /** The highest operation of an entry: packages/store/store/src/group/envelope.ts. */
  operation: [{ level: FLOOR_LEVEL, format: 12 }],
  /** The highest kind of a part in the frames between members: packages/store/store/src/peers/frames.ts. */
  part: [{ level: FLOOR_LEVEL, format: 20 }],
  /**
   * The format of the cluster's record: packages/store/store/src/configuration/record.ts. A member drops fields that it does not know,
   * so a new field needs a new format or a feature.
   */
  configuration: [{ level: FLOOR_LEVEL, format: 1 }],
  // The records that agents share in `_system`, by key prefix. A record that names no format has the first.
  'reknit/agents/': [{ level: FLOOR_LEVEL, format: 1 }],
  'reknit/backup': [{ level: FLOOR_LEVEL, format: 1 }],
  'reknit/backup-places/': [{ level: FLOOR_LEVEL, format: 1 }],
  'reknit/canary/': [{ level: FLOOR_LEVEL, format: 1 }],
  'reknit/controller': [{ level: FLOOR_LEVEL, format: 1 }],
  'reknit/fleet': [{ level: FLOOR_LEVEL, format: 1 }],
  'reknit/incidents/': [{ level: FLOOR_LEVEL, format: 1 }],
  'reknit/placement/': [{ level: FLOOR_LEVEL, format: 1 }],
  'reknit/roles/': [{ level: FLOOR_LEVEL, format: 2 }],
  'reknit/rollout': [{ level: FLOOR_LEVEL, format: 1 }],
  'reknit/schedules/': [{ level: 11, format: 1 }],
  'reknit/turns/': [{ level: FLOOR_LEVEL, format: 1 }],
};

export type Feature = 'schedules' | 'database-tunnels' | 'held-jobs' | 'restart-orders';

/** Features that older versions would misunderstand although no format changes. */
export const FEATURES: Readonly<Record<Feature, number>> = {
  /** An older agent would run the subscriptions and scheduled jobs of a database that was restored from another. */
  'held-jobs': 11,
  /** An older agent runs no scheduled job, and does not see that a deploy changes one. */
  schedules: 11,
  /** An older agent runs no tunnel, and would not recognise the upstream of a replica that streams through one. */
  'database-tunnels': 11,
  /** An older agent follows and attempts a restart only if that is a revision. */
  'restart-orders': 11,
};

/** The level that this version speaks. */
export const newestLevel = (): number =>
  Math.max(
    ...Object.values(FEATURES),
    ...Object.values(FORMATS)
      .flat()
      .map(({ level }) => level),
  );

/** The format that a cluster of this level writes. */
export const formatAt = (what: Format, level: number): number =>
  FORMATS[what].findLast((since) => since.level <= Math.max(level, FLOOR_LEVEL))!.format;

/** Whether the cluster's level allows this format. `level` is not called for a format of the floor. */
export const mayWrite = (what: Format, format: number, level: () => number): boolean =>
  format <= FORMATS[what][0]!.format || format <= formatAt(what, level());

/** The newest format that this version reads. */
export const newestFormat = (what: Format): number => FORMATS[what].at(-1)!.format;

export const speaks = (level: number, feature: Feature): boolean => level >= FEATURES[feature];
