// The schemas that the fields of all messages between agents share.
import * as v from 'valibot';

/** A schema for each field of a type, so that a new field cannot go unchecked. */
export type Fields<Type> = Record<keyof Type, v.GenericSchema>;

export const text: v.GenericSchema = v.pipe(v.string(), v.nonEmpty(), v.maxLength(1024));
export const time: v.GenericSchema<number> = v.pipe(v.number(), v.finite());
export const list = (item: v.GenericSchema, max: number): v.GenericSchema => v.pipe(v.array(item), v.maxLength(max));
