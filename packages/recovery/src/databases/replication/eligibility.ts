// Judges what the promotion of each instance would lose. The record says which copies should have every write. Disks go back and
// lose their tails, so that counts only as far as the watermark and the positions of the other copies agree.

import { formatBytes } from '../../model/format.js';
import type { Extent, Observation, Position } from '../../model/replication-driver.js';
import { describeExtent, isAhead, isForked, isWithin, mayHoldAnything, reaches } from './extent.js';
import { type Fitness, type Grounds, isAccountedFor, isInUnknownHistory } from './promotions.js';
import { isSuperseded, lagBehind, type Reference, type RoleRecord, type Watermark } from './record.js';
import { mayBePrimary } from './step.js';

export interface Verdict {
  readonly name: string;
  readonly fitness: Fitness;
  readonly grounds: Grounds;
  /** It follows the instance's name. */
  readonly why: string;
  readonly loss: string;
  readonly offset: number;
  readonly extent?: Extent | undefined;
  /** How much the last primary may have beyond this copy. Without it, nothing. */
  readonly waivedBytes?: number;
  /** It needs no approval, but another candidate may have acknowledged writes that it lacks. */
  readonly isOutrun?: true;
  /** The ends of the other copies whose loss `loss` names. */
  readonly shown?: readonly Position[] | undefined;
  /** It is promoted only after a wait for these absent instances. */
  readonly late?: readonly string[];
  /** It has none of the component's data, and would begin a new dataset. */
  readonly founds?: true;
}

export interface Ballot {
  /** It is absent if the store has lost it. */
  readonly record: RoleRecord | undefined;
  readonly dataset: string | undefined;
  /** The last known position of the primary, if that is recent enough to bound the loss. */
  readonly reference?: Reference | undefined;
  /** That of the last primary. */
  readonly watermark: Watermark | undefined;
  readonly maxLagBytes: number;
  readonly adopt?: string | undefined;
  readonly neverPromote?: readonly string[] | undefined;
  /** The fresh observation of each declared instance, in the order of the declaration. */
  readonly seen: ReadonlyMap<string, Observation | undefined>;
  /** The instances that wait for a person: with a kept copy, or without their volume. Those in `discarded` are listed too. */
  readonly kept: readonly string[];
  /** Those whose copies an operator has given up while they were in question. */
  readonly discarded: readonly string[];
  /** Those that would let their turn pass. */
  readonly unable: readonly string[];
  /** Those whose agents do not report. */
  readonly absent: readonly string[];
  /** Those whose process has neither streamed nor led, and so has only what its disk has kept. */
  readonly restarted: readonly string[];
  /** The last primary's report is older than this election, so it may even be older than its promotion. */
  readonly isPrimaryOutdated?: boolean;
}

interface Comparison extends Ballot {
  /** The absent instances that are left out. */
  readonly late: readonly string[];
}

export const ORDER: readonly Fitness[] = ['lossless', 'declared', 'risky', 'unfit'];
const ANY_TAIL: number = Number.POSITIVE_INFINITY;

/** Returns a verdict for each instance, in the order of the declaration. */
export function judgeCandidates(ballot: Ballot): readonly Verdict[] {
  const verdicts = judgeEach(ballot, []);
  const isStuck = verdicts.every(({ fitness }) => fitness === 'risky' || fitness === 'unfit');
  const all = isStuck && mayLeaveAbsentOut(ballot) ? judgeEach(ballot, ballot.absent) : verdicts;
  return all.map((own) => (own.fitness === 'unfit' ? own : besideCopiesInQuestion(ballot, own, all)));
}

/** @param late the instances that are left out of the comparison */
function judgeEach(ballot: Ballot, late: readonly string[]): readonly Verdict[] {
  const alone = [...ballot.seen].map(([name, observation]): Verdict => {
    const extent = holds(observation, ballot.dataset) ? observation?.extent : undefined;
    const offset = (extent ?? observation)?.position?.offset ?? -1;
    return { name, extent, offset, ...judge({ ...ballot, late }, name, observation) };
  });
  return alone.map((own) => (own.fitness === 'unfit' ? own : compared(ballot, own, alone)));
}

/** A last primary that has read its log back lacks only its last moments, so an absent copy cannot have much more. */
function mayLeaveAbsentOut(ballot: Ballot): boolean {
  const { record, absent, seen, dataset } = ballot;
  if (record === undefined || absent.length === 0 || record.election?.cause === 'switchover') return false;
  const last = seen.get(record.primary);
  return holds(last, dataset) && last?.hasLog === true && last.extent !== undefined && !isInQuestion(ballot, record.primary);
}

/** It may be the best copy whatever the positions say, and nobody has been told of it yet. */
export function isInQuestion({ seen, dataset, kept }: Ballot, name: string): boolean {
  const observation = seen.get(name);
  return observation !== undefined && holds(observation, dataset) && mayHoldAnything(observation) && !kept.includes(name);
}

/** It has run all the time, or is ahead of a copy that has, and that would otherwise be promoted in its place. */
const hasBridgedOutage = ({ restarted }: Ballot, own: Verdict, all: readonly Verdict[]): boolean =>
  !restarted.includes(own.name) ||
  all.some(
    ({ name, fitness, extent }) =>
      !restarted.includes(name) && (fitness === 'lossless' || fitness === 'declared') && isAhead(own.extent, extent),
  );

/**
 * Somebody may have served clients from a copy in question while all instances were down, and only a person knows that. The last
 * primary needs none if it is that copy, and is known to have all that the others have.
 */
function besideCopiesInQuestion(ballot: Ballot, own: Verdict, all: readonly Verdict[]): Verdict {
  const { name, extent, offset, fitness, grounds, shown } = own;
  const others = [...ballot.seen.keys()].filter((other) => other !== name && isInQuestion(ballot, other));
  const isOwn = isInQuestion(ballot, name);
  const isComparable = extent !== undefined || ballot.seen.size === 1;
  const isTrusted = name === ballot.record?.primary && isComparable && fitness !== 'risky';
  const isClear = isOwn ? isTrusted && others.length === 0 : others.length === 0 || hasBridgedOutage(ballot, own, all);
  if (isClear || grounds === 'chosen') return own;
  const describe = (each: string): string =>
    ballot.seen.get(each)?.hasOutsideWrites === true
      ? 'was written by a server that Reknit did not start'
      : 'has files whose position cannot be told';
  const why = isOwn ? describe(name) : `may lack writes of ${others[0]}, which ${describe(others[0]!)}`;
  const loss = isOwn && fitness !== 'risky' ? 'whatever only another copy has' : own.loss;
  const staying = others.map((other) => `; what only ${other} has is not served, and stays in a kept copy`);
  // The approval waives no more than the verdict did, unless that was a risky one already.
  const { waivedBytes = 0 } = own;
  return { name, extent, offset, shown, ...risky(why, loss + staying.join('')), waivedBytes };
}

/** A copy that is ahead of another one loses no more than that. A declared loss never covers what another candidate has. */
function compared(ballot: Ballot, own: Verdict, all: readonly Verdict[]): Verdict {
  const { name, extent, offset } = own;
  const isBlocked = ballot.seen.get(name)?.replayBlockedBy !== undefined;
  const canLead = (each: string): boolean => each === ballot.record?.primary || ballot.seen.get(each)?.hasOutsideWrites !== true;
  const isKnownInFull = (each: string): boolean => each !== ballot.record?.primary || ballot.isPrimaryOutdated !== true;
  const [surpassed] = ORDER.slice(0, ORDER.indexOf(own.fitness)).flatMap((fitness) =>
    all.filter(
      (other) =>
        other.fitness === fitness &&
        other.grounds !== 'chosen' &&
        canLead(name) &&
        isKnownInFull(other.name) &&
        isAhead(extent, other.extent) &&
        !(isBlocked && fitness === 'lossless'),
    ),
  );
  const lent = surpassed ? { ...surpassed, name, extent, offset, why: `is ahead of the copy that ${surpassed.why}` } : own;
  const verdict = besideForkedCopies(ballot, besideDamagedCopies(ballot, lent));
  const fuller = all.filter(
    (other) =>
      other.fitness !== 'unfit' && !ballot.unable.includes(other.name) && canLead(other.name) && isAhead(other.extent, extent),
  );
  if (verdict.fitness === 'declared' && fuller.length > 0) return { ...verdict, waivedBytes: 0, isOutrun: true };
  // The watermark is some seconds old, so a disk that has restarted may reach it and still lack acknowledged writes.
  const isUnproven = verdict.fitness === 'lossless' && verdict.grounds !== 'chosen' && ballot.restarted.includes(name);
  if (isUnproven && fuller.some((other) => !ballot.kept.includes(other.name))) return { ...verdict, isOutrun: true };
  if (verdict.fitness !== 'risky' || extent === undefined) return verdict;
  const richer = all.filter(
    (other) =>
      other.extent &&
      !reaches(extent, other.extent.position) &&
      !ballot.kept.includes(other.name) &&
      !isInQuestion(ballot, other.name),
  );
  const named = richer.map((other) => `, including what only ${other.name} has (at ${describeExtent(other.extent)})`);
  return { ...verdict, loss: verdict.loss + named.join(''), shown: richer.map((other) => other.extent!.position) };
}

/** No declared loss covers what can be read of a damaged copy, because a person may be able to repair that. */
function besideDamagedCopies(ballot: Ballot, own: Verdict): Verdict {
  const { name, extent, offset } = own;
  if (extent === undefined || own.fitness !== 'declared') return own;
  const hasMore = ({ isDamaged, extent: readable }: Observation): boolean =>
    isDamaged === true && readable !== undefined && !isAccountedFor(readable, extent, ballot.record?.promotions ?? []);
  return copiesIn(ballot).some(hasMore)
    ? { name, extent, offset, ...risky('has less than can be read of a damaged copy', UNKNOWN_LOSS) }
    : own;
}

/** These grounds rest on the record, which goes back with the store, and not on a comparison with the other copies. */
const OF_THE_RECORD: readonly Grounds[] = ['last-primary', 'synchronous', 'final', 'within-max-lag'];

/**
 * A copy that went on in another direction shows that a restarted one may be on the wrong side. It has left either after the last
 * promotion, or by a promotion that the record lacks.
 */
function besideForkedCopies(ballot: Ballot, own: Verdict): Verdict {
  const { name, extent, offset } = own;
  if (extent === undefined || !OF_THE_RECORD.includes(own.grounds) || !ballot.restarted.includes(name)) return own;
  const { promotions = [] } = ballot.record ?? {};
  const { fork, grounds } = promotions.at(-1) ?? {};
  const isFirst = grounds === 'founded' || grounds === 'adopted';
  const hasGoneOn = ({ extent: other, hasOutsideWrites }: Observation): boolean =>
    other !== undefined &&
    hasOutsideWrites !== true &&
    isForked(other, extent) &&
    (fork === undefined ? isFirst : reaches(other, fork) || isInUnknownHistory(other, extent, promotions)) &&
    !isAccountedFor(other, extent, promotions);
  return copiesIn(ballot).some(hasGoneOn)
    ? { name, extent, offset, ...risky('has parted from a copy that may have later writes', UNKNOWN_LOSS) }
    : own;
}

type Judgement = Omit<Verdict, 'name' | 'offset' | 'extent'>;

export const NO_LOSS = 'no acknowledged write';
const UNKNOWN_LOSS = 'an unknown amount of acknowledged writes';

const unfit = (why: string): Judgement => ({ fitness: 'unfit', grounds: 'approved', why, loss: '' });
const risky = (why: string, loss: string): Judgement => ({
  fitness: 'risky',
  grounds: 'approved',
  why,
  loss,
  waivedBytes: ANY_TAIL,
});
const lossless = (grounds: Grounds, why: string, waivedBytes: number): Judgement => ({
  fitness: 'lossless',
  grounds,
  why,
  loss: NO_LOSS,
  waivedBytes,
});

const holds = (observation: Observation | undefined, dataset: string | undefined): boolean =>
  observation?.data === 'present' && dataset !== undefined && observation.dataset === dataset;

export const isLastPrimary = (record: RoleRecord, name: string, { incarnation }: Observation): boolean =>
  name === record.primary && (record.incarnation ?? incarnation) === incarnation;

function judge(ballot: Comparison, name: string, observation: Observation | undefined): Judgement {
  const { record } = ballot;
  if (observation === undefined) return unfit('does not report');
  if (observation.role === 'unmanaged') return unfit('is run by something other than Reknit');
  if (ballot.discarded.includes(name)) return unfit('has a copy that an operator has discarded');
  if (isSuperseded(record, observation)) return unfit('has data that a restore has replaced');
  if (!mayBePrimary(ballot, name) && name !== record?.primary) return unfit('is listed in replication.neverPromote');
  if (observation.isDisplaced === true && observation.position === undefined) return unfit('has not loaded its data directory');
  return (holds(observation, ballot.dataset) ? judgeWithData : judgeWithoutData)(ballot, name, observation);
}

function judgeWithData(ballot: Comparison, name: string, observation: Observation): Judgement {
  const { record } = ballot;
  const resumes = observation.canResume === true && (record === undefined || isLastPrimary(record, name, observation));
  if (observation.role === 'stopped' && observation.isDamaged === true)
    return unfit('has damaged data: unless another copy is sound, repair its files or restore a backup');
  if (observation.role !== (resumes ? 'stopped' : 'replica'))
    return unfit(`is ${observation.role === 'primary' ? 'not fenced' : observation.role}`);
  if (observation.upstream !== undefined) return unfit('has not left the last primary yet');
  if (record === undefined)
    return risky('has data, but the store has lost the record of the primary', 'whatever only another copy has');
  if (record.election?.isChosen === true && record.election.to === name)
    return { ...lossless('chosen', 'has the copy that an operator chose', ANY_TAIL), loss: 'what only the last primary has' };
  if (isLastPrimary(record, name, observation)) return judgeLastPrimary(ballot, record, observation);
  if (observation.fault !== undefined) return unfit(`cannot take writes: ${observation.fault}`);
  const judgement = judgeReplica(ballot, record, name, observation);
  return (judgement.fitness === 'risky' && judgeAgainstAll(ballot, record, name, observation)) || judgement;
}

/**
 * No copy of the dataset stands against the adoption of other data. Without a record, neither does one that stays stopped: it is
 * damaged, or its agent remembers yet another dataset. An adoption leaves it untouched.
 */
export const mayAdoptBeside = ({ record, dataset, seen }: Ballot): boolean =>
  [...seen.values()].every(
    (each) => !holds(each, dataset) || (record === undefined && each?.role === 'stopped' && each.canResume !== true),
  );

function judgeWithoutData(ballot: Ballot, name: string, { data }: Observation): Judgement {
  const { record, dataset, seen, adopt, kept } = ballot;
  if (data !== 'present' && kept.includes(name)) return unfit('lacks its volume');
  const grounds = data === 'present' ? 'adopted' : 'founded';
  if (dataset === undefined && name === record?.primary)
    return { ...lossless(grounds, 'was creating the first copy', 0), founds: true };
  const why = data === 'present' ? 'has the data of another database' : data === 'broken' ? 'has damaged data' : 'has no data';
  const adopted = adopt !== undefined && seen.get(adopt)?.data === 'present' ? adopt : undefined;
  const hasHolder = [...seen.values()].some((each) => holds(each, dataset));
  const mayFound = adopted === undefined ? !hasHolder && data !== 'present' : name === adopted && mayAdoptBeside(ballot);
  if (!mayFound || data === 'broken') return unfit(why);
  const instead = adopted === undefined ? 'it starts empty' : 'the data of replication.adopt replace them';
  const where = hasHolder ? 'which only a stopped instance has' : 'which no instance that reports has';
  return { ...risky(why, `ALL DATA of the database, ${where}; ${instead}`), grounds, founds: true };
}

/** It lacks something that the last primary had at its promotion, or has acknowledged since. */
const lacksAcknowledged = ({ record, watermark }: Ballot, extent: Extent | undefined): boolean =>
  extent !== undefined && [record?.promotions?.at(-1)?.fork, watermark?.position].some((each) => each && !reaches(extent, each));

/** Returns undefined if the watermark is unknown, or the copy is on another line. */
export function lagToWatermark({ record, watermark }: Ballot, extent: Extent): number | undefined {
  const { fork } = record?.promotions?.at(-1) ?? {};
  const last = watermark?.position;
  if (last === undefined) return undefined;
  if (reaches(extent, last)) return 0;
  // A Redis that never had a replica does not count its writes, so its offset stays at the fork.
  const ends = fork !== undefined && last.offset > fork.offset + 1 ? [last, fork] : [last];
  return isWithin(extent.position, ends) ? last.offset - extent.position.offset : undefined;
}

/** Lists the copies whose writes count: a kept one has waited for a person since an earlier election. */
const copiesIn = ({ seen, dataset, kept }: Ballot): readonly Observation[] =>
  [...seen].flatMap(([name, each]) => (each && holds(each, dataset) && !kept.includes(name) ? [each] : []));

/** Only flushed writes are replicated, so a primary that is behind a replica has lost some. */
function judgeLastPrimary(ballot: Ballot, record: RoleRecord, { extent }: Observation): Judgement {
  const isOutrun = copiesIn(ballot).some(
    ({ extent: other }) => isAhead(other, extent) && !isAccountedFor(other!, extent!, record.promotions ?? []),
  );
  return lacksAcknowledged(ballot, extent) || isOutrun
    ? risky('is the last primary, but its disk has lost writes', UNKNOWN_LOSS)
    : lossless('last-primary', 'is the last primary, with all its data', 0);
}

function judgeReplica(ballot: Ballot, record: RoleRecord, name: string, observation: Observation): Judgement {
  const { election, synchronous } = record;
  const { extent, position } = observation;
  const isComplete = !lacksAcknowledged(ballot, extent);
  if (ballot.kept.includes(name)) return risky('has a copy that was kept apart', 'every write since it was detached');
  if (synchronous.some((copy) => copy.name === name && copy.incarnation === observation.incarnation))
    return isComplete
      ? lossless('synchronous', 'is the synchronous replica', ANY_TAIL)
      : risky('is the synchronous replica, but its disk has lost writes', UNKNOWN_LOSS);
  if (isComplete && election?.isFinal === true && election.last !== undefined && lagBehind(election.last, position) === 0)
    return lossless('final', 'has the final position of the last primary', ANY_TAIL);
  return judgeByLag(ballot, record, observation);
}

function judgeByLag(
  { reference, maxLagBytes, watermark }: Ballot,
  { mode, election }: RoleRecord,
  { extent, position }: Observation,
): Judgement {
  const heardLag = reference && lagBehind(reference, position);
  if (heardLag === undefined) return risky('is behind the last primary by an unknown amount', UNKNOWN_LOSS);
  const lag = Math.max(heardLag, extent && watermark ? watermark.position.offset - extent.position.offset : 0);
  const why = `is ${formatBytes(lag)} behind the last known position of the primary`;
  const loss = `${formatBytes(lag)} of changes, and what the primary acknowledged after its last report`;
  if (mode !== 'async') return risky(`is not the synchronous replica, and ${why}`, loss);
  if (election?.cause === 'switchover') return risky(`${why}, and a switchover must lose nothing`, loss);
  return lag <= maxLagBytes
    ? { fitness: 'declared', grounds: 'within-max-lag', why, loss, waivedBytes: ANY_TAIL }
    : risky(`${why}, which is more than maxLag`, loss);
}

/** Once every instance has told what it holds, no better copy can turn up except on a volume that is away. */
function judgeAgainstAll(ballot: Comparison, record: RoleRecord, name: string, own: Observation): Judgement | undefined {
  const { seen, dataset, maxLagBytes, late } = ballot;
  const { extent } = own;
  const hasTold = (each: Observation | undefined): boolean =>
    each !== undefined &&
    (!holds(each, dataset) ||
      each.isDamaged === true ||
      each.canResume === true ||
      (each.role === 'replica' && each.upstream === undefined));
  const haveAllTold = [...seen].every(([other, each]) => hasTold(each) || late.includes(other));
  if (record.mode !== 'async' || ballot.kept.includes(name) || !haveAllTold) return undefined;
  const copies = copiesIn(ballot);
  const best = { fitness: 'declared', grounds: 'most-advanced', loss: 'the writes that had reached no disk' } as const;
  // Files that an older version left have no position.
  if (extent === undefined)
    return name === record.primary &&
      late.length === 0 &&
      own.isRestored === true &&
      copies.every((each) => (each.extent ?? each.position) === undefined)
      ? { ...best, why: 'is the last primary, and all instances have restarted' }
      : undefined;
  const rivals = [...seen].flatMap(([other, each]) =>
    each && copies.includes(each) && (each.isDamaged === true || mayBePrimary(ballot, other)) ? (each.extent ?? []) : [],
  );
  if (!rivals.every((other) => isAccountedFor(other, extent, record.promotions ?? []))) return undefined;
  const lag = lagToWatermark(ballot, extent);
  const isWithinMaxLag = lag !== undefined && lag <= maxLagBytes;
  const isUnmeasured = ballot.watermark === undefined && !lacksAcknowledged(ballot, extent);
  if (late.length > 0) {
    const loss = `the writes that had reached no disk except that of ${late.join(' or ')}, up to maxLag`;
    const why = 'has the most advanced of the copies that report';
    return isWithinMaxLag || isUnmeasured ? { ...best, why, loss, late, waivedBytes: maxLagBytes } : undefined;
  }
  // What lies behind the damage of the others may be far more, and no second copy shows that this one was current.
  const isOnlySurvivor = copies.length > 1 && copies.every((each) => each === own || each.isDamaged === true);
  if (isOnlySurvivor && name !== record.primary && lag !== 0) return undefined;
  const why = 'has the most advanced of all copies';
  if (isWithinMaxLag) return { ...best, why, waivedBytes: maxLagBytes };
  // A crash loses what the primary's persistence allows, however much that is. An orderly stop saves everything.
  const last = seen.get(record.primary);
  const hasCrashed = last?.isRestored === true && last.extent !== undefined && record.election?.cause !== 'stop';
  return hasCrashed || isUnmeasured ? { ...best, why } : undefined;
}
