// Periodic work is due at multiples of its interval, not one interval after the last time. All groups of a member share one clock,
// so their heartbeats coincide and share frames, and a late heartbeat does not delay the next.
import type { Millis } from '@reknit/base';

export const nextBeat = (now: Millis, interval: Millis): Millis => (Math.floor(now / interval) + 1) * interval;
