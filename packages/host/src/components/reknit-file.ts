// Reads reknit.yaml, which declares what runs under one agent. `cluster:` is about the store's own nodes, and
// `components:` about everything else. The file is used only if all of it is right. Otherwise every mistake is reported
// with its position.
import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { type ProcessComponent, subjectsOf } from '@reknit/drivers';
import type { CertificateFiles, PageSpec } from '../agent/agent-config.js';
import { type BackupSettings, isInS3 } from '../agent/backup/settings.js';
import { readBackup } from './backup.js';
import { type ClusterSettings, NODES_MAX, readCluster } from './cluster.js';
import { type DeclaredComponent, type FileContext, readComponent } from './component.js';
import { type Fleet, readFleet } from './fleet.js';
import { readPages } from './pages.js';
import { readCertificateFiles } from './tls.js';
import { PORT_MAX } from './units.js';
import { type Field, type Fields, type Problem, YamlReader } from './yaml-reader.js';

export interface ReknitFile {
  /** The data directory of the agent and the nodes, as written. It is relative to the command's working directory. */
  readonly data?: string;
  /** This is absent if there are components but no nodes. */
  readonly cluster?: ClusterSettings;
  readonly components: readonly ProcessComponent[];
  /** This is absent if this machine is the only one. */
  readonly fleet?: Fleet;
  /** The channels that tell humans about faults that no ladder could repair. */
  readonly pages?: readonly PageSpec[];
  /** The certificate of the nodes and the agent. They use TLS if it is present. */
  readonly tls?: CertificateFiles;
  /** The continuous backup of the nodes' data. */
  readonly backup?: BackupSettings;
  /** The port of the agent's metrics, at the host's address in a fleet and on the loopback otherwise. */
  readonly metricsPort?: number;
}

export type ReadFile =
  | { readonly ok: true; readonly file: ReknitFile; readonly warnings?: readonly Problem[] }
  | { readonly ok: false; readonly problems: readonly Problem[] };

const COMPONENTS_MAX = 100;
const NODES_DEFAULT = 3;
const EMPTY = `declares nothing, so it stands for ${NODES_DEFAULT} nodes of the store: write  cluster:  if you mean that, or add  components:`;

/** @throws the system's error when it cannot be read */
export const readReknitFile = (path: string): ReadFile => parseReknitFile(decode(readFileSync(path)), dirname(resolve(path)));

/** YAML may be UTF-16, which is what Windows PowerShell writes. */
function decode(bytes: Buffer): string {
  const mark = bytes.toString('hex', 0, 2);
  if (mark === 'fffe') return new TextDecoder('utf-16le').decode(bytes);
  return new TextDecoder(mark === 'feff' ? 'utf-16be' : 'utf-8').decode(bytes);
}

/** @param directory the absolute path against which relative paths are resolved */
export function parseReknitFile(text: string, directory: string): ReadFile {
  const reader = new YamlReader(text);
  const file = reader.problems.length > 0 ? undefined : readRoot(reader.root, directory);
  const noBreak = text.search(/(?:^|[:-])\u00a0/m);
  if (noBreak !== -1 && reader.problems.length > 0)
    reader.fail(noBreak, '', 'has a no-break space, as text from a web page may: replace it by a plain space');
  const undecoded = text.indexOf('\ufffd');
  if (undecoded !== -1) reader.warn(undecoded, '', 'has a character that is not UTF-8: save the file as UTF-8');
  const { problems, warnings } = reader;
  if (file === undefined || problems.length > 0) return { ok: false, problems };
  return { ok: true, file, ...(warnings.length === 0 ? {} : { warnings }) };
}

function readRoot(root: Field, directory: string): ReknitFile | undefined {
  if (!root.isPresent) {
    root.warn(EMPTY);
    return { cluster: {}, components: [] };
  }
  const fields = root.fields('a map with cluster: and components:');
  if (fields === undefined) return undefined;
  const data = fields.get('data').text('a directory');
  const tlsField = fields.get('tls');
  const tls = fields.has('tls') ? readCertificateFiles(tlsField, directory) : undefined;
  const fleet = readFleet(fields.get('fleet'), directory, tls === undefined ? 'plain' : 'tls');
  const declared = readComponents(fields.get('components'), { directory, fleet });
  const pages = readPages(fields.get('pages'), directory);
  const cluster = readCluster(fields, fields.has('components') || fields.has('fleet') ? 'when asked for' : 'always');
  refuseStrayNodes(fields, fleet, cluster);
  const backupField = fields.get('backup');
  const backup = fields.has('backup') ? readBackup(backupField, directory) : undefined;
  if (backup !== undefined) checkBackup(fields, backup, { fleet, cluster });
  if (cluster?.perHost) refuseUnfitHosts(fields, fleet, declared);
  const metricsPort = fields.get('metrics').whole(1, PORT_MAX);
  // As in Compose files, such keys hold what is merged in elsewhere.
  for (const name of fields.names) if (name.startsWith('x-')) fields.ignore(name);
  fields.close();
  if (cluster !== undefined && !fields.has('cluster') && Object.keys(cluster).length === 0 && (tls ?? backup) === undefined)
    root.warn(EMPTY);
  if (cluster === undefined && declared.length === 0) root.warn('declares nothing to run: add a component, or  cluster:');
  refuseSharedPorts(declared);
  refuseUnknownDependencies(declared);
  refuseCycles(declared);
  return {
    components: declared.map(({ component }) => component),
    ...withoutUndefined({ data, tls, fleet, metricsPort, cluster, backup }),
    ...(pages.length === 0 ? {} : { pages }),
  };
}

type Defined<T> = { readonly [Key in keyof T]?: Exclude<T[Key], undefined> };

const withoutUndefined = <T extends object>(values: T): Defined<T> =>
  Object.fromEntries(Object.entries(values).filter(([, value]) => value !== undefined)) as Defined<T>;

function checkBackup(
  fields: Fields,
  { to }: BackupSettings,
  { fleet, cluster }: { readonly fleet: Fleet | undefined; readonly cluster: ClusterSettings | undefined },
): void {
  if (cluster === undefined)
    fields.failAt('backup', 'has no nodes to back up: add  cluster: , or save an existing etcd with  reknit backup now');
  else if (Object.keys(fleet?.hosts ?? {}).length > 1 && !isInS3(to))
    fields
      .get('backup')
      .warn(
        'goes to a folder on whichever host runs the backup at the time: mount the same network folder on every host, or use s3://bucket/prefix',
      );
}

/** A fleet has one store that all hosts reach: an existing etcd, or its own nodes, each on a different host. */
function refuseStrayNodes(fields: Fields, fleet: Fleet | undefined, cluster: ClusterSettings | undefined): void {
  const addresses = Object.values(fleet?.hosts ?? {}).map((address) => address.slice(0, address.lastIndexOf(':')));
  const hosts = addresses.length;
  const { nodes = NODES_DEFAULT, replaceAfterMs } = cluster ?? {};
  if (fleet === undefined && replaceAfterMs !== undefined)
    fields.failAt('cluster', 'has replaceAfter, but there is no  fleet:  with a host that could take a place');
  if (fleet === undefined) return;
  if (cluster === undefined && fleet.store === undefined)
    fields.failAt(
      'fleet',
      `has no store: expected  store:  with an etcd that every host reaches, or  cluster:  for nodes of its own`,
    );
  if (cluster !== undefined && fleet.store !== undefined)
    fields.failAt('cluster', 'stands beside a fleet with a store: expected one of them');
  if (cluster !== undefined && !cluster.perHost && hosts < nodes)
    fields.failAt('cluster', `has ${nodes} nodes for ${hosts} hosts: expected a host for each, and one more for each spare`);
  // A node takes its ports along.
  if (cluster !== undefined && new Set(addresses).size < hosts)
    fields.failAt('fleet', 'has hosts that share an address: expected one of its own for each, so that a node can move');
}

/** A node's name is also that of its directory, beside these entries of the data directory, and that of a subject. */
const RESERVED_NAME = /^(agent|backup|components|secret|store)$|^secret\.|\.(json|log|new)$/;

function refuseUnfitHosts(fields: Fields, fleet: Fleet | undefined, declared: readonly DeclaredComponent[]): void {
  const names = Object.keys(fleet?.hosts ?? {});
  if (!fields.has('fleet')) fields.failAt('cluster', 'has a node per host, but there is no  fleet:  that lists the hosts');
  if (names.length > NODES_MAX)
    fields.failAt('fleet', `has ${names.length} hosts with a node each: expected ${NODES_MAX} at the most`);
  const subjects = declared.flatMap(({ component }) => [component.name, ...subjectsOf(component)]);
  for (const name of names.filter((each) => RESERVED_NAME.test(each) || subjects.includes(each)))
    fields.failAt(
      'fleet',
      `has the host "${name}", whose node would share its name with a component or a part of Reknit: rename one`,
    );
}

function readComponents(field: Field, fileContext: FileContext): readonly DeclaredComponent[] {
  const fields: Fields | undefined = field.fields('a map of components by their names');
  if (fields === undefined) return [];
  if (fields.names.length > COMPONENTS_MAX)
    fields.fail(`has ${fields.names.length} entries: expected ${COMPONENTS_MAX} at the most`);
  return fields.names.slice(0, COMPONENTS_MAX).flatMap((name) => readComponent(name, fields.get(name), fileContext) ?? []);
}

function refuseSharedPorts(declared: readonly DeclaredComponent[]): void {
  const owners = new Map<number, string>();
  for (const { component, field } of declared) {
    for (const port of component.ports) {
      const owner = owners.get(port);
      if (owner !== undefined && owner !== component.name)
        field.fail(`has port ${port}, which ${owner} has already: expected ports of its own`);
      else owners.set(port, component.name);
    }
  }
}

/** The store itself, for components that cannot be without it. */
const STORE = 'store';

function refuseUnknownDependencies(declared: readonly DeclaredComponent[]): void {
  const names = [...declared.map(({ component }) => component.name), STORE];
  for (const { policy, component } of declared) {
    for (const { name, field } of policy.dependencies) {
      if (name === component.name) field.fail('is the component itself: expected another one');
      if (names.includes(name)) continue;
      const near = field.closestWord(names);
      field.fail(
        `is "${name}", which is no component: ${near === undefined ? `there are ${names.join(', ')}` : `did you mean "${near}"?`}`,
      );
    }
  }
}

/** Components that wait for each other would never be repaired. */
function refuseCycles(declared: readonly DeclaredComponent[]): void {
  const byName = new Map(declared.map((each) => [each.component.name, each]));
  const done = new Set<string>();
  const visit = (name: string, path: readonly string[]): void => {
    const each = byName.get(name);
    if (each === undefined || done.has(name)) return;
    for (const { name: next, field } of each.policy.dependencies) {
      if (path.includes(next)) field.fail(`closes a circle: ${[...path.slice(path.indexOf(next)), next].join(' needs ')}`);
      else if (next !== name) visit(next, [...path, next]);
    }
    done.add(name);
  };
  for (const name of byName.keys()) visit(name, [name]);
}
