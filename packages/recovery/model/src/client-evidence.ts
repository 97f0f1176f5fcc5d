// How a subject treats its real clients, as one source has seen it. Strangers can cause errors and open connections, so this
// evidence is shown and paged, but no start, repair, rollout or goal reads it.
import type { Said } from '@reknit/base/codes';

/** `errors` are the lasting errors in its log, and `output` is the regular output of a worker. */
export const CLIENT_SOURCES = ['sockets', 'access-log', 'errors', 'output'] as const;
export type ClientSource = (typeof CLIENT_SOURCES)[number];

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
  /** When the first client failed. */
  readonly since: number;
  /** When the failure was last seen to go on. */
  readonly at: number;
}
