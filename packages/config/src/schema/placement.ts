// `cluster.placement` declares the weights and failure domains by which the store places shards.
import * as v from 'valibot';
import type { Field } from '../yaml/reader.js';
import { textOf, whole } from './scalars.js';
import { anyMap, field, map, type Output, type Schema } from './schema.js';

const DOMAIN = v.pipe(v.string(), v.regex(/^[a-z0-9][a-z0-9._-]{0,62}$/));

const one = map('a map such as { weight: 2, failureDomain: zone-a }', {
  weight: field(whole(1, 100), 'Its share of the shards, relative to the others. The default is 1.'),
  failureDomain: field(
    textOf('lower-case letters, digits, dots, dashes and underscores, such as eu-west-1a', DOMAIN),
    'Its zone or rack. The replicas of a shard go to different ones. By default it is alone in its domain.',
  ),
});

/** The keys are the hosts of a fleet, or else the nodes. */
export type DeclaredPlacement = ReadonlyMap<string, Output<typeof one>>;

export const placement: Schema<DeclaredPlacement> = anyMap(
  'weights and failure domains by node or host, such as { n1: { failureDomain: zone-a } }',
  v.record(v.string(), one.shape),
  (given, scope) => new Map(given.names.map((name) => [name, one.read(given.get(name), scope) ?? {}])),
);

export interface Places {
  /** The names that the placement may have. */
  readonly names: readonly string[];
  /** Those of them on which a node starts. It is undefined if a flag may still say how many. */
  readonly used: readonly string[] | undefined;
}

export function checkPlacement(
  declared: DeclaredPlacement,
  keyspaces: readonly { readonly name: string; readonly replicas: number }[],
  { names, used }: Places,
  cluster: Field,
): void {
  const given = cluster.get('placement');
  for (const name of declared.keys())
    if (!names.includes(name)) given.failAt(name, `is not among the names of this cluster: ${given.get(name).hint(names)}`);
  if (used === undefined) return;
  const domains = new Set(used.map((name) => declared.get(name)?.failureDomain ?? ` ${name}`)).size;
  const wide = keyspaces.find(({ replicas }) => replicas > domains);
  if (wide !== undefined && domains < used.length)
    cluster.failAt(
      'placement',
      `has ${domains} failure domains: expected one for each of the ${wide.replicas} replicas of ${wide.name}`,
    );
}
