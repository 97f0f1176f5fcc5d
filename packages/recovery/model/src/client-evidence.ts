// How a subject treats its real clients, as one source has seen it. Strangers can cause errors and open connections, so this
// evidence is shown and paged, but no start, repair, rollout or goal reads it.
import type { Said } from '@reknit/base/codes';
import type { ProcessIdentity } from '@reknit/runtime';

/** `errors` are the lasting errors in its log, and `output` is the regular output of a worker. */
export type ClientSource = 'sockets' | 'access-log' | 'errors' | 'output';

export type Treatment = 'serves' | 'fails-some' | 'fails-all';

/** A source that has seen no client gives no evidence at all. Times are the agent's stamps. */
export type ClientEvidence = ClientsServed | ClientsFailed;

export interface ClientsServed {
  readonly source: ClientSource;
  readonly treatment: 'serves';
  /** When a client was last seen to be served. */
  readonly at: number;
}

export interface ClientsFailed {
  readonly source: ClientSource;
  readonly treatment: 'fails-some' | 'fails-all';
  /** It completes "web is down: ", has a code, and holds no secret. */
  readonly reason: Said;
  /** Without it they get errors, or wait if the source is `output`. */
  readonly manner?: 'wait' | 'turned-away' | undefined;
  /** When the first client failed. */
  readonly since: number;
  /** When the failure was last seen to go on. */
  readonly at: number;
}

/** The failures of a subject that have not ended, and the process that it had when they were last looked at. */
export interface FailedClients {
  readonly failures: readonly ClientsFailed[];
  readonly process: ProcessIdentity;
  readonly readySince: number;
}
