// Polls every member of the cluster for the state of its replicas. It polls rarely, because the differences that it finds
// must last half a minute to be a fault.
import type { Millis } from '@reknit/base';
import type { Clock } from '@reknit/runtime';
import type { MemberAddress } from './clients.js';
import type { NodePlatform, PolledConnection } from './node-platform.js';
import { type Replica, ReplicaStates } from './replica-states.js';

const LOOK_EVERY_MS: Millis = 5000;
const ANSWER_WITHIN_MS: Millis = 2000;

export class ReplicaPoller {
  readonly replicaStates: ReplicaStates = new ReplicaStates();
  readonly #clock: Pick<Clock, 'now'>;
  readonly #lines: readonly { readonly name: string; readonly line: PolledConnection }[];
  #lookAt: Millis = 0;

  constructor(clock: Pick<Clock, 'now'>, members: readonly MemberAddress[], lineTo: NodePlatform['line']) {
    this.#clock = clock;
    this.#lines = members.map(({ name, clientUrl }) => ({ name, line: lineTo(`${clientUrl}/reknit/replicas`) }));
  }

  lookIfDue(): void {
    const now = this.#clock.now();
    // A single member has nobody to be compared with.
    if (now < this.#lookAt || this.#lines.length === 1) return;
    this.#lookAt = now + LOOK_EVERY_MS;
    for (const { name, line } of this.#lines)
      void line.get(ANSWER_WITHIN_MS).then((outcome) => {
        const replicas = outcome.kind === 'answered' ? parseReplicas(outcome.body) : undefined;
        if (replicas !== undefined) this.replicaStates.note(name, replicas, this.#clock.now());
      });
  }
}

function parseReplicas(body: string): readonly Replica[] | undefined {
  try {
    const value: unknown = JSON.parse(body);
    return Array.isArray(value) && value.every(isReplica) ? value : undefined;
  } catch {
    return undefined;
  }
}

function isReplica(value: unknown): value is Replica {
  const { keyspace, role, configuration, round, commit, applied } = Object(value) as Readonly<Record<string, unknown>>;
  const figures = [configuration, round, commit, applied];
  return typeof keyspace === 'string' && typeof role === 'string' && figures.every((figure) => typeof figure === 'number');
}
