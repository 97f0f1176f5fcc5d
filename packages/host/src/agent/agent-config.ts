// The agent's configuration is one JSON file, which is checked as a whole before anything starts. Each error names the
// field and what was expected.
//
// The sections that come from reknit.yaml have their schema in @reknit/config, so a new field there needs no change in this file.

import { messageOf } from '@reknit/base';
import { isLoopback, isWildcard, type Watch } from '@reknit/config';
import { SECTIONS, stored } from '@reknit/config/stored';
import type { ProcessComponent } from '@reknit/kinds';
import type { ExistingEtcd, NodeSpec } from '@reknit/members';
import { KINDS } from '@reknit/programs';
import { type FleetRecord, withRollbackCode } from '@reknit/rollout';
import * as v from 'valibot';
import { AgentError } from './agent-error.js';
import type { Declaration, Rollout } from './desired/rollout.js';
import { ROSTER } from './roster/roster.js';

const { changing, expected, flag, list, object, record, string, text } = stored;
const { pages, backup, tls } = SECTIONS;
const maybe = v.exactOptional;
const duration = stored.milliseconds();
const count = stored.whole(1);
const address = v.pipe(text, v.regex(/^([^:\s/]+|\[[0-9a-f:]+\]):\d{1,5}$/i, expected('host:port')));

const driver = v.pipe(
  text,
  v.check(
    (name) => Object.hasOwn(KINDS, name) || name.startsWith('/'),
    expected(`${Object.keys(KINDS).join(', ')} or an absolute path`),
  ),
);
const component = changing({ driver })(SECTIONS.component) as stored.Form<ProcessComponent>;
const watch = changing({ template: component })(SECTIONS.watch) as stored.Form<Watch<ProcessComponent>>;
const store = changing({ prefix: text, mayFound: maybe(flag) })(SECTIONS.store) as stored.Form<ExistingEtcd>;

const declaration = {
  components: v.pipe(
    list(component),
    v.checkItems(({ name }, at, all) => all.findIndex((other) => other.name === name) === at, 'has a name twice'),
  ),
  pages,
  backup: v.optional(backup),
  watch: v.optional(watch),
};

const node: stored.Form<NodeSpec> = object({
  name: text,
  command: text,
  args: maybe(list(string), []),
  env: maybe(record(text), {}),
  clientUrl: stored.endpoint,
  dataDir: text,
  logFile: text,
  hosts: maybe(list(string)),
  moveAfterMs: maybe(duration),
});

const changes = list(object({}));
const rollout: stored.Form = object({ revision: count, by: text, phase: text, onFailure: text, changes, steps: maybe(changes) });

export const SHARE: stored.Form = object({ ...declaration, host: text });
const ofFleet = object({ components: list(object({})), shares: list(SHARE) });
const counter = stored.whole(0);
export const FLEET_RECORD: stored.Form = object({
  declaration: ofFleet,
  previous: v.optional(ofFleet),
  revision: count,
  rollout,
  stamp: object({ revision: counter, madeAt: counter, term: counter, sequence: counter }),
  missed: list(text),
  digests: list(text),
});

const gossip = object({
  /** The `host:port` at which the others reach this agent. */
  listen: address,
  /** The IP address that it binds, if not the host of `listen`. One of IPv6 is in brackets. */
  listenHost: maybe(text),
  /** The machine's name, by default the host name. Agents on one machine share one vote. */
  host: maybe(text),
  /** The addresses of all other agents. The list must be complete, because it gives the number of expected witnesses. */
  seeds: list(address),
  /** The names of their hosts, by address. */
  names: maybe(record(text)),
  /** Without `tls` this is required beyond the loopback, because gossip is then authenticated but not encrypted. */
  insecure: maybe(flag),
  /** The port of the tunnel between the databases of all hosts, unless it follows from that of each agent. */
  tunnelPort: maybe(count),
  /** Whoever has the secret may run commands here from another host. */
  remoteCommands: maybe(flag),
});

const dashboard = object({
  /** If it is unset, taken or reserved, another port is used. */
  port: maybe(v.pipe(count, v.maxValue(65_535, expected('a port')))),
  /** The page may kill, freeze and cut off members. */
  isDemo: maybe(flag),
});

const configuration = object({
  /** The agent keeps its lock, journal and control socket in `agent/` below it. */
  dataDir: text,
  nodes: list(node),
  /** The other programs that it supervises. Without nodes and a store it relies on local restarts and its journal alone. */
  components: maybe(list(component)),
  /** With it the agent also watches the units and containers that it finds. */
  watch: v.optional(watch),
  /** `reknit watch` has written this. Its next start runs what is declared here, and reads no file. */
  isOfWatch: maybe(flag),
  /** The bytes of this file are the cluster's secret. */
  secretFile: text,
  /** The etcd in which the engine keeps its records. The default is the keyspace `_system` of the nodes. */
  store: maybe(store),
  /** The default is the client URLs of the nodes. */
  clientEndpoints: maybe(list(string)),
  /** The default is 3000. */
  soakMs: maybe(duration),
  /** The default is 120,000. */
  verifyTimeoutMs: maybe(duration),
  /** The default is 1000. */
  probeEveryMs: maybe(duration),
  /** The agent's name in incidents. The default is `agent of` and the host's name. */
  observer: maybe(text),
  /** The `host:port` for Prometheus, local unless there is `tls`. If it is unset or taken, the last agent's port is used, or else any free one. */
  metricsListen: maybe(text),
  dashboard: maybe(dashboard),
  /** The channels that tell humans about faults that no ladder could repair. */
  pages: maybe(pages),
  /** This is absent if the agent is the only one. */
  gossip: maybe(gossip),
  /** The certificate for gossip, metrics and connections to `https` URLs. Other agents and scrapers must show one too. */
  tls: maybe(tls),
  /** The continuous backup of the cluster at `clientEndpoints`. */
  backup: v.optional(backup),
  /** It rises with each change of `components`, `pages`, `backup` or `watch`. The default is 1. */
  revision: maybe(count),
  /** The declaration before this revision. */
  previous: maybe(object({ ...declaration, revision: count })),
  /** The components of the last file, while a rollback, a way back or a fall-back has put others in their place. */
  withdrawn: v.optional(object({ components: list(component), isRollback: maybe(flag) })),
  /** The latest change, and how far it has come. */
  rollout: maybe(rollout as stored.Form<Rollout>),
  /** The latest revision of the whole fleet, with the declarations of all hosts. */
  fleetRecord: maybe(FLEET_RECORD as stored.Form<FleetRecord>),
  /**
   * Its hosts are those of `gossip`, unless this host `isUnlisted` and has kept its own. `outlived` is the digest that the file of
   * `source` had when they replaced its list.
   */
  roster: maybe(
    v.object({ ...v.omit(ROSTER, ['hosts']).entries, outlived: v.optional(text), isUnlisted: v.optional(v.boolean()) }),
  ),
  /** The file of the last `reknit up` in a fleet. `outlived` is the digest that it had when a revision of the fleet replaced it. */
  source: maybe(object({ path: text, outlived: v.optional(text) })),
});

export interface AgentConfig extends v.InferOutput<typeof configuration> {
  readonly clientEndpoints: readonly string[];
}

/** How agents of several machines find each other. */
export type GossipConfig = v.InferOutput<typeof gossip>;

/** @throws AgentError 'bad-config' */
export function parseAgentConfig(json: string): AgentConfig {
  const { components = [], ...config } = parse(configuration, withWatchSection(parseJson(json)), 'the configuration');
  const { nodes, rollout: latest, fleetRecord } = config;
  // A host of a fleet may only watch the others, and a watch may still have found nothing.
  if (nodes.length + components.length === 0 && (config.gossip ?? config.watch) === undefined)
    throw bad('nodes', 'is empty, and so is components: an agent needs something to supervise');
  for (const field of ['name', 'clientUrl', 'dataDir'] as const) {
    const twice = nodes.find((each, at) => nodes.findIndex((other) => other[field] === each[field]) < at);
    if (twice !== undefined) throw bad(`nodes.${field}`, `"${twice[field]}" appears twice: each node needs its own`);
  }
  checkListeners(config);
  return {
    ...config,
    ...(latest && { rollout: withRollbackCode(latest) }),
    ...(fleetRecord && { fleetRecord: { ...fleetRecord, rollout: withRollbackCode(fleetRecord.rollout) } }),
    clientEndpoints: config.clientEndpoints ?? nodes.map((each) => each.clientUrl),
    ...(components.length === 0 ? {} : { components }),
  };
}

/** The watch of 0.7.0 has stored `discovery`, and what it had found as its components. Those are found again under the same names. */
export function withWatchSection(config: unknown): unknown {
  const { discovery, ...rest } = Object(config);
  if (discovery === undefined) return config;
  const { components: _found, previous: _earlier, rollout: _change, ...kept } = rest;
  return { ...(rest.watch === undefined ? { ...kept, watch: discovery } : rest), isOfWatch: true };
}

/** @throws AgentError 'bad-config' */
export const parseDeclaration = (value: unknown): Declaration => parse(object(declaration), value, 'the declaration');

/** @throws AgentError 'bad-config' */
export const parsePages = (value: unknown): Declaration['pages'] => parse(object({ pages }), { pages: value }, 'pages').pages;

/** @throws AgentError 'bad-config' */
export const parseNodes = (value: unknown): readonly NodeSpec[] => parse(list(node), value, 'the nodes');

/** @throws AgentError 'bad-config' */
export const parseStore = (value: unknown): ExistingEtcd => parse(store, value, 'the store');

function checkListeners({ tls, metricsListen, gossip }: Partial<AgentConfig>): void {
  const isAllowed = (listen: string): boolean => isLoopback(listen) || tls !== undefined || gossip?.insecure === true;
  if (gossip !== undefined && isWildcard(gossip.listen))
    throw bad('gossip.listen', `is "${gossip.listen}", which other agents cannot reach: use an address that they can`);
  if (gossip !== undefined && !isAllowed(gossip.listen))
    throw bad(
      'gossip.listen',
      `is "${gossip.listen}", beyond the loopback: traffic between agents is authenticated by the secret but not encrypted; set "insecure": true in gossip if that network is yours, or add "tls"`,
    );
  if (gossip?.listenHost !== undefined && !isAllowed(`${gossip.listenHost}:0`))
    throw bad(
      'gossip.listenHost',
      `is "${gossip.listenHost}", beyond the loopback: set "insecure": true in gossip, or add "tls"`,
    );
  if (metricsListen !== undefined && !(isAllowed(metricsListen) && /:\d{1,5}$/.test(metricsListen)))
    throw bad('metricsListen', `is "${metricsListen}": expected an address of this machine, 127.0.0.1:PORT`);
}

function parse<Value>(schema: stored.Form<Value>, input: unknown, whole: string): Value {
  const result = v.safeParse(schema, input, { abortEarly: true });
  if (result.success) return result.output;
  const [{ path = [], message }] = result.issues;
  const where = path.map(({ key }) => (typeof key === 'number' ? `[${key}]` : `.${String(key)}`)).join('');
  throw bad(where.slice(1) || whole, message);
}

function parseJson(json: string): unknown {
  try {
    return JSON.parse(json.trim());
  } catch (cause) {
    throw new AgentError('bad-config', `the configuration is not JSON: ${messageOf(cause)}`, { cause });
  }
}

const bad = (where: string, what: string): AgentError => new AgentError('bad-config', `agent configuration: ${where} ${what}`);
