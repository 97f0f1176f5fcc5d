// Records an instance's commands across restarts of the agent: which one is running, and which orders have been carried
// out.
import { join } from 'node:path';
import type { Millis } from '@reknit/base';
import { keep, listDirectory, machineBoot, PROCESS, readStateFile, recordWith } from '@reknit/linux';
import type { HookOutcome } from '@reknit/model';
import type { Disk, ProcessIdentity } from '@reknit/runtime';
import * as v from 'valibot';

const RECORD = recordWith<CommandRecord>({
  running: v.optional(v.object({ process: PROCESS })),
  orders: v.optional(v.array(v.object({ key: v.string() }))),
});

const SUFFIX = '.command.json';
/** The engine repeats only the order that was under way, so a few are plenty. */
const ORDERS_MAX = 16;

export interface RunningCommand {
  readonly process: ProcessIdentity;
  readonly token: string;
  /** The deadline in time since the machine booted. */
  readonly deadline: Millis;
}

export interface CommandOrder {
  readonly key: string;
  /** This is absent if the command was begun and no agent saw it end. */
  readonly outcome?: HookOutcome;
}

interface CommandRecord {
  readonly boot?: string;
  readonly running?: RunningCommand | undefined;
  readonly orders?: readonly CommandOrder[];
}

/** One file for each slot. A method that writes throws DiskError. */
export class CommandRecords {
  readonly #disk: Disk;
  readonly #directory: string;

  constructor(disk: Disk, directory: string) {
    this.#disk = disk;
    this.#directory = directory;
  }

  /** Lists the running commands by slot. After a reboot there are none, because their pids belong to other processes. */
  running(): readonly (readonly [string, RunningCommand])[] {
    const slots = listDirectory(this.#directory).flatMap((name) =>
      name.endsWith(SUFFIX) ? [name.slice(0, -SUFFIX.length)] : [],
    );
    return slots.flatMap((slot) => {
      const { boot, running } = this.#read(slot);
      return running === undefined || boot !== machineBoot() ? [] : [[slot, running] as const];
    });
  }

  order(slot: string, key: string): CommandOrder | undefined {
    return this.#read(slot).orders?.find((order) => order.key === key);
  }

  noteOrder(slot: string, order: CommandOrder): void {
    const record = this.#read(slot);
    const others = record.orders?.filter(({ key }) => key !== order.key) ?? [];
    this.#write(slot, { ...record, orders: [...others, order].slice(-ORDERS_MAX) });
  }

  noteRunning(slot: string, running: RunningCommand | undefined): void {
    this.#write(slot, { ...this.#read(slot), boot: machineBoot(), running });
  }

  #read(slot: string): CommandRecord {
    return readStateFile(this.#disk, join(this.#directory, slot + SUFFIX), RECORD) ?? {};
  }

  /** Orders must survive a power failure, because the engine's journal does and would repeat them. */
  #write(slot: string, record: CommandRecord): void {
    keep(this.#disk, join(this.#directory, slot + SUFFIX), record, record.orders === undefined ? 'cached' : 'synced');
  }
}
