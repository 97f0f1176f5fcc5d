// Finds the services of this machine that are worth watching: the units that listen or have failed, and the containers. It only reads.
import { componentNameOf } from './component-names.js';
import type { ListedService, Owner, OwnerKind, Owners, ServiceState } from './owner.js';
import { listenersSeenBy, listeningOf, mayInspect, pidsOf } from './service-processes.js';

export interface FoundService {
  readonly kind: OwnerKind;
  /** Its name at its owner. */
  readonly name: string;
  /** Its name in `reknit.yaml`. */
  readonly component: string;
}

export interface Discovery {
  /** The units come first, and the containers of one Compose project stand together. */
  readonly services: readonly FoundService[];
  /** The owners that have answered. */
  readonly answered: readonly OwnerKind[];
  /** True if some units are listed only because their sockets could not be read. */
  readonly hasUnreadSockets: boolean;
}

/** These are parts of the system, of Docker or of Reknit, and of interest only when they have failed. */
const PLUMBING = /^(systemd-.*|dbus(-broker)?|user@.*|(.*-)?getty(@.*)?|polkit|udisks2|snapd|containerd|docker|reknit.*)$/;
/** A container that somebody ran by hand, and that failed longer ago, is a leftover. */
const LEFTOVER_AFTER_MS = 24 * 3_600_000;
/** As many as a file may declare. */
const SERVICES_MAX = 1000;

const isUp = ({ phase }: Pick<ServiceState, 'phase'>): boolean => ['starting', 'running', 'paused'].includes(phase);
const hasFailed = ({ phase, end }: ServiceState): boolean => phase === 'restarting' || end?.reason === 'failure';
/** systemd takes a stray SIGTERM for a success. */
const wasKilled = ({ end }: ServiceState): boolean => end?.reason === 'exit' && end.exit?.signal !== undefined;

async function newUnits(owner: Owner, listed: readonly ListedService[], onUnread: () => void): Promise<readonly string[]> {
  const candidates = listed.filter(
    (each) =>
      each.hasFailed || each.shouldRun === true || each.phase === 'restarting' || (isUp(each) && !PLUMBING.test(each.name)),
  );
  const states = await Promise.all(candidates.map(({ name }) => owner.read(name)));
  const listeners = states.some(isUp) ? listenersSeenBy('self') : undefined;
  const listens = (state: ServiceState): boolean => {
    const pids = pidsOf(state).filter((pid) => pid !== process.pid);
    if (pids.length === 0 || pids.some(mayInspect)) return listeningOf(pids, listeners).length > 0;
    onUnread();
    return true;
  };
  // A stop that has timed out leaves a unit failed, which only the journal tells from a failure.
  const isWanted = (state: ServiceState, at: number): boolean => {
    if (isUp(state)) return listens(state) || state.restarts > 0;
    if (candidates[at]!.shouldRun === true) return hasFailed(state) || wasKilled(state);
    return state.end !== undefined && state.end.reason !== 'request';
  };
  const wanted = states.filter(isWanted);
  // The instances of an empty shell such as `postgresql` are units of their own, and are found by themselves.
  const isShell = async (state: ServiceState): Promise<boolean> =>
    !isUp(state) && Boolean((await owner.declaration(state.name))?.instances.length);
  const areShells = await Promise.all(wanted.map(isShell));
  return wanted.filter((_, index) => !areShells[index]).map(({ name }) => name);
}

async function newContainers(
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

/** With `reset-failed`, an operator dismisses the failure of a unit that is not meant to keep running. */
async function isStillWanted(owner: Owner, name: string, listed: ListedService | undefined): Promise<boolean> {
  const isInactive = listed?.phase === 'down' && !listed.hasFailed && listed.shouldRun !== true;
  if (listed !== undefined && !(owner.kind === 'unit' && isInactive)) return true;
  // systemd does not list a stopped unit that nothing refers to.
  const { phase, end } = await owner.read(name);
  return phase !== 'missing' && !(phase === 'down' && end?.reason === 'failure' && end.detail === undefined);
}

/** @param known what was found before. Each keeps its name, also while it is stopped, until it no longer exists or is dismissed. */
export async function discover(owners: Owners, known: readonly FoundService[] = []): Promise<Discovery> {
  let hasUnreadSockets = false;
  const noteUnread = (): void => {
    hasUnreadSockets = true;
  };
  const namesAt = async (owner: Owner): Promise<readonly string[]> => {
    const all = await owner.list();
    const before = new Set(known.filter(({ kind }) => kind === owner.kind).map(({ name }) => name));
    const listed = new Map(all.map((each) => [each.name, each]));
    const exists = async (name: string): Promise<string[]> =>
      (await isStillWanted(owner, name, listed.get(name))) ? [name] : [];
    const others = all.filter(({ name }) => !before.has(name));
    const added = owner.kind === 'unit' ? newUnits(owner, others, noteUnread) : newContainers(owner, others, all);
    return (await Promise.all([added, ...[...before].map(exists)])).flat();
  };
  const kinds = ['unit', 'container'] as const;
  const answers = await Promise.all(kinds.map((kind) => namesAt(owners[kind]).catch(() => undefined)));
  const taken = new Set(known.map(({ component }) => component));
  const services = kinds.flatMap((kind, index) => {
    const before = new Map(known.filter((each) => each.kind === kind).map((each) => [each.name, each]));
    const names = (answers[index] ?? [...before.keys()]).toSorted();
    return names.map((name) => {
      const component = before.get(name)?.component ?? componentNameOf({ kind, name }, names, taken);
      taken.add(component);
      return { kind, name, component };
    });
  });
  return {
    services: services.slice(0, SERVICES_MAX),
    answered: kinds.filter((_, index) => answers[index] !== undefined),
    hasUnreadSockets,
  };
}
