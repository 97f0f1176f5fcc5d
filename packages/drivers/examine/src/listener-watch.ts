// Looks at the listeners of all instances every few seconds. One reading serves all instances of a network, and a network in which
// nothing listens is not read at all.
import type { Millis } from '@reknit/base';
import { type Answers, ListenerHistory } from '@reknit/diagnosis/causes';
import { networkOfProcess, readProcFile, type SocketEntry, type SocketFamily, SocketTables } from '@reknit/linux';
import type { ClientEvidence } from '@reknit/model';
import type { Descriptor } from './descriptors.js';
import { FAMILIES, looksAt, type NetworkReading, readNetwork } from './listener-looks.js';
import { OwnConnections } from './own-connections.js';

/** A network without clients is looked at in every this many rounds. The kernel dates what it finds waiting. */
const IDLE_ROUNDS = 2;
const IDLE_AFTER_MS: Millis = 60_000;

export interface ListeningInstance {
  readonly subject: string;
  /** The sockets that it held at its last survey. The list stays the same object until they change. */
  readonly sockets: readonly Descriptor[];
  /** Its owner checks its health from inside its container. */
  readonly hasInnerCheck: boolean;
  /** It is called after each look at its listeners. */
  onAnswers?(answers: Answers, at: number): void;
  /** It is asked only while a Unix socket that has failed shows no client. */
  isCallerServing?(): boolean;
}

interface Listener extends Pick<SocketEntry, 'inode' | 'name'> {
  readonly family: SocketFamily;
  readonly network: string;
  readonly pid: number;
}

interface Followed {
  instance: ListeningInstance;
  listeners: readonly Listener[];
  readonly history: ListenerHistory;
}

interface Network {
  readonly tables: SocketTables;
  /** When a client was last seen in it, or a new listener. */
  activeAt: number;
}

export class ListenerWatch {
  readonly #followed: Map<string, Followed> = new Map();
  readonly #networks: Map<string, Network> = new Map();
  readonly #own: OwnConnections = new OwnConnections();
  #round = 0;

  evidenceOf(subject: string): readonly ClientEvidence[] {
    return this.#followed.get(subject)?.history.evidence ?? [];
  }

  /** Finds the listeners of the instances whose sockets have changed. */
  follow(instances: readonly ListeningInstance[], at: number): void {
    const subjects = new Set(instances.map(({ subject }) => subject));
    for (const subject of this.#followed.keys()) if (!subjects.has(subject)) this.#followed.delete(subject);
    const tables = new Map<string, readonly Omit<Listener, 'pid'>[]>();
    const changed = instances.filter(({ subject, sockets }) => this.#followed.get(subject)?.instance.sockets !== sockets);
    for (const instance of changed) {
      const listeners = this.#listenersAmong(instance.sockets, tables, at);
      const { history = new ListenerHistory() } = this.#followed.get(instance.subject) ?? {};
      this.#followed.set(instance.subject, { instance, listeners, history });
    }
    if (changed.length > 0) this.#closeUnused();
  }

  look(at: number): void {
    if (this.#round++ === 0) this.#own.begin();
    const isIdleRound = this.#round % IDLE_ROUNDS !== 0;
    const listeners = [...this.#followed.values()].flatMap((each) => each.listeners);
    const readings = new Map<string, NetworkReading>();
    for (const [name, some] of Map.groupBy(listeners, ({ network }) => network)) {
      const network = this.#networks.get(name);
      if (network === undefined || (isIdleRound && at - network.activeAt > IDLE_AFTER_MS)) continue;
      const families = FAMILIES.filter((family) => some.some((each) => each.family === family));
      readings.set(name, readNetwork(network.tables, families, at, 'with-closed'));
    }
    for (const followed of this.#followed.values()) this.#review(followed, readings, at);
    this.#own.forgetClosed();
    this.#closeUnused();
  }

  end(): void {
    this.#own.end();
    this.#followed.clear();
    this.#closeUnused();
  }

  #review(followed: Followed, readings: ReadonlyMap<string, NetworkReading>, at: number): void {
    const name = followed.listeners[0]?.network ?? '';
    const [network, reading] = [this.#networks.get(name), readings.get(name)];
    if (network === undefined || reading === undefined) return;
    const isCheck = (entry: SocketEntry): boolean =>
      (followed.instance.hasInnerCheck && entry.isLoopback) ||
      (typeof entry.name === 'number' && this.#own.has(entry.remotePort, entry.name));
    const looks = looksAt(followed.listeners, reading, isCheck);
    followed.history.review(looks, at, followed.instance.isCallerServing);
    followed.instance.onAnswers?.(followed.history.answers, at);
    if (looks.some(({ queued, connections }) => queued > 0 || connections.some((each) => !each.isCheck))) network.activeAt = at;
    // Its process is gone, and its network must not be kept in existence.
    if (looks.length === 0 && networkOfProcess(followed.listeners[0]!.pid) !== name) followed.listeners = [];
  }

  /** The processes of an instance may be in two networks, as with `docker run`. Those of the last one that listens count. */
  #listenersAmong(
    sockets: readonly Descriptor[],
    tables: Map<string, readonly Omit<Listener, 'pid'>[]>,
    at: number,
  ): readonly Listener[] {
    const found = [...Map.groupBy(sockets, ({ pid }) => pid)].flatMap(([pid, held]) => {
      const network = networkOfProcess(pid);
      // Docker's helper only passes on what a container does.
      if (network === '' || readProcFile(pid, 'comm').trim() === 'docker-proxy') return [];
      const targets = new Set(held.map(({ target }) => target));
      const all = tables.getOrInsertComputed(network, () => this.#listenersIn(network, pid, at));
      return all.flatMap((each) => (targets.has(`socket:[${each.inode}]`) ? { ...each, pid } : []));
    });
    const inNetwork = found.filter(({ network }) => network === found.at(-1)?.network);
    return [...new Map(inNetwork.toReversed().map((each) => [each.inode, each])).values()];
  }

  #listenersIn(network: string, pid: number, at: number): readonly Omit<Listener, 'pid'>[] {
    const { tables } = this.#networks.getOrInsertComputed(network, () => ({ tables: new SocketTables(pid), activeAt: at }));
    tables.pid = pid;
    return FAMILIES.flatMap((family) =>
      tables.read(family, 'listeners').entries.map(({ inode, name }) => ({ inode, name, family, network })),
    );
  }

  #closeUnused(): void {
    const used = new Set([...this.#followed.values()].map(({ listeners }) => listeners[0]?.network));
    for (const [name, { tables }] of this.#networks) {
      if (used.has(name)) continue;
      tables.close();
      this.#networks.delete(name);
    }
  }
}
