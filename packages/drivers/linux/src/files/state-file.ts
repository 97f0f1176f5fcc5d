// The driver keeps its state across restarts of the agent in small JSON files, each replaced atomically.
//
// An unreadable file counts as missing. Its content is then found out again, or the instance returns to its default port.
import { dirname } from 'node:path';
import { readJson } from '@reknit/base';
import { type Disk, replaceFile } from '@reknit/runtime';
import * as v from 'valibot';
import { readEnd } from './read-end.js';

export const readStateFile = <Value>(disk: Disk, path: string, schema: v.GenericSchema<unknown, Value>): Value | undefined =>
  readJson(schema, () => readEnd(disk, path, Number.POSITIVE_INFINITY));

/** Checks these fields of a record, and keeps it whole: the others differ between the versions that may have written it. */
export function recordWith<Value>(
  fields: { readonly [Key in keyof Value]?: v.GenericSchema } & v.ObjectEntries,
): v.GenericSchema<Value> {
  const schema = v.object<v.ObjectEntries>(fields);
  return v.custom<Value>((value) => v.is(schema, value));
}

export const PROCESS: v.GenericSchema = v.object({ pid: v.pipe(v.number(), v.integer()), startTime: v.number() });

/**
 * A `cached` file survives the agent, and a `synced` one a power failure too. Only this user can read it, as it may hold
 * secrets.
 */
export function keep(disk: Disk, path: string, value: object, durability: 'cached' | 'synced' = 'cached'): void {
  disk.makeDirectory(dirname(path));
  replaceFile(disk, path, `${JSON.stringify(value)}\n`, { durability });
}
