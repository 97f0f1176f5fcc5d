// Passes to a group's replica what the cluster has decided about its members: the learners of an epoch, and the next epoch.
import type { ConfigurationEpoch, NodeId, ReconfigurableReplica, StopOutcome } from '@reknit/consensus';
import { recordPrepared } from './create-replica.js';
import type { GroupHost } from './group-host.js';
import type { StorageMaintenance } from './storage-maintenance.js';

interface EpochParts {
  readonly storageName: string;
  readonly replica: ReconfigurableReplica;
  readonly maintenance: Pick<StorageMaintenance, 'preferSnapshot'>;
}

export class EpochOrders {
  readonly #host: GroupHost;
  readonly #parts: EpochParts;
  #met: readonly NodeId[] | undefined;

  constructor(host: GroupHost, parts: EpochParts) {
    this.#host = host;
    this.#parts = parts;
  }

  /** Names the members that have connected at least once. Those without a vote are learners, in this epoch and the next ones. */
  setMembers(met: readonly NodeId[]): void {
    this.#met = met;
    this.setLearners(this.#parts.replica.epoch, met);
  }

  /** Names the learners of one epoch. Nothing happens in any other. */
  setLearners(epoch: number, members: readonly NodeId[]): void {
    const { replica, maintenance } = this.#parts;
    if (epoch !== replica.epoch) return;
    const { role, stage } = replica.status();
    const learners = members.filter((id) => !stage.voters.includes(id));
    if (role === 'leader' && learners.some((id) => !stage.learners.includes(id))) maintenance.preferSnapshot();
    this.#host.wake();
    replica.step({ kind: 'learners', learners });
  }

  /** A leader starts the pre-flight of that epoch. It repeats, and the status shows its result. */
  prepare(stage: ConfigurationEpoch): void {
    this.#host.wake();
    this.#parts.replica.prepare(stage);
  }

  cancelPrepare(): void {
    this.#parts.replica.cancelPrepare();
  }

  /** A leader proposes the stop-sign that makes that epoch the next one. */
  stop(stage: ConfigurationEpoch): StopOutcome {
    this.#host.wake();
    return this.#parts.replica.stop(stage);
  }

  /** Answers a leader's pre-flight, once the answer is durable. */
  onPrepare(stage: ConfigurationEpoch): void {
    const refusal = recordPrepared(this.#host.directory, this.#parts.storageName, stage);
    this.#host.wake();
    this.#parts.replica.step({ kind: 'prepared', plan: stage.plan, refusal });
  }

  onEpochBegun(): void {
    if (this.#met !== undefined) this.setMembers(this.#met);
  }
}
