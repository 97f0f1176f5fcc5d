// Decides which instances may be promoted, and what each promotion would lose. It reads only kinds (copy-kinds.ts), relations and the
// record. For each instance, the first of these that applies is its verdict:
//
//   the instance                                                           its promotion
//   1. does not report, is not ready, or has damaged or given-up data      is impossible
//   2. has none of the database's data                                     begins a new dataset, if at all
//   3. has the kept copy that an operator chose                            goes ahead
//   4. is in question, or may lack the writes of a copy that is            needs an approval
//   5. has no claim (claims.ts), and is not ahead of a copy that has one   needs an approval
//   6. has a claim that a damaged or a forked copy refutes                 needs an approval
//   7. has a claim                                                         goes ahead, with the loss that the claim states
//
// A copy is *in question* if no position shows what it holds. `judge` has the rules 1 to 4, and `weigh` those that read positions.
import type { Extent, Position } from '@reknit/model';
import { type Candidate, type Field, isInQuestion } from './ballot.js';
import {
  ANY_TAIL,
  type Claim,
  claimOf,
  copiesIn,
  lacksWritesOf,
  lastPrimaryIn,
  lossless,
  type Reason,
  UNKNOWN_LOSS,
  whyNoClaim,
} from './claims.js';
import { isOfDatabase, isWrittenByHand } from './copy-kinds.js';
import { describeExtent, reaches, relationOf } from './extent.js';
import { type Fitness, type Grounds, isInUnknownHistory } from './promotions.js';

interface Judgement extends Omit<Claim, 'fitness'> {
  readonly fitness: Fitness;
  /** It needs no approval, but another candidate may have acknowledged writes that it lacks. */
  readonly isOutrun?: true;
  /** The ends of the other copies whose loss `loss` names. */
  readonly shown?: readonly Position[] | undefined;
  /** It has none of the component's data, and would begin a new dataset. */
  readonly founds?: true;
}

export interface Verdict extends Judgement {
  readonly name: string;
  /** It is -1 if it is unknown. */
  readonly offset: number;
  readonly extent?: Extent | undefined;
}

interface Contest extends Field {
  /** The copies that pass the rules 1 and 2, each with its own claim if it has one. */
  readonly claims: ReadonlyMap<Candidate, Claim | undefined>;
}

/** Returns a verdict for each instance, in the order of the declaration. */
export function judgeCandidates(field: Field): readonly Verdict[] {
  const contest = contestOf(field, lateInstancesOf(field));
  return field.candidates.map((own) => ({
    name: own.name,
    extent: own.extent,
    offset: own.offset ?? -1,
    ...judge(contest, own),
  }));
}

function judge(contest: Contest, own: Candidate): Judgement {
  const bar = whyBarred(contest, own);
  if (bar !== undefined) return unfit(bar);
  if (!isOfDatabase(own)) return judgeFounder(contest, own);
  if (isChosen(contest, own)) return CHOSEN;
  const doubt = doubtOf(contest, own);
  return doubt === undefined ? weigh(contest, own) : askAbout(contest, own, doubt);
}

const unfit = (why: string): Judgement => ({ fitness: 'unfit', grounds: 'approved', why, loss: '' });
const risky = (reason: Reason): Judgement => ({ fitness: 'risky', grounds: 'approved', waivedBytes: ANY_TAIL, ...reason });

// Rule 1: who cannot be promoted, even with an approval.

function whyBarred(field: Field, own: Candidate): string | undefined {
  const { record } = field;
  const { kind, server, custody } = own;
  if (kind === 'absent') return 'does not report';
  if (server === 'unmanaged') return 'is run by something other than Reknit';
  if (custody === 'discarded') return 'has a copy that an operator has discarded';
  if (kind === 'superseded') return 'has data that a restore has replaced';
  if (own.isNeverPromoted && own.name !== record?.primary) return 'is listed in replication.neverPromote';
  if (server === 'displaced') return 'has not loaded its data directory';
  if (!isOfDatabase(own)) return kind !== 'foreign' && custody === 'kept' ? 'lacks its volume' : undefined;
  if (kind === 'damaged') return 'has damaged data: unless another copy is sound, repair its files or restore a backup';
  return whyNotReady(field, own);
}

function whyNotReady(field: Field, own: Candidate): string | undefined {
  const { record } = field;
  const { server, office } = own;
  if (server === 'primary') return 'is not fenced';
  if (server === 'following') return 'has not left the last primary yet';
  const wasPrimary = record === undefined || office === 'last-primary' || office === 'only-copy';
  // Only the last primary may start as a primary. Any other copy stands for election as a running replica.
  if (server === 'resumable' && !wasPrimary) return 'is stopped';
  if (server === 'stopped' || server === 'starting') return `is ${server}`;
  // A fault bars only a copy that would take the role from another one.
  const isSuccessor = record !== undefined && office !== 'last-primary' && !isChosen(field, own);
  return isSuccessor && own.fault !== undefined ? `cannot take writes: ${own.fault}` : undefined;
}

// Rule 2: an instance without the database's data.

function judgeFounder(field: Field, { name, kind }: Candidate): Judgement {
  const { record, dataset, candidates, adopt } = field;
  const grounds = kind === 'foreign' ? 'adopted' : 'founded';
  // The database has never had data, so there is nothing to lose.
  if (dataset === undefined && name === record?.primary)
    return { ...lossless(grounds, 'was creating the first copy', 0), founds: true };
  const why = kind === 'foreign' ? 'has the data of another database' : kind === 'broken' ? 'has damaged data' : 'has no data';
  const hasHolder = candidates.some(isOfDatabase);
  const founding = (instead: string): Judgement => {
    const where = hasHolder ? 'which only a stopped instance has' : 'which no instance that reports has';
    return { ...risky({ why, loss: `ALL DATA of the database, ${where}; ${instead}` }), grounds, founds: true };
  };
  // If `replication.adopt` names data, only those may take the place of the database.
  if (candidates.some((each) => each.name === adopt && !['absent', 'empty', 'broken'].includes(each.kind)))
    return name === adopt && mayAdoptBeside(field) ? founding('the data of replication.adopt replace them') : unfit(why);
  return kind === 'empty' && !hasHolder ? founding('it starts empty') : unfit(why);
}

/**
 * No copy of the dataset stands against the adoption of other data. Without a record, neither does one that stays stopped: it is
 * damaged, or its agent remembers yet another dataset. An adoption leaves it untouched.
 */
export const mayAdoptBeside = ({ record, candidates }: Field): boolean =>
  candidates.every((each) => !isOfDatabase(each) || (record === undefined && each.server === 'stopped'));

// Rule 3: an operator was shown the loss, and has chosen.

const CHOSEN: Judgement = {
  ...lossless('chosen', 'has the copy that an operator chose', ANY_TAIL),
  loss: 'what only the last primary has',
};

const isChosen = ({ record }: Field, { name }: Candidate): boolean =>
  record?.election?.isChosen === true && record.election.to === name;

// Rule 4: somebody may have served clients from a copy in question while all instances were down, and only a person knows that.

const othersInQuestion = ({ candidates }: Field, own: Candidate): readonly Candidate[] =>
  candidates.filter((other) => other !== own && isInQuestion(other));

/** Returns why a copy in question stands against this promotion. */
function doubtOf(contest: Contest, own: Candidate): string | undefined {
  const [other] = othersInQuestion(contest, own);
  if (isInQuestion(own)) return other === undefined && isContinuedPrimary(contest, own) ? undefined : describeQuestion(own);
  if (other === undefined || hasBridgedOutage(contest, own)) return undefined;
  return `may lack writes of ${other.name}, which ${describeQuestion(other)}`;
}

/** It is the last primary, and is known to have all that the others have. To serve from it by hand is what an operator does. */
const isContinuedPrimary = (contest: Contest, own: Candidate): boolean =>
  own === lastPrimaryIn(contest) && (own.extent !== undefined || contest.candidates.length === 1) && hasSoundClaim(contest, own);

/** It has run all the time, or is ahead of a copy that has, and that would otherwise be promoted in its place. */
const hasBridgedOutage = (contest: Contest, own: Candidate): boolean =>
  own.kind === 'current' ||
  [...contest.claims.keys()].some(
    (other) => other.kind === 'current' && relationOf(own, other) === 'ahead' && hasSoundClaim(contest, other),
  );

const describeQuestion = (copy: Candidate): string =>
  isWrittenByHand(copy) ? 'was written by a server that Reknit did not start' : 'has files whose position cannot be told';

/** The approval covers the loss that the positions show, and no more. The other copies in question are kept. */
function askAbout(contest: Contest, own: Candidate, why: string): Judgement {
  const { fitness, loss, shown, waivedBytes = 0 } = weigh(contest, own);
  const lost = isInQuestion(own) && fitness !== 'risky' ? 'whatever only another copy has' : loss;
  const staying = othersInQuestion(contest, own).map(
    ({ name }) => `; what only ${name} has is not served, and stays in a kept copy`,
  );
  return { ...risky({ why, loss: lost + staying.join('') }), shown, waivedBytes };
}

// Rules 5 to 7: disks go back and lose their tails, so the record counts only as far as the positions agree.

function weigh(contest: Contest, own: Candidate): Judgement {
  const claim = bestClaimOf(contest, own);
  if (claim === undefined) return askToLose(contest, own, whyNoClaim(contest, own));
  const refutation = refutationOf(contest, own, claim);
  if (refutation !== undefined) return askToLose(contest, own, { why: refutation, loss: UNKNOWN_LOSS });
  const fuller = [...contest.claims.keys()].filter(
    (other) => relationOf(own, other) === 'behind' && !contest.unable.includes(other.name) && mayLead(contest, other),
  );
  // A declared loss never covers what another candidate has.
  if (claim.fitness === 'declared' && fuller.length > 0) return { ...claim, waivedBytes: 0, isOutrun: true };
  // The watermark is some seconds old, so a disk that has restarted may reach it and still lack acknowledged writes.
  const isUnproven = own.kind !== 'current' && fuller.some(({ custody }) => custody === 'none');
  return isUnproven ? { ...claim, isOutrun: true } : claim;
}

function hasSoundClaim(contest: Contest, own: Candidate): boolean {
  if (isChosen(contest, own)) return true;
  const claim = bestClaimOf(contest, own);
  return claim !== undefined && refutationOf(contest, own, claim) === undefined;
}

/** A copy that is ahead of another one loses no more than that, and so has its claim too. */
function bestClaimOf(contest: Contest, own: Candidate): Claim | undefined {
  const borrowed = [...contest.claims].flatMap(([other, claim]) =>
    claim !== undefined && mayBorrow(contest, own, other, claim)
      ? { ...claim, why: `is ahead of the copy that ${claim.why}` }
      : [],
  );
  const claims = [contest.claims.get(own) ?? [], borrowed].flat();
  return claims.find(({ fitness }) => fitness === 'lossless') ?? claims[0];
}

function mayBorrow(contest: Contest, own: Candidate, other: Candidate, { fitness }: Claim): boolean {
  // A report from before this election may not show all that the last primary has.
  if (other === lastPrimaryIn(contest) && contest.isPrimaryOutdated === true) return false;
  // A promotion waits for the replay, so a blocked replica must not go before a copy that is just as complete.
  if (own.isReplayBlocked && fitness === 'lossless') return false;
  return relationOf(own, other) === 'ahead' && mayLead(contest, own);
}

/** A lead that somebody has written by hand proves nothing, except on the last primary. */
const mayLead = (field: Field, copy: Candidate): boolean => !isWrittenByHand(copy) || copy === lastPrimaryIn(field);

/** These grounds rest on the record, which goes back with the store, and not on a comparison with the other copies. */
const OF_THE_RECORD: readonly Grounds[] = ['last-primary', 'synchronous', 'final', 'within-max-lag'];

function refutationOf(field: Field, own: Candidate, { fitness, grounds }: Claim): string | undefined {
  const copies = copiesIn(field);
  // No declared loss covers what can be read of a damaged copy, because a person may be able to repair that.
  if (fitness === 'declared' && copies.some((other) => other.kind === 'damaged' && lacksWritesOf(field, own, other)))
    return 'has less than can be read of a damaged copy';
  // A copy that went on in another direction shows that a restarted one may be on the wrong side.
  if (own.kind !== 'current' && OF_THE_RECORD.includes(grounds) && copies.some((other) => hasGoneOn(field, own, other)))
    return 'has parted from a copy that may have later writes';
  return undefined;
}

/** The other copy has left this one's line after the last promotion, or by a promotion that the record lacks. */
function hasGoneOn(field: Field, own: Candidate, other: Candidate): boolean {
  if (relationOf(own, other) !== 'forked' || isWrittenByHand(other) || !lacksWritesOf(field, own, other)) return false;
  const { promotions = [] } = field.record ?? {};
  const { fork, grounds } = promotions.at(-1) ?? {};
  if (fork === undefined) return grounds === 'founded' || grounds === 'adopted';
  return reaches(other.extent!, fork) || isInUnknownHistory(other.extent!, own.extent!, promotions);
}

/** The plan names each copy whose writes the approval gives up. Those in question are kept instead. */
function askToLose(field: Field, own: Candidate, { why, loss }: Reason): Judgement {
  const richer = copiesIn(field).filter((other) => ['behind', 'forked'].includes(relationOf(own, other)) && !isInQuestion(other));
  const named = richer.map(({ name, extent }) => `, including what only ${name} has (at ${describeExtent(extent)})`);
  return { ...risky({ why, loss: loss + named.join('') }), shown: richer.map(({ extent }) => extent!.position) };
}

// Who takes part.

/** An operator's choice says nothing of what a copy holds, so it is no claim that another one could borrow. */
function contestOf(field: Field, late: readonly string[]): Contest {
  const standing = field.candidates.filter((each) => isOfDatabase(each) && whyBarred(field, each) === undefined);
  return {
    claims: new Map(standing.map((own) => [own, isChosen(field, own) ? undefined : claimOf(field, own, late)])),
    ...field,
  };
}

/**
 * The absent instances are left out if nobody could be promoted otherwise, and the last primary has read its log back. It then lacks
 * only its last moments, so an absent copy cannot have much more.
 */
function lateInstancesOf(field: Field): readonly string[] {
  const last = lastPrimaryIn(field);
  const hasReadLog = last?.loadedFrom === 'log' && last.extent !== undefined && !isInQuestion(last);
  if (!hasReadLog || field.record?.election?.cause === 'switchover') return [];
  const contest = contestOf(field, []);
  return [...contest.claims.keys()].some((each) => hasSoundClaim(contest, each)) ? [] : field.absent;
}
