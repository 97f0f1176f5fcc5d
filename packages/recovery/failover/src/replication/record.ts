// The record in `_system` that names the primary of a component. Every change of it is a compare-and-set.
import { type Millis, parseJson } from '@reknit/base';
import type { Observation, Position, ReplicationMode } from '@reknit/model';
import type { Promotion } from './promotions.js';

export const ROLE_RECORD_FORMAT = 1;
/** A record has this format once it has `restoring` or `superseded`. */
const RESTORED_RECORD_FORMAT = 2;
/** A copy that has missed more restores than this counts as another database, and is left alone. */
const SUPERSEDED_MAX = 32;
const BUDGET_WINDOW_MS: Millis = 600_000;

export const rolePrefix = (component: string): string => `reknit/roles/${component}/`;
export const recordKey = (component: string): string => `${rolePrefix(component)}record`;
/** The primary's agent holds this key by a lease. */
export const leaseKey = (component: string): string => `${rolePrefix(component)}lease`;

export interface Copy {
  readonly name: string;
  readonly incarnation: string;
}

/** How far a primary had come. */
export interface Reference {
  readonly position: Position;
  readonly forkedFrom?: Position | undefined;
}

/** The primary of this epoch has acknowledged the writes up to this position (watermark.ts). */
export interface Watermark {
  readonly dataset: string;
  readonly epoch: number;
  readonly position: Position;
  readonly writtenAt: number;
}

/** `restart` means that a new agent has found no process, and `expiry` that the primary's agent was not heard. */
export type ElectionCause = 'crash' | 'fault' | 'expiry' | 'restart' | 'stop' | 'switchover';

export interface Election {
  readonly cause: ElectionCause;
  readonly text: string;
  /** The time from the last sign of the primary to this record. */
  readonly afterMs: Millis;
  readonly to?: string | undefined;
  readonly by?: string | undefined;
  readonly last?: Reference | undefined;
  /** The primary has acknowledged nothing beyond `last`. */
  readonly isFinal?: boolean | undefined;
  /** The others give the last primary time to return. */
  readonly awaitsPrimary?: boolean | undefined;
  /** What the primary had when it stopped in order, and keeps only if it returns. */
  readonly unreplicated?: readonly string[] | undefined;
  /** `to` has a kept copy, and an operator has given up what that lacks. */
  readonly isChosen?: boolean | undefined;
  /** The primary had not failed: it was stopped or replaced on request. */
  readonly isPlanned?: boolean | undefined;
}

/** An unplanned end of a term that has served, with its primary and its wall-clock time. */
export interface Outage {
  readonly name: string;
  readonly at: number;
}

/** What to restore to get back the data that a restore has replaced. */
export interface Undo {
  readonly to: number;
  /** It is absent if the restore has stayed in its history. */
  readonly history?: string | undefined;
}

export interface Restoring {
  /** The instance that has staged the data. */
  readonly on: string;
  readonly dataset: string;
  /** The wall-clock time that the data have. */
  readonly time: number;
  readonly by: string;
  readonly undo?: Undo | undefined;
}

export interface RoleRecord {
  readonly format: typeof ROLE_RECORD_FORMAT | typeof RESTORED_RECORD_FORMAT;
  /** It rises with each write. Unlike the store's revision, it shows that a record was restored from a backup. */
  readonly version: number;
  /** It rises with each promotion. */
  readonly epoch: number;
  readonly phase: 'promoting' | 'serving' | 'electing';
  /** While electing, this is the last one that may have taken writes. */
  readonly primary: string;
  /** Both are absent until the first copy exists. Nothing is promoted without them. */
  readonly dataset?: string | undefined;
  readonly incarnation?: string | undefined;
  /** Only these may declare the lease expired, and the primary needs the promise of each while the store is away. */
  readonly instances: readonly string[];
  /** Each of these has every acknowledged commit. */
  readonly synchronous: readonly Copy[];
  readonly mode: ReplicationMode;
  readonly leaseMs: Millis;
  /** The wall-clock times of the recent automatic failovers. */
  readonly failovers: readonly number[];
  /** The last series of outages, and what has caused the latest. */
  readonly outages?: readonly Outage[] | undefined;
  readonly lastOutage?: string | undefined;
  readonly election?: Election | undefined;
  /** While it is there, nothing but these data is promoted. */
  readonly restoring?: Restoring | undefined;
  /** The datasets that restores have replaced, and those of abandoned restores. Their copies are set aside. */
  readonly superseded?: readonly string[] | undefined;
  /** That of the last restore. No decision rests on it. */
  readonly undo?: Undo | undefined;
  /** Records up to 0.4.0 lack these two, and the tails from before them are given up. */
  readonly promotions?: readonly Promotion[] | undefined;
  readonly watermark?: Watermark | undefined;
}

export const formatOf = ({ restoring, superseded }: Pick<RoleRecord, 'restoring' | 'superseded'>): RoleRecord['format'] =>
  (restoring ?? superseded) === undefined ? ROLE_RECORD_FORMAT : RESTORED_RECORD_FORMAT;

export const superseding = (record: RoleRecord | undefined, dataset: string | undefined): RoleRecord['superseded'] =>
  dataset === undefined ? record?.superseded : [...(record?.superseded ?? []), dataset].slice(-SUPERSEDED_MAX);

/** The database had no other instance in the last term, so no other copy can have a later write. */
export const hadNoOther = ({ primary, instances }: RoleRecord, name: string): boolean =>
  name === primary && instances.every((each) => each === name);

export const isSuperseded = (record: RoleRecord | undefined, { data, dataset = '' }: Observation): boolean =>
  data === 'present' && record?.superseded?.includes(dataset) === true;

/** @throws if it is not a record of this format */
export function decodeRoleRecord(text: string): RoleRecord {
  const record: Partial<RoleRecord> = Object(parseJson(text));
  const { format, version, epoch, primary, leaseMs, instances, synchronous, failovers } = record;
  const hasLists = [instances, synchronous, failovers].every(Array.isArray);
  if (
    format !== formatOf(record) ||
    !hasLists ||
    typeof primary !== 'string' ||
    ![version, epoch, leaseMs].every(Number.isFinite)
  )
    throw new Error('its record cannot be read: use the same version of Reknit on every host');
  return record as RoleRecord;
}

export const recentFailovers = (record: RoleRecord | undefined, wall: number): readonly number[] =>
  (record?.failovers ?? []).filter((at) => Math.abs(wall - at) < BUDGET_WINDOW_MS);

/** Returns by how many bytes a copy is behind, or undefined if it is not in the primary's history. */
export function lagBehind({ position: last, forkedFrom }: Reference, position: Position | undefined): number | undefined {
  if (position === undefined) return undefined;
  const isAncestor = position.history === forkedFrom?.history && position.offset <= forkedFrom.offset;
  return position.history === last.history || isAncestor ? Math.max(0, last.offset - position.offset) : undefined;
}
