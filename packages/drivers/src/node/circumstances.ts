// Collects the facts about members that answer well and report no problem: whom they reach, which of them claim to lead,
// how far they lag, and which locks have leaked.
import type { Millis } from '@reknit/base';
import type { Surroundings } from '@reknit/recovery';
import type { Clock } from '@reknit/runtime';
import { type LockClient, LockWatch } from '../etcd/lock-watch.js';
import type { NodePlatform } from './node-platform.js';
import type { NodeVitals } from './node-vitals.js';
import { Outlook } from './outlook.js';
import { QuorumViews } from './quorum-views.js';
import type { Place } from './unsafe-recovery.js';

export interface CircumstancesOptions {
  readonly clock: Pick<Clock, 'now'>;
  /** All members of the cluster that this agent knows. */
  readonly members: readonly Place[];
  readonly line: NodePlatform['line'];
  /** Lends a client of the keyspace `default`. */
  readonly withClient: <Result>(use: (client: LockClient) => Promise<Result>) => Promise<Result>;
}

export class Circumstances {
  readonly locks: LockWatch;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #members: readonly Place[];
  readonly #quorums: QuorumViews = new QuorumViews();
  readonly #outlook: Outlook;

  constructor({ clock, members, line, withClient }: CircumstancesOptions) {
    this.#clock = clock;
    this.#members = members;
    this.#outlook = new Outlook(clock, members, line);
    this.locks = new LockWatch({ now: (): Millis => clock.now(), withClient });
  }

  /** Call this when a new process of the member starts. */
  forget(subject: string): void {
    this.#quorums.forget(subject);
  }

  /** Call this with each answer to a liveness probe. */
  note(subject: string, { voters }: NodeVitals): void {
    this.#quorums.note(subject, voters, this.#clock.now());
    this.#outlook.lookIfDue();
    if (this.#answersForClients(subject)) this.locks.lookIfDue();
  }

  of(subject: string): Partial<Surroundings> {
    const now = this.#clock.now();
    const { standings } = this.#outlook;
    return {
      quorum: this.#quorums.of(subject, now),
      claims: standings.claims(now),
      lag: standings.lag(subject, now),
      locks: this.#answersForClients(subject) ? this.locks.contended : [],
    };
  }

  /** Problems with clients' keys are reported for the leader of their keyspace only, so that one agent handles them. */
  #answersForClients(subject: string): boolean {
    return this.#members.length === 1 || this.#outlook.standings.leads(subject, 'default');
  }
}
