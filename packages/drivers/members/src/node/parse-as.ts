import { parseJson } from '@reknit/base';
import * as v from 'valibot';

/** Returns undefined unless the text is JSON that fits the schema. Fields that the schema does not name are kept. */
export function parseAs<Value>(schema: v.GenericSchema<Value>, text: string): Value | undefined {
  const value = parseJson(text);
  return v.is(schema, value) ? value : undefined;
}
