// Tells who listens on the ports of an instance and of its probes.
import { attempt } from '@reknit/base';
import { ADDRESS_VARIABLE } from '@reknit/kinds';
import type { ProcessInstance } from '@reknit/launch';
import { addressOf, heartbeatProbe, probedPort } from '@reknit/linux';
import { isFront } from '@reknit/proxy';
import type { ProcessIdentity } from '@reknit/runtime';
import type { ManagedInstance } from './managed-instance.js';
import type { ProcessPlatform } from './process-platform.js';

type Sockets = Pick<ProcessPlatform, 'listenersOn' | 'holdsSocket' | 'portOwners'>;

/** The ports of a container are held by its engine, which may have outlived an earlier client. */
const CONTAINER_CLIENT = /\b(?:docker|podman|nerdctl)\b/;

/** Its own port, as a bare number, and each address of this machine that one of its probes asks. */
function addressesOf(platform: Sockets, { port, detect, verify, command, args }: ProcessInstance): readonly string[] {
  const isContainer = CONTAINER_CLIENT.test([command, ...args].join(' '));
  const probes = isContainer ? [] : [...detect.filter((spec) => spec.kind === 'probe'), ...verify.probes];
  const probed = probes.flatMap(({ probe }) => attempt(() => addressOf(probe)) ?? []);
  const local = probed.filter((address) => portIn(address) !== port && platform.portOwners?.isLocal(address) === true);
  return [...new Set([...(port === undefined ? [] : [`${port}`]), ...local])];
}

const portIn = (address: string): number => Number(address.split(':').at(-1));

const socketsAt = (platform: Sockets, address: string): readonly string[] =>
  platform.listenersOn?.(portIn(address), address) ?? [];

export const listenersOf = (platform: Sockets, { instance }: ManagedInstance): readonly string[] =>
  addressesOf(platform, instance).flatMap((address) => socketsAt(platform, address));

/** A proxy has no probe, because each would open a connection to an instance. So its socket tells that it is ready. */
export function whyNotListening(platform: ProcessPlatform, { component, instance }: ManagedInstance): string | undefined {
  const { port, env } = instance;
  if (!isFront(component) || port === undefined) return undefined;
  return platform.lacksListener?.(port, `${env[ADDRESS_VARIABLE]}:${port}`) ? `it does not listen on port ${port}` : undefined;
}

/** The result is empty if the started process listens itself, since its own state is then sufficient. */
export function serversOf(
  platform: ProcessPlatform,
  { instance }: ManagedInstance,
  leader: ProcessIdentity,
  processes: () => readonly ProcessIdentity[],
): readonly ProcessIdentity[] {
  const port = probedPort(instance.detect) ?? instance.port;
  const sockets = port === undefined ? [] : (platform.listenersOn?.(port) ?? []);
  const listens = ({ pid }: ProcessIdentity): boolean => platform.holdsSocket?.(pid, sockets) === true;
  return sockets.length === 0 || listens(leader) ? [] : processes().filter(listens);
}

/**
 * If every socket at a probed address existed before the instance started, an answer there is not its own. That is no mistake for a port
 * that it has not declared, if the probe goes through a proxy or asks another component.
 * @param isOfDeployment whether this agent supervises the process
 * @returns why its probes prove nothing
 */
export function whyAnsweredByAnother(
  platform: Sockets,
  { instance, earlierListeners = [] }: ManagedInstance,
  processes: () => readonly ProcessIdentity[],
  isOfDeployment: (pid: number) => boolean,
): string | undefined {
  if (earlierListeners.length === 0) return undefined;
  const sign = heartbeatProbe(instance.detect)?.probe;
  for (const address of addressesOf(platform, instance)) {
    const [port, sockets] = [portIn(address), socketsAt(platform, address)];
    if (sockets.length === 0 || !sockets.every((socket) => earlierListeners.includes(socket))) continue;
    const holder = platform.portOwners?.holderOf(sockets);
    const answers = `another process answers on its port ${port}${holder === undefined ? '' : `: ${holder.name} (pid ${holder.pid})`}`;
    if (port === instance.port) return answers;
    if (holder !== undefined && isOfDeployment(holder.pid)) continue;
    const pids = processes().map(({ pid }) => pid);
    const isOldCopy = holder !== undefined && platform.portOwners?.isSameProgram(holder.pid, pids) === true;
    const isSignOfLife = sign !== undefined && addressOf(sign) === address;
    if (isOldCopy || (isSignOfLife && platform.portOwners?.isListening(pids) === false))
      return `${answers}; stop that, or if the probe is meant to ask it, use a  command  probe`;
  }
  return undefined;
}
