// Turns changes of the topology into the events of Redis Sentinel. Many clients look for the servers again only after one of them.
import { type Address, isSameAddress } from '../route-protocol.js';
import { idOf, nameOf, type Topology } from './discovery.js';

type Publish = (channel: string, message: string) => void;

export class Announcer {
  readonly #publish: Publish;
  /** The last topology that had a primary. */
  #announced: Topology | undefined;
  /** The replicas that were announced for the present primary, by name. */
  readonly #replicas: Map<string, Address & { readonly state: 'streaming' | 'detached' | 'down' }> = new Map();

  constructor(publish: Publish) {
    this.#publish = publish;
  }

  update(topology: Topology): void {
    const { name, primary, otherSentinels } = topology;
    if (primary === undefined) return;
    const before = this.#announced ?? topology;
    const [from, to] = [before.primary ?? primary, `${primary.address} ${primary.port}`];
    const ofReplica = (channel: string, replica: Address): void =>
      this.#publish(channel, `slave ${nameOf(replica)} ${replica.address} ${replica.port} @ ${name} ${to}`);
    this.#announced = topology;
    if (!isSameAddress(from, primary)) {
      this.#publish('+switch-master', `${name} ${from.address} ${from.port} ${to}`);
      this.#demote(from, primary, ofReplica);
    } else if (before.isServing !== topology.isServing) {
      const [sign, votes] = topology.isServing ? ['-', ''] : ['+', ' #quorum 1/1'];
      this.#publish(`${sign}sdown`, `master ${name} ${to}`);
      this.#publish(`${sign}odown`, `master ${name} ${to}${votes}`);
    }
    this.#updateReplicas(topology, ofReplica);
    for (const each of otherSentinels)
      if (!before.otherSentinels.some((known) => isSameAddress(known, each)))
        this.#publish('+sentinel', `sentinel ${idOf(each)} ${each.address} ${each.port} @ ${name} ${to}`);
  }

  /** Sentinel announces every replica anew, also an old primary that is down. So each switch has at least one `+slave`. */
  #demote(from: Address, to: Address, publish: (channel: string, replica: Address) => void): void {
    const others = [...this.#replicas.values()].filter((each) => each.state !== 'down' && !isSameAddress(each, to));
    this.#replicas.clear();
    for (const each of [...others, from]) this.#replicas.set(nameOf(each), { ...each, state: 'detached' });
    for (const each of this.#replicas.values()) publish('+slave', each);
  }

  #updateReplicas({ replicas }: Topology, publish: (channel: string, replica: Address) => void): void {
    for (const [name, known] of this.#replicas) {
      if (known.state === 'down' || replicas.some((each) => isSameAddress(each, known))) continue;
      this.#replicas.set(name, { ...known, state: 'down' });
      publish('+sdown', known);
    }
    for (const each of replicas) {
      const before = this.#replicas.get(nameOf(each))?.state;
      this.#replicas.set(nameOf(each), { ...each, state: each.isStreaming ? 'streaming' : 'detached' });
      if (before === undefined) publish('+slave', each);
      else if (before === 'down') publish('-sdown', each);
      else if (before === 'detached' && each.isStreaming) publish('+slave-reconf-done', each);
    }
  }
}
