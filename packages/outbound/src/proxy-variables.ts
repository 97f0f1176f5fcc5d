// Reads HTTPS_PROXY, HTTP_PROXY and NO_PROXY as curl and Go do. A variable in lower case wins.
import { BlockList, isIP } from 'node:net';
import { attempt } from '@reknit/base';

export type Environment = Readonly<Record<string, string | undefined>>;

export interface ProxySetting {
  readonly variable: string;
  /** It is undefined if the value is no URL of an HTTP proxy. */
  readonly url: URL | undefined;
}

/** A proxy would reach its own machine there. */
const ALWAYS_DIRECT = ['localhost', '127.0.0.0/8', '::1'];

export const hostOf = ({ hostname }: URL): string => hostname.replace(/^\[|\]$/g, '');
export const portOf = ({ port, protocol }: URL): number => Number(port || (protocol === 'https:' ? 443 : 80));

export function proxyFor(target: URL, environment: Environment): ProxySetting | undefined {
  const name = `${target.protocol.slice(0, -1)}_proxy`;
  const variable = [name, name.toUpperCase()].find((each) => environment[each]?.trim());
  if (variable === undefined) return undefined;
  const exempt = (environment.no_proxy || environment.NO_PROXY || '').toLowerCase().match(/[^\s,]+/g) ?? [];
  if ([...ALWAYS_DIRECT, ...exempt].some((entry) => covers(entry, target))) return undefined;
  const value = (environment[variable] ?? '').trim();
  const url = attempt(() => new URL(value.includes('://') ? value : `http://${value}`));
  return { variable, url: /^https?:$/.test(url?.protocol ?? '') ? url : undefined };
}

/** An entry is `*`, a domain with its subdomains, an address or a subnet. It may end with a port. */
function covers(entry: string, target: URL): boolean {
  const [, name = entry, port] = /^\[(.+)\](?::(\d+))?$/.exec(entry) ?? /^([^:]+):(\d+)$/.exec(entry) ?? [];
  if (port !== undefined && Number(port) !== portOf(target)) return false;
  if (name === '*') return true;
  const host = hostOf(target);
  if (isIP(host) === 0) return `.${host}`.endsWith(`.${name.replace(/^\*?\./, '')}`);
  const family = isIP(host) === 4 ? 'ipv4' : 'ipv6';
  const [network = '', bits = family === 'ipv4' ? 32 : 128] = name.split('/');
  const subnet = new BlockList();
  attempt(() => subnet.addSubnet(network, Number(bits), family));
  return subnet.check(host, family);
}
