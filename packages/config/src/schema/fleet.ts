// `fleet:` describes several machines with the same file: their names, the addresses of their agents and their shared store.
// The command line says which of them this machine is.
import * as v from 'valibot';
import { isLoopback, isWildcard } from '../rules.js';
import { absolute } from './paths.js';
import { flag, oneOf, port, text, textOf } from './scalars.js';
import { anyMap, convert, field, map, notEmpty, type Output, oneOrMany, type Schema } from './schema.js';
import { store } from './store.js';
import { isAddress } from './units.js';

const NAME = v.pipe(v.string(), v.regex(/^[a-z0-9]([a-z0-9.-]{0,62}[a-z0-9])?$/));
const WITH_PORT = v.pipe(v.string(), v.regex(/:\d+$/));
export const IP_ADDRESS = v.pipe(v.string(), v.regex(/^(\d{1,3}(\.\d{1,3}){3}|[0-9a-f]*:[0-9a-f]*:[0-9a-f:]*)$/));
/** Every agent talks to every other one now and then. */
const HOSTS_MAX = 100;

const agentAddress = notEmpty(text('host:port, by which the other agents reach this one'));

const hosts = anyMap(
  'the address of each agent by its host, such as { a: 10.0.0.1:7400, b: 10.0.0.2:7400 }',
  v.pipe(v.record(NAME, WITH_PORT), v.minEntries(1), v.maxEntries(HOSTS_MAX)),
  (given, scope): Readonly<Record<string, string>> => {
    const { names } = given;
    if (names.length === 0 || names.length > HOSTS_MAX) given.fail(`has ${names.length} hosts: expected 1 to ${HOSTS_MAX}`);
    const addresses: Record<string, string> = {};
    for (const name of names.slice(0, HOSTS_MAX)) {
      const each = given.get(name);
      if (!v.is(NAME, name)) each.fail('is not a valid host name: expected lower-case letters, digits, dots and dashes');
      const address = agentAddress.read(each, scope) ?? '';
      const owner = Object.keys(addresses).find((other) => addresses[other] === address);
      if (each.isPresent && (!isAddress(address) || isWildcard(address))) each.wrong(agentAddress.expected);
      else if (owner !== undefined) each.fail(`is ${address}, which ${owner} has already: expected an address of its own`);
      addresses[name] = address;
    }
    return addresses;
  },
);

export const fleet = map(
  'a map with hosts, secret, and perhaps a store',
  {
    name: field(
      textOf('lower-case letters, digits and dashes, such as shop', NAME),
      'It keeps its records apart from those of other fleets in the same store.',
      { default: 'reknit' },
    ),
    hosts: field(
      // A fleet with wrong hosts is still a fleet, so that no other field is reported for the lack of one.
      { ...hosts, read: (given, scope) => hosts.read(given, scope) ?? {} },
      "The `host:port` of each host's agent, by the host's name.",
      { required: true },
    ),
    listen: field(
      textOf('an IP address without a port, such as 0.0.0.0 or "::"', IP_ADDRESS),
      'The IP address that agents, members and tunnels bind instead of their address in `hosts`, such as `0.0.0.0` behind NAT.',
      { as: 'listenHost' },
    ),
    secret: field(
      absolute(text('a file with the same bytes on every host')),
      'A file with the same bytes on every host, 16 at least.',
      {
        as: 'secretFile',
        required: true,
      },
    ),
    store: field(store, 'An existing etcd: the `host:port` of its members, or a map. Without it `cluster` is the store.', {
      ifEmpty: 'refuse',
    }),
    insecure: field(flag, 'Agents may talk beyond the loopback without `tls`: authenticated, but not encrypted.', {
      default: false,
    }),
    tunnelPort: field(
      port,
      "With `tls`, the port on which the databases of each host replicate. The default is that of the host's agent plus 100.",
    ),
    remoteCommands: field(
      flag,
      'Commands such as `restart` and `apply --fleet` reach the other hosts. Whoever has the secret can then change their programs.',
    ),
  },
  (values, given, { hasTls }) => {
    const outside = Object.entries(values.hosts ?? {}).find(([, address]) => isAddress(address) && !isLoopback(address));
    if (outside !== undefined && !values.insecure && !hasTls)
      given
        .get('hosts')
        .fail(
          `has ${outside[0]} beyond the loopback: traffic between agents is authenticated by the secret but not encrypted: expected  insecure: true  beside it, if that network is yours, or  tls:  at the top of the file`,
        );
    else if (!/^(127\.|::1$)/.test(values.listenHost ?? '::1') && !values.insecure && !hasTls)
      given.get('listen').fail('is beyond the loopback: expected  insecure: true  beside it, or  tls:  at the top of the file');
  },
);

/** Its hosts are in the order of the file, and the endpoints of its store are URLs. */
export type Fleet = Output<typeof fleet>;

const knownHosts = oneOrMany(
  convert(text('the name of a host'), (name, given, { fleetHosts = [] }) =>
    fleetHosts.includes(name) ? name : given.fail(`is "${name}", which is not a host of the fleet: ${given.hint(fleetHosts)}`),
  ),
  { min: 1 },
);

/** `hosts:` of a component. */
export const componentHosts: Schema<readonly string[]> = {
  ...knownHosts,
  read(given, scope) {
    if (!given.isPresent) return scope.fleetHosts;
    if (scope.fleetHosts === undefined)
      return given.fail('names hosts, but the file has no  fleet:  that says where they are: add one, or remove this field');
    return given.isList && given.items.length === 0 ? given.wrong('at least one host') : knownHosts.read(given, scope);
  },
};

const cutOffChoice = oneOf(['stop', 'run']);

export const whenCutOff: Schema<'stop' | 'run'> = {
  ...cutOffChoice,
  read(given, scope) {
    if (given.isPresent && scope.hosts?.length === 0)
      given.fail('applies to hosts, but the file has no  fleet: ; add one, or remove this field');
    return cutOffChoice.read(given, scope);
  },
};
