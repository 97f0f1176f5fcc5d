// The level of this cluster: which of the formats and features in `@reknit/base`'s levels.ts it uses. It stands in the configuration.
//
// A member always uses everything up to the floor. Version 0.7.0 does so only once it has stored that level. So a member that has stored
// a lower level, or none, links only with members of its own version, and their leader raises the level (configuration/upgrade.ts).
import { FLOOR_LEVEL } from '@reknit/base';
import type { Configuration } from '../configuration/record.js';
import { StartError } from '../start-error.js';

export const levelOf = (configuration: Configuration | undefined): number => configuration?.level ?? FLOOR_LEVEL;

/** A new cluster has its founders' level from the start, although it is stored only a moment later. @param known this member's */
export const reportedLevel = (configuration: Configuration | undefined, known: number): number => configuration?.level ?? known;

/** Tells whether the cluster has stored the floor or a higher level. */
export const hasReachedFloor = (configuration: Configuration | undefined): boolean => (configuration?.level ?? 0) >= FLOOR_LEVEL;

/** Returns the level that a peer must speak. @param known this member's */
export const levelForPeers = (configuration: Configuration | undefined, known: number): number =>
  hasReachedFloor(configuration) ? levelOf(configuration) : known;

/** Throws StartError for a cluster that has gone beyond what this version knows. */
export function checkLevel(configuration: Configuration | undefined, known: number): void {
  const level = reportedLevel(configuration, known);
  if (level <= known) return;
  throw new StartError(
    'version-too-old',
    `the cluster uses level ${level} of Reknit's formats, this version knows up to ${known}`,
    'use the Reknit version that the other members use',
  );
}

/** For a member below the floor that has no majority without these members of an older version. */
export function olderPeersError(configuration: Configuration | undefined, names: readonly string[]): StartError {
  const older = `${names.join(', ')} ${names.length === 1 ? 'runs' : 'run'} an older version`;
  if (configuration?.level === undefined)
    return new StartError('older-peers', older, 'start all members of a new or restored cluster with the same version');
  return new StartError(
    'older-peers',
    `${older}, and a rolling upgrade needs level ${FLOOR_LEVEL}, but this member's data have level ${configuration.level}`,
    'start the older version here again, and run  reknit upgrade finish  once all hosts have 0.7.0; or stop all members and agents, and start them with this version',
  );
}
