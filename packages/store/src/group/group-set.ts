// The groups that a member hosts. The set exists before any group does, so the member's other parts can hold it from the start.
import type { GroupId } from '@reknit/wal';
import type { Group } from './group.js';

export class GroupSet implements Iterable<Group> {
  readonly #all: Group[] = [];
  readonly #byId = new Map<GroupId, Group>();
  readonly #byName = new Map<string, Group>();

  /** The groups start together, once the cluster's genesis is complete. */
  get started(): boolean {
    return this.#all.length > 0;
  }

  add(group: Group): void {
    this.#all.push(group);
    this.#byId.set(group.id, group);
    this.#byName.set(group.name, group);
  }

  withId(id: GroupId): Group | undefined {
    return this.#byId.get(id);
  }

  named(keyspace: string): Group | undefined {
    return this.#byName.get(keyspace);
  }

  [Symbol.iterator](): Iterator<Group> {
    return this.#all.values();
  }
}
