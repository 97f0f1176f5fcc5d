// The settings of a member, however it is started, in one group for each part of the member. Durations are in milliseconds, and
// undefined means that the flag was not given.
import type { ClusterSecret, Millis } from '@reknit/base';
import type { BackupSettings } from '@reknit/config';
import type { InitialMember, MemberOptions, ProtocolName } from '@reknit/store';
import type { MemberTlsSettings } from '../../tls/member-tls.js';

export interface MemberSettings {
  readonly name: string;
  readonly dataDirectory: string;
  readonly directoryRecord?: 'write' | 'follow' | undefined;
  /** These options go to the store unchanged. */
  readonly limits: Pick<
    MemberOptions,
    | 'electionTimeout'
    | 'heartbeatInterval'
    | 'snapshotCount'
    | 'catchupEntries'
    | 'requestBytesMax'
    | 'transactionOperationsMax'
    | 'watchProgressInterval'
  >;
  readonly listeners: ListenerSettings;
  readonly advertiseClientUrls: readonly string[];
  readonly advertiseKeyspaceUrls: KeyspaceUrls;
  readonly rebuildReplicasAfter: number;
  /** It is undefined with the default weight and no failure domain. */
  readonly placement: MemberOptions['placement'];
  readonly copyBytesPerSecond: number;
  readonly membership: MembershipSettings;
  readonly tls: MemberTlsSettings;
  readonly auth: AuthSettings;
  readonly compaction: CompactionSettings | undefined;
  /** `bytes` is undefined when only the disk limits the data. */
  readonly quota: { readonly bytes: number | undefined };
  readonly corruptionChecks: CorruptionCheckSettings;
  /** `stopsServing` makes gRPC health checks fail during a defragmentation. */
  readonly defragmentation: { readonly stopsServing: boolean };
  readonly backup?: BackupSettings | undefined;
  readonly log: LogSettings;
  readonly moveToTls: boolean;
  readonly faultSwitches: boolean;
  /** The names of the `ETCD_*` variables that went into these settings. */
  readonly variables: readonly string[];
}

/** URLs by the name of their keyspace. */
export type KeyspaceUrls = Readonly<Record<string, readonly string[]>>;

export interface ListenerSettings {
  readonly clientUrls: readonly string[];
  readonly httpUrls: readonly string[];
  readonly metricsUrls: readonly string[];
  readonly keyspaceUrls: KeyspaceUrls;
  readonly cors: readonly string[];
  readonly hostWhitelist: readonly string[];
  readonly gateway: boolean;
  readonly streamsMax?: number;
  readonly keepAlive: { readonly minTime?: Millis; readonly interval: Millis; readonly timeout: Millis };
  readonly measureHandling: boolean;
}

export interface MembershipSettings {
  readonly listenPeerUrls: readonly string[];
  /** The `--initial-*` flags. They count only until the cluster has begun. */
  readonly initial: {
    readonly cluster: readonly InitialMember[] | undefined;
    readonly advertisePeerUrls: readonly string[] | undefined;
    readonly state: 'new' | 'existing';
    readonly joinsByName: boolean;
    readonly token: string | undefined;
  };
  readonly protocol: ProtocolName | undefined;
  /** The content of --secret-file. Without it the secret is derived from the cluster token. */
  readonly secret: ClusterSecret | undefined;
  readonly secretFile: string | undefined;
  readonly strictReconfigCheck: boolean;
  readonly learnersMax: number | undefined;
  readonly forceNewCluster: boolean;
  /** `initial.cluster` then counts at every start. */
  readonly selfHeals?: true;
}

export interface AuthSettings {
  readonly token:
    | { readonly kind: 'simple'; readonly ttl: Millis }
    | {
        readonly kind: 'jwt';
        readonly signMethod: string;
        readonly privateKeyFile: string | undefined;
        readonly publicKeyFile: string | undefined;
        readonly ttl: Millis;
      };
  readonly bcryptCost: number;
  /** Whether the common name of a client's certificate names its user. */
  readonly usersByCertificate: boolean;
}

export type CompactionSettings =
  { readonly mode: 'periodic'; readonly retention: Millis } | { readonly mode: 'revision'; readonly revisions: number };

export interface CorruptionCheckSettings {
  readonly atStart: boolean;
  /** How often the leader compares the current data of the members. */
  readonly interval: Millis | undefined;
  /** How often the leader compares the hashes that the members took at compactions. */
  readonly compactHashInterval: Millis | undefined;
}

export interface LogSettings {
  readonly level: 'debug' | 'info' | 'warn' | 'error' | 'fatal';
  readonly format: 'json' | 'console';
  /** Each is `stderr`, `stdout` or the path of a file. */
  readonly outputs: readonly string[];
}
