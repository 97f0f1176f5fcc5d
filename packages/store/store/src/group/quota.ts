// The quota on the size of a keyspace (etcd's --quota-backend-bytes). The leader enforces it before it proposes a write. It counts
// what is stored, what is applied but not yet flushed, and what it has proposed but not yet applied, so that the quota holds
// however many clients write at once.
import type { KeySpace } from '@reknit/mvcc';
import type { GroupName } from '../options.js';
import type { AlarmRaiser } from './alarm-raiser.js';
import type { GroupHost } from './group-host.js';
import type { StateSize } from './storage-maintenance.js';
import { adds } from './write-admission.js';

/** A write is assumed to cost this much beside its request, as in etcd. */
const WRITE_OVERHEAD_BYTES = 256;
/** A keyspace with less than this share of its quota left would be full again at once. */
const ROOM_SHARE_MIN = 0.05;

export interface QuotaHost {
  size(): StateSize;
  appliedIndex(): number;
  flushSoon(): void;
  /** A write was refused. The host raises the alarm NOSPACE. */
  exceeded(usedBytes: number): void;
}

export class Quota {
  readonly #bytesMax: number;
  readonly #host: QuotaHost;
  /** The proposals that are not applied yet, oldest first. */
  #proposals: { readonly last: number; readonly bytes: number }[] = [];
  #proposedBytes = 0;
  /** The cost of the last write that was refused. It is capped, because a huge one may never fit. */
  #refusedBytes = 0;

  constructor(bytesMax: number, host: QuotaHost) {
    this.#bytesMax = bytesMax;
    this.#host = host;
  }

  /** Whether the write that was refused would fit now, and some others too. */
  get hasRoom(): boolean {
    return this.#bytesMax - this.#host.size().inUseBytes >= Math.max(this.#refusedBytes, this.#bytesMax * ROOM_SHARE_MIN);
  }

  /** Returns the test for the writes of one turn. Each write that passes leaves less for the following ones. */
  admission(): (payload: Uint8Array) => boolean {
    const host = this.#host;
    const applied = host.appliedIndex();
    while (this.#proposals.length > 0 && this.#proposals[0]!.last <= applied)
      this.#proposedBytes -= this.#proposals.shift()!.bytes;
    const { inUseBytes, unflushedBytes } = host.size();
    let used = inUseBytes + this.#proposedBytes;
    // Near the quota flushes come earlier, which replaces the estimate by the real size.
    if (unflushedBytes > (this.#bytesMax - used) / 2) host.flushSoon();
    return (payload) => {
      if (used + costOf(payload) <= this.#bytesMax) used += costOf(payload);
      else if (adds(payload)) {
        this.#refusedBytes = Math.min(costOf(payload), this.#bytesMax / 2);
        host.exceeded(used);
        return false;
      }
      return true;
    };
  }

  /** @param last the index of the last of these entries */
  onProposed(payloads: readonly Uint8Array[], last: number): void {
    let bytes = 0;
    for (const payload of payloads) bytes += costOf(payload);
    this.#proposals.push({ last, bytes });
    this.#proposedBytes += bytes;
  }

  /** The proposals of an earlier leadership may never be applied. */
  onLeadershipLost(): void {
    this.#proposals = [];
    this.#proposedBytes = 0;
  }
}

const costOf = (payload: Uint8Array): number => payload.length + WRITE_OVERHEAD_BYTES;

interface LimitedGroup {
  readonly name: GroupName;
  readonly space: KeySpace;
  readonly size: StateSize;
  readonly alarmRaiser: AlarmRaiser;
}

/** `default` and each shard have a quota of their own. */
export function quotaOf({ self, runtime, options }: GroupHost, group: LimitedGroup, flushSoon: () => void): Quota | undefined {
  const { quotaBytes } = options;
  if (quotaBytes === undefined || group.name === '_system') return undefined;
  const fields = { keyspace: group.name, quotaBytes, cure: quotaCure(group.name) };
  return new Quota(quotaBytes, {
    size: () => group.size,
    appliedIndex: () => group.space.applied.index,
    flushSoon,
    exceeded: (usedBytes) =>
      group.alarmRaiser.raise(self, 'nospace', () =>
        runtime.log.log('error', 'the quota is used up: writes that add data are refused', { usedBytes, ...fields }),
      ),
  });
}

const quotaCure = (group: string): string =>
  group === 'default'
    ? 'delete keys, then run  reknit alarm disarm --compact'
    : `delete keys, then run  reknit keyspace disarm ${group.split('/')[0]} --compact`;
