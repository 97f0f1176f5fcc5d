// Chooses the units that are worth watching.
import type { ListedService, Owner, ServiceState } from './owner.js';
import { listenersSeenBy, listeningOf, mayInspect, pidsOf } from './service-processes.js';

/** These are parts of the system, of Docker or of Reknit, and of interest only when they have failed. */
const PLUMBING = /^(systemd-.*|dbus(-broker)?|user@.*|(.*-)?getty(@.*)?|polkit|udisks2|snapd|containerd|docker|reknit.*)$/;

const isUp = ({ phase }: Pick<ServiceState, 'phase'>): boolean => ['starting', 'running', 'paused'].includes(phase);
const hasFailed = ({ phase, end }: ServiceState): boolean => phase === 'restarting' || end?.reason === 'failure';
/** systemd takes a stray SIGTERM for a success. */
const wasKilled = ({ end }: ServiceState): boolean => end?.reason === 'exit' && end.exit?.signal !== undefined;

export async function newUnits(owner: Owner, listed: readonly ListedService[], onUnread: () => void): Promise<readonly string[]> {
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

/** With `reset-failed`, an operator dismisses the failure of a unit that is not meant to keep running. */
export async function keepsUnit(owner: Owner, name: string, listed: ListedService | undefined): Promise<boolean> {
  if (listed !== undefined && (listed.phase !== 'down' || listed.hasFailed || listed.shouldRun === true)) return true;
  // systemd does not list a stopped unit that nothing refers to.
  const { phase, end } = await owner.read(name);
  return phase !== 'missing' && !(phase === 'down' && end?.reason === 'failure' && end.detail === undefined);
}
