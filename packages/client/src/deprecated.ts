// Earlier names of exports, which keep working.
import type { LockOptions } from './coordination/acquire.js';

/** @deprecated Use `LockOptions`. */
export type PlaceOptions = LockOptions;
