// Swarm does not restart a container. It replaces the task of a slot with a new one, here or on another node, and keeps the
// containers of the last few. So the slot is the service, and a container that has been replaced is no failure.
import { parseJson } from '@reknit/base';
import type { DockerApi } from './docker-api.js';
import type { ServiceState } from './owner.js';

export type Labels = Readonly<Record<string, string | undefined>>;

const SWARM = 'com.docker.swarm.';
/** By default Swarm starts the next task after 5 s. It may have to pull the image first. */
const REPLACED_WITHIN_MS = 30_000;

interface Task {
  readonly Slot?: number;
  readonly NodeID?: string;
}

/** Returns a name such as `web.1`. The slot of a global service is the id of its node. */
export function slotOf(labels: Labels | null): string | undefined {
  const [name, id] = [labels?.[`${SWARM}task.name`], labels?.[`${SWARM}task.id`]];
  return id && name?.endsWith(`.${id}`) ? name.slice(0, -id.length - 1) : undefined;
}

/** Only a manager knows of the other nodes. */
async function hasMoved(api: DockerApi, slot: string, labels: Labels): Promise<boolean> {
  const filters = { service: [labels[`${SWARM}service.id`]], 'desired-state': ['running'] };
  const { status, bytes } = await api.ask('GET', `/tasks?filters=${encodeURIComponent(JSON.stringify(filters))}`);
  const tasks = status === 200 ? parseJson(bytes.toString()) : undefined;
  const isElsewhere = ({ Slot, NodeID }: Task): boolean =>
    slot.endsWith(`.${Slot}`) && NodeID !== undefined && NodeID !== labels[`${SWARM}node.id`];
  return Array.isArray(tasks) && tasks.some(isElsewhere);
}

/** Corrects the state of the newest container of a slot. That of any other container is returned as it is. */
export async function asSwarmTask(api: DockerApi, state: ServiceState, labels: Labels | null): Promise<ServiceState> {
  const slot = slotOf(labels);
  if (slot === undefined || state.end?.reason !== 'failure') return state;
  if (await hasMoved(api, slot, labels!)) return { name: state.name, phase: 'missing', restarts: 0 };
  return Date.now() - (state.since ?? 0) < REPLACED_WITHIN_MS ? { ...state, phase: 'restarting' } : state;
}
