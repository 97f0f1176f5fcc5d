// Names that were released and have been replaced.
import { UNAUTHENTICATED_FRAME_BYTES_MAX } from './network.js';

/** @deprecated Use `UNAUTHENTICATED_FRAME_BYTES_MAX`. */
export const STRANGERS_FRAME_BYTES_MAX: number = UNAUTHENTICATED_FRAME_BYTES_MAX;
