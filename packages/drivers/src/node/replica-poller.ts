// Polls every member of the cluster for the state of its replicas. It polls rarely, because the differences that it finds
// must last half a minute to be a fault.

import type { Millis } from '@reknit/base';
import type { Clock } from '@reknit/runtime';
import * as v from 'valibot';
import type { MemberAddress } from './clients.js';
import type { NodePlatform, PolledConnection } from './node-platform.js';
import { parseAs } from './parse-as.js';
import { ReplicaStates } from './replica-states.js';

const LOOK_EVERY_MS: Millis = 5000;
const ANSWER_WITHIN_MS: Millis = 2000;

const FIGURES = v.entriesFromList(['configuration', 'round', 'commit', 'applied'], v.number());
const REPLICAS = v.array(v.object({ keyspace: v.string(), role: v.string(), ...FIGURES }));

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
        const replicas = outcome.kind === 'answered' ? parseAs(REPLICAS, outcome.body) : undefined;
        if (replicas !== undefined) this.replicaStates.note(name, replicas, this.#clock.now());
      });
  }
}
