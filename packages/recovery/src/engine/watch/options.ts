// The evidence that the model of health needs from outside the engine.
import type {
  AgentReport,
  BackupEvidence,
  CertificateEvidence,
  DeclarationReport,
  FallBackReport,
  HostEvidence,
  StoreReport,
} from '../../report/health/evidence.js';
import type { ShardedStore } from '../../state/shard-layout.js';

/** The exchange of reports with the agents of other hosts. It takes this host's report from `Engine.hostReport`. */
export interface FleetLink {
  /** Lists all other hosts that should be there, with their last reports. */
  hosts(): readonly HostEvidence[];
  /** Sends this host's report now, because the others must not page for what it is about to page for. */
  announce(): void;
  /** Calls back whenever a report has arrived. */
  onReport?(listener: () => void): void;
}

export interface ShardOptions {
  readonly store: ShardedStore;
  /** The sharded keyspaces that this host's members have stored. It makes no call. */
  readonly names: () => readonly string[];
}

/** An existing etcd that holds the engine's records. */
export interface ExternalStore {
  endpoints(): readonly string[];
  /** Interprets the message of a failed call. */
  explain?(failure: string): Pick<StoreReport, 'refusal' | 'next'>;
}

export interface HealthOptions {
  /** This is absent if the agent is the only one. */
  readonly fleet?: FleetLink | undefined;
  readonly shards?: ShardOptions | undefined;
  /** Tells whether a rollout has left an instance out of its proxy. */
  readonly isDrained?: ((subject: string) => boolean) | undefined;
  readonly agent?: (() => AgentReport | undefined) | undefined;
  readonly backup?: (() => BackupEvidence | undefined) | undefined;
  readonly certificates?: (() => CertificateEvidence | undefined) | undefined;
  readonly declaration?: (() => DeclarationReport | undefined) | undefined;
  readonly fallBacks?: (() => readonly FallBackReport[] | undefined) | undefined;
  readonly externalStore?: ExternalStore | undefined;
}
