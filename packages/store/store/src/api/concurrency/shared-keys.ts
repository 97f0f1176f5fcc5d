// Removes a key that several calls of one session have written and then all given up. None of them can do that alone: the first no
// longer owns the key, and the last cannot know that no other call has won with it.
//
// A key's version counts its writes. If they were all made by this member's calls, and none of those has won, nobody holds the key.
// A key that a call at another member has written too stays until its session unlocks it or ends.
import { toBinaryString } from '@reknit/base';
import type { KeyValue } from '@reknit/mvcc';
import type { Group } from '../../group/group.js';
import { deleteIfWrittenAt } from './inner-calls.js';

/** The calls at this member that use one key at the same time. */
export class SharedKey {
  /** The key as the last of them has written it. */
  #last: Pick<KeyValue, 'createRevision' | 'modRevision' | 'version'> | undefined;
  /** Their writes since the key was created. */
  #writes = 0;
  #wonAt = 0;
  users = 0;

  written({ createRevision, modRevision, version }: KeyValue): void {
    this.#writes = createRevision === this.#last?.createRevision ? this.#writes + 1 : 1;
    this.#last = { createRevision, modRevision, version };
  }

  won(createRevision: number): void {
    this.#wonAt = Math.max(this.#wonAt, createRevision);
  }

  /** The revision of the last write, if nobody can hold the key. A key with one write is removed by its own call. */
  get abandonedAt(): number | undefined {
    const last = this.#last;
    const isAbandoned = this.#writes > 1 && this.#writes === last?.version && this.#wonAt !== last.createRevision;
    return isAbandoned ? last.modRevision : undefined;
  }
}

export interface KeyUse {
  readonly shared: SharedKey;
  /** Only its first call counts. */
  end(): void;
}

export class SharedKeys {
  readonly #byGroup = new WeakMap<Group, Map<string, SharedKey>>();

  /** A call uses its key until it is over, and so does each of its writes until its outcome is known. */
  use(group: Group, key: Uint8Array, mayWrite: () => boolean): KeyUse {
    const name = toBinaryString(key);
    const keys = this.#byGroup.get(group) ?? new Map<string, SharedKey>();
    const shared = keys.get(name) ?? new SharedKey();
    this.#byGroup.set(group, keys.set(name, shared));
    shared.users++;
    let isEnded = false;
    const end = (): void => {
      if (isEnded) return;
      isEnded = true;
      if (--shared.users > 0) return;
      keys.delete(name);
      const modRevision = shared.abandonedAt;
      if (modRevision !== undefined && mayWrite()) deleteIfWrittenAt(group, { key, modRevision });
    };
    return { shared, end };
  }
}
