// Collects the facts about members that answer well and report no problem: whom they reach, which of them claim to lead,
// how far they lag, and which locks have leaked.

import type { Millis } from '@reknit/base';
import type { ContextFacts } from '@reknit/model';
import type { Clock } from '@reknit/runtime';
import * as v from 'valibot';
import type { MemberAddress } from './clients.js';
import { GroupLocks, type GroupLocksOptions } from './group-locks.js';
import type { NodePlatform, PolledConnection } from './node-platform.js';
import type { NodeVitals } from './node-vitals.js';
import { parseAs } from './parse-as.js';
import { QuorumViews } from './quorum-views.js';
import { ReplicaStates } from './replica-states.js';

export interface ClusterFactsOptions {
  readonly clock: Pick<Clock, 'now'>;
  /** All members of the cluster that this agent knows. */
  readonly members: readonly MemberAddress[];
  readonly line: NodePlatform['line'];
  readonly withClient: GroupLocksOptions['withClient'];
}

/** The replicas are polled rarely, because the differences between them must last half a minute to be a fault. */
const POLL_EVERY_MS: Millis = 5000;
const ANSWER_WITHIN_MS: Millis = 2000;

const FIGURES = v.entriesFromList(['configuration', 'round', 'commit', 'applied'], v.number());
const REPLICAS = v.array(v.object({ keyspace: v.string(), shardId: v.optional(v.number()), role: v.string(), ...FIGURES }));

export class ClusterFacts {
  readonly locks: GroupLocks;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #members: readonly MemberAddress[];
  readonly #line: NodePlatform['line'];
  readonly #connections: Map<string, PolledConnection> = new Map();
  readonly #quorums: QuorumViews = new QuorumViews();
  readonly #replicas: ReplicaStates = new ReplicaStates();
  #pollAt: Millis = 0;

  constructor({ clock, members, line, withClient }: ClusterFactsOptions) {
    this.#clock = clock;
    this.#members = members;
    this.#line = line;
    this.locks = new GroupLocks({ now: (): Millis => clock.now(), withClient });
  }

  /** Call this when a new process of the member starts. */
  forget(subject: string): void {
    this.#quorums.forget(subject);
  }

  /** Call this with each answer to a liveness probe. */
  note(subject: string, { voters, keyspaces }: NodeVitals): void {
    this.#quorums.note(subject, voters, this.#clock.now());
    // A single member has nobody to be compared with, and is asked only for its shards.
    if (this.#members.length > 1 || keyspaces !== undefined) this.#pollReplicasIfDue();
    this.locks.lookIfDue(this.#clientGroupsOf(subject));
  }

  of(subject: string): Partial<ContextFacts> {
    const now = this.#clock.now();
    return {
      quorum: this.#quorums.of(subject, now),
      claims: this.#replicas.claims(now),
      lag: this.#replicas.lag(subject, now),
      locks: this.locks.contended(this.#clientGroupsOf(subject)),
    };
  }

  #pollReplicasIfDue(): void {
    const now = this.#clock.now();
    if (now < this.#pollAt) return;
    this.#pollAt = now + POLL_EVERY_MS;
    for (const { name, clientUrl } of this.#members) {
      const connection = this.#connections.getOrInsertComputed(clientUrl, () =>
        this.#line(`${clientUrl}/reknit/replicas?shards=true`),
      );
      void connection.get(ANSWER_WITHIN_MS).then((outcome) => {
        const replicas = outcome.kind === 'answered' ? parseAs(REPLICAS, outcome.body) : undefined;
        if (replicas !== undefined) this.#replicas.note(name, replicas, this.#clock.now());
      });
    }
  }

  /** Problems with clients' keys are reported for the leader of their keyspace only, so that one agent handles them. */
  #clientGroupsOf(subject: string): readonly string[] {
    const shards = this.#replicas.shardsLedBy(subject, this.#clock.now());
    return this.#members.length === 1 || this.#replicas.leads(subject, 'default') ? ['default', ...shards] : shards;
  }
}
