// A container may run in the network, PID or IPC namespace of another one, its *holder*. Each start of the holder creates a new
// namespace. Docker leaves the other containers running in the old one, where nobody reaches them, and reports nothing.
import { type Container, namesIn, namesOf, type Summary } from './container-state.js';
import type { DockerApi } from './docker-api.js';
import type { LostNamespace } from './owner.js';

const MODES = { network: 'NetworkMode', IPC: 'IpcMode', PID: 'PidMode' } as const;
const NAMESPACES = ['network', 'IPC', 'PID'] as const;
/** A holder may itself have joined another container. */
const HOLDERS_MAX = 8;

type Namespace = keyof typeof MODES;

const joinedBy = ({ HostConfig }: Container, namespace: Namespace): string | undefined =>
  /^container:(.+)/.exec(HostConfig[MODES[namespace]] ?? '')?.[1];

export const hasJoinedAnother = (container: Container): boolean =>
  NAMESPACES.some((namespace) => joinedBy(container, namespace) !== undefined);

const isUp = ({ State }: Container): boolean => State.Status === 'running' || State.Status === 'paused';
const startOf = ({ State }: Container): number => Date.parse(State.StartedAt);
const nameOf = ({ Name, Config }: Container): string => namesOf(Name, Config.Labels)[0]!;

export class SharedNamespaces {
  readonly #api: DockerApi;
  /** The ids of the containers that are known to have joined no other. That never changes, so each is inspected once. */
  #loners: ReadonlySet<string> = new Set();

  constructor(api: DockerApi) {
    this.#api = api;
  }

  /** Returns a namespace in which this running container is cut off. The kernel kills all that share a lost PID namespace. */
  async lostBy(container: Container): Promise<LostNamespace | undefined> {
    if (!isUp(container)) return undefined;
    for (const namespace of ['network', 'IPC'] as const) {
      const holders = await this.#holdersOf(container, namespace);
      const lost = lossIn(container, namespace, holders);
      // Docker takes the network of a stopped container down, but its shared memory stays usable.
      if (lost !== undefined && (namespace === 'network' || lost.canRejoin)) return lost;
    }
    return undefined;
  }

  /** Returns a holder that does not run. Docker could not start this container then. */
  async missingHolderOf(container: Container): Promise<string | undefined> {
    for (const namespace of NAMESPACES) {
      const [holder] = await this.#holdersOf(container, namespace);
      if (holder !== undefined && (typeof holder === 'string' || !isUp(holder)))
        return typeof holder === 'string' ? holder : nameOf(holder);
    }
    return undefined;
  }

  /** Returns the names of the running containers that are in a namespace which this one has created. */
  async sharersOf({ Id }: Container, summaries: readonly Summary[]): Promise<readonly string[]> {
    const loners = new Set(summaries.flatMap((each) => (this.#loners.has(each.Id) ? each.Id : [])));
    const shares = async (summary: Summary): Promise<boolean> => {
      const other = await this.#inspect(summary.Id);
      if (other === undefined) return false;
      if (!hasJoinedAnother(other)) loners.add(summary.Id);
      const creators = await Promise.all(NAMESPACES.map(async (each) => (await this.#holdersOf(other, each)).at(-1)));
      return creators.some((each, at) => typeof each === 'object' && each.Id === Id && !isOfHost(each, NAMESPACES[at]!));
    };
    const others = summaries.filter((each) => ['running', 'paused'].includes(each.State) && !loners.has(each.Id));
    // A container about which Docker gives no answer may be one, and is checked after the restart.
    const areSharers = await Promise.all(others.map((each) => shares(each).catch(() => true)));
    this.#loners = loners;
    return others.flatMap((each, at) => (areSharers[at] ? namesIn(each)[0]! : [])).toSorted();
  }

  #inspect(id: string): Promise<Container | undefined> {
    return this.#api.json<Container>('GET', `/containers/${encodeURIComponent(id)}/json`);
  }

  /** The last one has created the namespace. A removed one is given by its short id. */
  async #holdersOf(container: Container, namespace: Namespace): Promise<readonly (Container | string)[]> {
    const holders: Container[] = [];
    for (let id = joinedBy(container, namespace); id !== undefined && holders.length < HOLDERS_MAX;) {
      const holder = await this.#inspect(id);
      if (holder === undefined) return [...holders, id.slice(0, 12)];
      holders.push(holder);
      id = joinedBy(holder, namespace);
    }
    return holders;
  }
}

const isOfHost = ({ HostConfig }: Container, namespace: Namespace): boolean => HostConfig[MODES[namespace]] === 'host';

function lossIn(container: Container, namespace: Namespace, holders: readonly (Container | string)[]): LostNamespace | undefined {
  const creator = holders.at(-1);
  if (typeof creator === 'string') return { namespace, holder: creator, canRejoin: false };
  if (creator === undefined || isOfHost(creator, namespace)) return undefined;
  if (!isUp(creator)) return { namespace, holder: nameOf(creator), canRejoin: false };
  if (startOf(container) > startOf(creator)) return undefined;
  // A start joins the namespace that its direct holder is in, so every holder on the way must have rejoined first.
  const canRejoin = holders.every((each) => typeof each === 'object' && isUp(each) && startOf(each) >= startOf(creator));
  return { namespace, holder: nameOf(creator), canRejoin };
}
