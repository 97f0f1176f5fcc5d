// Chooses the units that are worth watching: those that serve, work or are scheduled here, and any other while it is in trouble.
import { troubleOf } from './job-trouble.js';
import type { ListedService, Owner, ServiceState } from './owner.js';
import { listenersSeenBy, listeningOf, mayInspect, pidsOf } from './service-processes.js';
import { isService, uptimeMs } from './systemctl.js';

/** These are parts of the system, of Docker or of Reknit, and of interest only when they have failed. */
const PLUMBING = /^(systemd-.*|dbus(-broker)?|user@.*|(.*-)?getty(@.*)?|polkit|udisks2|snapd|containerd|docker|reknit.*)$/;
/** A usual server has these from its packages. They are no workers, so they are of interest only if they listen or do not run. */
const HOUSEKEEPING = new RegExp(
  `^(${[
    'a?crond?|atd|r?syslog(-ng)?|auditd|acpid|irqbalance|haveged|rng(d|-tools.*)|smart(d|montools)|thermald|tuned|mdmonitor|multipathd',
    'chronyd?|(open)?ntp(d|sec)?|NetworkManager.*|ModemManager|networkd-dispatcher|dhcpcd.*|wpa_supplicant.*|firewalld|lvm2-.*|iscsid',
    'unattended-upgrades|accounts-daemon|uuidd|qemu-guest-agent|open-vm-tools|vgauth|walinuxagent|google-.*-agent|amazon-ssm-agent',
  ].join('|')})$`,
);
/** systemd makes one of these for each login, container, accepted connection and `systemd-run` without a name. A stranger can make such a one fail. */
const FLEETING = /^(session|docker|libpod|crio?|cri-containerd)-.*\.scope$|@\d+-.*[:-]|^run-(r[\da-f]{32}|u\d+|p\d+-i\d+)(\.|$)/;
/** A unit that is shown only for its trouble stays for this long afterwards, so that its page can end. */
const LINGER_MS = 120_000;

const isUp = ({ phase }: Pick<ServiceState, 'phase'>): boolean => ['starting', 'running', 'paused'].includes(phase);
const hasFailed = ({ phase, end }: ServiceState): boolean => phase === 'restarting' || end?.reason === 'failure';
/** systemd takes a stray SIGTERM for a success. */
const wasKilled = ({ end }: ServiceState): boolean => end?.reason === 'exit' && end.exit?.signal !== undefined;
const isJobInTrouble = ({ timed }: ServiceState): boolean =>
  (timed && (timed.failure ?? troubleOf(timed, uptimeMs()))) !== undefined;

const isWorker = ({ name, phase, isLocal, isEnabled }: ServiceState): boolean =>
  phase === 'running' && (isLocal === true || (isEnabled === true && !HOUSEKEEPING.test(name)));

/** The list alone rules most units out. A component's name cannot hold that of the root's mount. */
function isCandidate({ name, phase, hasFailed: mayHaveFailed, shouldRun, timer }: ListedService): boolean {
  if (FLEETING.test(name) || !/^\w/.test(name)) return false;
  if (mayHaveFailed || shouldRun === true || phase === 'restarting') return true;
  if (timer !== undefined) return timer.isLocal || !timer.isActive || phase !== 'down';
  return isUp({ phase }) && !PLUMBING.test(name);
}

/** @param state that of an enabled unit that is inactive */
function isMissed(state: ServiceState): boolean {
  const { name, end, expected } = state;
  if (hasFailed(state) || wasKilled(state) || !isService(name)) return true;
  return !PLUMBING.test(name) && (expected === 'running' || (expected === undefined && end?.reason === 'request'));
}

/** systemd fails a socket when it gives its service up. That is one failure, which the service tells. */
const failedWithService = ({ name, end }: ServiceState, listed: readonly ListedService[]): boolean =>
  end?.detail === 'service-start-limit-hit' && listed.some((each) => each.hasFailed && `${each.name}.socket` === name);

export async function newUnits(owner: Owner, listed: readonly ListedService[], onUnread: () => void): Promise<readonly string[]> {
  const candidates = listed.filter(isCandidate);
  const states = await Promise.all(candidates.map(({ name }) => owner.read(name)));
  const listeners = states.some(isUp) ? listenersSeenBy('self') : undefined;
  const listens = (state: ServiceState): boolean => {
    const pids = pidsOf(state).filter((pid) => pid !== process.pid);
    if (pids.length === 0 || pids.some(mayInspect)) return listeningOf(pids, listeners).length > 0;
    onUnread();
    return true;
  };
  const isWanted = (state: ServiceState, at: number): boolean => {
    const { shouldRun, timer } = candidates[at]!;
    if (failedWithService(state, listed)) return false;
    if (state.timed !== undefined) return timer?.isLocal === true || isJobInTrouble(state);
    if (isUp(state)) return listens(state) || state.restarts > 0 || isWorker(state);
    if (shouldRun === true) return isMissed(state);
    // A stop that has timed out leaves a unit failed, which only the journal tells from a failure.
    const hasEnded = state.end !== undefined && state.end.reason !== 'request';
    return hasEnded && (candidates[at]!.hasFailed || hasFailed(state));
  };
  const wanted = states.filter(isWanted);
  // The instances of an empty shell such as `postgresql` are units of their own, and are found by themselves.
  const isShell = async (state: ServiceState): Promise<boolean> =>
    !isUp(state) && state.timed === undefined && Boolean((await owner.declaration(state.name))?.instances.length);
  const areShells = await Promise.all(wanted.map(isShell));
  return wanted.filter((_, index) => !areShells[index]).map(({ name }) => name);
}

function hasChangedLately({ since = 0, timed }: ServiceState): boolean {
  const agesMs = [Date.now() - since, ...(timed?.timers ?? []).map(({ activeSinceMs }) => uptimeMs() - activeSinceMs)];
  return agesMs.some((ms) => Math.abs(ms) < LINGER_MS);
}

export async function keepsUnit(owner: Owner, name: string, listed: ListedService | undefined): Promise<boolean> {
  if (listed?.hasFailed || listed?.shouldRun || listed?.timer?.isLocal) return true;
  if (listed !== undefined && listed.timer === undefined && listed.phase !== 'down') return true;
  // systemd does not list a stopped unit that nothing refers to.
  const state = await owner.read(name);
  const { phase, end, timed } = state;
  if (phase === 'missing') return false;
  if (timed !== undefined || !isService(name)) return isJobInTrouble(state) || hasChangedLately(state);
  // With `reset-failed`, an operator dismisses the failure of a unit that is not meant to keep running.
  return !(phase === 'down' && end?.reason === 'failure' && end.detail === undefined);
}
