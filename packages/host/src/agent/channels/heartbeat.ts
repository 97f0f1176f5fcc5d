// Calls a URL regularly, so that the service behind it can page when no agent calls any more.
import { backOffMs, type Millis, messageOf } from '@reknit/base';
import { retryAfterOf } from '@reknit/health';
import type { Runtime, Timer } from '@reknit/runtime';

export interface HeartbeatOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'log'>;
  readonly name: string;
  readonly everyMs: Millis;
  /** It rejects with a message without secrets. */
  readonly call: () => Promise<void>;
}

/** One lost call should not use up the grace period of the service, so the first retry comes soon. */
const RETRY_FIRST_MS: Millis = 5000;
/** The pause grows to this, or to the interval if that is longer. A longer one would prolong the false alarm. */
const RETRY_CAP_MS: Millis = 60_000;

/** The first call is made at once, and only one is under way at a time. */
export function startHeartbeat({ runtime: { clock, log }, name, everyMs, call }: HeartbeatOptions): Timer {
  let timer: Timer | undefined;
  let isCancelled = false;
  let failures = 0;
  const beat = async (): Promise<void> => {
    const failure = await call().then(
      () => undefined,
      (error: unknown) => ({ reason: messageOf(error), waitMs: retryAfterOf(error) }),
    );
    if (isCancelled) return;
    if (failure !== undefined && failures === 0) log.log('warn', `${name} has failed and is tried again: ${failure.reason}`);
    if (failure === undefined && failures > 0) log.log('info', `${name} is accepted again`);
    failures = failure === undefined ? 0 : failures + 1;
    const retryMs = backOffMs({ first: Math.min(everyMs, RETRY_FIRST_MS), max: Math.max(everyMs, RETRY_CAP_MS) }, failures - 1);
    timer = clock.after(failure === undefined ? everyMs : Math.max(retryMs, failure.waitMs), () => void beat());
  };
  void beat();
  return {
    cancel: () => {
      isCancelled = true;
      timer?.cancel();
    },
  };
}
