// Chooses the containers that are worth watching.
import type { ListedService, Owner, ServiceState } from './owner.js';

/** A container that somebody ran by hand, and that failed longer ago, is a leftover. */
const LEFTOVER_AFTER_MS = 24 * 3_600_000;

const hasFailed = ({ phase, end }: ServiceState): boolean => phase === 'restarting' || end?.reason === 'failure';

export async function newContainers(
  owner: Owner,
  listed: readonly ListedService[],
  all: readonly ListedService[],
): Promise<readonly string[]> {
  const running = new Set(all.filter((each) => each.phase !== 'down').map(({ project }) => project));
  const isWanted = async ({ name, phase, project, hasFailed: mayHaveFailed }: ListedService): Promise<boolean> => {
    if (phase !== 'down') return true;
    // A stopped part of a running project may explain a failure. A job that has finished, such as a migration, does not.
    const isMissed = project !== undefined && running.has(project);
    if (isMissed) {
      const { end } = await owner.read(name);
      return end?.reason === 'request' || (mayHaveFailed && (end?.exit ?? end?.detail) !== undefined);
    }
    if (!mayHaveFailed) return false;
    const [state, declaration] = await Promise.all([owner.read(name), owner.declaration(name)]);
    const isLasting = project !== undefined || declaration?.isRestartedByOwner === true;
    return hasFailed(state) && (isLasting || Date.now() - (state.since ?? 0) < LEFTOVER_AFTER_MS);
  };
  const areWanted = await Promise.all(listed.map(isWanted));
  return listed.filter((_, index) => areWanted[index]).map(({ name }) => name);
}

/** A container that was found stays until it no longer exists. */
export async function keepsContainer(owner: Owner, name: string, listed: ListedService | undefined): Promise<boolean> {
  if (listed !== undefined) return true;
  const { phase, end } = await owner.read(name);
  return phase !== 'missing' && !(phase === 'down' && end?.reason === 'failure' && end.detail === undefined);
}
