// Tells a member that was removed on purpose from an outdated data directory. If a host boots once without its volume, its member is
// replaced. When the volume is back, it holds a removed member, while the cluster counts on the successor. That is a lost disk.
import type { Millis } from '@reknit/base';
import type { Runtime } from '@reknit/runtime';
import type { WithClient } from './clients.js';
import { readMemberId, readRemoval } from './exit-files.js';
import { type ActingNode, flagOf } from './node-actions.js';
import type { NodeAlarm } from './node-vitals.js';

const ASK_EVERY_MS: Millis = 5000;

interface Removal {
  askAt: Millis;
  /** The first answer stays, because a successor that appears later was started by an operator. */
  isOutdated?: boolean;
}

export interface RemovalsOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'disk'>;
  readonly withClient: WithClient;
  /** Tells whether a member of that name runs at the node's address. */
  readonly runs: (node: ActingNode) => Promise<boolean>;
}

export class Removals {
  readonly #options: RemovalsOptions;
  readonly #removals = new Map<string, Removal>();

  constructor(options: RemovalsOptions) {
    this.#options = options;
  }

  /** Returns why the member must stay down, which it does until the cluster has named a successor. */
  whyRetired(node: ActingNode): string | undefined {
    const { clock, disk } = this.#options.runtime;
    const reason = readRemoval(disk, node.dataDir);
    if (reason === undefined) return void this.#removals.delete(node.name);
    const removal = this.#removals.get(node.name) ?? { askAt: clock.now() };
    this.#removals.set(node.name, removal);
    if (removal.isOutdated === undefined && clock.now() >= removal.askAt) {
      removal.askAt = clock.now() + ASK_EVERY_MS;
      this.#hasLostSuccessor(node).then(
        (answer) => (removal.isOutdated ??= answer),
        () => undefined,
      );
    }
    return removal.isOutdated === true ? undefined : reason;
  }

  /** Explains the exit of a member that was started in an outdated directory. */
  alarmOf({ name, dataDir }: ActingNode): NodeAlarm | undefined {
    if (this.#removals.get(name)?.isOutdated !== true) return undefined;
    return { alarm: 'wrong-directory', member: undefined, detail: `${dataDir} holds a member that has since been replaced` };
  }

  async #hasLostSuccessor(node: ActingNode): Promise<boolean> {
    const { runtime, withClient, runs } = this.#options;
    const [own, peerUrl] = [readMemberId(runtime.disk, node.dataDir), flagOf(node, 'initial-advertise-peer-urls')];
    if (own === undefined || peerUrl === undefined) return false;
    const { members } = await withClient('_system', (client) => client.configuration.show({ timeoutMs: ASK_EVERY_MS }));
    const listed = members.find(({ name, peerUrls, started }) => started && name === node.name && peerUrls.includes(peerUrl));
    return listed !== undefined && BigInt(`0x${listed.id}`) !== own && !(await runs(node));
  }
}
