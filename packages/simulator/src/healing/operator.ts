// The simulated operator regularly approves every plan that waits for an approval.
import type { Millis } from '@reknit/base';
import type { HealingCluster } from './healing-cluster.js';

const LOOK_EVERY: Millis = 1000;

export class Operator {
  readonly #cluster: HealingCluster;
  #looksAt: Millis = 0;

  constructor(cluster: HealingCluster) {
    this.#cluster = cluster;
  }

  look(): void {
    const { world, agents, onActivity } = this.#cluster;
    if (world.now < this.#looksAt) return;
    this.#looksAt = world.now + LOOK_EVERY;
    // The plan has changed meanwhile. The next poll finds its new version.
    const refused = (): void => undefined;
    for (const { engine } of agents)
      for (const { id, phase } of engine?.incidents() ?? [])
        if (phase.kind === 'awaiting-approval')
          void engine?.approve(id, { by: 'the operator', fingerprint: phase.fingerprint }).catch(refused);
    onActivity();
  }
}
