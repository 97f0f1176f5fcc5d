// The durable record of the restarts on one host: the latest of each component with all its steps, and a short list of the recent ones.
import { attempt, parseJson } from '@reknit/base';
import { type Disk, readText, replaceFile } from '@reknit/runtime';
import type { Rollout, RolloutPhase, RolloutRecord } from '../record.js';

/** Its `revision` counts the restarts of the component. */
export interface StoredRestart extends Pick<RolloutRecord, 'revision' | 'fleet'> {
  readonly rollout: Rollout;
  /** When this host has learned of it, in milliseconds since 1970. */
  readonly at: number;
  /** The revision of the declaration that was in force then. */
  readonly inForce: number;
}

export interface PastRestart {
  readonly component: string;
  readonly at: number;
  readonly by: string;
  readonly outcome: RolloutPhase;
  readonly isOfFleet?: true | undefined;
  /** The instances that it has killed at the end of their `stop.grace`. */
  readonly killed?: readonly string[] | undefined;
}

export interface RestartFile {
  readonly latest: ReadonlyMap<string, StoredRestart>;
  /** The oldest comes first. The runs of jobs are not among them, because they have their own book. */
  readonly recent: readonly PastRestart[];
}

export interface RestartPlace {
  readonly disk: Disk;
  readonly path: string;
}

const RECENT_MAX = 20;

function isStored(value: unknown): value is StoredRestart {
  const { revision, rollout, at } = Object(value);
  const isOrder = typeof rollout?.restartOf === 'string' && Array.isArray(rollout.steps);
  return isOrder && typeof revision === 'number' && typeof at === 'number';
}

const isPast = (value: unknown): value is PastRestart => typeof Object(value).component === 'string';

/** A missing or damaged file is an empty record. */
export function readRestarts({ disk, path }: RestartPlace): RestartFile {
  const { latest, recent } = Object(parseJson(attempt(() => readText(disk, path)) ?? ''));
  const stored = Array.isArray(latest) ? latest.filter(isStored) : [];
  return {
    latest: new Map(stored.map((each) => [each.rollout.restartOf!, each])),
    recent: Array.isArray(recent) ? recent.filter(isPast) : [],
  };
}

/** @throws DiskError */
export function writeRestarts({ disk, path }: RestartPlace, { latest, recent }: RestartFile): void {
  replaceFile(disk, path, `${JSON.stringify({ format: 1, latest: [...latest.values()], recent })}\n`);
}

export function withPast(recent: readonly PastRestart[], { rollout, at }: StoredRestart): readonly PastRestart[] {
  const { restartOf: component = '', by, phase: outcome, isOfFleet, steps = [] } = rollout;
  const killed = steps.flatMap(({ subject, wasKilled }) => (wasKilled ? subject : []));
  const entry = { component, at, by, outcome, isOfFleet, ...(killed.length > 0 && { killed }) };
  const known = recent.findIndex((each) => each.component === component && each.at === at);
  return known >= 0 ? recent.with(known, entry) : [...recent, entry].slice(-RECENT_MAX);
}
