// Data below the floor get this version's level without an operator's command, and no older version opens them afterwards. So the member
// that raises the level first saves `default` as a snapshot file in its data directory, which the older version can restore.
import { sha256 } from '@noble/hashes/sha2.js';
import { type Millis, messageOf } from '@reknit/base';
import { writeSnapshot } from '@reknit/etcd-snapshot';
import type { Runtime } from '@reknit/runtime';
import { groupRecordOf } from '../configuration/group-record.js';
import type { Group } from '../group/group.js';
import type { GroupSet } from '../group/group-set.js';
import type { DiskSpace } from '../health/disk-space.js';
import type { MemberOptions } from '../options.js';
import { exportedRecord } from '../restore/group-record-in-file.js';
import type { DataDirectory } from '../storage/data-directory.js';

/** An operator needs time to free some space, and each attempt reads the whole state. */
const RETRY_AFTER: Millis = 30_000;
/** etcd's file can be larger than the pages in use here. */
const FILE_BYTES_PER_BYTE = 2;

interface UpgradeSnapshotHost {
  readonly runtime: Runtime;
  readonly options: Pick<MemberOptions, 'saveSnapshot'>;
  readonly directory: Pick<DataDirectory, 'path'>;
  readonly groups: Pick<GroupSet, 'named'>;
  readonly diskSpace: Pick<DiskSpace, 'spareBytes'>;
}

export class UpgradeSnapshot {
  readonly #host: UpgradeSnapshotHost;
  #isSaved: boolean;
  /** It is infinite during an attempt. */
  #tryAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(host: UpgradeSnapshotHost) {
    this.#host = host;
    this.#isSaved = host.options.saveSnapshot === undefined;
  }

  /** Begins to save the snapshot if it is missing. @param level the level of the data, which names the file */
  isSaved(level: number): boolean {
    const { runtime, groups, directory } = this.#host;
    const group = groups.named('default');
    if (this.#isSaved || group === undefined || runtime.clock.now() < this.#tryAt) return this.#isSaved;
    this.#tryAt = Number.POSITIVE_INFINITY;
    group.read({
      // The state is not read in the middle of a turn.
      ready: () => runtime.clock.soon(() => this.#save(group, `${directory.path}/before-upgrade-level-${level}.db`)),
      failed: () => {
        this.#tryAt = runtime.clock.now();
      },
    });
    return false;
  }

  #save(group: Group, file: string): void {
    const { runtime, options, diskSpace } = this.#host;
    const done = (error: unknown): void => {
      if (group.closed) return;
      this.#isSaved = error === undefined;
      this.#tryAt = runtime.clock.now() + RETRY_AFTER;
      if (this.#isSaved) runtime.log.log('warn', SAVED, { file });
      else runtime.log.log('error', NOT_SAVED, { file, cause: messageOf(error) });
    };
    if (group.closed) return;
    const bytes = FILE_BYTES_PER_BYTE * group.size.inUseBytes;
    if (diskSpace.spareBytes() < bytes) return done(new Error(`the disk has no ${bytes} bytes to spare`));
    options.saveSnapshot?.(file, this.#chunksOf(group), done);
  }

  *#chunksOf(group: Group): Generator<Uint8Array, void> {
    const requireOpen = (): void => {
      if (group.closed) throw new Error('the member has stopped');
    };
    requireOpen();
    const history = group.space.history();
    const hash = sha256.create();
    try {
      for (const chunk of writeSnapshot({ ...history, ...exportedRecord(groupRecordOf(group.space)) }, hash)) {
        yield chunk;
        requireOpen();
      }
    } finally {
      history.close();
    }
  }
}

const SAVED = 'the data get the level of this version now, so only a restore of this snapshot leads back to the older one';
const NOT_SAVED =
  'the level stays, because no snapshot can be saved before it rises; correct that, or run  reknit upgrade finish  to do without';
