// How a cluster begins, once. Each initial voter draws a random incarnation; when a voter has met all the others it computes
// the genesis (the branch is a hash over all incarnations and the protocol, so all compute the same one) and makes it durable. Replicas take
// part only once every voter's genesis is known to be durable, or one that already started says so. Thus nothing is ever
// decided that a voter could later deny, and an emptied directory under a known name is recognised as a new replica.
//
// Restored voters begin with data, so they must all be restored from the same snapshot. The branch covers that, too.
import { sha256 } from '@noble/hashes/sha2.js';
import { assert, toHex, utf8Encode } from '@reknit/base';
import type { NodeId, ProtocolName } from '@reknit/consensus';
import { describeOrigin } from '../restore/restored-record.js';
import { JOIN_AS_NEW_MEMBER, StartError } from '../start-error.js';
import type { DataDirectory, Genesis } from '../storage/data-directory.js';
import { decodeGenesisNotice, encodeGenesisNotice, type GenesisNotice } from './genesis-notice.js';
import type { ClusterMember } from './identity.js';
import { checkProtocol, DEFAULT_PROTOCOL } from './protocol.js';

const RESTORE_ALL = 'a restore begins a new cluster: stop all members, and restore each from the same file with the same options';

export interface GenesisEvents {
  /** Sends the notice to every peer again. */
  announce(): void;
  tell(peer: NodeId): void;
  /** This is called once. */
  started(branch: string): void;
  failed(error: StartError): void;
}

export class GenesisRound {
  readonly #directory: DataDirectory;
  readonly #self: ClusterMember;
  readonly #voters: readonly ClusterMember[];
  /** The value of --protocol, or undefined if it was left out. */
  readonly #wanted: ProtocolName | undefined;
  readonly #events: GenesisEvents;
  readonly #notices = new Map<NodeId, GenesisNotice>();
  #running = false;

  constructor(
    directory: DataDirectory,
    voters: readonly ClusterMember[],
    self: ClusterMember,
    protocol: ProtocolName | undefined,
    events: GenesisEvents,
  ) {
    this.#directory = directory;
    this.#voters = voters;
    this.#self = self;
    this.#wanted = protocol;
    this.#events = events;
  }

  /** Goes as far as is possible alone; a member that started before is started again at once. */
  begin(): void {
    const genesis = this.#directory.genesis;
    if (genesis?.started === true) this.#start(genesis.branch);
    else this.#advance();
  }

  /** Repeats the notice, because it may be lost and nothing else would ask for it. */
  remind(): void {
    if (!this.#running) this.#events.announce();
  }

  /** Returns the notice that each peer gets on a new session and at every change. */
  notice(): Uint8Array {
    const { identity, genesis, restored: record } = this.#directory;
    const restored = record && {
      sha256: record.sha256,
      revisions: record.revisions,
      jumpTo: record.jumpTo,
      revision: record.revision,
    };
    return encodeGenesisNotice({ incarnation: identity.incarnation, protocol: this.#protocol, genesis, restored });
  }

  /** Throws MalformedBytesError. */
  onNotice(from: NodeId, bytes: Uint8Array): void {
    const notice = decodeGenesisNotice(bytes);
    if (this.#beginsWithOtherData(notice)) return this.#failOverData(from, notice);
    this.#notices.set(from, notice);
    if (notice.genesis !== undefined) this.#compare(notice.genesis);
    else if (this.#directory.genesis === undefined && notice.protocol !== this.#protocol)
      return this.#failOver(from, notice.protocol);
    if (this.#directory.genesis?.started !== true) this.#advance();
    else if (notice.genesis?.started !== true) this.#events.tell(from);
  }

  /** A peer does not take this member's directory for the one that it knows. */
  onRefused(detail: string): void {
    if (this.#directory.genesis !== undefined) return;
    this.#fail(detail);
  }

  /** A peer whose genesis lacks this directory belongs to another cluster, which `#compare` reports. */
  #beginsWithOtherData({ genesis, restored }: GenesisNotice): boolean {
    const own = this.#directory;
    if (own.genesis !== undefined || describeOrigin(restored) === describeOrigin(own.restored)) return false;
    return own.restored !== undefined || genesis === undefined || genesis.voters[this.#self.nodeId] === own.identity.incarnation;
  }

  #compare(theirs: Genesis): void {
    const own = this.#directory.genesis;
    if (own !== undefined) {
      if (own.branch !== theirs.branch) this.#fail(`a peer holds branch ${theirs.branch}, this directory ${own.branch}`);
      return;
    }
    const known = theirs.voters[this.#self.nodeId];
    const mine = this.#directory.identity.incarnation;
    if (known !== mine)
      this.#fail(`the cluster began with data directory ${known ?? 'of others'} for ${this.#self.name}, and this one is ${mine}`);
    else this.#adopt(theirs);
  }

  #adopt({ voters, protocol, jumpTo }: Genesis): void {
    try {
      checkProtocol(this.#wanted, protocol);
    } catch (error) {
      if (!(error instanceof StartError)) throw error;
      return this.#events.failed(error);
    }
    this.#establish(voters, protocol, jumpTo);
  }

  #advance(): void {
    if (this.#directory.genesis === undefined) {
      const voters = this.#incarnations();
      if (voters !== undefined) this.#establish(voters, this.#protocol, this.#highestJump());
    }
    const genesis = this.#directory.genesis;
    if (genesis === undefined || genesis.started || !this.#allDurable(genesis.branch)) return;
    this.#directory.writeGenesis({ ...genesis, started: true });
    this.#events.announce();
    this.#start(genesis.branch);
  }

  /** A peer's notice may arrive before `begin`, and then both call this. */
  #start(branch: string): void {
    if (this.#running) return;
    this.#running = true;
    this.#events.started(branch);
  }

  /** The protocol with which this member would begin the cluster. */
  get #protocol(): ProtocolName {
    return this.#wanted ?? DEFAULT_PROTOCOL;
  }

  #establish(voters: Readonly<Record<string, string>>, protocol: ProtocolName, jumpTo: number | undefined): void {
    assert(this.#directory.genesis === undefined, 'a directory has one genesis');
    const lines = Object.keys(voters)
      .sort()
      .map((id) => `${id}:${voters[id]}`);
    const restore = jumpTo === undefined ? [] : [describeOrigin(this.#directory.restored), jumpTo];
    const branch = toHex(sha256(utf8Encode([...lines, protocol, ...restore].join('\n')))).slice(0, 16);
    this.#directory.writeGenesis({ branch, voters, protocol, started: false, ...(jumpTo === undefined ? {} : { jumpTo }) });
    this.#events.announce();
  }

  #highestJump(): number | undefined {
    const own = this.#directory.restored?.jumpTo;
    return own && Math.max(own, ...this.#voters.map(({ nodeId }) => this.#notices.get(nodeId)?.restored?.jumpTo ?? own));
  }

  /** Returns every voter's incarnation, or undefined while one has not been met. */
  #incarnations(): Record<string, string> | undefined {
    const voters: Record<string, string> = { [this.#self.nodeId]: this.#directory.identity.incarnation };
    for (const { nodeId } of this.#voters) {
      if (nodeId === this.#self.nodeId) continue;
      const notice = this.#notices.get(nodeId);
      if (notice === undefined) return undefined;
      voters[nodeId] = notice.incarnation;
    }
    return voters;
  }

  #allDurable(branch: string): boolean {
    const notices = [...this.#notices.values()];
    if (notices.some((notice) => notice.genesis?.branch === branch && notice.genesis.started)) return true;
    const durable = notices.filter((notice) => notice.genesis?.branch === branch).length;
    return durable === this.#voters.length - 1;
  }

  #failOver(from: NodeId, protocol: string): void {
    const name = this.#voters.find((voter) => voter.nodeId === from)?.name ?? from;
    this.#events.failed(
      new StartError(
        'protocol-differs',
        `member ${name} was started with --protocol ${protocol}, and this one with ${this.#protocol}`,
        'start all members of a new cluster with the same --protocol',
      ),
    );
  }

  #failOverData(from: NodeId, { genesis, restored }: GenesisNotice): void {
    const name = this.#voters.find((voter) => voter.nodeId === from)?.name ?? from;
    const [own, other] = [this.#directory.restored?.revision, restored?.revision];
    if (own !== undefined && other !== undefined && own !== other && genesis === undefined)
      return this.#events.failed(
        new StartError(
          'restore-differs',
          `the members were restored from different points: ${this.#self.name} from revision ${own}, and ${name} from revision ${other}`,
          'stop all, and restore on every host with --force and the same --revision or file',
        ),
      );
    const theirs = `${describeOrigin(restored)}${genesis === undefined ? '' : ' and belongs to a cluster that has begun'}`;
    this.#events.failed(
      new StartError(
        'restore-differs',
        `member ${name} was ${theirs}, and this one was ${describeOrigin(this.#directory.restored)}`,
        RESTORE_ALL,
      ),
    );
  }

  #fail(detail: string): void {
    this.#events.failed(
      new StartError(
        'cluster-already-initialised',
        `the cluster was already initialised with other data: ${detail}`,
        this.#directory.restored === undefined
          ? `start this member with the data directory that it had; if that is lost, ${JOIN_AS_NEW_MEMBER}`
          : RESTORE_ALL,
      ),
    );
  }
}
