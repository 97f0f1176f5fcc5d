import * as fc from 'fast-check';

/** One weighted choice for `fc.oneof`: a record with this `kind` and these fields. */
export function variant<const Kind extends string, Fields>(
  weight: number,
  kind: Kind,
  fields: { [Name in keyof Fields]: fc.Arbitrary<Fields[Name]> },
) {
  const arbitrary: fc.Arbitrary<unknown> = fc.record({ kind: fc.constant(kind), ...fields });
  return { weight, arbitrary: arbitrary as fc.Arbitrary<{ kind: Kind } & Fields> };
}
