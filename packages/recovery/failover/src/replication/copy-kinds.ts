// Gives each copy one kind, and its server one state. The rules for promoting and overwriting read these, and not a driver's flags.
import type { Extent, Observation } from '@reknit/model';
import { mayHoldAnything } from './extent.js';
import { isSuperseded, type RoleRecord } from './record.js';

/** What an instance holds. Only data of the database have an extent. */
export type Content =
  /** It does not report. */
  | { readonly kind: 'absent'; readonly extent?: undefined }
  /** It has no data. An interrupted rewind leaves `broken` ones, which are worth no more. */
  | { readonly kind: 'empty' | 'broken'; readonly extent?: undefined }
  /** It has the data of another database, or those that a restore has replaced. */
  | { readonly kind: 'foreign' | 'superseded'; readonly extent?: undefined }
  /** Its process has streamed or led, and so has lost nothing. Data that only memory holds have no extent. */
  | { readonly kind: 'current'; readonly extent: Extent | undefined }
  /** It has only what its disk has kept. There is no extent while it loads, nor for the files of an older version. */
  | { readonly kind: 'restarted'; readonly extent: Extent | undefined }
  /** It has at least its extent, which ends at the damage. */
  | { readonly kind: 'damaged'; readonly extent: Extent | undefined; readonly isWrittenByHand: boolean }
  /** A server that Reknit did not start has written it, so it may have writes that no offset shows. */
  | { readonly kind: 'written-by-hand'; readonly extent: Extent | undefined }
  /** It has loaded files that should have a position, and have none. */
  | { readonly kind: 'unknown'; readonly extent?: undefined };

export type Kind = Content['kind'];

export type Server =
  /** These two have a final position: a replica that follows nobody, and a cleanly stopped primary that would start as one. */
  | 'detached'
  | 'resumable'
  | 'following'
  | 'stopped'
  | 'starting'
  | 'primary'
  /** Something other than Reknit runs it. */
  | 'unmanaged'
  /** Its data directory was exchanged under it, and it tells no position. */
  | 'displaced';

interface Database {
  readonly record: RoleRecord | undefined;
  readonly dataset: string | undefined;
}

export function contentOf(
  observation: Observation | undefined,
  { record, dataset }: Database,
  ifIntact: 'current' | 'restarted' = 'restarted',
): Content {
  if (observation === undefined) return { kind: 'absent' };
  const { data, extent } = observation;
  if (data !== 'present') return { kind: data === 'broken' ? 'broken' : 'empty' };
  if (isSuperseded(record, observation)) return { kind: 'superseded' };
  if (dataset === undefined || observation.dataset !== dataset) return { kind: 'foreign' };
  const isWrittenByHand = observation.hasOutsideWrites === true;
  if (!isWrittenByHand && mayHoldAnything(observation)) return { kind: 'unknown' };
  if (observation.isDamaged === true) return { kind: 'damaged', extent, isWrittenByHand };
  return isWrittenByHand ? { kind: 'written-by-hand', extent } : { kind: ifIntact, extent };
}

export function serverOf({ role, upstream, canResume, isDisplaced, position }: Observation): Server {
  if (role === 'unmanaged') return role;
  if (isDisplaced === true && position === undefined) return 'displaced';
  if (role === 'replica') return upstream === undefined ? 'detached' : 'following';
  return role === 'stopped' && canResume === true ? 'resumable' : role;
}

const OF_THE_DATABASE: readonly Kind[] = ['current', 'restarted', 'damaged', 'written-by-hand', 'unknown'];

export const isOfDatabase = ({ kind }: Content): boolean => OF_THE_DATABASE.includes(kind);

export const isWrittenByHand = (content: Content): boolean =>
  content.kind === 'written-by-hand' || (content.kind === 'damaged' && content.isWrittenByHand);

/** No position shows all that it holds. */
export const isUnmeasurable = (content: Content): boolean => content.kind === 'unknown' || isWrittenByHand(content);
