// The members, links and reads of a sandbox, whatever kind of replica it runs. Nothing hides in `#` fields, in sandboxes and in
// replicas, so that the explorer can copy and compare whole sandboxes.
import { ByteWriter } from '@reknit/base';
import type {
  Index,
  Input,
  NodeId,
  Proposed,
  Protocol,
  ReconfigurableInput,
  ReplicaStatus,
  SnapshotOffer,
} from '../../src/index.js';
import { deepCopy } from './copy.js';
import { SafetyViolation } from './invariants.js';

const ROUNDS_MAX = 10_000;

/** The inputs that both kinds of replica take. */
type SharedInput = Extract<ReconfigurableInput, Input<never>>;

export interface BaseMember<Running, Write> {
  readonly id: NodeId;
  /** It is undefined while the member is down. */
  replica: Running | undefined;
  /** Handed out and not yet durable. */
  pending: Write[];
  delivered: Index;
  install: SnapshotOffer | undefined;
  now: number;
}

type MemberTaking<OwnInput> = BaseMember<{ step(input: SharedInput | OwnInput): void; status(): ReplicaStatus }, unknown>;

export abstract class BaseSandbox<
  Message = unknown,
  OwnInput = never,
  Member extends MemberTaking<OwnInput> = MemberTaking<OwnInput>,
> {
  members = new Map<NodeId, Member>();
  links = new Map<string, Message[]>();
  reads = new Map<number, { readonly at: NodeId; readonly floor: Index; index: Index | 'failed' | undefined }>();
  abstract invariants: { readonly highestDecided: Index; readonly decided: ReadonlyMap<Index, unknown> };
  private token = 0;

  abstract start(id: NodeId): void;
  abstract tick(id: NodeId, by: number): void;
  abstract propose(id: NodeId, payloads: readonly string[]): Proposed | undefined;
  /** Drains one replica: the end of its host's turn. */
  abstract turn(id: NodeId): void;
  /** The oldest write under way becomes durable. */
  abstract store(id: NodeId): boolean;
  /** The snapshot that was offered arrives. */
  abstract install(id: NodeId): boolean;
  abstract hear(id: NodeId, from: NodeId, message: Message): void;

  member(id: NodeId): Member {
    const member = this.members.get(id);
    if (member === undefined) throw new Error(`no member ${id}`);
    return member;
  }

  link(from: NodeId, to: NodeId): Message[] {
    const key = `${from}>${to}`;
    const link = this.links.get(key) ?? [];
    this.links.set(key, link);
    return link;
  }

  step(id: NodeId, input: SharedInput | OwnInput): void {
    const { replica } = this.member(id);
    if (replica === undefined) return;
    replica.step(input);
    this.turn(id);
  }

  read(id: NodeId): number {
    const token = ++this.token;
    this.reads.set(token, { at: id, floor: this.invariants.highestDecided, index: undefined });
    this.step(id, { kind: 'read', token });
    return token;
  }

  /** @param at which of the messages under way; 0 is the oldest */
  deliver(from: NodeId, to: NodeId, at = 0, copies: 'move' | 'repeat' = 'move'): boolean {
    const link = this.link(from, to);
    const message = link[at];
    if (message === undefined) return false;
    if (copies === 'move') link.splice(at, 1);
    this.hear(to, from, message);
    return true;
  }

  storeAll(id: NodeId): void {
    while (this.store(id));
  }

  /** The oldest message arrives, the receiver stores once, and its oldest message comes back. */
  roundTrip(from: NodeId, to: NodeId): void {
    this.deliver(from, to);
    this.store(to);
    this.deliver(to, from);
  }

  /** Settles in a fixed order: all messages by link, then all disks. @param among they settle as if no others existed */
  stabilize({ among = [...this.members.keys()], stalledDisks = [] as NodeId[] } = {}): void {
    for (let round = 0; round < ROUNDS_MAX; round++) {
      let moved = false;
      for (const from of among) for (const to of among) if (from !== to) moved = this.deliver(from, to) || moved;
      for (const id of among) if (!stalledDisks.includes(id)) moved = this.store(id) || moved;
      if (!moved) return;
    }
    throw new Error(`still moving after ${ROUNDS_MAX} rounds`);
  }

  /** Process gone, disk kept: what was not stored is lost, and so is all that was under way to and from it. */
  crash(id: NodeId, links: 'links-break' | 'links-remain' = 'links-break'): void {
    const member = this.member(id);
    member.replica = undefined;
    member.pending = [];
    member.install = undefined;
    for (const [token, read] of this.reads) if (read.at === id && read.index === undefined) this.reads.delete(token);
    if (links === 'links-remain') return;
    for (const other of this.members.keys()) {
      this.link(id, other).length = 0;
      this.link(other, id).length = 0;
    }
  }

  /** It crashes, and all others learn of it. */
  kill(id: NodeId): void {
    this.crash(id);
    for (const other of this.members.keys()) this.lost(other, id);
  }

  restart(id: NodeId, links?: 'links-remain'): void {
    this.crash(id, links);
    this.start(id);
  }

  startConnected(id: NodeId, peers: Iterable<NodeId> = this.members.keys()): void {
    this.start(id);
    for (const peer of peers) if (peer !== id) this.connect(id, peer);
  }

  lost(id: NodeId, peer: NodeId): void {
    this.step(id, { kind: 'peer-lost', peer });
  }

  loseLink(left: NodeId, right: NodeId): void {
    this.link(left, right).length = 0;
    this.link(right, left).length = 0;
    this.lost(left, right);
    this.lost(right, left);
  }

  connect(left: NodeId, right: NodeId): void {
    this.step(left, { kind: 'peer-connected', peer: right });
    this.step(right, { kind: 'peer-connected', peer: left });
  }

  failInstall(id: NodeId): void {
    const offer = this.member(id).install!;
    this.member(id).install = undefined;
    this.step(id, { kind: 'install-failed', index: offer.index });
  }

  leaders(): Member[] {
    return [...this.members.values()].filter(({ replica }) => replica?.status().role === 'leader');
  }

  /** Independent of this one as long as only the named members act: others are shared. */
  branch(acting: readonly NodeId[]): this {
    const copy: this = Object.assign(Object.create(Object.getPrototypeOf(this)), this);
    copy.members = new Map(Array.from(this.members, ([id, member]) => [id, acting.includes(id) ? deepCopy(member) : member]));
    copy.links = new Map(Array.from(this.links, ([key, link]) => [key, link.slice()]));
    copy.invariants = deepCopy(this.invariants);
    copy.reads = deepCopy(this.reads);
    return copy;
  }

  protected answer(token: number, index: Index | 'failed'): void {
    const read = this.reads.get(token);
    if (read === undefined || read.index !== undefined)
      throw new SafetyViolation(`read ${token} was answered twice or never asked`);
    if (index !== 'failed' && index < read.floor) {
      throw new SafetyViolation(`read ${token} sees ${index}, but ${read.floor} was decided before it began`);
    }
    read.index = index;
  }
}

export function encoded<Message>(codec: Pick<Protocol<Message>, 'encode'>, message: Message): Uint8Array {
  const writer = new ByteWriter();
  codec.encode(message, writer);
  return writer.copy();
}
