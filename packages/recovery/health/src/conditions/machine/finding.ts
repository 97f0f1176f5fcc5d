// What the checks of a machine have in common. Each finding becomes a condition, and may explain the failure of a component.
import { joined, type Said } from '@reknit/base/codes';
import type { RootCause } from '@reknit/model';

export interface MachineFinding {
  readonly kind: 'disk' | 'tls' | 'memory';
  readonly name: string;
  /** `degraded` means that something will break, and `down` that the disk or the certificate no longer works. */
  readonly state: 'ok' | 'degraded' | 'down';
  /** What is wrong comes first, and the one step that fixes it last. */
  readonly reason: Said;
  readonly next?: string | undefined;
  readonly components: readonly string[];
  /** Ages, as in the report. */
  readonly forMs?: number | undefined;
  readonly leftMs?: number | undefined;
  readonly isExpected?: boolean | undefined;
  /** Whether a cause that an examination has found on this host is this very thing. */
  readonly isNamedBy: (cause: RootCause) => boolean;
}

export const reasonFrom = (...clauses: readonly (Said | false | undefined)[]): Said =>
  joined(clauses.flatMap((clause) => clause || []));
