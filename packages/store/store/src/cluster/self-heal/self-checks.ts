// What a self-healing member watches while its store is open: a genesis that does not complete, a removal that no link reports, and
// damage in its state. Each leads to a failure, after which the host prepares the directory again.
import type { Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import { addressOfUrl } from '@reknit/runtime';
import type { ApiMember } from '../../api/context.js';
import type { Reconfiguration } from '../../configuration/reconfiguration.js';
import { StartError } from '../../start-error.js';
import type { DataDirectory } from '../../storage/data-directory.js';
import type { ClusterMember } from '../identity.js';
import { type Answer, type Application, askToJoin } from '../join.js';
import { encodeClaim } from './messages.js';

/** A genesis among founders that have just answered takes far less, and so does the answer of a peer. */
const CHECK_EVERY: Millis = 10_000;

export type CheckedMember = ApiMember & {
  readonly directory: DataDirectory;
  readonly reconfiguration: Pick<Reconfiguration, 'propose'>;
  readonly scrubber: { readonly stateDamaged: boolean };
  fail(error: StartError): void;
};

interface SelfChecksHost {
  /** Tells whether the directory has never taken part in a cluster. */
  isEmpty(): boolean;
  /** Asks whoever listens at that peer's address whether this member is still in the cluster. */
  askIfRemoved(peer: NodeId): void;
}

export class SelfChecks {
  readonly #member: CheckedMember;
  readonly #host: SelfChecksHost;
  #checkAt: Millis | undefined;
  #questions = 0;
  #lastAnswer = '';

  constructor(member: CheckedMember, host: SelfChecksHost) {
    this.#member = member;
    this.#host = host;
  }

  /** @param own the member's own time */
  tick(own: Millis): void {
    this.#checkAt ??= own + CHECK_EVERY;
    if (own < this.#checkAt) return;
    this.#checkAt = own + CHECK_EVERY;
    // The host may close the member, which must not happen in the middle of a tick.
    this.#member.runtime.clock.soon(() => this.#check());
  }

  #check(): void {
    const member = this.#member;
    if (member.closed) return;
    if (this.#host.isEmpty())
      member.fail(new StartError('genesis-incomplete', 'not all founders have completed the first start', 'start them all'));
    else if (member.group('_system')?.hasLeader !== true) this.#askIfRemoved();
    else if (member.scrubber.stateDamaged) this.#resign();
  }

  /** If all peers of an old volume have been replaced since, no session gets as far as its refusal. */
  #askIfRemoved(): void {
    const peer = this.#nextPeer();
    if (peer !== undefined) this.#host.askIfRemoved(peer.nodeId);
  }

  /** It asks a peer for its own replacement instead of stopping, so that two damaged members never cost the majority. */
  #resign(): void {
    const { runtime, self, directory } = this.#member;
    const purpose = encodeClaim({ held: undefined, predecessor: 'self' });
    this.#askNextPeer(
      { name: self.name, peerUrls: self.peerUrls, incarnation: directory.identity.incarnation, purpose },
      (answer) => {
        if (answer.kind !== 'refused' || answer.detail === this.#lastAnswer) return;
        this.#lastAnswer = answer.detail;
        runtime.log.log('warn', 'asked to be replaced, because the stored state is damaged', { answer: answer.detail });
      },
    );
  }

  #askNextPeer(application: Application, answered: (answer: Answer) => void): void {
    const { runtime, options } = this.#member;
    const peer = this.#nextPeer();
    if (peer !== undefined) askToJoin(runtime, options.secret, addressOfUrl(peer.peerUrls[0]!), application, answered);
  }

  #nextPeer(): ClusterMember | undefined {
    const { self, cluster } = this.#member;
    const others = cluster.members.filter(({ nodeId }) => nodeId !== self.nodeId);
    return others[this.#questions++ % others.length];
  }
}
