// The agent's configuration is one JSON file, which is checked as a whole before anything starts. Each error names the
// field, its value and what was expected.
import type { ExistingEtcd, NodeSpec, ProcessComponent } from '@reknit/drivers';
import { isLoopback } from '../member/loopback.js';
import { isComponent, objectionTo } from './agent-components.js';
import { AgentError } from './agent-error.js';
import { BACKUP_DEFAULTS, type BackupSettings } from './backup/settings.js';
import { type PageSpec, parseHttpEntry, resolvedOf } from './channels/spec.js';
import type { Declaration, Rollout } from './desired/rollout.js';

export type { PageSpec };

export interface AgentConfig {
  /** The agent keeps its lock, journal and control socket in `agent/` below it. */
  readonly dataDir: string;
  readonly nodes: readonly NodeSpec[];
  /** The other programs that it supervises. Without nodes and a store it relies on local restarts and its journal alone. */
  readonly components?: readonly ProcessComponent[];
  /** The bytes of this file are the cluster's secret. */
  readonly secretFile: string;
  /** The etcd in which the engine keeps its records. The default is the keyspace `_system` of the nodes. */
  readonly store?: ExistingEtcd;
  /** The default is the client URLs of the nodes. */
  readonly clientEndpoints: readonly string[];
  /** The default is 3000. */
  readonly soakMs?: number;
  /** The default is 120,000. */
  readonly verifyTimeoutMs?: number;
  /** The default is 1000. */
  readonly probeEveryMs?: number;
  /** The agent's name in incidents. The default is `agent of` and the host's name. */
  readonly observer?: string;
  /** The `host:port` for Prometheus, local unless there is `tls`. If it is unset or taken, the last agent's port is used, or else any free one. */
  readonly metricsListen?: string;
  /** The channels that tell humans about faults that no ladder could repair. */
  readonly pages?: readonly PageSpec[];
  /** This is absent if the agent is the only one. */
  readonly gossip?: GossipConfig;
  /** The certificate for gossip, metrics and connections to `https` URLs. Other agents and scrapers must show one too. */
  readonly tls?: CertificateFiles;
  /** The continuous backup of the cluster at `clientEndpoints`. */
  readonly backup?: BackupSettings | undefined;
  /** It rises with each change of `components`, `pages` or `backup`. The default is 1. */
  readonly revision?: number;
  /** The declaration before this revision. */
  readonly previous?: Declaration & { readonly revision: number };
  /** The latest change, and how far it has come. */
  readonly rollout?: Rollout;
}

/** The absolute paths of PEM files: the authority, and a certificate for servers and clients with its key. */
export interface CertificateFiles {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
  /** A revocation list in DER, or any number of them in PEM. */
  readonly crl?: string;
}

/** How agents of several machines find each other. */
export interface GossipConfig {
  /** The `host:port` at which the others reach this agent. */
  readonly listen: string;
  /** The machine's name, by default the host name. Agents on one machine share one vote. */
  readonly host?: string;
  /** The addresses of all other agents. The list must be complete, because it gives the number of expected witnesses. */
  readonly seeds: readonly string[];
  /** The names of their hosts, by address. */
  readonly names?: Readonly<Record<string, string>>;
  /** Without `tls` this is required beyond the loopback, because gossip is then authenticated but not encrypted. */
  readonly insecure?: true;
}

type Json = Readonly<Record<string, unknown>>;

const CLIENT_URL = /^https?:\/\/[^/]+:\d+$/;

/** @throws AgentError 'bad-config' */
export function parseAgentConfig(text: string): AgentConfig {
  const root = asObject(parseJson(text), 'the configuration');
  const nodes = list(root, 'nodes').map((node, at) => parseNode(asObject(node, `nodes[${at}]`), `nodes[${at}]`));
  const components = root.components === undefined ? [] : list(root, 'components').map(parseComponent);
  if (nodes.length + components.length === 0)
    throw bad('nodes', 'is empty, and so is components: an agent needs something to look after');
  refuseDuplicates(nodes, 'name');
  refuseDuplicates(nodes, 'clientUrl');
  refuseDuplicates(nodes, 'dataDir');
  const endpoints = root.clientEndpoints === undefined ? nodes.map((node) => node.clientUrl) : texts(root, 'clientEndpoints');
  const tls = root.tls === undefined ? undefined : parseTls(asObject(root.tls, 'tls'));
  const gossip = root.gossip === undefined ? undefined : parseGossip(asObject(root.gossip, 'gossip'), tls);
  return {
    dataDir: textOf(root, 'dataDir'),
    nodes,
    ...(components.length === 0 ? {} : { components }),
    secretFile: textOf(root, 'secretFile'),
    clientEndpoints: endpoints,
    ...optional('soakMs', duration(root, 'soakMs')),
    ...optional('verifyTimeoutMs', duration(root, 'verifyTimeoutMs')),
    ...optional('probeEveryMs', duration(root, 'probeEveryMs')),
    ...optional('observer', root.observer === undefined ? undefined : textOf(root, 'observer')),
    ...optional('store', root.store === undefined ? undefined : parseStore(asObject(root.store, 'store'))),
    ...optional('pages', root.pages === undefined ? undefined : parsePages(root.pages)),
    ...optional('gossip', gossip),
    ...optional('tls', tls),
    ...optional('backup', parseBackup(root.backup)),
    ...optional('metricsListen', root.metricsListen === undefined ? undefined : metricsAddressOf(root, tls, gossip)),
    ...optional('revision', root.revision === undefined ? undefined : revisionOf(root)),
    ...optional('previous', root.previous === undefined ? undefined : parsePrevious(asObject(root.previous, 'previous'))),
    ...optional('rollout', root.rollout === undefined ? undefined : parseRollout(asObject(root.rollout, 'rollout'))),
  };
}

/** @throws AgentError 'bad-config' */
export function parseDeclaration(value: unknown): Declaration {
  const declaration = asObject(value, 'the declaration');
  const components = list(declaration, 'components').map(parseComponent);
  if (new Set(components.map(({ name }) => name)).size < components.length) throw bad('components', 'has a name twice');
  return { components, pages: parsePages(declaration.pages), ...optional('backup', parseBackup(declaration.backup)) };
}

function parseBackup(value: unknown): BackupSettings | undefined {
  if (value === undefined) return undefined;
  const backup = asObject(value, 'backup');
  const given = ['endpoint', 'region', 'envFile', 'keyFile'].filter((field) => backup[field] !== undefined);
  return {
    to: textOf(backup, 'to', 'backup'),
    ...Object.fromEntries(given.map((field) => [field, textOf(backup, field, 'backup')])),
    ...(backup.oldKeyFiles === undefined ? {} : { oldKeyFiles: list(backup, 'oldKeyFiles').map(String) }),
    everyMs: duration(backup, 'everyMs') ?? BACKUP_DEFAULTS.everyMs,
    keepMs: duration(backup, 'keepMs') ?? BACKUP_DEFAULTS.keepMs,
    verifyEveryMs: duration(backup, 'verifyEveryMs') ?? BACKUP_DEFAULTS.verifyEveryMs,
  };
}

const parsePrevious = (previous: Json): AgentConfig['previous'] => ({
  ...parseDeclaration(previous),
  revision: revisionOf(previous),
});

function parseRollout(rollout: Json): Rollout {
  revisionOf(rollout);
  for (const field of ['by', 'phase', 'onFailure']) textOf(rollout, field, 'rollout');
  for (const field of rollout.steps === undefined ? ['changes'] : ['changes', 'steps']) list(rollout, field, 'rollout');
  // Only the agent and `reknit up` write it.
  return rollout as unknown as Rollout;
}

function revisionOf({ revision }: Json): number {
  if (typeof revision === 'number' && Number.isSafeInteger(revision) && revision >= 1) return revision;
  throw bad('revision', `is ${JSON.stringify(revision)}: expected a whole number, 1 or more`);
}

/** @throws AgentError 'bad-config' */
export const parsePages = (pages: unknown): readonly PageSpec[] => list({ pages }, 'pages').map(parsePage);

function parsePage(value: unknown, at: number): PageSpec {
  const where = `pages[${at}]`;
  const page = asObject(value, where);
  if (page.webhook !== undefined || page.heartbeat !== undefined) return parseHttpEntry(page, where);
  const [command, ...args] = texts(page, 'command', where);
  if (command === undefined) throw bad(`${where}.command`, 'is empty: expected a program and its arguments');
  return { command: [command, ...args], ...resolvedOf(page.resolved) };
}

function parseNode(node: Json, where: string): NodeSpec {
  const name = textOf(node, 'name', where);
  const clientUrl = textOf(node, 'clientUrl', where);
  if (!CLIENT_URL.test(clientUrl)) throw bad(`${where}.clientUrl`, `is "${clientUrl}": expected http://host:port`);
  return {
    name,
    command: textOf(node, 'command', where),
    args: node.args === undefined ? [] : texts(node, 'args', where),
    env: environment(node, where),
    clientUrl,
    dataDir: textOf(node, 'dataDir', where),
    logFile: textOf(node, 'logFile', where),
    ...optional('hosts', node.hosts === undefined ? undefined : texts(node, 'hosts', where)),
    ...optional('moveAfterMs', duration(node, 'moveAfterMs')),
  };
}

function parseComponent(value: unknown, at: number): ProcessComponent {
  if (isComponent(value)) return value;
  throw bad(`components[${at}]`, objectionTo(value) ?? '');
}

function parseStore(store: Json): ExistingEtcd {
  const endpoints = texts(store, 'endpoints', 'store');
  if (endpoints.length === 0) throw bad('store.endpoints', 'is empty: name at least one, as http://host:port');
  const wrong = endpoints.find((url) => !CLIENT_URL.test(url));
  if (wrong !== undefined) throw bad('store.endpoints', `holds "${wrong}": expected http://host:port`);
  return { endpoints, prefix: textOf(store, 'prefix', 'store') };
}

const ADDRESS = /^([^:\s/]+|\[[0-9a-f:]+\]):\d{1,5}$/i;

const parseTls = (tls: Json): CertificateFiles => ({
  ca: textOf(tls, 'ca', 'tls'),
  cert: textOf(tls, 'cert', 'tls'),
  key: textOf(tls, 'key', 'tls'),
  ...optional('crl', tls.crl === undefined ? undefined : textOf(tls, 'crl', 'tls')),
});

function parseGossip(gossip: Json, tls: CertificateFiles | undefined): GossipConfig {
  const listen = textOf(gossip, 'listen', 'gossip');
  if (!ADDRESS.test(listen)) throw bad('gossip.listen', `is "${listen}": expected host:port`);
  if (/^(0\.0\.0\.0|\[::\]):/.test(listen))
    throw bad('gossip.listen', `is "${listen}", which is no address that other agents could reach: name the one that they can`);
  if (!isLoopback(listen) && gossip.insecure !== true && tls === undefined)
    throw bad(
      'gossip.listen',
      `is "${listen}", beyond the loopback: what agents say there is authenticated by the secret but not encrypted; set "insecure": true in gossip if that network is yours, or add "tls"`,
    );
  const seeds = texts(gossip, 'seeds', 'gossip');
  const wrong = seeds.find((seed) => !ADDRESS.test(seed));
  if (wrong !== undefined) throw bad('gossip.seeds', `holds "${wrong}": expected host:port`);
  const given = gossip.names === undefined ? undefined : asObject(gossip.names, 'gossip.names');
  const names =
    given && Object.fromEntries(Object.keys(given).map((address) => [address, textOf(given, address, 'gossip.names')]));
  return {
    listen,
    seeds,
    ...optional('names', names),
    ...optional('host', gossip.host === undefined ? undefined : textOf(gossip, 'host', 'gossip')),
    ...(gossip.insecure === true ? { insecure: true } : {}),
  };
}

function environment(node: Json, where: string): Readonly<Record<string, string>> {
  if (node.env === undefined) return {};
  const env = asObject(node.env, `${where}.env`);
  return Object.fromEntries(Object.keys(env).map((name) => [name, textOf(env, name, `${where}.env`)]));
}

function refuseDuplicates(nodes: readonly NodeSpec[], field: 'name' | 'clientUrl' | 'dataDir'): void {
  const seen = new Set<string>();
  for (const node of nodes) {
    if (seen.has(node[field])) throw bad(`nodes.${field}`, `"${node[field]}" stands twice: each node needs its own`);
    seen.add(node[field]);
  }
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new AgentError(
      'bad-config',
      `the configuration is not JSON: ${cause instanceof Error ? cause.message : String(cause)}`,
      { cause },
    );
  }
}

function asObject(value: unknown, where: string): Json {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) throw bad(where, 'is not an object');
  return value as Json;
}

function list(object: Json, field: string, where?: string): readonly unknown[] {
  const value = object[field];
  if (!Array.isArray(value)) throw bad(path(field, where), 'is not a list');
  return value;
}

const texts = (object: Json, field: string, where?: string): readonly string[] =>
  list(object, field, where).map((value, at) => {
    if (typeof value !== 'string') throw bad(`${path(field, where)}[${at}]`, 'is not a text');
    return value;
  });

function textOf(object: Json, field: string, where?: string): string {
  const value = object[field];
  if (typeof value !== 'string' || value === '')
    throw bad(path(field, where), value === undefined ? 'is missing' : 'is not a text');
  return value;
}

function metricsAddressOf(object: Json, tls: CertificateFiles | undefined, gossip: GossipConfig | undefined): string {
  const field = 'metricsListen';
  const address = textOf(object, field);
  if ((!isLoopback(address) && tls === undefined && gossip?.insecure !== true) || !/:\d{1,5}$/.test(address))
    throw bad(field, `is "${address}": expected an address of this machine, 127.0.0.1:PORT`);
  return address;
}

function duration(object: Json, field: string): number | undefined {
  const value = object[field];
  if (value === undefined) return undefined;
  if (typeof value !== 'number' || !Number.isFinite(value) || value < 0)
    throw bad(field, `is ${JSON.stringify(value)}: expected milliseconds, 0 or more`);
  return value;
}

const path = (field: string, where: string | undefined): string => (where === undefined ? field : `${where}.${field}`);
const bad = (where: string, what: string): AgentError => new AgentError('bad-config', `agent configuration: ${where} ${what}`);
const optional = <Key extends string, Value>(key: Key, value: Value | undefined): Partial<Record<Key, Value>> =>
  value === undefined ? {} : ({ [key]: value } as Record<Key, Value>);
