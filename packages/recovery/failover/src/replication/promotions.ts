// The record's list of promotions. A log does not show what was acknowledged, so each promotion notes where it forked, on what
// grounds, and what it may lose. The tail of a copy that returns later is judged by that list.
import type { Extent, Position } from '@reknit/model';
import { endsOf, isWithin, reaches } from './extent.js';

const PROMOTIONS_MAX = 32;
const WHOLE_HISTORY: number = Number.MAX_SAFE_INTEGER;

export type Grounds =
  /** These three lose no acknowledged write. `final` had all that the last primary had when it ended its writes. */
  | 'last-primary'
  | 'synchronous'
  | 'final'
  /** These two lose what the mode allows: by the last primary's position, or by a comparison of all copies. */
  | 'within-max-lag'
  | 'most-advanced'
  /** An operator has accepted the loss: of a plan, or by making a kept copy the primary. */
  | 'approved'
  | 'chosen'
  /** These two begin a dataset. */
  | 'founded'
  | 'adopted'
  /** It stands for the promotions that recorded no positions. */
  | 'unrecorded';

const LOSSLESS: readonly Grounds[] = ['last-primary', 'synchronous', 'final'];

/** `declared` loses no more than the mode allows. `risky` needs an approval, and `unfit` cannot be promoted at all. */
export type Fitness = 'lossless' | 'declared' | 'risky' | 'unfit';

export interface Promotion {
  readonly epoch: number;
  readonly grounds: Grounds;
  /** What the promoted copy held. */
  readonly fork?: Position | undefined;
  /** It started as a primary, and so began no new history. */
  readonly continues?: boolean | undefined;
  /** For such a start, the instances whose copies it was not compared with. */
  readonly unseen?: readonly string[] | undefined;
  /** For such a start, its wall-clock time. A store that has gone back gives an epoch out twice, and this tells the two apart. */
  readonly at?: number | undefined;
  /** Its grounds rest on a disk that had restarted, so a copy without an earlier watermark cannot trust them. */
  readonly needsWitness?: boolean | undefined;
  /** Another instance whose disk agreed with the promoted one. It stands in for the watermark of an agent that has lost its own. */
  readonly witness?: string | undefined;
  /** A copy that ends within one of these may give up what it has beyond the fork. */
  readonly waives?: readonly Position[] | undefined;
  /** The same for a history that begins here. The last primary began it, and failed before anybody heard its name. */
  readonly waivesChildOf?: Position | undefined;
}

/** Names a promotion that has continued a history. */
export interface Continuation {
  readonly epoch: number;
  readonly at: number;
}

export interface Promoting {
  readonly epoch: number;
  readonly at: number;
  readonly grounds: Grounds;
  readonly extent: Extent | undefined;
  readonly continues: boolean;
  /** The synchronous replica has read its data back from its disk since it last streamed. */
  readonly hasRestarted: boolean;
  readonly witness?: string | undefined;
  readonly unseen: readonly string[];
  /** The history in which the last primary wrote, if that is known. */
  readonly lastHistory: string | undefined;
  /** How much of the last primary's tail it may lose. */
  readonly waivedBytes: number;
  /** The ends of the other copies whose loss an operator was shown. */
  readonly shown: readonly Position[];
}

/** @param earlier undefined if the record has no list, because an older version wrote it */
export function withPromotion(earlier: readonly Promotion[] | undefined, promoting: Promoting): readonly Promotion[] {
  const { epoch, grounds, extent, continues, unseen, at } = promoting;
  if (grounds === 'founded' || grounds === 'adopted') return [{ epoch, grounds }];
  if (extent === undefined) return [{ epoch, grounds: 'unrecorded' }];
  const fork = extent.position;
  // New writes follow in a history that is continued, and no earlier promotion has waived those.
  const before = (earlier ?? [{ epoch: epoch - 1, grounds: 'unrecorded' }]).map((each) =>
    continues ? { ...each, waives: each.waives?.filter(({ history }) => history !== fork.history) } : each,
  );
  const waiver = waiverOf(before, extent, promoting);
  const waives = waiver.waives?.filter(({ history }) => !continues || history !== fork.history);
  return [...before, { epoch, grounds, fork, ...(continues && { continues, unseen, at }), ...waiver, waives }].slice(
    -PROMOTIONS_MAX,
  );
}

function waiverOf(
  earlier: readonly Promotion[],
  extent: Extent,
  { grounds, hasRestarted, witness, lastHistory, waivedBytes, shown }: Promoting,
): Pick<Promotion, 'waives' | 'waivesChildOf' | 'needsWitness' | 'witness'> {
  if (waivedBytes === 0) return {};
  const last = earlier.at(-1);
  const offset = Math.min(WHOLE_HISTORY, extent.position.offset + waivedBytes);
  // A tail in a history that an earlier promotion has left is not the last primary's, and only that promotion judges it.
  const isOpen = (history: string): boolean => {
    const leaving = earlier.findLast(({ fork }) => fork?.history === history);
    return leaving === undefined || leaving.continues === true;
  };
  const histories = [...new Set([extent.position.history, lastHistory ?? []].flat())].filter(isOpen);
  const tails = histories.map((history) => ({ history, offset }));
  if (LOSSLESS.includes(grounds))
    return { waives: tails, ...(grounds === 'synchronous' && hasRestarted && { needsWitness: true, witness }) };
  const forks = earlier.flatMap(({ fork }) =>
    fork === undefined || fork.offset > offset || reaches(extent, fork) ? [] : [fork],
  );
  const isUnheard = lastHistory === undefined && offset === WHOLE_HISTORY;
  return { waives: [...tails, ...forks, ...shown], waivesChildOf: isUnheard ? last?.fork : undefined };
}

/**
 * An agent relies on the witness of a promotion only if it has no watermark of its own to judge by, and has not lost that together
 * with a copy that was replaced since.
 */
export const reliesOnWitness = ({ epoch, witness }: Promotion, watermark: object | undefined, clearedIn = 0): boolean =>
  witness !== undefined && watermark === undefined && clearedIn < epoch;

const waives = ({ waives: ends = [], waivesChildOf: parent }: Promotion, { position, ancestors }: Extent): boolean =>
  isWithin(position, ends) ||
  (parent !== undefined && ancestors.at(-1)?.history === parent.history && isWithin(parent, ancestors.slice(-1)));

/**
 * Whether all that a copy holds is in the source, or was waived on the way to it.
 * @param as `acknowledged` writes are waived by no promotion that claimed to lose none
 */
export function isAccountedFor(
  copy: Extent,
  source: Extent,
  promotions: readonly Promotion[],
  as: 'acknowledged' | 'unknown' = 'unknown',
): boolean {
  // A waiver reaches back only to its fork, so it counts only if that is accounted for in turn.
  const valid: Promotion[] = [];
  for (const each of promotions.toReversed()) {
    const { fork } = each;
    if (fork && (reaches(source, fork) || valid.some((later) => isWithin(fork, later.waives ?? [])))) valid.push(each);
  }
  return (
    reaches(source, copy.position) ||
    valid.some((each) => waives(each, copy) && (as === 'unknown' || !LOSSLESS.includes(each.grounds)))
  );
}

/** The copy left the source's line before positions were recorded, when every tail was given up. */
export function predatesList(copy: Extent, source: Extent, promotions: readonly Promotion[]): boolean {
  const [first, second] = promotions;
  if (first?.grounds !== 'unrecorded') return false;
  const { history } = second?.fork ?? source.position;
  return endsOf(copy).every((end) => end.history !== history);
}

/** Neither the source nor a promotion names the copy's history, so the list cannot tell whether that was ever given up. */
export function isInUnknownHistory(copy: Extent, source: Extent, promotions: readonly Promotion[]): boolean {
  const named = [...endsOf(source), ...promotions.flatMap(({ fork, waives = [] }) => (fork ? [fork, ...waives] : waives))];
  return named.every(({ history }) => history !== copy.position.history) && !predatesList(copy, source, promotions);
}
