// `replication:`, which only the kinds with a primary and replicas have.
import type { Millis } from '@reknit/base';
import type { Peer, ReplicationSettings } from '@reknit/model';
import { variablesIn } from '../variables.js';
import type { Field } from '../yaml/reader.js';
import { duration, oneOf, port, size, text, whole } from './scalars.js';
import { defined, field, map, type Output, oneOrMany, type Scope } from './schema.js';
import { PORT_MAX } from './units.js';

/** A shorter lease leaves the fencing watchdog too little time to kill before a takeover. */
const LEASE_MS_MIN: Millis = 3000;
/** A lease outlasts an election of 0.4 of its length, and one of etcd takes up to 2 s by default. */
const LEASE_ON_ETCD_MS_MIN: Millis = 5000;

export const replication = map('a map such as { mode: sync, proxy: 6432 }', {
  mode: field(
    oneOf(['sync', 'strict', 'async']),
    'With `sync`, commits wait for a replica if there is one. With `strict` they always do. The default is `sync`; Redis has only `async`.',
  ),
  maxLag: field(
    size('a size such as 1MB', 0),
    'In `async`, a replica that is further behind is promoted only after an approval.',
    {
      as: 'maxLagBytes',
      default: '1MB',
    },
  ),
  restartFor: field(
    duration({ minMs: 0 }),
    'How long a crashed primary may take to restart before a replica is promoted. The default is 30s for `async` PostgreSQL, or else 0s.',
    { as: 'restartForMs' },
  ),
  lease: field(
    duration({ minMs: LEASE_MS_MIN }),
    'The primary of a lost host is replaced after this time, which is at least 3s. A change applies from the next promotion.',
    {
      as: 'leaseMs',
      default: '10s',
    },
  ),
  budget: field(whole(1, 10_000), 'The number of failovers within ten minutes after which the next one needs an approval.', {
    as: 'failoversMax',
    default: 5,
  }),
  adopt: field(
    text('a host, or without a fleet an instance'),
    'The host or instance whose existing data become the first primary.',
  ),
  neverPromote: field(
    oneOrMany(text('a host, or without a fleet an instance')),
    'The hosts or instances that stay replicas, for example one in another region.',
  ),
  proxy: field(port, 'A port on every host that leads to the primary.', { as: 'proxyPort' }),
  sentinel: field(port, 'For Redis, a port on every host that answers the clients of Sentinel.', { as: 'sentinelPort' }),
  route: field(
    port,
    'The port of `GET /primary/NAME` and `/replica/NAME`, for load balancers. The default is the port after that of the proxy, or else of the sentinel.',
    {
      as: 'routePort',
    },
  ),
});

interface Declared {
  readonly name: string;
  readonly instances: number;
  readonly ports: readonly number[];
  readonly hosts: readonly string[];
  readonly replication: Output<typeof replication> | undefined;
}

/** Fills in the defaults of the kind, and lists the peers. @param given the whole component */
export function replicationOf(declared: Declared, given: Field, scope: Scope): ReplicationSettings | undefined {
  const { replicationSupport: support } = scope;
  if (support === undefined)
    return given.has('replication')
      ? given.get('replication').fail('applies to  driver: postgres  and  driver: redis')
      : undefined;
  if (declared.replication === undefined) return undefined;
  const { mode = support.modes[0], restartForMs, adopt, neverPromote, ...rest } = declared.replication;
  const peers = peersOf(declared, given, scope);
  const names = peers.map(({ name }) => name);
  const own = given.get('replication');
  if (!support.modes.includes(mode)) own.get('mode').wrong(`${support.modes.join(' or ')} for this driver`);
  if (adopt !== undefined && !names.includes(adopt)) own.get('adopt').wrong(`one of ${names.join(', ')}`);
  if (neverPromote !== undefined) checkNeverPromote(neverPromote, names, adopt, own.get('neverPromote'));
  if (mode === 'strict' && peers.length < 2)
    own.get('mode').fail('is "strict", so no commit would ever complete: expected a second instance');
  if (mode !== 'async' && own.has('maxLag')) own.get('maxLag').warn('has no effect outside the mode async');
  if (scope.hasExistingEtcd && rest.leaseMs < LEASE_ON_ETCD_MS_MIN)
    own
      .get('lease')
      .warn('may end during an election of etcd, which fences a healthy primary: use 5s, or give etcd --election-timeout=500');
  const routePort = routePortOf(declared.replication, peers, own, scope);
  refuseSharedData(declared, given);
  return {
    ...rest,
    mode,
    restartForMs: restartForMs ?? (mode === 'async' ? support.asyncRestartForMs : 0),
    ...defined({ adopt, neverPromote, routePort }),
    peers,
  };
}

function checkNeverPromote(listed: readonly string[], names: readonly string[], adopt: string | undefined, given: Field): void {
  for (const name of listed.filter((each) => !names.includes(each)))
    given.fail(`names "${name}": expected one of ${names.join(', ')}`);
  if (names.every((name) => listed.includes(name))) given.fail('names every instance: expected one that may be the primary');
  else if (adopt !== undefined && listed.includes(adopt))
    given.fail(`names ${adopt}, which  adopt:  makes the first primary: remove  adopt:  once its data are adopted`);
}

/** Checks the ports of the proxy, the sentinel and the route. */
function routePortOf(declared: Output<typeof replication>, peers: readonly Peer[], own: Field, scope: Scope): number | undefined {
  const { proxyPort, sentinelPort } = declared;
  const frontPort = proxyPort ?? sentinelPort;
  const { routePort = frontPort === undefined ? undefined : frontPort + 1 } = declared;
  if (routePort === undefined) return undefined;
  if (sentinelPort !== undefined && scope.replicationSupport?.hasSentinel !== true)
    own.get('sentinel').fail('applies to  driver: redis');
  if (sentinelPort !== undefined && sentinelPort === proxyPort)
    own.get('sentinel').fail('is the port of the proxy: expected a port of its own');
  if (routePort > PORT_MAX || routePort === proxyPort || routePort === sentinelPort)
    own.fail(`has port ${routePort} for its route: expected  route:  with a free port`);
  for (const taken of [proxyPort, sentinelPort, routePort].filter((each) => peers.some((peer) => peer.port === each)))
    own.fail(
      `has port ${taken}, which an instance has already: expected ports of its own for the proxy, the sentinel and the route`,
    );
  // Every host has a proxy and a sentinel, and each host of an instance a route.
  refuseSharedAddresses(frontPort === undefined ? peers.flatMap(({ host }) => host ?? []) : (scope.fleetHosts ?? []), own, scope);
  return routePort;
}

function refuseSharedAddresses(all: readonly string[], own: Field, scope: Scope): void {
  if (new Set(all.map((host) => scope.fleetAddresses?.[host]?.replace(/:\d+$/, ''))).size < all.length)
    own.fail('has one port for hosts that share an address: expected an address for each, such as 127.0.0.2');
}

function refuseSharedData({ hosts, instances }: Declared, given: Field): void {
  if (hosts.length > 0 || instances < 2) return;
  const data = given.get('data').source ?? '';
  const path = data.startsWith('/') ? data : `${given.get('cwd').source ?? ''}/${data}`;
  if (variablesIn(path).every((name) => name === 'component'))
    given.get('data').fail(`is the same for all instances: expected a directory for each, such as var/\${subject}`);
}

/** In a fleet each host has one instance. A single port is that of all of them. */
function peersOf({ name, instances, ports, hosts }: Declared, given: Field, { fleetAddresses = {} }: Scope): readonly Peer[] {
  const subjectAt = (at: number): string => `${name}-${at + 1}`;
  if (hosts.length === 0)
    return ports
      .slice(0, instances)
      .map((port, at) => ({ name: subjectAt(at), subject: subjectAt(at), address: '127.0.0.1', port }));
  for (const key of ['instances', 'whenCutOff'].filter((each) => given.has(each)))
    given.get(key).fail('does not apply to a database in a fleet, which has one instance on each of its hosts: remove it');
  if (ports.length !== 1 && ports.length !== hosts.length)
    given.get('ports').fail(`has ${ports.length} ports for ${hosts.length} hosts: expected one for all, or one for each`);
  const peers = hosts.map((host, at): Peer => {
    const address = (fleetAddresses[host] ?? '').replace(/:\d+$/, '').replace(/^\[|\]$/g, '');
    return { name: host, subject: subjectAt(at), host, address, port: ports[at] ?? ports[0] ?? 0 };
  });
  if (new Set(hosts).size < hosts.length) given.get('hosts').fail('names a host twice: expected one instance on each');
  else if (new Set(peers.map(({ address, port }) => `${address} ${port}`)).size < peers.length)
    given.get('ports').fail('is the same for hosts that share an address: expected a list with a port for each host');
  return peers;
}
