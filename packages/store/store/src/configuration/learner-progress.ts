// Learners report their applied indexes to all peers a few times a second. Any member can therefore tell whether a learner may be
// promoted.
import type { ByteReader, ByteWriter, Millis } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import type { Group } from '../group/group.js';
import { KEYSPACES, type KeyspaceName } from '../options.js';
import { beginPart, endPart, PartKind } from '../peers/frames.js';

/** As in etcd, a learner that has this share of the log is in sync. */
const READY_SHARE = 0.9;
/** An older report is ignored. */
const FRESH_FOR: Millis = 2000;

export interface LearnerProgressHost {
  readonly self: NodeId;
  group(keyspace: KeyspaceName): Group | undefined;
  writer(peer: NodeId): ByteWriter | undefined;
  upPeers(): Iterable<NodeId>;
  now(): Millis;
}

interface Report {
  readonly at: Millis;
  /** The applied indexes, in the order of KEYSPACES. */
  readonly applied: readonly number[];
}

export class LearnerProgress {
  readonly #host: LearnerProgressHost;
  readonly #reports = new Map<NodeId, Report>();

  constructor(host: LearnerProgressHost) {
    this.#host = host;
  }

  inSync(node: NodeId): boolean {
    const report = this.#reports.get(node);
    if (report === undefined || this.#host.now() - report.at > FRESH_FOR) return false;
    return KEYSPACES.every(({ name }, at) => {
      const commit = this.#host.group(name)?.status.commit ?? 0;
      return report.applied[at]! >= commit * READY_SHARE;
    });
  }

  /** Throws MalformedBytesError. */
  onReport(from: NodeId, reader: ByteReader): void {
    this.#reports.set(from, { at: this.#host.now(), applied: KEYSPACES.map(() => reader.u64()) });
  }

  /** Sends this member's report if it is a learner. */
  tick(): void {
    const groups = KEYSPACES.map(({ name }) => this.#host.group(name));
    if (!groups.some((group) => group?.status.role === 'learner')) return;
    for (const peer of this.#host.upPeers()) {
      const writer = this.#host.writer(peer);
      if (writer === undefined) continue;
      const lengthAt = beginPart(writer, PartKind.progress);
      for (const group of groups) writer.u64(group?.space.applied.index ?? 0);
      endPart(writer, lengthAt);
    }
  }
}
