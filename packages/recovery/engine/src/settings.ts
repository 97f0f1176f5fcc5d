import type { Millis } from '@reknit/base';
import {
  BACK_OFF_DEFAULTS,
  type BackOffOptions,
  BRAKE_DEFAULTS,
  type BrakeSettings,
  VERIFICATION_DEFAULTS,
  type VerificationOptions,
} from '@reknit/repair';

export interface EngineSettings {
  readonly backOff: BackOffOptions;
  readonly verification: VerificationOptions;
  readonly brakes: BrakeSettings;
  /** How long a plan waits for an approval before it is made anew. The default is 15 min. */
  readonly approvalMs: Millis;
  /** The interval of heartbeat probes, by default 250 ms. Exits are reported by the kernel and do not wait for one. */
  readonly probeEveryMs: Millis;
  /** An answer that takes longer counts as none. The default is 1 s. */
  readonly probeTimeoutMs: Millis;
  /**
   * The time from a start to the first authenticated answer, after which a human is paged. The default is 120 s, and
   * twice the slowest start so far applies if that is longer.
   */
  readonly readyTimeoutMs: Millis;
  /** How long a blocked event loop may last, from its last heartbeat, before it is fenced. The default is 5 s. */
  readonly blockedPatienceMs: Millis;
  /** How long a `wait` rung gives an illness to end by itself, by default 60 s. It is longer while a dependency is repaired. */
  readonly patienceMs: Millis;
  /** The time from SIGKILL to the kernel's confirmation, after which a human is paged. The default is 5 s. */
  readonly fenceTimeoutMs: Millis;
  /** The time between SIGTERM and SIGKILL of a planned stop. The default is 10 s. */
  readonly stopGraceMs: Millis;
}

export const ENGINE_DEFAULTS: EngineSettings = {
  backOff: BACK_OFF_DEFAULTS,
  verification: VERIFICATION_DEFAULTS,
  brakes: BRAKE_DEFAULTS,
  approvalMs: 15 * 60_000,
  probeEveryMs: 250,
  probeTimeoutMs: 1000,
  readyTimeoutMs: 120_000,
  blockedPatienceMs: 5000,
  patienceMs: 60_000,
  fenceTimeoutMs: 5000,
  stopGraceMs: 10_000,
};
