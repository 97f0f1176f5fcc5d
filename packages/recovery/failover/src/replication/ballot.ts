// What an election knows. `classify` turns the reports into the terms that eligibility.ts and ranking.ts read: for each copy its kind,
// its place in the record, and its relation to the positions that the last primary had.
import type { Extent, Observation, Position } from '@reknit/model';
import { type Content, contentOf, isUnmeasurable, type Server, serverOf } from './copy-kinds.js';
import { isWithin, reaches } from './extent.js';
import { hadNoOther, lagBehind, type Reference, type RoleRecord, type Watermark } from './record.js';
import { mayBePrimary } from './step.js';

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

export type Candidate = Content & Marks & Instance;

interface Instance {
  readonly name: string;
  /** It is absent if the instance does not report. */
  readonly server: Server | undefined;
  /**
   * What the record says of this very copy. Moved files make a new one, and so does the restart of a Redis. That is a plain `replica`,
   * unless its instance was the only one.
   */
  readonly office: 'last-primary' | 'only-copy' | 'synchronous' | 'replica';
  /** Unless it is `none`, a person has been told of it, and its writes hold no election up. */
  readonly custody: 'none' | 'kept' | 'discarded';
  /** How far it has got, also without an extent. */
  readonly offset: number | undefined;
  /** What a Redis has read its data back from. A snapshot may be much older than a log. */
  readonly loadedFrom: 'log' | 'snapshot' | undefined;
  /** Why it cannot take writes. */
  readonly fault: string | undefined;
  readonly isReplayBlocked: boolean;
  readonly isNeverPromoted: boolean;
}

/** Its relation to what the last primary had. A lag is in bytes, and absent if the two cannot be compared. */
interface Marks {
  /** It certainly lacks something that the last primary had at its promotion, or has acknowledged since. */
  readonly lacksAcknowledged: boolean;
  /** It has all that the last primary had when that ended its writes. */
  readonly hasFinalPosition: boolean;
  readonly lagToWatermark: number | undefined;
  /** The lag to the primary's last report, or to the watermark if that is further. */
  readonly lagToReport: number | undefined;
}

export interface Field extends Omit<Ballot, 'seen' | 'kept' | 'discarded' | 'restarted' | 'neverPromote'> {
  /** Each declared instance, in the order of the declaration. */
  readonly candidates: readonly Candidate[];
}

export function classify(ballot: Ballot): Field {
  return { candidates: [...ballot.seen].map(([name, observation]) => candidateOf(ballot, name, observation)), ...ballot };
}

/** It may be the best copy whatever the positions say, and nobody has been told of it yet. */
export const isInQuestion = (candidate: Candidate): boolean => isUnmeasurable(candidate) && candidate.custody === 'none';

export const isLastPrimary = (record: RoleRecord, name: string, { incarnation }: Observation): boolean =>
  name === record.primary && (record.incarnation ?? incarnation) === incarnation;

function candidateOf(ballot: Ballot, name: string, observation: Observation | undefined): Candidate {
  const content = contentOf(observation, ballot, ballot.restarted.includes(name) ? 'restarted' : 'current');
  const { position, isRestored, hasLog, fault, replayBlockedBy } = observation ?? {};
  return {
    name,
    server: observation && serverOf(observation),
    office: officeOf(ballot, name, observation),
    custody: ballot.discarded.includes(name) ? 'discarded' : ballot.kept.includes(name) ? 'kept' : 'none',
    offset: (content.extent?.position ?? position)?.offset,
    loadedFrom: isRestored !== true ? undefined : hasLog === true ? 'log' : 'snapshot',
    fault,
    isReplayBlocked: replayBlockedBy !== undefined,
    isNeverPromoted: !mayBePrimary(ballot, name),
    ...marksOf(ballot, content.extent, position),
    ...content,
  };
}

function officeOf({ record }: Ballot, name: string, observation: Observation | undefined): Instance['office'] {
  if (record === undefined || observation === undefined) return 'replica';
  if (isLastPrimary(record, name, observation)) return 'last-primary';
  if (hadNoOther(record, name)) return 'only-copy';
  const isRecorded = record.synchronous.some((copy) => copy.name === name && copy.incarnation === observation.incarnation);
  return isRecorded ? 'synchronous' : 'replica';
}

function marksOf({ record, watermark, reference }: Ballot, extent: Extent | undefined, position: Position | undefined): Marks {
  const { isFinal, last } = record?.election ?? {};
  const fork = record?.promotions?.at(-1)?.fork;
  const acknowledged = watermark?.position;
  const heardLag = reference && lagBehind(reference, position);
  const missedBytes = extent && acknowledged ? acknowledged.offset - extent.position.offset : 0;
  return {
    lacksAcknowledged: extent !== undefined && [fork, acknowledged].some((each) => each && !reaches(extent, each)),
    hasFinalPosition: isFinal === true && last !== undefined && lagBehind(last, position) === 0,
    lagToWatermark: extent && acknowledged && lagTo(acknowledged, fork, extent),
    lagToReport: heardLag === undefined ? undefined : Math.max(heardLag, missedBytes),
  };
}

/** Returns undefined if the copy is on another line. */
function lagTo(watermark: Position, fork: Position | undefined, extent: Extent): number | undefined {
  if (reaches(extent, watermark)) return 0;
  // A Redis that never had a replica does not count its writes, so its offset stays at the fork.
  const ends = fork !== undefined && watermark.offset > fork.offset + 1 ? [watermark, fork] : [watermark];
  return isWithin(extent.position, ends) ? watermark.offset - extent.position.offset : undefined;
}
