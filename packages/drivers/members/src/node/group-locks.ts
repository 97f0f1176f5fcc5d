// Watches for leaked locks in `default` and in the shards. Leases belong to one group, so each group has a watch of its own.
import type { Millis } from '@reknit/base';
import type { ContendedLock, Foresight } from '@reknit/model';
import { type LockClient, LockWatch } from '../etcd/lock-watch.js';

export interface GroupLocksOptions {
  readonly now: () => Millis;
  readonly withClient: <Result>(group: string, use: (client: LockClient) => Promise<Result>) => Promise<Result>;
}

/** The watch of a shard that no member here has led for this long is dropped. */
const KEPT_FOR_MS: Millis = 60_000;

/** The same key, lease and revision may occur in several groups. */
const prefixOf = (group: string): string => (group === 'default' ? '' : `${group}:`);

export class GroupLocks {
  readonly #options: GroupLocksOptions;
  readonly #watches = new Map<string, { readonly watch: LockWatch; readonly usedAt: Millis }>();

  constructor(options: GroupLocksOptions) {
    this.#options = options;
  }

  lookIfDue(groups: readonly string[]): void {
    for (const group of groups) this.#watchOf(group).lookIfDue();
    const oldest = this.#options.now() - KEPT_FOR_MS;
    for (const [group, { usedAt }] of this.#watches) if (group !== 'default' && usedAt < oldest) this.#watches.delete(group);
  }

  contended(groups: readonly string[]): readonly ContendedLock[] {
    return groups.flatMap(
      (group) => this.#watches.get(group)?.watch.contended.map((lock) => ({ ...lock, key: prefixOf(group) + lock.key })) ?? [],
    );
  }

  async foresee(): Promise<Foresight> {
    let all = await this.#watchOf('default').foresee();
    for (const [group, { watch }] of [...this.#watches]) {
      if (group === 'default' || watch.contended.length === 0) continue;
      // A shard that is lost or deleted must not keep the locks of the others.
      const one = await watch.foresee().catch(() => undefined);
      if (one?.kind !== 'possible') continue;
      const grounds = one.grounds.split(',').map((ground) => prefixOf(group) + ground);
      const blastRadius = `in ${group}, ${one.blastRadius}`;
      all =
        all.kind === 'possible'
          ? { ...all, blastRadius: `${all.blastRadius}; ${blastRadius}`, grounds: [all.grounds, ...grounds].join() }
          : { ...one, blastRadius, grounds: grounds.join() };
    }
    return all;
  }

  /** Returns the revoked locks. @param grounds the grounds that `foresee` returned */
  async revoke(grounds: string): Promise<readonly string[]> {
    const revoked: string[] = [];
    for (const ground of grounds.split(',')) {
      const [lock = '', group = 'default'] = ground.split(':').reverse();
      for (const text of await this.#watchOf(group).revoke(lock)) revoked.push(prefixOf(group) + text);
    }
    return revoked;
  }

  #watchOf(group: string): LockWatch {
    const { now, withClient } = this.#options;
    const watch = this.#watches.get(group)?.watch ?? new LockWatch({ now, withClient: (use) => withClient(group, use) });
    this.#watches.set(group, { watch, usedAt: now() });
    return watch;
  }
}
