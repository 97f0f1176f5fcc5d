// Reads the states of a starting member in slices, because they may hold millions of leases. That happens before the member meets
// its peers, to which it must not seem alive while it cannot vote. The groups then take their states and start in one turn.
import type { KeySpace, Work } from '@reknit/mvcc';
import type { GroupId } from '@reknit/wal';
import type { SharedByGroups } from '../group/group-host.js';
import { type GroupName, KEYSPACES } from '../options.js';
import { LOADED } from '../restore/restored-state.js';
import { allReplicas, replicaName, shardsOf } from '../shards/table.js';
import { tableOf } from '../shards/table-changes.js';
import type { SlicedWork } from '../slices.js';
import { adoptState, type OpenStateOptions, openState, readState } from './open-state.js';

type Host = Pick<SharedByGroups, 'runtime' | 'options' | 'self' | 'directory' | 'wal'>;

interface Wanted {
  readonly name: GroupName;
  readonly storageName: string;
  readonly id: number;
}

export class StoredStates {
  /** By the name of the state's directory. An error is kept for the group, which knows whether the member can go on without it. */
  readonly #read = new Map<string, { readonly space: KeySpace } | { readonly error: unknown }>();
  #work: Work<void> | undefined;
  areRead = false;

  /** @param done called once, also if `close` has ended the work */
  reading(host: Host, done: () => void): SlicedWork {
    this.#work ??= this.#readAll(host);
    const work = this.#work;
    return {
      step: () => {
        if (work.next().done !== true) return 'more';
        this.areRead = true;
        done();
        return 'done';
      },
    };
  }

  /** Does what `openState` does. A state that was not read before, such as a new one, is read now. */
  open(options: OpenStateOptions): KeySpace {
    const storageName = options.storageName ?? options.name;
    const read = this.#read.get(storageName);
    if (read === undefined) return openState(options);
    this.#read.delete(storageName);
    if ('error' in read) throw read.error;
    return adoptState(read.space, options);
  }

  /** Ends the reading, and closes the states that no group has taken. */
  close(): void {
    this.#work?.return();
    for (const read of this.#read.values()) if ('space' in read) read.space.close();
    this.#read.clear();
  }

  *#readAll(host: Host): Work<void> {
    const { runtime, options, directory, wal } = host;
    const started = directory.genesis?.started === true ? directory.genesis : undefined;
    // Before the genesis only a restored directory has states, and they are not empty.
    if (started === undefined && directory.restored === undefined) return;
    const common = { options, directory, log: runtime.log, branch: started?.branch ?? LOADED.branch };
    const core = KEYSPACES.map(({ name, group }): Wanted => ({ name, storageName: name, id: group }));
    for (const { name, storageName, id } of started === undefined ? core : [...core, ...replicasOf(host)]) {
      try {
        const branch = (storageName === name ? undefined : tableOf(directory.configuration).branch) ?? common.branch;
        const space = yield* readState({ ...common, branch, name, storageName, entries: wal.groups.get(id as GroupId) });
        this.#read.set(storageName, { space });
      } catch (error) {
        this.#read.set(storageName, { error });
        if (storageName === name) return;
      }
    }
  }
}

const replicasOf = ({ directory, self }: Host): Wanted[] =>
  [...shardsOf(tableOf(directory.configuration))].flatMap(({ name, shard }) =>
    allReplicas(shard)
      .filter(({ member }) => member === self)
      .map(({ id }) => ({ name, storageName: replicaName(id), id })),
  );
