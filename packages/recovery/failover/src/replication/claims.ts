// The grounds on which a copy may be promoted without a person. Each rule here looks at one copy's own position; eligibility.ts
// weighs the claims against the other copies.
import { formatBytes } from '@reknit/model';
import type { Candidate, Field } from './ballot.js';
import { isOfDatabase } from './copy-kinds.js';
import { relationOf } from './extent.js';
import { type Grounds, isAccountedFor } from './promotions.js';
import type { RoleRecord } from './record.js';

export const NO_LOSS = 'no acknowledged write';
export const UNKNOWN_LOSS = 'an unknown amount of acknowledged writes';
export const ANY_TAIL: number = Number.POSITIVE_INFINITY;

export interface Reason {
  /** It follows the instance's name. */
  readonly why: string;
  readonly loss: string;
}

export interface Claim extends Reason {
  readonly fitness: 'lossless' | 'declared';
  readonly grounds: Grounds;
  /** How much the last primary may have beyond this copy. Without it, nothing. */
  readonly waivedBytes?: number;
  /** It is promoted only after a wait for these absent instances. */
  readonly late?: readonly string[];
}

export const lossless = (grounds: Grounds, why: string, waivedBytes: number): Claim => ({
  fitness: 'lossless',
  grounds,
  why,
  loss: NO_LOSS,
  waivedBytes,
});

/** Lists the copies whose writes count: a kept one has waited for a person since an earlier election. */
export const copiesIn = ({ candidates }: Field): readonly Candidate[] =>
  candidates.filter((each) => isOfDatabase(each) && each.custody === 'none');

/** The other copy is known to have writes that this one lacks, and no promotion has given them up. */
export const lacksWritesOf = ({ record }: Field, own: Candidate, other: Candidate): boolean =>
  own.extent !== undefined && other.extent !== undefined && !isAccountedFor(other.extent, own.extent, record?.promotions ?? []);

export const lastPrimaryIn = ({ record, candidates }: Field): Candidate | undefined =>
  candidates.find(({ name }) => name === record?.primary);

/**
 * The first rule that applies decides.
 * @param late the absent instances that are left out of the comparison
 */
export function claimOf(field: Field, own: Candidate, late: readonly string[]): Claim | undefined {
  const { record } = field;
  const { office, lacksAcknowledged } = own;
  // Without the record, nothing says which copy should have every write.
  if (record === undefined) return undefined;
  // The last primary has every write, unless its disk has lost some. Only flushed writes are replicated, so a copy that is ahead shows that.
  if (office === 'last-primary') {
    const isOutrun = copiesIn(field).some((other) => relationOf(own, other) === 'behind' && lacksWritesOf(field, own, other));
    return lacksAcknowledged || isOutrun ? undefined : lossless('last-primary', 'is the last primary, with all its data', 0);
  }
  // The only copy may have been moved or copied. If it reaches the recorded position, there is nothing else to choose.
  // A Redis may have lost what its persistence allows, and so never claims that it has lost nothing.
  const isAlone = office === 'only-copy' && field.candidates.length === 1;
  if (isAlone && own.loadedFrom === undefined && reachesRecordedPosition(own))
    return lossless('last-primary', 'is the only copy, and reaches the recorded position', 0);
  // No mode allows the loss that comes from putting older files back.
  if (isAlone && predatesLastStart(field, own)) return undefined;
  return claimAsSuccessor(field, record, own, late);
}

/** It continues the list. */
function claimAsSuccessor(field: Field, record: RoleRecord, own: Candidate, late: readonly string[]): Claim | undefined {
  const { office, lacksAcknowledged, lagToReport } = own;
  // A kept copy has missed every write since it was detached.
  if (own.custody !== 'none') return undefined;
  // Every commit has waited for the synchronous replica.
  if (office === 'synchronous' && !lacksAcknowledged) return lossless('synchronous', 'is the synchronous replica', ANY_TAIL);
  // A primary that has ended its writes in order has told where.
  if (own.hasFinalPosition && !lacksAcknowledged)
    return lossless('final', 'has the final position of the last primary', ANY_TAIL);
  // Only `async` allows a loss.
  if (record.mode !== 'async') return undefined;
  // It allows `maxLag` in a failover, and nothing in a switchover.
  const isWithinMaxLag = lagToReport !== undefined && lagToReport <= field.maxLagBytes;
  if (office !== 'synchronous' && isWithinMaxLag && record.election?.cause !== 'switchover')
    return { fitness: 'declared', grounds: 'within-max-lag', ...describeLag(lagToReport), waivedBytes: ANY_TAIL };
  // Once every instance has told what it holds, no better copy can turn up except on a volume that is away.
  const haveAllTold = field.candidates.every((each) => hasTold(each) || late.includes(each.name));
  return haveAllTold ? claimAsMostAdvanced(field, own, late) : undefined;
}

const reachesRecordedPosition = ({ lacksAcknowledged, lagToWatermark, lagToReport = 0 }: Candidate): boolean =>
  !lacksAcknowledged && lagToWatermark === 0 && lagToReport === 0;

/** A log enters each new history at once, and an orderly stop saves everything. Only a snapshot may stay behind in a crash. */
function predatesLastStart({ record, watermark }: Field, { lacksAcknowledged, extent, loadedFrom }: Candidate): boolean {
  const mustBeRecent = loadedFrom === 'log' || record?.election?.cause === 'stop';
  return mustBeRecent && lacksAcknowledged && extent?.position.history !== watermark?.position.history;
}

const hasTold = (each: Candidate): boolean =>
  isOfDatabase(each)
    ? each.kind === 'damaged' || each.server === 'detached' || each.server === 'resumable'
    : each.kind !== 'absent';

const MOST_ADVANCED = { fitness: 'declared', grounds: 'most-advanced', loss: 'the writes that had reached no disk' } as const;

/** The first rule that applies decides. */
function claimAsMostAdvanced(field: Field, own: Candidate, late: readonly string[]): Claim | undefined {
  const { maxLagBytes, watermark, record } = field;
  const copies = copiesIn(field);
  const last = lastPrimaryIn(field);
  // Files that an older version left have no position. If no copy has one, the last primary's are the best guess.
  if (own.extent === undefined) {
    const isBestGuess = own === last && own.loadedFrom !== undefined && copies.every(({ offset }) => offset === undefined);
    const why = 'is the last primary, and all instances have restarted';
    return isBestGuess && late.length === 0 ? { ...MOST_ADVANCED, why } : undefined;
  }
  // It must have all that can be read of any other copy. One that is never promoted counts only if it is damaged.
  const rivals = copies.filter((each) => each.kind === 'damaged' || !each.isNeverPromoted);
  if (rivals.some((other) => lacksWritesOf(field, own, other))) return undefined;
  const isWithinMaxLag = own.lagToWatermark !== undefined && own.lagToWatermark <= maxLagBytes;
  const isUnmeasured = watermark === undefined && !own.lacksAcknowledged;
  // A late host may have more, so the loss must be bounded, and the late copy gives up no more than that.
  if (late.length > 0) {
    const loss = `the writes that had reached no disk except that of ${late.join(' or ')}, up to maxLag`;
    const why = 'has the most advanced of the copies that report';
    return isWithinMaxLag || isUnmeasured ? { ...MOST_ADVANCED, why, loss, late, waivedBytes: maxLagBytes } : undefined;
  }
  // What lies behind the damage of the others may be far more, and no second copy shows that this one was current.
  const isOnlySurvivor = copies.length > 1 && copies.every((each) => each === own || each.kind === 'damaged');
  if (isOnlySurvivor && own !== last && own.lagToWatermark !== 0) return undefined;
  const why = 'has the most advanced of all copies';
  if (isWithinMaxLag) return { ...MOST_ADVANCED, why, waivedBytes: maxLagBytes };
  // A crash loses what the primary's persistence allows, however much that is. An orderly stop saves everything.
  const hasCrashed = last?.loadedFrom !== undefined && last.extent !== undefined && record?.election?.cause !== 'stop';
  return hasCrashed || isUnmeasured ? { ...MOST_ADVANCED, why } : undefined;
}

const describeLag = (bytes: number): Reason => ({
  why: `is ${formatBytes(bytes)} behind the last known position of the primary`,
  loss: `${formatBytes(bytes)} of changes, and what the primary acknowledged after its last report`,
});

/** Tells a person why a copy has no claim. It decides nothing. */
export function whyNoClaim({ record }: Field, { office, custody, lagToReport, lacksAcknowledged }: Candidate): Reason {
  if (record === undefined)
    return { why: 'has data, but the store has lost the record of the primary', loss: 'whatever only another copy has' };
  if (office === 'last-primary') return { why: 'is the last primary, but its disk has lost writes', loss: UNKNOWN_LOSS };
  if (office === 'only-copy' && lacksAcknowledged) return { why: 'has older data than it has served', loss: UNKNOWN_LOSS };
  if (office === 'only-copy') return { why: 'has other files, which are not known to have every write', loss: UNKNOWN_LOSS };
  if (custody !== 'none') return { why: 'has a copy that was kept apart', loss: 'every write since it was detached' };
  if (office === 'synchronous') return { why: 'is the synchronous replica, but its disk has lost writes', loss: UNKNOWN_LOSS };
  if (lagToReport === undefined) return { why: 'is behind the last primary by an unknown amount', loss: UNKNOWN_LOSS };
  const { why, loss } = describeLag(lagToReport);
  if (record.mode !== 'async') return { why: `is not the synchronous replica, and ${why}`, loss };
  if (record.election?.cause === 'switchover') return { why: `${why}, and a switchover must lose nothing`, loss };
  return { why: `${why}, which is more than maxLag`, loss };
}
