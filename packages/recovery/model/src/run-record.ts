// What is remembered of the runs of one instance of a job. Its host keeps this in the journal, and in the placement record if the job
// can move, so the next host reads it together with the right to start it. A version is an opaque digest, and the order of versions is
// that in which they have begun.

export interface RunRecord {
  /** It rises with each change, so the higher of two copies counts. */
  readonly sequence: number;
  /** The version that has begun last. */
  readonly begun: string;
  /** The revision of the fleet that its host had then. */
  readonly revision?: number | undefined;
  /** The versions before that, the newest first. */
  readonly superseded: readonly string[];
  /** The version that has last exited with 0. */
  readonly finished?: string | undefined;
  /** The superseded versions that had finished. An order to run an earlier one empties it, because the data may be older too. */
  readonly passed?: readonly string[] | undefined;
}

/** What a start of a job would run on this host now. */
export interface JobVersion {
  readonly digest: string;
  /** The last revision of the fleet that this host has taken. */
  readonly revision?: number | undefined;
  /** The version that a failure of the present rollout would restore. */
  readonly replaces?: string | undefined;
}

/** The version of a way back is listed again by each run, and a host that is further behind is known by its revision. */
const SUPERSEDED_MAX = 32;

export function isSuperseded({ digest, revision }: JobVersion, record: RunRecord): boolean {
  const isBehind = revision !== undefined && revision < (record.revision ?? 0);
  return digest !== record.begun && (isBehind || record.superseded.includes(digest));
}

export function withBegun(record: RunRecord | undefined, { digest, revision, replaces }: JobVersion): RunRecord {
  if (record?.begun === digest) return record;
  const { sequence = 0, begun, superseded = [], finished } = record ?? {};
  const earlier = [...new Set([replaces ?? [], begun ?? [], superseded].flat())].filter((each) => each !== digest);
  const kept = earlier.slice(0, SUPERSEDED_MAX);
  const hasPassed = (each: string): boolean => (each === begun && each === finished) || record?.passed?.includes(each) === true;
  const passed = superseded.includes(digest) ? [] : kept.filter(hasPassed);
  return { sequence: sequence + 1, begun: digest, revision, superseded: kept, finished, passed };
}

export const withFinished = (record: RunRecord): RunRecord =>
  record.finished === record.begun ? record : { ...record, sequence: record.sequence + 1, finished: record.begun };

export const isNewer = (one: RunRecord | undefined, other: RunRecord | undefined): boolean =>
  (one?.sequence ?? 0) > (other?.sequence ?? 0);

/** With `done` a job that runs once for the fleet has finished in this version. */
export type SpentJob = 'superseded' | 'done';
