// `cluster.keyspaces` declares sharded keyspaces. The limits are those of the store, which checks them again.
import * as v from 'valibot';
import { port, whole } from './scalars.js';
import { anyMap, field, map, type Schema } from './schema.js';

const NAME = v.pipe(v.string(), v.regex(/^[A-Za-z][A-Za-z0-9_-]{0,62}$/));
const DEFAULTS = { shards: 16, replicas: 3 } as const;

export interface DeclaredKeyspace {
  readonly name: string;
  readonly shards: number;
  readonly replicas: number;
  readonly clientPort?: number;
}

const upToFive = whole(1, 5);
const replicas: Schema<number> = {
  expected: '1, 3 or 5',
  shape: v.picklist([1, 3, 5]),
  read(given, scope) {
    const count = upToFive.read(given, scope);
    return count !== undefined && count % 2 === 0 ? given.wrong('1, 3 or 5') : count;
  },
};

const keyspace = map('a map such as { shards: 16, replicas: 3 }', {
  shards: field(whole(1, 64), 'The number of shards. It cannot be changed.', { default: DEFAULTS.shards }),
  replicas: field(replicas, 'The copies of each shard. It cannot be changed.', { default: DEFAULTS.replicas }),
  clientPort: field(port, "The first node's port for this keyspace alone. The others follow by `portStep`. The default is none."),
});

export const keyspaces: Schema<readonly DeclaredKeyspace[]> = anyMap(
  'keyspaces by their names, such as { orders: { shards: 16 } }',
  v.record(NAME, v.nullable(keyspace.shape)),
  (given, scope) =>
    given.names.map((name, at, all) => {
      const each = given.get(name);
      const same = ['default', ...all.slice(0, at)].find((other) => other.toLowerCase() === name.toLowerCase());
      if (!v.is(NAME, name))
        each.fail('is not a valid keyspace name: expected a letter, and then at most 62 letters, digits, - and _');
      else if (same !== undefined) each.fail(`is taken by the keyspace ${same}: expected another name`);
      return { name, ...DEFAULTS, ...keyspace.read(each, scope) };
    }),
);
