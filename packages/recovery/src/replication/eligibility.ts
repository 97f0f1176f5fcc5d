// Judges what the promotion of each instance would lose. It reads only the record and the instances' reports.
import type { Observation } from './driver.js';
import { isSuperseded, lagBehind, type Reference, type RoleRecord } from './record.js';
import { formatBytes, mayBePrimary } from './step.js';

/** `declared` loses no more than the mode allows. `risky` needs an approval, and `unfit` cannot be promoted at all. */
export type Fitness = 'lossless' | 'declared' | 'risky' | 'unfit';

export interface Verdict {
  readonly name: string;
  readonly fitness: Fitness;
  /** It follows the instance's name. */
  readonly why: string;
  readonly loss: string;
  readonly offset: number;
  /** It has none of the component's data, and would begin a new dataset. */
  readonly founds?: true;
}

export interface Ballot {
  /** It is absent if the store has lost it. */
  readonly record: RoleRecord | undefined;
  readonly dataset: string | undefined;
  /** The last known position of the primary, if that is recent enough to bound the loss. */
  readonly reference: Reference | undefined;
  readonly maxLagBytes: number;
  readonly adopt: string | undefined;
  readonly neverPromote?: readonly string[] | undefined;
  /** The fresh observation of each declared instance, in the order of the declaration. */
  readonly seen: ReadonlyMap<string, Observation | undefined>;
}

const ORDER: readonly Fitness[] = ['lossless', 'declared', 'risky', 'unfit'];

/** Returns a verdict for each instance, the best candidate first. */
export function rankCandidates(ballot: Ballot): readonly Verdict[] {
  const { primary, election } = ballot.record ?? {};
  const resumes = ballot.seen.get(primary ?? '')?.canResume === true;
  const isLeaving = election?.cause === 'switchover' || election?.cause === 'fault' || (election?.cause === 'stop' && !resumes);
  const blocked = ({ name }: Verdict): number => Number(ballot.seen.get(name)?.replayBlockedBy !== undefined);
  const preference = ({ name }: Verdict): number => (name === election?.to ? 0 : name !== primary ? 2 : isLeaving ? 3 : 1);
  return [...ballot.seen]
    .map(
      ([name, observation]): Verdict => ({
        name,
        offset: observation?.position?.offset ?? -1,
        ...judge(ballot, name, observation),
      }),
    )
    .sort(
      (left, right) =>
        ORDER.indexOf(left.fitness) - ORDER.indexOf(right.fitness) ||
        (left.fitness === 'lossless' ? preference(left) - preference(right) : 0) ||
        right.offset - left.offset ||
        blocked(left) - blocked(right) ||
        Number(right.name === ballot.adopt) - Number(left.name === ballot.adopt) ||
        preference(left) - preference(right),
    );
}

type Judgement = Omit<Verdict, 'name' | 'offset'>;

export const NO_LOSS = 'no acknowledged write';

const unfit = (why: string): Judgement => ({ fitness: 'unfit', why, loss: '' });
const lossless = (why: string): Judgement => ({ fitness: 'lossless', why, loss: NO_LOSS });

const holds = (observation: Observation | undefined, dataset: string | undefined): boolean =>
  observation?.data === 'present' && dataset !== undefined && observation.dataset === dataset;

export const isLastPrimary = (record: RoleRecord, name: string, { incarnation }: Observation): boolean =>
  name === record.primary && (record.incarnation ?? incarnation) === incarnation;

function judge(ballot: Ballot, name: string, observation: Observation | undefined): Judgement {
  const { record } = ballot;
  if (observation === undefined) return unfit('does not report');
  if (observation.role === 'unmanaged') return unfit('is run by something other than Reknit');
  if (isSuperseded(record, observation)) return unfit('has data that a restore has replaced');
  if (!mayBePrimary(ballot, name) && name !== record?.primary) return unfit('is listed in replication.neverPromote');
  return (holds(observation, ballot.dataset) ? judgeWithData : judgeWithoutData)(ballot, name, observation);
}

function judgeWithData(ballot: Ballot, name: string, observation: Observation): Judgement {
  const { record } = ballot;
  const resumes = observation.canResume === true && (record === undefined || isLastPrimary(record, name, observation));
  if (observation.role !== (resumes ? 'stopped' : 'replica'))
    return unfit(`is ${observation.role === 'primary' ? 'not fenced' : observation.role}`);
  if (observation.upstream !== undefined) return unfit('has not left the last primary yet');
  if (record === undefined)
    return {
      fitness: 'risky',
      why: 'has data, but the store has lost the record of the primary',
      loss: 'whatever only another copy has',
    };
  if (isLastPrimary(record, name, observation)) return lossless('is the last primary, with all its data');
  if (observation.fault !== undefined) return unfit(`cannot take writes: ${observation.fault}`);
  return judgeReplica(ballot, record, name, observation);
}

function judgeWithoutData({ record, dataset, seen, adopt }: Ballot, name: string, { data }: Observation): Judgement {
  if (dataset === undefined && name === record?.primary) return { ...lossless('was creating the first copy'), founds: true };
  const why = data === 'present' ? 'has the data of another database' : data === 'broken' ? 'has damaged data' : 'has no data';
  const adopted = adopt !== undefined && seen.get(adopt)?.data === 'present' ? adopt : undefined;
  const hasHolder = [...seen.values()].some((each) => holds(each, dataset));
  if (hasHolder || data === 'broken' || (adopted === undefined ? data === 'present' : name !== adopted)) return unfit(why);
  const instead = adopted === undefined ? 'it starts empty' : 'the data of replication.adopt replace them';
  return {
    fitness: 'risky',
    why,
    loss: `ALL DATA of the database, which no instance that reports has; ${instead}`,
    founds: true,
  };
}

function judgeReplica(
  { reference, maxLagBytes, seen }: Ballot,
  record: RoleRecord,
  name: string,
  observation: Observation,
): Judgement {
  const { election, mode, synchronous, primary } = record;
  const lag = reference && lagBehind(reference, observation.position);
  if (synchronous.some((copy) => copy.name === name && copy.incarnation === observation.incarnation))
    return lossless('is the synchronous replica');
  if (election?.isFinal === true && election.last !== undefined && lagBehind(election.last, observation.position) === 0)
    return lossless('has the final position of the last primary');
  const haveAllRestarted = [...seen.values()].every((each) => each?.role === 'replica' && each.position === undefined);
  if (name === primary && observation.isRestored === true && haveAllRestarted)
    return {
      fitness: 'declared',
      why: 'is the last primary, and all instances have restarted',
      loss: 'the writes that had not reached its disk',
    };
  if (lag === undefined)
    return {
      fitness: 'risky',
      why: 'is behind the last primary by an unknown amount',
      loss: 'an unknown amount of acknowledged writes',
    };
  const why = `is ${formatBytes(lag)} behind the last known position of the primary`;
  const loss = `${formatBytes(lag)} of changes, and what the primary acknowledged after its last report`;
  if (mode !== 'async') return { fitness: 'risky', why: `is not the synchronous replica, and ${why}`, loss };
  if (election?.cause === 'switchover') return { fitness: 'risky', why: `${why}, and a switchover must lose nothing`, loss };
  return lag <= maxLagBytes
    ? { fitness: 'declared', why, loss }
    : { fitness: 'risky', why: `${why}, which is more than maxLag`, loss };
}
