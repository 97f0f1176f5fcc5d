// Checks that a restore would succeed now, without making one. It lists the place, and reads each file of the chain from the newest
// snapshot to the newest log when it first sees it, and again when its size or its time of change is another.
import { type Branch, type Catalogue, type LogEntry, reachOf, type SnapshotEntry } from '../catalogue.js';
import { BackupError } from '../errors.js';
import type { Repository } from '../format/framing.js';
import type { GuardedStorage } from '../place.js';
import { faultOfFile, mapInBatches } from '../read-files.js';
import { isRemote } from '../storage/storage.js';

type ChainFile = SnapshotEntry | LogEntry;

/** A larger file that this writer has stored is read back only by the next verification. In S3 that holds for all of them. */
const READ_BACK_BYTES_MAX = 16 * 1024 * 1024;
/** A disk can change a file without a trace, so each check of a folder reads some small files again, in turn. */
const SCRUB_FILES = 16;
const SCRUB_BYTES_MAX = 256 * 1024;

const stateOf = ({ bytes, changedAt }: ChainFile): string => `${bytes} ${changedAt}`;

export class ChainCheck {
  readonly #repository: Repository & { readonly storage: GuardedStorage };
  /** The files of the last chain that were read or trusted. Those that were read longest ago come first. */
  readonly #known = new Map<string, { readonly state: string; readonly fault: BackupError | undefined }>();

  constructor(repository: Repository & { readonly storage: GuardedStorage }) {
    this.#repository = repository;
  }

  /** Returns why a restore of this branch would not reach the revision. A fault of the storage is thrown. */
  async faultOf(catalogue: Catalogue, branch: Branch, revision: number, signal: AbortSignal): Promise<BackupError | undefined> {
    const snapshot = branch.snapshots.at(-1)!;
    const reach = reachOf(branch, snapshot.revision);
    if (reach < Math.max(revision, branch.lastRevision))
      return new BackupError('missing', `The log after revision ${reach} is missing from ${branch.name}.`);
    const chain = [snapshot, ...logsAfter(snapshot, branch)];
    this.#trustOwnFiles(catalogue, chain);
    const unread = chain.filter(
      (file) => this.#known.get(file.name)?.state !== stateOf(file) || this.#known.get(file.name)?.fault?.fault === 'missing',
    );
    await mapInBatches([...new Set([...unread, ...this.#dueForScrub(chain)])], async (file) => {
      const fault = await faultOfFile(this.#repository, file, signal);
      this.#known.delete(file.name);
      this.#known.set(file.name, { state: stateOf(file), fault });
    });
    return chain.map(({ name }) => this.#known.get(name)?.fault).find((fault) => fault !== undefined);
  }

  #trustOwnFiles({ branches }: Catalogue, chain: readonly ChainFile[]): void {
    const { storage } = this.#repository;
    const names = new Set(chain.map(({ name }) => name));
    for (const name of this.#known.keys()) if (!names.has(name)) this.#known.delete(name);
    for (const file of chain)
      if (storage.written.get(file.name) === file.bytes && (isRemote(storage) || file.bytes > READ_BACK_BYTES_MAX))
        this.#known.set(file.name, { state: stateOf(file), fault: undefined });
    for (const { snapshots, logs } of branches) for (const { name } of [...snapshots, ...logs]) storage.written.delete(name);
  }

  #dueForScrub(chain: readonly ChainFile[]): readonly ChainFile[] {
    if (isRemote(this.#repository.storage)) return [];
    const small = new Map(chain.filter(({ bytes }) => bytes <= SCRUB_BYTES_MAX).map((file) => [file.name, file]));
    return [...this.#known.keys()].flatMap((name) => small.get(name) ?? []).slice(0, SCRUB_FILES);
  }
}

/** The logs that a restore reads. It passes over small files whose content a later file repeats. */
function logsAfter(snapshot: SnapshotEntry, { logs }: Branch): readonly LogEntry[] {
  const later = logs.filter(
    ({ revision, time }) => revision > snapshot.revision || (revision === snapshot.revision && time >= snapshot.time),
  );
  const needed: LogEntry[] = [];
  let coveredFrom = Infinity;
  for (const log of later.toReversed()) {
    if (log.after < coveredFrom || log.revision <= coveredFrom) needed.push(log);
    coveredFrom = Math.min(coveredFrom, log.after);
  }
  return needed.reverse();
}
