// A minimal host for examples and experiments: real replicas without a network, a disk or a clock. Messages wait in an array, a log is a
// map, and time is a number. A crashed member stays down.
import { assert, utf8Decode, utf8Encode } from '@reknit/base';
import { MemoryMember } from './memory-member.js';
import type { Protocol, Replica } from './replica.js';
import type { Entry, NodeId } from './types.js';

const TICK_MS = 10;

interface Member<Message> {
  readonly id: NodeId;
  readonly host: MemoryMember<Message>;
  readonly decided: Entry[];
}

/**
 * The voters `n1`, `n2` and `n3` of one protocol, with an election timeout of 1000 ms and a heartbeat every 100 ms. `n1` times out first.
 *
 * @example
 * ```ts
 * import { MemoryGroup, raft } from '@reknit/consensus';
 *
 * const group = new MemoryGroup(raft);
 * group.run(1500);
 * group.propose('n1', 'x');
 * group.run(100);
 * console.log(group.decided('n2')); // [ 'noop@1', 'x@1' ]
 * ```
 */
export class MemoryGroup<Message> {
  /** It is called with each message just before its delivery. */
  onMessage: ((from: string, to: string, message: Message) => void) | undefined;
  readonly #members: readonly Member<Message>[];
  readonly #mail: { readonly from: NodeId; readonly to: NodeId; readonly message: Message }[] = [];
  readonly #crashed = new Set<string>();
  readonly #cutLinks = new Set<string>();
  #now = 0;

  constructor(protocol: Protocol<Message>) {
    const voters = ['n1', 'n2', 'n3'] as NodeId[];
    this.#members = voters.map((id, position) => {
      const random = (): number => position / voters.length;
      const host = new MemoryMember(protocol, { self: id, voters, electionTimeout: 1000, heartbeatInterval: 100, random });
      return { id, host, decided: [] };
    });
  }

  /** Advances time in steps of 10 ms, and delivers all messages after each step. */
  run(durationMs: number): void {
    for (const end = this.#now + durationMs; this.#now < end;) {
      this.#now += TICK_MS;
      for (const { host } of this.#living()) host.replica.step({ kind: 'tick', now: this.#now });
      this.deliver();
    }
  }

  /** Delivers messages until none is left, without advancing time. With `only`, messages to all other members are lost. */
  deliver({ only }: { readonly only?: readonly string[] } = {}): void {
    for (const member of this.#living()) this.#carryOutEffects(member);
    for (let letter = this.#mail.shift(); letter !== undefined; letter = this.#mail.shift()) {
      const { from, to, message } = letter;
      if (this.#crashed.has(to) || this.#cutLinks.has(`${from} ${to}`) || only?.includes(to) === false) continue;
      this.onMessage?.(from, to, message);
      const member = this.#member(to);
      member.host.replica.step({ kind: 'message', from, message });
      this.#carryOutEffects(member);
    }
  }

  /** Returns false if the member refuses, for example because it does not lead. */
  propose(name: string, text: string): boolean {
    return this.replica(name).propose([utf8Encode(text)]).accepted;
  }

  /** Stops a member. Its peers notice only by a timeout, or when `cut` ends their connections to it. */
  crash(name: string): void {
    this.#crashed.add(this.#member(name).id);
  }

  /** Ends the connection between two members for good, and tells both. */
  cut(one: string, other: string): void {
    this.#cutLinks.add(`${one} ${other}`).add(`${other} ${one}`);
    this.replica(one).step({ kind: 'peer-lost', peer: this.#member(other).id });
    this.replica(other).step({ kind: 'peer-lost', peer: this.#member(one).id });
  }

  /** Returns the living members that believe they lead. */
  leaders(): readonly string[] {
    return this.#living().flatMap(({ id, host }) => (host.replica.status().role === 'leader' ? [id] : []));
  }

  /** Returns the member's decided entries as `text@round`, where the round is that of the leader that first proposed the entry. */
  decided(name: string): readonly string[] {
    const { decided } = this.#member(name);
    return decided.map(({ kind, payload, round }) => `${kind === 'normal' ? utf8Decode(payload) : kind}@${round}`);
  }

  replica(name: string): Replica<Message> {
    return this.#member(name).host.replica;
  }

  #member(name: string): Member<Message> {
    const member = this.#members.find(({ id }) => id === name);
    assert(member !== undefined, `there is no member ${name}, only n1, n2 and n3`);
    return member;
  }

  #living(): readonly Member<Message>[] {
    return this.#members.filter(({ id }) => !this.#crashed.has(id));
  }

  #carryOutEffects({ id, host, decided }: Member<Message>): void {
    const turn = host.turn();
    decided.push(...turn.decided);
    for (const { to, message } of turn.send) this.#mail.push({ from: id, to, message });
  }
}
