// The value of `CONTROLLER_KEY`.
import type { LeaseId } from '../store-client.js';

export interface ControllerRecord {
  readonly agentId: string;
  readonly observer: string;
  /** The lease that holds the key, so that an agent recognises its own key after an answer was lost. */
  readonly session: LeaseId;
}

export interface KnownController extends ControllerRecord {
  readonly epoch: number;
}
