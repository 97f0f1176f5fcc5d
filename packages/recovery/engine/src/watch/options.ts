// The evidence that the model of health needs from outside the engine.

import type { Inquiries } from '@reknit/diagnosis/causes';
import type { FleetLink } from '@reknit/fleet';
import type {
  AgentReport,
  BackupEvidence,
  CertificateEvidence,
  DeclarationReport,
  FallBackReport,
  StoreReport,
} from '@reknit/health';
import type { MachineReport, ShardedStore } from '@reknit/model';
import type { ComparisonRecords } from './comparison-records.js';

export interface ShardOptions {
  readonly store: ShardedStore;
  /** The sharded keyspaces that this host's members have stored. It makes no call. */
  readonly names: () => readonly string[];
}

/** An existing etcd that holds the engine's records. */
export interface ExternalStore {
  endpoints(): readonly string[];
  /** Interprets the message of a failed call. */
  explain?(failure: string, code?: string): Pick<StoreReport, 'refusal' | 'next'>;
}

/** It outlives the agent, so that a watch lists the old failures of its machine only once. */
export interface FirstLook {
  isPending(): boolean;
  end(): void;
}

/** The disks, the served certificates and the kills for memory of this host. */
export interface MachineSource {
  report(): MachineReport;
  /** Measures again what is in trouble. Never rejects. */
  refresh(): Promise<void>;
}

export interface HealthOptions {
  readonly machine?: MachineSource | undefined;
  readonly firstLook?: FirstLook | undefined;
  /** This is absent if the agent is the only one. */
  readonly fleet?: FleetLink | undefined;
  readonly inquiries?: Inquiries | undefined;
  readonly shards?: ShardOptions | undefined;
  /** Tells whether a rollout has left an instance out of its proxy. */
  readonly isDrained?: ((subject: string) => boolean) | undefined;
  readonly agent?: (() => AgentReport | undefined) | undefined;
  readonly backup?: (() => BackupEvidence | undefined) | undefined;
  readonly certificates?: (() => CertificateEvidence | undefined) | undefined;
  readonly declaration?: (() => DeclarationReport | undefined) | undefined;
  readonly fallBacks?: (() => readonly FallBackReport[] | undefined) | undefined;
  /** Without this, a comparison after a change ends with the agent. */
  readonly comparisons?: ComparisonRecords | undefined;
  readonly externalStore?: ExternalStore | undefined;
}
