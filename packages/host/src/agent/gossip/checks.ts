// The schemas that the fields of all messages between agents share.
import * as v from 'valibot';

/**
 * The structure of a type. Its words are widened to `string`, because a schema may let a later version add some.
 * The `values` of a code nest without end, so they are compared as they are.
 */
type Shape<Type> = Type extends string
  ? string
  : Type extends readonly (infer Item)[]
    ? Shape<Item>[]
    : Type extends object
      ? { -readonly [Key in keyof Type]-?: [Key extends 'values' ? Type[Key] : Shape<Type[Key]>] }
      : Type;

type Checks<Schema, Type> = Schema extends v.GenericSchema
  ? [Type, Shape<Type>, Shape<v.InferOutput<Schema>>] extends [
      Frozen<v.InferOutput<Schema>>,
      Shape<v.InferOutput<Schema>>,
      Shape<Type>,
    ]
    ? unknown
    : { readonly mustDescribe: Type }
  : never;

type Frozen<Type> = Type extends object
  ? { readonly [Key in keyof Type]: Key extends 'values' ? Type[Key] : Frozen<Type[Key]> }
  : Type;

/** What the compiler derives from a type: one entry for each field, which describes that field in full. */
type EntriesOf<Type, Entries extends v.ObjectEntries> = {
  readonly [Key in keyof Type]-?: Checks<Entries[Key & string], Type[Key]>;
} & Record<Exclude<keyof Entries, keyof Type>, never>;

/**
 * Ties a schema to its type.
 * It does not compile if a field at any depth is missing, extra, of another type or optional on one side only, or if a word is refused.
 */
export const schemaOf =
  <Type>() =>
  <Entries extends v.ObjectEntries>(entries: Entries & NoInfer<EntriesOf<Type, Entries>>): v.GenericSchema<Type> =>
    v.object(entries) as unknown as v.GenericSchema<Type>;

export const text: v.GenericSchema<string> = v.pipe(v.string(), v.nonEmpty(), v.maxLength(1024));
export const time: v.GenericSchema<number> = v.pipe(v.number(), v.finite());

/** The size of a message is the tighter limit. */
const ITEMS_MAX = 10_000;

export const list = <Item>(item: v.GenericSchema<Item>, max: number = ITEMS_MAX): v.GenericSchema<Item[]> =>
  v.pipe(v.array(item), v.maxLength(max));
