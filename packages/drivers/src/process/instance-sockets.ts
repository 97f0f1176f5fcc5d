// Tells who listens on the port of an instance.
import type { ProcessIdentity } from '@reknit/runtime';
import { probedPort } from './heartbeat.js';
import type { ManagedInstance } from './managed-instance.js';
import type { ProcessPlatform } from './process-platform.js';

export const listenersOf = (platform: ProcessPlatform, { instance: { port } }: ManagedInstance): readonly string[] =>
  port === undefined ? [] : (platform.listenersOn?.(port) ?? []);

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

/** If every socket on its port existed before it started, an answer says nothing about this incarnation. */
export function isAnsweredByAnother(platform: ProcessPlatform, managed: ManagedInstance): boolean {
  const { earlierListeners = [] } = managed;
  return earlierListeners.length > 0 && listenersOf(platform, managed).every((socket) => earlierListeners.includes(socket));
}
