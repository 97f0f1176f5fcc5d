// Decides what a change of primary would lose although every write is replicated, and how a planned change is refused for that.
// Switchovers, rollouts, stops and the commands that cause them all ask here.
import { ownValue } from '@reknit/base';
import type { Inspection } from '@reknit/model';

/** Returns texts such as `the rows of 1 unlogged table (carts)`, or none if each of the successors has all that the primary has. */
export function lostByChange(
  primary: Inspection | undefined,
  successors: readonly (Inspection | undefined)[],
): readonly string[] {
  if (primary === undefined) return [];
  const names = new Set(successors.flatMap((each) => (each === undefined ? [] : unsharedSettings(primary, each))));
  return [...primary.unreplicated, ...(names.size === 0 ? [] : [`the primary's own ${[...names].sort().join(', ')}`])];
}

/** A difference that the declarations ask for is no loss. Every rollout of a setting has one. */
const unsharedSettings = (primary: Inspection, other: Inspection): readonly string[] =>
  Object.keys({ ...primary.settings, ...other.settings }).filter(
    (name) =>
      ownValue(primary.settings, name) !== ownValue(other.settings, name) &&
      ownValue(primary.declared ?? {}, name) === ownValue(other.declared ?? {}, name),
  );

/** Whether a restart in place keeps something that a change of primary would lose. */
export const isKeptInPlace: (...instances: Parameters<typeof lostByChange>) => boolean = (primary, successors) =>
  primary?.survivesRestart === true && lostByChange(primary, successors).length > 0;

export const describeLoss = (component: string, lost: readonly string[]): string =>
  `a change of the primary of ${component} would lose ${lost.join(', and ')}`;

/** Returns the cause and the cure. @param to the instance that must take over, if not any will do */
export const refusalOfLoss = (component: string, lost: readonly string[], to?: string): string =>
  `${describeLoss(component, lost)}; to accept that, run  ${confirmedSwitchover(component, to)}`;

export const confirmedSwitchover = (component: string, to?: string): string =>
  `reknit switchover ${component}${to === undefined ? '' : ` --to ${to}`} --confirm ${component}`;

export const addConfirm = (components: readonly string[]): string => `to accept that, add  --confirm ${components.join(',')}`;
