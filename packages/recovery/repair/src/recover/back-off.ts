// Computes when the next reflex restart may begin. The first is immediate; each further one without a healthy soak in
// between waits twice as long, up to a cap. It staggers restarts of one subject and never weighs one subject against
// another: nodes that die together are all restarted at once.
import { backOffMs, type Millis } from '@reknit/base';
import type { RestartBudget } from '@reknit/model';

export interface BackOffOptions {
  /** The wait before the second restart. The default of 250 ms is longer than an immediate failure takes, and hardly noticed. */
  readonly baseMs: Millis;
  /** The longest wait. With the default of 30 s, a node that cannot start is tried twice a minute. */
  readonly capMs: Millis;
  /** A human is paged after this many restarts without a healthy soak. The default of 10 takes about two minutes. */
  readonly restartsMax: number;
}

export const BACK_OFF_DEFAULTS: BackOffOptions = { baseMs: 250, capMs: 30_000, restartsMax: 10 };

/** After so long without a restart the past no longer counts, healthy soak or not. */
const FORGIVEN_AFTER_MS: Millis = 10 * 60_000;

/** @param uniform in [0, 1): spreads restarts over the second half of the wait, so that the order of waits is kept */
export function restartDelay(
  budget: RestartBudget,
  at: number,
  uniform: number,
  options: BackOffOptions = BACK_OFF_DEFAULTS,
): Millis {
  if (budget.restarts === 0 || at - budget.lastAt > FORGIVEN_AFTER_MS) return 0;
  const whole = backOffMs({ first: options.baseMs, max: options.capMs }, Math.min(budget.restarts - 1, 30));
  return Math.round(whole / 2 + (whole / 2) * uniform);
}

export const isSpent = (budget: RestartBudget, at: number, { restartsMax }: BackOffOptions): boolean =>
  budget.restarts >= restartsMax && at - budget.lastAt <= FORGIVEN_AFTER_MS;

export const spend = (budget: RestartBudget, at: number): RestartBudget => ({ restarts: budget.restarts + 1, lastAt: at });
