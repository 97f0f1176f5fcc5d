// Orders the candidates of an election. Each step keeps the best of those that the step before it has left, and
// docs/reference/copies.md lists the steps under the same names.
import { type Ballot, type Candidate, classify, type Field, isInQuestion } from './ballot.js';
import { judgeCandidates, type Verdict } from './eligibility.js';
import { relationOf } from './extent.js';
import type { Fitness } from './promotions.js';

interface Entry extends Verdict {
  readonly copy: Candidate;
}

/** Returns the scores of a candidate among its remaining rivals. Lower is better, and a later score only breaks a tie. */
type RankingStep = (field: Field, own: Entry, rivals: readonly Entry[]) => readonly number[];

const STEPS: readonly RankingStep[] = [byLoss, byStanding, byPosition, byFork, byPreference];

/** Returns a verdict for each instance, the best candidate first. A tie goes to the one that is declared first. */
export function rankCandidates(ballot: Ballot): readonly Verdict[] {
  const field = classify(ballot);
  const entries = judgeCandidates(field).map((verdict, at): Entry => ({ copy: field.candidates[at]!, ...verdict }));
  const ranking: Entry[] = [];
  for (let left = entries; left.length > 0; left = left.filter((each) => each !== ranking.at(-1)))
    ranking.push(STEPS.reduce((rivals, step) => bestOf(rivals, (own) => step(field, own, rivals)), left)[0]!);
  return ranking;
}

function bestOf(rivals: Entry[], scoresOf: (own: Entry) => readonly number[]): Entry[] {
  const scores = rivals.map(scoresOf);
  const compare = (left: readonly number[], right: readonly number[]): number =>
    left.map((score, at) => score - right[at]!).find((difference) => difference !== 0) ?? 0;
  const [best] = scores.toSorted(compare);
  return rivals.filter((_, at) => compare(scores[at]!, best!) === 0);
}

const FITNESSES: readonly Fitness[] = ['lossless', 'declared', 'risky', 'unfit'];

function byLoss(_: Field, { fitness }: Entry): readonly number[] {
  return [FITNESSES.indexOf(fitness)];
}

const STANDINGS = ['chosen', 'continued by hand', 'known', 'kept', 'unknown'] as const;

function byStanding(field: Field, own: Entry, rivals: readonly Entry[]): readonly number[] {
  return [STANDINGS.indexOf(standingOf(field, own, rivals))];
}

/** Promoting a known copy destroys nothing, because the copy in question is then kept. Only the last primary's goes before it. */
function standingOf(field: Field, own: Entry, rivals: readonly Entry[]): (typeof STANDINGS)[number] {
  const { name, grounds, copy, offset } = own;
  if (grounds === 'chosen') return 'chosen';
  const isKept = copy.custody !== 'none';
  if (!isKept && !isInQuestion(copy)) return offset < 0 ? 'unknown' : 'known';
  const lacksWrites = rivals.some((other) => ['behind', 'forked'].includes(relationOf(own, other)));
  if (!isKept && name === field.record?.primary && !lacksWrites) return 'continued by hand';
  return offset < 0 ? 'unknown' : 'kept';
}

/** Counts the rivals that are ahead. Copies in memory have only an offset. */
function byPosition(field: Field, own: Entry, rivals: readonly Entry[]): readonly number[] {
  // A lossless copy that never stopped has every acknowledged write, so no lead over it can spoil a handover.
  const isComplete = own.fitness === 'lossless' && own.copy.kind === 'current';
  const counts = (other: Entry): boolean => !isComplete || (own.name !== field.record?.election?.to && !isLeaving(field, other));
  const leads = (other: Entry): boolean =>
    (other.extent ?? own.extent) === undefined ? other.offset > own.offset : relationOf(other, own) === 'ahead';
  return [rivals.filter((other) => counts(other) && leads(other)).length];
}

/** Of two forks, the one in which the last primary wrote comes first, and otherwise the one that was written last. */
function byFork(_: Field, own: Entry, rivals: readonly Entry[]): readonly number[] {
  if (!rivals.some((other) => relationOf(own, other) === 'forked')) return [0, 0];
  return [own.copy.lagToWatermark ?? Number.MAX_SAFE_INTEGER, -(own.extent?.writtenAt ?? 0)];
}

function byPreference(field: Field, own: Entry): readonly number[] {
  const { name, grounds, extent, offset } = own;
  return [
    // A copy that has just loaded its files does not displace an equal one, whose plan a person may be reading.
    Number(grounds === 'most-advanced'),
    ROLES.indexOf(roleOf(field, own)),
    -(extent?.atMost ?? offset),
    Number(own.copy.isReplayBlocked),
    Number(name !== field.adopt),
    Number(isLeaving(field, own)),
  ];
}

const ROLES = ['successor', 'last primary', 'other', 'leaving'] as const;

function roleOf(field: Field, own: Entry): (typeof ROLES)[number] {
  const { name, fitness } = own;
  const { primary, election } = field.record ?? {};
  if (name === election?.to && fitness === 'lossless') return 'successor';
  if (name !== primary) return 'other';
  if (!isLeaving(field, own)) return 'last primary';
  return fitness === 'lossless' ? 'leaving' : 'other';
}

/** It is the last primary, and has given its role up. */
function isLeaving({ record }: Field, { name, copy }: Entry): boolean {
  const cause = name === record?.primary ? record.election?.cause : undefined;
  return cause === 'switchover' || cause === 'fault' || (cause === 'stop' && copy.server !== 'resumable');
}
