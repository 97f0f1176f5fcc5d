// Tells a member that was removed on purpose from an outdated data directory. If a host boots once without its volume, its member is
// replaced. When the volume is back, it holds a removed member, while the cluster counts on the successor. That is a lost disk.
// A directory is outdated too if a rebuild has asked for the removal, and had given up by the time that it was decided.
import type { Millis } from '@reknit/base';
import type { Runtime } from '@reknit/runtime';
import type { WithClient } from './clients.js';
import { readMemberId, readRemoval } from './exit-files.js';
import { type ActingNode, flagOf } from './node-actions.js';
import type { NodeAlarm } from './node-vitals.js';
import { notedRequests, wasCarriedOut } from './removal-requests.js';

const ASK_EVERY_MS: Millis = 5000;

interface Removal {
  askAt: Millis;
  /** The first answer stays, because a successor that appears later was started by an operator. */
  isOutdated?: boolean;
  /** A rebuild has removed it and announced the successor. A member that lags may deny that, so it is asked until it is confirmed. */
  isHalfRebuilt?: boolean;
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
    const removal = this.#removals.getOrInsertComputed(node.name, () => ({ askAt: clock.now() }));
    if (removal.isOutdated === true || removal.isHalfRebuilt === true) return undefined;
    if (clock.now() >= removal.askAt) {
      removal.askAt = clock.now() + ASK_EVERY_MS;
      if (removal.isOutdated === undefined)
        this.#hasLostSuccessor(node).then(
          (answer) => (removal.isOutdated ??= answer),
          () => undefined,
        );
      this.#wasRemovedByRebuild(node).then(
        (answer) => (removal.isHalfRebuilt ||= answer),
        () => undefined,
      );
    }
    return reason;
  }

  /** Explains the exit of a member that was started in an outdated directory. */
  alarmOf({ name, dataDir }: ActingNode): NodeAlarm | undefined {
    const { isOutdated = false, isHalfRebuilt = false } = this.#removals.get(name) ?? {};
    if (!isOutdated && !isHalfRebuilt) return undefined;
    const fate = isOutdated ? 'has since been replaced' : 'an unfinished rebuild has removed';
    return { alarm: 'wrong-directory', member: undefined, detail: `${dataDir} holds a member that ${fate}` };
  }

  /** An announced successor is no proof: it stays when a rebuild's removal is cancelled, and an operator may remove the member later. */
  async #wasRemovedByRebuild(node: ActingNode): Promise<boolean> {
    const { runtime, withClient, runs } = this.#options;
    const requests = notedRequests(runtime.disk, node.dataDir);
    if (requests.length === 0) return false;
    const [own, peerUrl] = [readMemberId(runtime.disk, node.dataDir), flagOf(node, 'initial-advertise-peer-urls')];
    if (own === undefined || peerUrl === undefined) return false;
    return await withClient('_system', async (client) => {
      const { members } = await client.configuration.show({ timeoutMs: ASK_EVERY_MS });
      const listed = members.filter(({ peerUrls }) => peerUrls.includes(peerUrl));
      if (listed.length === 0 || listed.some(({ started }) => started)) return false;
      const member = own.toString(16).padStart(16, '0');
      for (const id of requests)
        if (await wasCarriedOut(client, { member, id, timeoutMs: ASK_EVERY_MS })) return !(await runs(node));
      return false;
    });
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
