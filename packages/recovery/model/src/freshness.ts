import type { Millis } from '@reknit/base';

/** A report comes every second, and each probe of the store every two. Older evidence proves nothing. */
export const FRESH_MS: Millis = 5000;
