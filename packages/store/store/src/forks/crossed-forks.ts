// One member may have forked in `_system`, and another in `default` or a shard. Each group then has its majority only with the member that
// has forked in the other, so neither can leave. `_system` and `default` can still decide, so an ordinary plan ends the votes of all forked
// members at once. They stay members for as long as a shard needs them, and their successors get the votes.
import type { Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { CheckedMember } from '../cluster/self-heal/self-checks.js';
import { suspending } from '../configuration/changes.js';
import { voterIds } from '../configuration/plans.js';
import type { Configuration } from '../configuration/record.js';
import type { ForkGuard } from './fork-guard.js';

/** A forked member that can leave has done so long before. */
const CROSSED_FOR: Millis = 5000;

export class CrossedForks {
  readonly #member: CheckedMember;
  readonly #forks: ForkGuard;
  #dueAt: Millis | undefined;

  constructor(member: CheckedMember, forks: ForkGuard) {
    this.#member = member;
    this.#forks = forks;
  }

  /** Call this about ten times a second. */
  tick(own: Millis): void {
    const { reconfiguration, runtime } = this.#member;
    const leads = this.#member.group('_system')?.status.role === 'leader';
    const crossed = leads ? this.#crossedIn(reconfiguration.applied) : undefined;
    this.#dueAt = crossed && (this.#dueAt ?? own + CROSSED_FOR);
    if (this.#dueAt === undefined || own < this.#dueAt) return;
    this.#dueAt = undefined;
    reconfiguration.propose(
      (now) => {
        const members = this.#crossedIn(now);
        const next = members && suspending(now, members);
        if (next !== undefined)
          runtime.log.log('warn', 'forked members wait for each other, so their votes end', { members: members!.join() });
        return next;
      },
      () => undefined,
    );
  }

  /** Returns the voters that are leaving, if one has forked in `_system` or `default`, and all others answer and are no majority. */
  #crossedIn(now: Configuration | undefined): readonly NodeId[] | undefined {
    const { self, shards } = this.#member;
    const { leavingPeers } = this.#forks;
    if (now === undefined || leavingPeers.size === 0) return undefined;
    const voters = voterIds(now.members);
    const forked = voters.filter((id) => !this.#forks.takesPart(id));
    const isKnown = voters.every((id) => shards.answers(id)) && forked.every((id) => leavingPeers.has(id));
    const leaving = voters.filter((id) => leavingPeers.has(id));
    const isCrossed = forked.length > 0 && leaving.length >= voters.length / 2;
    return isKnown && isCrossed && voters.includes(self.nodeId) ? leaving : undefined;
  }
}
