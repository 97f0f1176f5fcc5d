// This log holds what one watcher asked for and saw across all of its streams, for `checkWatch`.
import type { Millis } from '@reknit/base';

export interface WatchSpec {
  readonly id: number;
  /** `key` and `rangeEnd` are binary strings with the same meaning as in requests. */
  readonly key: string;
  readonly rangeEnd: string;
  readonly without: 'nothing' | 'puts' | 'deletes';
  /** Events carry the previous version of the key. */
  readonly previous: boolean;
  /** A revision may come in several responses, and all but the last are marked as fragments. */
  readonly fragment: boolean;
}

export interface SeenVersion {
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: bigint;
}

export interface SeenEvent {
  readonly kind: 'put' | 'delete';
  readonly key: string;
  /** For a deletion only the mod revision is meaningful. */
  readonly now: SeenVersion;
  readonly before: SeenVersion | undefined;
}

export type WatchStep =
  | {
      readonly kind: 'created';
      readonly at: Millis;
      readonly member: string;
      /** The requested start revision, where 0 means the current one. */
      readonly from: number;
      /** The answer's header revision. */
      readonly revision: number;
    }
  | { readonly kind: 'events'; readonly at: Millis; readonly events: readonly SeenEvent[]; readonly more: boolean }
  /** Everything up to this revision has come. */
  | { readonly kind: 'progress'; readonly at: Millis; readonly revision: number }
  /** The server ended the watch because it began below this revision. */
  | { readonly kind: 'compacted'; readonly at: Millis; readonly revision: number }
  /** The stream ended, for whatever reason. */
  | { readonly kind: 'cut'; readonly at: Millis };

export interface WatchLog {
  readonly spec: WatchSpec;
  readonly steps: readonly WatchStep[];
}
