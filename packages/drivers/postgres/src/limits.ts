// max_connections and the other limits that a standby needs at least as high as its primary has them.
//
// So a lower limit takes effect first on a primary that starts as one, and then on each replica at its next start.
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import type { Values } from './config-file.js';
import { rewindMark } from './data-directory.js';
import type { Layout } from './layout.js';
import type { ControlData } from './tools.js';

/** Each has its default under Reknit, and its label in pg_control. */
const LIMITS: ReadonlyMap<string, readonly [number, string]> = new Map([
  ['max_connections', [100, 'max_connections setting']],
  ['max_worker_processes', [8, 'max_worker_processes setting']],
  ['max_wal_senders', [20, 'max_wal_senders setting']],
  ['max_prepared_transactions', [0, 'max_prepared_xacts setting']],
  ['max_locks_per_transaction', [64, 'max_locks_per_xact setting']],
]);

export const isLimit = (name: string): boolean => LIMITS.has(name);

/** PostgreSQL 19 sizes its table of locks more tightly, and has doubled this default to make up for that. */
const DEFAULTS_SINCE_19: Values = new Map([['max_locks_per_transaction', '128']]);

/** Returns all limits, with the defaults of that version for those that `values` leaves out. */
export const limitsIn = (values: Values, major: number): Values =>
  new Map(
    [...LIMITS].map(([name, [usual]]) => [
      name,
      values.get(name) ?? (major >= 19 ? DEFAULTS_SINCE_19.get(name) : undefined) ?? `${usual}`,
    ]),
  );

/** Returns the limits with which the latest WAL of the data was written. */
export const limitsOfWal = (control: ControlData): Values =>
  new Map([...LIMITS].map(([name, [, label]]) => [name, control.field(label)]));

/** Returns the names of the limits that are lower in `limits`. */
export const lowerLimits = (limits: Values, than: Values): readonly string[] =>
  [...LIMITS.keys()].filter((name) => Number(limits.get(name)) < Number(than.get(name)));

export const atLeast = (limits: Values, floor: Values): Values =>
  new Map([...limits, ...lowerLimits(limits, floor).map((name) => [name, floor.get(name)!] as const)]);

/** Returns the lowest limits with which the next process can start. */
export function floorForStart(layout: Layout, control: ControlData): Values {
  const replays = [layout.inData('standby.signal'), rewindMark(layout)].some((file) => fs.existsSync(file));
  if (replays) return limitsOfWal(control);
  return new Map([['max_prepared_transactions', `${layout.list(layout.inData('pg_twophase')).length}`]]);
}
