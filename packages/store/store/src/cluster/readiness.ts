// Decides when a member that has started is ready, which happens once in its life.
import { assert } from '@reknit/base';
import type { Runtime } from '@reknit/runtime';
import type { GroupSet } from '../group/group-set.js';
import type { MemberOptions } from '../options.js';
import { publish } from './attributes.js';
import { catchUp } from './catch-up.js';
import type { ClusterMember } from './identity.js';
import type { Membership } from './membership.js';

export interface ReadinessHost {
  readonly runtime: Runtime;
  readonly options: MemberOptions;
  readonly self: ClusterMember;
  readonly membership: Membership;
  readonly groups: GroupSet;
  closed(): boolean;
  passedInitialCheck(): boolean;
  /** Asks for a turn, which ends with `check`. */
  wake(): void;
  ready(): void;
}

export class Readiness {
  readonly #host: ReadinessHost;
  #published = false;
  #isReady = false;

  constructor(host: ReadinessHost) {
    this.#host = host;
  }

  get isReady(): boolean {
    return this.#isReady;
  }

  /** Publishes the member's attributes. A learner then catches up. */
  begin(): void {
    const { runtime, options, self, membership, groups, closed, wake } = this.#host;
    const system = groups.named('_system');
    assert(system !== undefined, 'attributes are published once the groups run');
    const attributes = { name: self.name, clientURLs: options.advertiseClientUrls, keyspaceURLs: options.advertiseKeyspaceUrls };
    const context = { system, clock: runtime.clock, closed };
    const done = (): void => {
      this.#published = true;
      wake();
    };
    publish(context, self.id, attributes, () => (membership.votes ? done() : catchUp(context, groups.named('default')!, done)));
  }

  check(): void {
    const { membership, groups, passedInitialCheck, ready } = this.#host;
    if (this.#isReady || !this.#published || !membership.isAdmitted || !passedInitialCheck()) return;
    if (!groups.core.every((group) => group.hasLeader)) return;
    this.#isReady = true;
    ready();
  }
}
