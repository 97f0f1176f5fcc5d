// Collects the facts about members that answer well and report no problem: whom they reach, which of them claim to lead,
// how far they lag, and which locks have leaked.
import type { Millis } from '@reknit/base';
import type { ContextFacts } from '@reknit/recovery';
import type { Clock } from '@reknit/runtime';
import { type LockClient, LockWatch } from '../etcd/lock-watch.js';
import type { MemberAddress } from './clients.js';
import type { NodePlatform } from './node-platform.js';
import type { NodeVitals } from './node-vitals.js';
import { QuorumViews } from './quorum-views.js';
import { ReplicaPoller } from './replica-poller.js';

export interface ClusterFactsOptions {
  readonly clock: Pick<Clock, 'now'>;
  /** All members of the cluster that this agent knows. */
  readonly members: readonly MemberAddress[];
  readonly line: NodePlatform['line'];
  /** Lends a client of the keyspace `default`. */
  readonly withClient: <Result>(use: (client: LockClient) => Promise<Result>) => Promise<Result>;
}

export class ClusterFacts {
  readonly locks: LockWatch;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #members: readonly MemberAddress[];
  readonly #quorums: QuorumViews = new QuorumViews();
  readonly #poller: ReplicaPoller;

  constructor({ clock, members, line, withClient }: ClusterFactsOptions) {
    this.#clock = clock;
    this.#members = members;
    this.#poller = new ReplicaPoller(clock, members, line);
    this.locks = new LockWatch({ now: (): Millis => clock.now(), withClient });
  }

  /** Call this when a new process of the member starts. */
  forget(subject: string): void {
    this.#quorums.forget(subject);
  }

  /** Call this with each answer to a liveness probe. */
  note(subject: string, { voters }: NodeVitals): void {
    this.#quorums.note(subject, voters, this.#clock.now());
    this.#poller.lookIfDue();
    if (this.#answersForClients(subject)) this.locks.lookIfDue();
  }

  of(subject: string): Partial<ContextFacts> {
    const now = this.#clock.now();
    const { replicaStates } = this.#poller;
    return {
      quorum: this.#quorums.of(subject, now),
      claims: replicaStates.claims(now),
      lag: replicaStates.lag(subject, now),
      locks: this.#answersForClients(subject) ? this.locks.contended : [],
    };
  }

  /** Problems with clients' keys are reported for the leader of their keyspace only, so that one agent handles them. */
  #answersForClients(subject: string): boolean {
    return this.#members.length === 1 || this.#poller.replicaStates.leads(subject, 'default');
  }
}
