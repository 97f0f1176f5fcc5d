// The top level of reknit.yaml, which declares what runs under one agent, and the rules between its sections.
import * as v from 'valibot';
import { isInS3 } from '../rules.js';
import { subjectsOf } from '../variables.js';
import type { Field } from '../yaml/reader.js';
import { backup } from './backup.js';
import { CLUSTER_KEYWORDS, cluster, NODES_DEFAULT, NODES_MAX } from './cluster.js';
import { type Component, components } from './components.js';
import { fleet } from './fleet.js';
import { pages } from './pages.js';
import { directoryOf, pathOf } from './paths.js';
import { checkPlacement, type Places } from './placement.js';
import { port, text } from './scalars.js';
import { field, inline, map, type Schema, type Values } from './schema.js';
import { certificateFiles } from './tls.js';
import { watchOf } from './watch.js';

const fieldsOf = <Kind extends Component>(component: Schema<Kind>) => ({
  data: field(
    directoryOf(pathOf(text('a directory'))),
    "The data directory, relative to the command's working directory. The default is `.reknit`.",
  ),
  tls: field(
    certificateFiles,
    'The certificate of the nodes and the agent: a folder from `reknit certs init`, or single files.',
    {
      ifEmpty: 'refuse',
      provides: (files, root) => ({ hasTls: files !== undefined || root.get('tls').isMap }),
    },
  ),
  fleet: field(fleet, 'Several machines with the same file. `reknit up --host NAME` says which one this is.', {
    provides: (value) => ({
      fleetHosts: value && Object.keys(value.hosts),
      fleetAddresses: value?.hosts,
      hasExistingEtcd: value?.store !== undefined,
    }),
  }),
  watch: field(
    watchOf(component),
    'With `true` each host also watches its units and containers, and itself. A declared component replaces the one that is found.',
    { ifEmpty: 'refuse', provides: (value) => ({ isWatching: value !== undefined }) },
  ),
  components: field(components(component), 'The programs to supervise, by their names.', {
    default: {},
    provides: (_, root, { isWatching }) => (isWatching ? {} : { componentNames: root.get('components').names }),
  }),
  pages: field(pages, 'The channels that page an operator when a fault cannot be repaired automatically.'),
  cluster: inline(cluster),
  backup: field(backup, 'The continuous backup of the nodes: a folder, `s3://bucket/prefix`, or a map.', { ifEmpty: 'refuse' }),
  metrics: field(
    port,
    "The port of the agent's metrics, on the loopback or at the host's address in a fleet. The default is a free one.",
    {
      as: 'metricsPort',
    },
  ),
});

export type FileOf<Kind extends Component> = Values<ReturnType<typeof fieldsOf<Kind>>>;
type Sections = Partial<FileOf<Component>>;

const EMPTY = `declares nothing, so it defaults to ${NODES_DEFAULT} nodes of the store: write  cluster:  if you mean that, or add  components:`;

/** @param component the schema of one entry of `components:`, which knows the kinds */
export function fileSchema<Kind extends Component>(component: Schema<Kind>): Schema<FileOf<Kind>> {
  const { expected, shape, read } = map('a map with cluster: and components:', fieldsOf(component), checkSections);
  return {
    expected,
    shape: v.nullable(v.pipe(shape, v.metadata({ patternProperties: { '^x-': true }, ...CLUSTER_KEYWORDS }))),
    read(root, scope) {
      // As in Compose files, such keys hold what is merged in elsewhere.
      for (const name of root.names) if (name.startsWith('x-')) root.ignore(name);
      return read(root.isPresent ? root : root.withValue({}), scope);
    },
  };
}

function checkSections(file: Sections, root: Field): void {
  const { cluster, tls, backup, watch, components = [] } = file;
  refuseStrayNodes(file, root);
  checkBackup(file, root);
  if (cluster?.placement !== undefined)
    checkPlacement(cluster.placement, cluster.keyspaces ?? [], placesOf(file), root.get('cluster'));
  if (cluster?.perHost) refuseUnfitHosts(file, root);
  if (cluster !== undefined && !root.has('cluster') && Object.keys(cluster).length === 0 && (tls ?? backup) === undefined)
    root.warn(EMPTY);
  if ((cluster ?? watch) === undefined && components.length === 0)
    root.warn('declares nothing to run: add a component, or  cluster:');
}

function placesOf({ fleet, cluster }: Sections): Places {
  const hosts = Object.keys(fleet?.hosts ?? {});
  if (fleet !== undefined)
    return { names: hosts, used: cluster?.perHost ? hosts : hosts.slice(0, cluster?.nodes ?? NODES_DEFAULT) };
  const names = Array.from({ length: cluster?.nodes ?? NODES_MAX }, (_, at) => `n${at + 1}`);
  return { names, used: cluster?.nodes === undefined ? undefined : names };
}

function checkBackup({ backup, fleet, cluster }: Sections, root: Field): void {
  if (backup === undefined) return;
  if (cluster === undefined)
    root.failAt('backup', 'has no nodes to back up: add  cluster: , or save an existing etcd with  reknit backup now');
  else if (Object.keys(fleet?.hosts ?? {}).length > 1 && !isInS3(backup.to))
    root
      .get('backup')
      .warn(
        'goes to a folder on whichever host runs the backup at the time: mount the same network folder on every host, or use s3://bucket/prefix',
      );
}

/** A fleet has one store that all hosts reach: an existing etcd, or its own nodes, each on a different host. */
function refuseStrayNodes({ fleet, cluster }: Sections, root: Field): void {
  const addresses = Object.values(fleet?.hosts ?? {}).map((address) => address.slice(0, address.lastIndexOf(':')));
  const hosts = addresses.length;
  const { nodes = NODES_DEFAULT, replaceAfterMs } = cluster ?? {};
  if (fleet === undefined && replaceAfterMs !== undefined)
    root.failAt('cluster', 'has replaceAfter, but there is no  fleet:  with a spare host: remove it, or add one');
  if (fleet === undefined) return;
  const hasStore = root.get('fleet').has('store');
  if (cluster === undefined && !hasStore)
    root.failAt(
      'fleet',
      'has no store: expected  store:  with an etcd that every host reaches, or  cluster: { nodes: per-host }  for nodes of its own',
    );
  if (cluster === undefined) return;
  if (hasStore) root.failAt('cluster', 'cannot be combined with fleet.store: expected one of them');
  if (!cluster.perHost && hosts < nodes)
    root.failAt('cluster', `has ${nodes} nodes for ${hosts} hosts: expected a host for each, and one more for each spare`);
  // A node takes its ports along.
  if (new Set(addresses).size < hosts)
    root.failAt('fleet', 'has hosts that share an address: expected one of its own for each, so that a node can move');
}

/** A node's name is also that of its directory, beside these entries of the data directory, and that of a subject. */
const RESERVED_NAME = /^(agent|backup|components|secret|store)$|^secret\.|\.(json|log|new)$/;

function refuseUnfitHosts({ fleet, components = [] }: Sections, root: Field): void {
  const names = Object.keys(fleet?.hosts ?? {});
  if (!root.has('fleet'))
    root.failAt(
      'cluster',
      'has a node per host, but there is no  fleet:  that lists the hosts: add one, or give the number of nodes',
    );
  if (names.length > NODES_MAX)
    root.failAt('fleet', `has ${names.length} hosts with a node each: expected ${NODES_MAX} at the most`);
  const subjects = components.flatMap((component) => [component.name, ...subjectsOf(component)]);
  for (const name of names.filter((each) => RESERVED_NAME.test(each) || subjects.includes(each)))
    root.failAt(
      'fleet',
      `has the host "${name}", whose node would share its name with a component or a part of Reknit: rename one`,
    );
}
