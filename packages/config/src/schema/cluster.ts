// `cluster:` declares the store's own nodes. A file without it may have the basic settings at the top level instead.
import * as v from 'valibot';
import { keyspaces } from './keyspaces.js';
import { placement } from './placement.js';
import { duration, oneOf, port, size, whole } from './scalars.js';
import { convert, defined, field, type Group, group, map, type Output, type Schema } from './schema.js';
import { PORT_MAX } from './units.js';

const PER_HOST = 'per-host';
export const NODES_MAX = 15;
export const NODES_DEFAULT = 3;
/** A smaller quota is more likely a number whose unit was forgotten. */
const QUOTA_BYTES_MIN = 1_000_000;

const number = whole(1, NODES_MAX);
const count: Schema<number> = {
  ...number,
  read: (given, scope) =>
    given.closestWord([PER_HOST]) === undefined
      ? number.read(given, scope)
      : given.wrong(`a number, or ${PER_HOST} below  cluster:`),
};

/** Accepts one word beside what `schema` accepts. */
const orWord = <Value, const Meaning>(word: string, meaning: Meaning, schema: Schema<Value>): Schema<Value | Meaning> => ({
  ...schema,
  shape: v.union([schema.shape, v.literal(word)]),
  read: (given, scope) => (given.source === word ? meaning : schema.read(given, scope)),
});
const orOff = <Value>(schema: Schema<Value>) => orWord('off', undefined, schema) as Schema<Value>;

const retention = convert(duration({ minMs: 1000 }), (retentionMs) => ({ retentionMs }));
const history: Schema<{ readonly retentionMs: number } | { readonly revisions: number }> = {
  expected: 'the history to keep, such as 1h or 10000 revisions, or off',
  shape: v.union([retention.shape, v.pipe(v.string(), v.regex(/^[1-9]\d* revisions$/))]),
  read(given, scope) {
    const revisions = /^([1-9]\d{0,14}) revisions$/.exec(given.source ?? '')?.[1];
    if (revisions !== undefined) return { revisions: Number(revisions) };
    const isDuration = !given.isPresent || /^[\d.]+ *[a-qs-zµ]/i.test(given.source ?? '');
    return isDuration ? retention.read(given, scope) : given.wrong(history.expected);
  },
};

// No field has a default here, because flags of the command line fill in what the file does not state.
const BASIC_FIELDS = {
  nodes: field(count, `The number of nodes. The default is ${NODES_DEFAULT}.`),
  protocol: field(oneOf(['raft', 'paxos', 'zab']), 'The consensus protocol. The default is `raft`.'),
  clientPort: field(whole(1, PORT_MAX - 1), 'The client port of the first node. The default is 2379.'),
  portStep: field(whole(2, 10_000), 'The distance between the ports of two nodes. The default is 10.'),
  dashboardPort: field(port, 'The port of the dashboard. The default is the first free one from 7470.'),
};
const BASIC_KEYS = Object.keys(BASIC_FIELDS);

export const clusterSettings = convert(
  map(
    'a map such as { nodes: 3, protocol: raft }',
    {
      ...BASIC_FIELDS,
      nodes: field(
        orWord(PER_HOST, PER_HOST, count),
        `The number of nodes, ${NODES_DEFAULT} by default. With \`${PER_HOST}\` each host of the fleet has one, with its name and the same ports.`,
      ),
      state: field(
        oneOf(['new', 'existing']),
        `With \`${PER_HOST}\` and \`existing\`, a node without data joins the running cluster.`,
      ),
      replaceAfter: field(
        duration({ minMs: 1000 }),
        'How long a host is gone before a spare takes over its node. The default is 5m.',
        {
          as: 'replaceAfterMs',
        },
      ),
      autoCompaction: field(
        orOff(history),
        'The history to keep, such as `1h` or `10000 revisions`. The default, `off`, keeps all.',
      ),
      quota: field(
        orOff(size('a size of at least 1MB, such as 8GiB, or off', QUOTA_BYTES_MIN)),
        'The keyspace `default`, and each shard, refuses writes once its own keys and history are this large. The default is `off`.',
        { as: 'quotaBytes' },
      ),
      keyspaces: field(keyspaces, 'Sharded keyspaces. Missing ones are created, and none is ever deleted.'),
      placement: field(placement, 'Weights and failure domains for shards: by host in a fleet, and otherwise by node.'),
      rebuildAfter: field(
        duration({ minMs: 1000 }),
        'How long a node is unreachable before its shards are copied to others. The default is 5m.',
        { as: 'rebuildAfterMs' },
      ),
      copyRate: field(
        size('a size of at least 1MiB, such as 64MiB', 2 ** 20),
        'How much a node sends to new replicas of shards each second. The default is 64MiB.',
        { as: 'copyBytesPerSecond' },
      ),
    },
    ({ nodes, state, keyspaces: declared = [] }, given) => {
      const tooWide = declared.find(({ replicas }) => typeof nodes === 'number' && replicas > nodes);
      if (tooWide !== undefined)
        given.failAt(
          'keyspaces',
          `gives ${tooWide.name} ${tooWide.replicas} replicas: expected at most one for each of the ${nodes} nodes`,
        );
      if (nodes !== PER_HOST && state !== undefined) given.failAt('state', `applies only to  nodes: ${PER_HOST}`);
      for (const key of ['portStep', 'replaceAfter'])
        if (nodes === PER_HOST && given.has(key)) given.failAt(key, `does not apply to  nodes: ${PER_HOST} : remove it`);
    },
  ),
  ({ nodes, ...rest }) => ({
    ...defined(nodes === PER_HOST ? { perHost: true as const, nodes: undefined } : { perHost: undefined, nodes }),
    ...rest,
  }),
);

/** Holds only the settings that the file states. */
export type ClusterSettings = Output<typeof clusterSettings>;

const atTop = group(BASIC_FIELDS);
const below = group({
  cluster: field(
    { ...clusterSettings, shape: v.nullable(clusterSettings.shape) },
    "The store's own nodes. If the file has `components`, the default is none, and a database on a single machine gets a private store.",
  ),
});

/** Reads the top level of the file. A file with components, a fleet or the watch has nodes only if it asks for them. */
export const cluster: Group<ClusterSettings> = {
  shapes: { ...below.shapes, ...atTop.shapes },
  read(root, scope) {
    const declared = below.read(root, scope)?.cluster;
    const keys = BASIC_KEYS.filter((key) => root.has(key));
    if (!root.has('cluster'))
      return keys.length === 0 && ['components', 'fleet', 'watch'].some((key) => root.has(key))
        ? undefined
        : atTop.read(root, scope);
    for (const key of keys) {
      root.get(key);
      root.failAt(key, 'is at the top level: expected it below cluster');
    }
    return declared ?? {};
  },
};

/** The same rule for editors. */
export const CLUSTER_KEYWORDS = {
  dependentSchemas: { cluster: { properties: Object.fromEntries(BASIC_KEYS.map((key) => [key, false])) } },
};
