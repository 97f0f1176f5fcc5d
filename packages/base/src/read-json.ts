// The reader of the JSON files in which an agent keeps its state. A schema must accept what every released version has written, so a
// field that is added later is optional.
import { attempt } from './errors.js';

type Checked<Value> = { readonly value: Value; readonly issues?: undefined } | { readonly issues: readonly unknown[] };

/** The part of the Standard Schema interface that is needed here. valibot implements it. */
interface Schema<Value> {
  readonly '~standard': { readonly validate: (value: unknown) => Checked<Value> | Promise<Checked<Value>> };
}

/**
 * Returns undefined if the file is missing, unreadable, no JSON, or does not fit the schema.
 * @param read returns the text, because callers reach their files in different ways
 */
export function readJson<Value>(schema: Schema<Value>, read: () => string | undefined): Value | undefined {
  // Trimming also removes the byte order mark that an editor may have added.
  const checked = attempt(() => schema['~standard'].validate(JSON.parse(read()?.trim() ?? '')));
  return checked === undefined || checked instanceof Promise || checked.issues !== undefined ? undefined : checked.value;
}
