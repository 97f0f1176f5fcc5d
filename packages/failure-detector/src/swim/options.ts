import type { Millis } from '@reknit/base';
import { HEALTH_MAX } from './local-health.js';
import type { Peer } from './message.js';

export interface SwimOptions {
  readonly self: Peer;
  /** The interval of `tick` in ms, a fraction of the time-out. Any further delay counts as this node's own. */
  readonly tickEvery: Millis;
  /** Returns a number in [0, 1). */
  readonly random: () => number;
  /** One node is probed in each period. The default is 1000 ms. */
  readonly period?: Millis;
  /** After this time other nodes are asked to try. The default is a fifth of the period. */
  readonly timeout?: Millis;
  /** The number of nodes that are asked to try (SWIM's k). The default is 3. */
  readonly helpers?: number;
  /** α: a suspected node has at least this many periods to refute, times log₁₀ of the group's size (at least 1). The default is 5. */
  readonly suspicionPeriods?: number;
  /** β: the time is this many times as long while only one node suspects it. The default is 6; 1 gives plain SWIM. */
  readonly suspicionSpread?: number;
  /** k: this many confirmations reduce the time to its minimum. The default is 3. */
  readonly confirmations?: number;
  /** The highest local health score. The default is 8; 0 gives plain SWIM. */
  readonly healthMax?: number;
  /**
   * The periods between full state exchanges. They include nodes thought dead, so a healed partition is noticed. The default is
   * 30.
   */
  readonly syncPeriods?: number;
}

const DEFAULTS = {
  period: 1000,
  helpers: 3,
  suspicionPeriods: 5,
  suspicionSpread: 6,
  confirmations: 3,
  healthMax: HEALTH_MAX,
  syncPeriods: 30,
} as const;

const TIMEOUT_SHARE = 0.2;

export function withDefaults(options: SwimOptions): Required<SwimOptions> {
  const period = options.period ?? DEFAULTS.period;
  return { ...DEFAULTS, timeout: period * TIMEOUT_SHARE, ...options };
}
