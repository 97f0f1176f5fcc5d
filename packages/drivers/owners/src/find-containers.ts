// Chooses the containers that are worth watching.
import { addressesInEnv } from './env-addresses.js';
import type { ListedService, Owner, ServiceState } from './owner.js';

/** A container that somebody ran by hand, and that failed longer ago, is a leftover. */
const LEFTOVER_AFTER_MS = 24 * 3_600_000;

/** Docker makes up such a name, as `optimistic_maxwell`, for a container that is given none. */
const MADE_UP_NAME = /^[a-z]+_[a-z]+\d?$/;

const hasFailed = ({ phase, end }: ServiceState): boolean => phase === 'restarting' || end?.reason === 'failure';

/** True if one of these containers is declared to depend on it, or has its name as a host in its environment. */
async function isCalledBy(owner: Owner, name: string, others: readonly ListedService[]): Promise<boolean> {
  const [own, ...theirs] = await Promise.all([{ name }, ...others].map((each) => owner.declaration(each.name)));
  const isOwn = (address: string): boolean => own?.aliases.includes(address.split(':')[0]!) === true;
  return theirs.some((each) => each !== undefined && (each.requires.includes(name) || addressesInEnv(each.env).some(isOwn)));
}

/** A `docker run IMAGE COMMAND` in the foreground is no service, unless it publishes a port or is restarted. */
async function isCommand(owner: Owner, { name, project }: ListedService): Promise<boolean> {
  const declaration = project === undefined && MADE_UP_NAME.test(name) ? await owner.declaration(name) : undefined;
  return declaration?.isAttached === true && !declaration.isRestartedByOwner && !declaration.ports.some((each) => each.published);
}

export async function newContainers(
  owner: Owner,
  listed: readonly ListedService[],
  all: readonly ListedService[],
): Promise<readonly string[]> {
  const running = Map.groupBy(
    all.filter(({ phase }) => phase !== 'down'),
    ({ project }) => project,
  );
  const isWanted = async ({ name, phase, project, hasFailed: mayHaveFailed }: ListedService): Promise<boolean> => {
    if (phase !== 'down') return true;
    // A stopped part of a running project may explain a failure. A job that has finished, such as a migration, does not.
    const others = project === undefined ? undefined : running.get(project);
    if (others !== undefined) {
      const { end } = await owner.read(name);
      if (end?.reason === 'request' || (mayHaveFailed && (end?.exit ?? end?.detail) !== undefined)) return true;
      // Docker forgets a request, and a server that was asked to stop exits with 0, like a job.
      return end?.reason === 'unknown' && end.exit !== undefined && (await isCalledBy(owner, name, others));
    }
    if (!mayHaveFailed) return false;
    const [state, declaration] = await Promise.all([owner.read(name), owner.declaration(name)]);
    const isLasting = project !== undefined || declaration?.isRestartedByOwner === true;
    return hasFailed(state) && (isLasting || Date.now() - (state.since ?? 0) < LEFTOVER_AFTER_MS);
  };
  const areWanted = await Promise.all(listed.map(async (each) => (await isWanted(each)) && !(await isCommand(owner, each))));
  return listed.filter((_, index) => areWanted[index]).map(({ name }) => name);
}

/** A container that was found stays until it no longer exists. */
export async function keepsContainer(owner: Owner, name: string, listed: ListedService | undefined): Promise<boolean> {
  // The container of a task that Swarm has moved is still listed.
  return (listed !== undefined && !listed.hasFailed) || (await owner.read(name)).phase !== 'missing';
}
