// Earlier names of exports, which keep working.
import type { LockOptions } from './coordination/queue.js';

/** @deprecated Use `LockOptions`. */
export type PlaceOptions = LockOptions;
