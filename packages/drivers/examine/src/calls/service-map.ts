// Tells where an address leads from the point of view of one caller. A container has its own loopback and its own names, its address
// changes with each start, and every host numbers its containers alike. So calls to containers are resolved here, on their host.
import { hostOf, onMachine, portOf } from '@reknit/diagnosis/causes';
import { machineId, ownAddresses } from '../addresses.js';
import type { Habits } from '../habits.js';
import type { SubjectView } from '../subject-view.js';

export interface Service {
  readonly view: SubjectView;
  /** This is undefined if it has never run under this agent. */
  readonly recorder: { readonly habits: Habits } | undefined;
}

export interface Destination {
  /** The address as the reports of the fleet spell it. It is absent if it means something to the caller alone. */
  readonly address?: string | undefined;
  /** The container that it leads to. */
  readonly container?: Service | undefined;
}

/** Compose files give this name to the machine itself. */
const HOST_ALIAS = 'host.docker.internal';

export const componentOf = ({ view }: Service): string => view.managed.component.name;
export const listensOf = ({ recorder }: Service): readonly string[] => recorder?.habits.listens ?? [];

/** True for two containers that reach each other by name. */
export const shareNetwork = (one: SubjectView, other: SubjectView): boolean =>
  one.owned?.wiring.networks.some((each) => other.owned?.wiring.networks.includes(each)) === true;

/** A container that is down keeps its last address, which Docker may have given to another. */
const runningFirst = (all: readonly Service[]): Service | undefined =>
  all.find(({ view }) => view.owned?.network?.pid !== undefined) ?? all[0];

export class ServiceMap {
  readonly services: readonly Service[];
  readonly #containers: readonly Service[];
  #own: ReturnType<typeof ownAddresses> | undefined;
  #holders: Map<string, Service> | undefined;
  #variables: Map<string, readonly string[]> | undefined;

  constructor(services: readonly Service[], own?: ReturnType<typeof ownAddresses>) {
    this.services = services;
    this.#containers = services.filter(({ view }) => view.owned?.wiring.kind === 'container');
    this.#own = own;
  }

  /** @param called `host:port`, a host alone, or the path of a Unix socket */
  find(called: string, from: SubjectView): Destination {
    const isApart = from.owned?.network !== undefined;
    if (called.startsWith('/')) return isApart ? {} : { address: this.#socketAt(called) };
    const hasPort = /:\d+$/.test(called);
    const [host, port] = hasPort ? [hostOf(called), portOf(called)] : [called, undefined];
    const container = this.containerAt(host) ?? this.#named(host, from);
    const addresses = container?.view.owned?.network?.addresses ?? [];
    const address = addresses.includes(host) ? host : (addresses[0] ?? host);
    if (port === undefined) return { container };
    if (container !== undefined) return { container, address: `${address}:${port}@${machineId()}` };
    if (host.startsWith('127.')) return isApart ? {} : this.#onThisMachine(onMachine(called, machineId()), port);
    const isOwn = (this.#own ??= ownAddresses()).some(
      (each) => each.address === host && (each.isBridge || from.owned !== undefined),
    );
    return isOwn || host === HOST_ALIAS ? this.#onThisMachine(called, port) : { address: called };
  }

  containerAt(host: string): Service | undefined {
    return runningFirst(this.#containers.filter(({ view }) => view.owned?.network?.addresses.includes(host)));
  }

  isOwnAddress(host: string): boolean {
    return host.startsWith('127.') || (this.#own ??= ownAddresses()).some(({ address }) => address === host);
  }

  /** Returns the service that held this socket at its last survey. */
  holderOf(target: string): Service | undefined {
    this.#holders ??= new Map(
      this.services.flatMap((service) => service.recorder?.habits.sockets.map((each) => [each.target, service] as const) ?? []),
    );
    return this.#holders.get(target);
  }

  /** Returns the service of this host that it leads to. */
  serviceAt(called: string, from: SubjectView): Service | undefined {
    const { container, address = '' } = this.find(called, from);
    return container ?? this.#listenerAt(address) ?? this.#listenerAt(address.replace(/^127[\d.]+:/, '*:'));
  }

  /** A unit may require an empty shell such as `postgresql`, which stands for its instances. */
  requiredBy({ owned }: SubjectView): readonly Service[] {
    const { kind, requires = [] } = owned?.wiring ?? {};
    if (requires.length === 0) return [];
    return this.services.filter(({ view: { owned: other } }) => {
      const { name = '' } = other?.wiring ?? {};
      return other?.wiring.kind === kind && (requires.includes(name) || requires.includes(name.replace(/@.+|\/\d+$/, '')));
    });
  }

  /** True if several services have this variable with this value. */
  isShared([name, value]: readonly [string, string]): boolean {
    this.#variables ??= Map.groupBy(
      this.services.flatMap(({ view }) => Object.entries(view.managed.instance.env).map((each) => each.join('='))),
      String,
    );
    return (this.#variables.get(`${name}=${value}`)?.length ?? 0) > 1;
  }

  #named(host: string, from: SubjectView): Service | undefined {
    return runningFirst(
      this.#containers.filter(({ view }) => view.owned!.wiring.aliases.includes(host) && shareNetwork(view, from)),
    );
  }

  #listenerAt(address: string): Service | undefined {
    return this.services.find((each) => listensOf(each).includes(address));
  }

  /** A container that was never seen to run is known only by the ports that it is declared to publish. */
  #onThisMachine(address: string, port: number): Destination {
    const everywhere = onMachine(`*:${port}`, machineId());
    if (this.#listenerAt(address) !== undefined) return { address };
    const publishers = this.#containers.filter(({ view }) => view.owned!.wiring.publishedPorts.includes(port));
    const container = this.#listenerAt(everywhere) === undefined ? runningFirst(publishers) : undefined;
    return { address: address.startsWith('127.') ? address : everywhere, container };
  }

  /** `/var/run` is a link to `/run`, and the two ends may spell a path differently. */
  #socketAt(path: string): string {
    const plain = path.replace(/^\/var\/run\//, '/run/');
    const spellings = [path, plain, `/var${plain}`].map((each) => onMachine(each, machineId()));
    return spellings.find((each) => this.#listenerAt(each) !== undefined) ?? spellings[0]!;
  }
}
