// Checks what a module exports. Only the module's own process loads this file.

import { type ComponentKind, KIND_ACTIONS } from '@reknit/kinds';
import * as v from 'valibot';

const callable = v.optional(v.function());
const positive = v.optional(v.pipe(v.number(), v.integer(), v.minValue(1)));
const KIND = v.strictObject({
  fields: v.record(
    v.string(),
    v.custom((schema) => typeof Object(schema)['~standard']?.validate === 'function', 'Expected a Standard Schema'),
  ),
  process: v.function(),
  probe: callable,
  probeTiming: v.optional(v.strictObject({ everyMs: positive, timeoutMs: positive, failures: positive })),
  verify: callable,
  actions: v.optional(v.record(v.picklist(KIND_ACTIONS), v.function())),
});

/** @throws if the value is not a kind */
export function requireKind(value: unknown): ComponentKind {
  const [issue] = v.safeParse(KIND, value).issues ?? [];
  if (issue === undefined) return value as ComponentKind;
  throw new Error(`its default export is not a component kind: ${v.getDotPath(issue) ?? 'default'}: ${issue.message}`);
}
