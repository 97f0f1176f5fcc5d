import type { Millis } from '@reknit/base';

/** A wrong header must not silence a channel for days. */
const RETRY_AFTER_MS_MAX: Millis = 3_600_000;

/** A service has refused a call, and may have said how long to wait before the next one. */
export class RefusalError extends Error {
  readonly retryAfterMs: Millis;

  constructor(message: string, retryAfterMs: Millis = 0) {
    super(message);
    this.retryAfterMs = retryAfterMs > 0 ? Math.min(retryAfterMs, RETRY_AFTER_MS_MAX) : 0;
  }
}

export const retryAfterOf = (error: unknown): Millis => (error instanceof RefusalError ? error.retryAfterMs : 0);
