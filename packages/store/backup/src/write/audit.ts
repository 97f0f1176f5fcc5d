// Asks, again and again while a branch is written: would a restore with this place and these keys give this cluster's data now?
import { type Branch, type Catalogue, readCatalogue } from '../catalogue.js';
import { BackupError } from '../errors.js';
import { fingerprintOf } from '../format/encryption.js';
import type { Repository } from '../format/framing.js';
import { type KeyOfFile, readKeyOfFile } from '../format/key-of-file.js';
import { beginOf, firstRevisionOf, historyOf, isSameHistory, newestRestorable, rivalsOf } from '../history.js';
import type { GuardedStorage } from '../place.js';
import { formatTime } from '../time.js';
import { ChainCheck } from './chain-check.js';
import { type ChosenBranch, nameHistory } from './choose-branch.js';

export type Verdict =
  | { readonly kind: 'whole'; readonly lackingKey: BackupError | undefined }
  /** A new snapshot mends it. */
  | { readonly kind: 'broken'; readonly error: BackupError }
  /** Another history writes here. A restore notices that once this branch has a file that is later than `outliveTime`. */
  | { readonly kind: 'competing'; readonly error: BackupError; readonly outliveTime: number | undefined }
  /** The user has begun a new branch for this cluster. */
  | { readonly kind: 'succeeded' };

type Guarded = Repository & { readonly storage: GuardedStorage };

export class Audit {
  readonly #repository: Guarded;
  readonly #branch: ChosenBranch;
  readonly #chain: ChainCheck;
  /** All files of a branch have the same key, so it is read once for each. */
  readonly #keys = new Map<string, KeyOfFile>();

  constructor(repository: Guarded, branch: ChosenBranch) {
    this.#repository = repository;
    this.#branch = branch;
    this.#chain = new ChainCheck(repository);
  }

  /** A fault of the storage is thrown. @param revision what was stored before this call */
  async check(revision: number, signal: AbortSignal): Promise<Verdict> {
    const verdict = await this.#look(revision, signal);
    // A listing is not atomic, and a prune may remove a file before it is read.
    return verdict.kind === 'broken' ? this.#look(revision, signal) : verdict;
  }

  async #look(revision: number, signal: AbortSignal): Promise<Verdict> {
    const { storage } = this.#repository;
    const catalogue = await readCatalogue(storage, signal);
    const { branches } = catalogue;
    const own = branches.find(({ name }) => name === this.#branch.name);
    if (own === undefined || own.snapshots.length === 0)
      return {
        kind: 'broken',
        error: new BackupError('missing', `The snapshots of ${this.#branch.name} are missing from ${storage.place}.`),
      };
    await nameHistory(storage, this.#branch, own.firstTime, signal, own);
    const chosen = newestRestorable(branches)!;
    const rivals = rivalsOf(branches, chosen);
    if (!isSameHistory(chosen, own)) {
      const outliveTime = rivals.includes(own) ? undefined : beginOf(branches, chosen);
      return { kind: 'competing', error: competing(storage.place, own, chosen), outliveTime };
    }
    if (chosen.generation > this.#branch.newestGeneration) return { kind: 'succeeded' };
    const rival = rivals[0] === own ? chosen : rivals[0];
    if (rival !== undefined) return { kind: 'competing', error: competing(storage.place, own, rival), outliveTime: undefined };
    const error = await this.#chain.faultOf(catalogue, chosen, revision, signal);
    return error === undefined
      ? { kind: 'whole', lackingKey: await this.#lackingKey(catalogue, chosen, signal) }
      : { kind: 'broken', error };
  }

  /** Finds an earlier branch of this history that no declared key opens, and whose revisions no other branch has. */
  async #lackingKey({ branches }: Catalogue, chosen: Branch, signal: AbortSignal): Promise<BackupError | undefined> {
    const history = historyOf(branches, chosen).filter(({ snapshots }) => snapshots.length > 0);
    for (const { name, snapshots } of history.filter((branch) => branch !== chosen && !this.#keys.has(branch.name)))
      this.#keys.set(name, await readKeyOfFile(this.#repository, snapshots.at(-1)!, signal));
    const closed = history.filter((branch) => branch !== chosen && this.#keys.get(branch.name)?.kind === 'other');
    const covers = (a: Branch, b: Branch): boolean =>
      a.firstTime <= b.firstTime && firstRevisionOf(a) <= firstRevisionOf(b) && a.lastRevision >= b.lastRevision;
    const lost = closed.find((branch) => !history.some((other) => !closed.includes(other) && covers(other, branch)));
    if (lost === undefined) return undefined;
    const { key } = this.#repository;
    const old = this.#keys.get(lost.name)?.fingerprint;
    return new BackupError(
      'old-key',
      `The backup's key has changed. New files ${key === undefined ? 'are not encrypted' : `use the key ${fingerprintOf(key)}; keep a copy of it elsewhere`}. ` +
        `Moments up to ${formatTime(lost.lastTime)} need the earlier key${old === undefined ? '' : ` ${old}`}. ` +
        `Declare its file in backup.oldKeyFiles, or give them up with \`reknit backup prune --remove-branch ${lost.name}\`.`,
    );
  }
}

const competing = (place: string, own: Branch, other: Branch): BackupError =>
  new BackupError(
    'competing',
    `Another cluster writes to ${place} too, or has done so, in ${other.name}. A restore of this cluster needs --branch ${own.name}. ` +
      `Stop the cluster that does not belong there, and remove its branch with \`reknit backup prune --remove-branch NAME\`.`,
  );
