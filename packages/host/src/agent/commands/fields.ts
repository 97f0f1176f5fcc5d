// The building blocks of results and of `--json` output. Each takes the description that its JSON schema gets.
import type { Coded } from '@reknit/base/codes';
import * as v from 'valibot';

type Schema<Value> = v.GenericSchema<Value>;

export const described = <Value>(schema: Schema<Value>, description: string | undefined): Schema<Value> =>
  description === undefined ? schema : v.pipe(schema, v.description(description));

const field =
  <Value>(schema: Schema<Value>) =>
  (description?: string): Schema<Value> =>
    described(schema, description);

export const list = <Item>(item: Schema<Item>, description?: string): Schema<readonly Item[]> =>
  described<readonly Item[]>(v.array(item), description);

export const oneOf = <const Word extends string>(words: readonly Word[], description?: string): Schema<Word> =>
  described(v.picklist(words), description);

export const text = field(v.string());
export const texts = field(list(v.string()));
export const flag = field(v.boolean());
export const number = field(v.number());
export const integer = field(v.pipe(v.number(), v.integer()));
export const count = field(v.pipe(integer(), v.minValue(0)));
export const ordinal = field(v.pipe(integer(), v.minValue(1)));

/** A field that is either true or absent. */
export const mark = (description?: string) => v.optional(described(v.literal(true), description));

/** An object whose fields are not promised. */
export const anyObject = field<object>(v.object({}));

/** The code of an object's main text. */
export const CODED = {
  code: v.optional(text('stable, and listed in docs/reference/codes.md')),
  values: v.optional(v.record(v.string(), v.unknown()) as Schema<NonNullable<Coded['values']>>),
};
/** The code of another text, in the field `coded`. */
export const CODE: Schema<Coded> = v.object(CODED);

export type ObjectSchema<Value, Entries> = Schema<Value> & { readonly entries: Entries };

/**
 * Describes a type that another package owns. It compiles only if every value of that type fits the schema. The type may have more
 * fields, so check a value with `v.is`: parsing would drop them.
 */
export const objectOf =
  <Value>() =>
  <Entries extends v.ObjectEntries>(
    entries: Entries & ([Value] extends [v.InferOutput<v.ObjectSchema<Entries, undefined>>] ? unknown : never),
  ): ObjectSchema<Value, Entries> =>
    v.object(entries) as unknown as ObjectSchema<Value, Entries>;
