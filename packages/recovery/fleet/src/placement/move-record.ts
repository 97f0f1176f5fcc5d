// The records of planned moves. A move is a field of the instance's place, which its source and its target change in turns, by
// compare-and-set. It needs no controller, and the place names exactly one host at every moment, so a lost host is handled as always.
//
//   phase       the place is at   what happens next
//   asked       the source        the source offers it when its turn has come
//   offered     the source        the target checks that it can start it
//   accepted    the source        start-first: the target starts and verifies a second copy, and takes the place as `ready`
//                                 stop-first: the source ends its process, and then passes the place on as `starting`
//   starting    the target        the target starts and verifies it, or ends it and gives the place back
//   ready       the target        the source ends its copy, if it has one, and passes the operator's decisions on
//   done, failed
//
import type { Millis } from '@reknit/base';
import type { Restraint } from '@reknit/repair';

export interface MoveRequest {
  /** Each target is tried once for one id. */
  readonly id: string;
  readonly cause: 'stop' | 'drain' | 'rebalance';
  readonly by: string;
}

export interface Move extends MoveRequest {
  readonly from: string;
  readonly to: string;
  readonly phase: 'asked' | 'offered' | 'accepted' | 'starting' | 'ready' | 'done' | 'failed';
  /** The target chooses it. A failed move keeps it until the source has undrained the instance. */
  readonly order?: 'start-first' | 'stop-first' | undefined;
  /** This equals the `since` of the place, unless something else has moved the instance and made this move void. */
  readonly since: number;
  /** Why it has not moved to each target that was tried. */
  readonly failures: Readonly<Record<string, string>>;
}

/** What operators have set for one instance on the host that it leaves. Ends are durations, because clocks differ. */
export interface Decisions {
  readonly from: string;
  readonly restraints: readonly (Omit<Restraint, 'scope' | 'until'> & { readonly forMs?: Millis | undefined })[];
  readonly stop?: { readonly by: string; readonly forMs: Millis } | undefined;
}

/** What an agent says of itself, under its host's lease. `changing` means that a rollout is under way. */
export type Availability = 'open' | 'changing' | 'stopping';

/** A host with this record moves its programs away, and takes none. */
export interface Drain extends Omit<MoveRequest, 'cause'> {
  /** For each primary that the host has tried to hand over: why it could not, or null. */
  readonly switchovers?: Readonly<Record<string, string | null>>;
}
