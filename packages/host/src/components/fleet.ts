// Reads `fleet:`, which describes several machines with the same file: their names, the addresses of their agents and
// their shared store. The command line says which of them this machine is.
import { resolve } from 'node:path';
import { isLoopback } from '../member/loopback.js';
import { isAddress } from './units.js';
import type { Field } from './yaml-reader.js';

export interface Fleet {
  /** The name keeps its records apart from those of other fleets in the same store. */
  readonly name: string;
  /** The gossip address of each host's agent, by host name, in the order of the file. */
  readonly hosts: Readonly<Record<string, string>>;
  /** An absolute path. The file has the same content on every host. */
  readonly secretFile: string;
  /** The endpoints of an existing etcd as URLs. They are absent if the fleet has nodes of its own. */
  readonly store?: readonly string[];
  /** True if the user accepts that gossip beyond the loopback is authenticated but not encrypted. */
  readonly insecure: boolean;
}

const NAME = /^[a-z0-9]([a-z0-9.-]{0,62}[a-z0-9])?$/;
const ADDRESS = 'host:port, by which the other agents reach this one';
/** Other machines cannot reach an agent at a wildcard address. */
const EVERYWHERE = /^(0\.0\.0\.0|\[::\]):/;
/** Every agent talks to every other one now and then. */
const HOSTS_MAX = 100;

/** @param directory the directory against which relative paths are resolved */
export function readFleet(field: Field, directory: string, transport: 'plain' | 'tls'): Fleet | undefined {
  const fields = field.fields('a map with hosts, secret, and perhaps a store');
  if (fields === undefined) return undefined;
  const name = readName(fields.get('name')) ?? 'reknit';
  const hosts = readHosts(fields.get('hosts'));
  const secret = required(fields.get('secret'), 'a file with the same bytes on every host');
  const store = fields.has('store') ? readStore(fields.get('store')) : undefined;
  const insecure = fields.get('insecure').flag() ?? false;
  fields.close();
  const outside = Object.entries(hosts).find(([, address]) => isAddress(address) && !isLoopback(address));
  if (outside !== undefined && !insecure && transport === 'plain')
    fields
      .get('hosts')
      .fail(
        `has ${outside[0]} beyond the loopback: what agents say there is authenticated by the secret but not encrypted: expected  insecure: true  beside it, if that network is yours, or  tls:  at the top of the file`,
      );
  return secret === undefined
    ? undefined
    : { name, hosts, secretFile: resolve(directory, secret), insecure, ...(store === undefined ? {} : { store }) };
}

const required = (field: Field, expected: string): string | undefined =>
  field.isPresent ? field.text(expected) : field.wrong(expected);

function readName(field: Field): string | undefined {
  const expected = 'lower-case letters, digits and dashes, such as shop';
  const name = field.text(expected);
  return name === undefined || NAME.test(name) ? name : field.wrong(expected);
}

function readHosts(field: Field): Readonly<Record<string, string>> {
  const expected = 'the address of each agent by its host, such as { a: 10.0.0.1:7400, b: 10.0.0.2:7400 }';
  const fields = field.isPresent ? field.fields(expected) : field.wrong(expected);
  if (fields === undefined) return {};
  if (fields.names.length === 0 || fields.names.length > HOSTS_MAX)
    fields.fail(`has ${fields.names.length} hosts: expected 1 to ${HOSTS_MAX}`);
  const hosts: Record<string, string> = {};
  for (const name of fields.names.slice(0, HOSTS_MAX)) {
    const each = fields.get(name);
    if (!NAME.test(name)) each.fail('is no name of a host: expected lower-case letters, digits, dots and dashes');
    const address = required(each, ADDRESS) ?? '';
    const owner = Object.keys(hosts).find((other) => hosts[other] === address);
    if (each.isPresent && (!isAddress(address) || EVERYWHERE.test(address))) each.wrong(ADDRESS);
    else if (owner !== undefined) each.fail(`is ${address}, which ${owner} has already: expected an address of its own`);
    hosts[name] = address;
  }
  return hosts;
}

function readStore(field: Field): readonly string[] {
  const expected = 'the addresses of an etcd that every host reaches, such as [10.0.0.1:2379, 10.0.0.2:2379]';
  if (!field.isPresent || (field.isList && field.list(expected).length === 0)) field.wrong(expected);
  const items = field.isList ? field.list(expected) : field.isPresent ? [field] : [];
  return items.flatMap((item) => {
    const text = item.text('host:port');
    const address = text?.replace(/^(https?|etcd):\/\//, '');
    if (address === undefined || !isAddress(address)) return item.wrong('host:port') ?? [];
    return [`${text?.startsWith('https:') ? 'https' : 'http'}://${address}`];
  });
}

/** Reads `hosts:` of a component, the hosts on which its instances may run. The default is all of them. */
export function readComponentHosts(field: Field, fleet: Fleet | undefined): readonly string[] {
  const known = Object.keys(fleet?.hosts ?? {});
  if (!field.isPresent) return known;
  if (fleet === undefined) return field.fail('names hosts, but the file has no  fleet:  that says where they are') ?? [];
  const items = field.isList ? field.list('a list') : [field];
  if (items.length === 0) field.wrong('at least one host');
  return items.flatMap((item) => {
    const name = item.text('the name of a host');
    if (name === undefined || known.includes(name)) return name ?? [];
    const near = item.closestWord(known);
    return (
      item.fail(
        `is "${name}", which is no host of the fleet: ${near === undefined ? `there are ${known.join(', ')}` : `did you mean "${near}"?`}`,
      ) ?? []
    );
  });
}
