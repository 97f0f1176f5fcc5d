// Orders the candidates of an election. Each step keeps the best of those that the step before it has left, and
// docs/database-copies.md lists the steps under the same names.
import { type Ballot, isInQuestion, judgeCandidates, lagToWatermark, ORDER, type Verdict } from './eligibility.js';
import { isAhead, isForked } from './extent.js';

/** Returns the scores of a candidate among its remaining rivals. Lower is better, and a later score only breaks a tie. */
type RankingStep = (ballot: Ballot, own: Verdict, rivals: readonly Verdict[]) => readonly number[];

const STEPS: readonly RankingStep[] = [byLoss, byStanding, byPosition, byFork, byPreference];

/** Returns a verdict for each instance, the best candidate first. A tie goes to the one that is declared first. */
export function rankCandidates(ballot: Ballot): readonly Verdict[] {
  const ranking: Verdict[] = [];
  for (let left = judgeCandidates(ballot); left.length > 0; left = left.filter((each) => each !== ranking.at(-1)))
    ranking.push(STEPS.reduce((rivals, step) => bestOf(rivals, (own) => step(ballot, own, rivals)), left)[0]!);
  return ranking;
}

function bestOf(rivals: readonly Verdict[], scoresOf: (own: Verdict) => readonly number[]): readonly Verdict[] {
  const scores = rivals.map(scoresOf);
  const compare = (left: readonly number[], right: readonly number[]): number =>
    left.map((score, at) => score - right[at]!).find((difference) => difference !== 0) ?? 0;
  const [best] = scores.toSorted(compare);
  return rivals.filter((_, at) => compare(scores[at]!, best!) === 0);
}

function byLoss(_: Ballot, { fitness }: Verdict): readonly number[] {
  return [ORDER.indexOf(fitness)];
}

const STANDINGS = ['chosen', 'continued by hand', 'known', 'kept', 'unknown'] as const;

function byStanding(ballot: Ballot, own: Verdict, rivals: readonly Verdict[]): readonly number[] {
  return [STANDINGS.indexOf(standingOf(ballot, own, rivals))];
}

/** Promoting a known copy destroys nothing, because the copy in question is then kept. Only the last primary's goes before it. */
function standingOf(ballot: Ballot, own: Verdict, rivals: readonly Verdict[]): (typeof STANDINGS)[number] {
  const { name, grounds, extent, offset } = own;
  if (grounds === 'chosen') return 'chosen';
  const isKept = ballot.kept.includes(name);
  if (!isKept && !isInQuestion(ballot, name)) return offset < 0 ? 'unknown' : 'known';
  const lacksWrites = rivals.some((other) => isAhead(other.extent, extent) || isForked(other.extent, extent));
  if (!isKept && name === ballot.record?.primary && !lacksWrites) return 'continued by hand';
  return offset < 0 ? 'unknown' : 'kept';
}

/** Counts the rivals that are ahead. Copies in memory have only an offset. */
function byPosition(ballot: Ballot, own: Verdict, rivals: readonly Verdict[]): readonly number[] {
  // A lossless copy that never stopped has every acknowledged write, so no lead over it can spoil a handover.
  const isComplete = own.fitness === 'lossless' && !ballot.restarted.includes(own.name);
  const counts = ({ name }: Verdict): boolean =>
    !isComplete || (own.name !== ballot.record?.election?.to && !isLeaving(ballot, name));
  const leads = ({ extent, offset }: Verdict): boolean =>
    (extent ?? own.extent) === undefined ? offset > own.offset : isAhead(extent, own.extent);
  return [rivals.filter((other) => counts(other) && leads(other)).length];
}

/** Of two forks, the one in which the last primary wrote comes first, and otherwise the one that was written last. */
function byFork(ballot: Ballot, { extent }: Verdict, rivals: readonly Verdict[]): readonly number[] {
  if (extent === undefined || !rivals.some((other) => isForked(extent, other.extent))) return [0, 0];
  return [lagToWatermark(ballot, extent) ?? Number.MAX_SAFE_INTEGER, -(extent.writtenAt ?? 0)];
}

function byPreference(ballot: Ballot, own: Verdict): readonly number[] {
  const { name, grounds, extent, offset } = own;
  return [
    // A copy that has just loaded its files does not displace an equal one, whose plan a person may be reading.
    Number(grounds === 'most-advanced'),
    ROLES.indexOf(roleOf(ballot, own)),
    -(extent?.atMost ?? offset),
    Number(ballot.seen.get(name)?.replayBlockedBy !== undefined),
    Number(name !== ballot.adopt),
    Number(isLeaving(ballot, name)),
  ];
}

const ROLES = ['successor', 'last primary', 'other', 'leaving'] as const;

function roleOf(ballot: Ballot, { name, fitness }: Verdict): (typeof ROLES)[number] {
  const { primary, election } = ballot.record ?? {};
  if (name === election?.to && fitness === 'lossless') return 'successor';
  if (name !== primary) return 'other';
  if (!isLeaving(ballot, name)) return 'last primary';
  return fitness === 'lossless' ? 'leaving' : 'other';
}

/** It is the last primary, and has given its role up. */
function isLeaving({ record, seen }: Ballot, name: string): boolean {
  const cause = name === record?.primary ? record.election?.cause : undefined;
  return cause === 'switchover' || cause === 'fault' || (cause === 'stop' && seen.get(name)?.canResume !== true);
}
