// Finds the listeners of a service that are known to speak TLS: by port 443, or by its settings. No other is ever connected to.
import { BlockList, isIPv6 } from 'node:net';
import { networkInterfaces } from 'node:os';
import { resolve } from 'node:path';
import { attempt } from '@reknit/base';
import { canonicalAddress, hostOf, portOf } from '@reknit/diagnosis/causes';
import { hasOwnNamespace, type Mount, type TlsAddress } from '@reknit/linux';
import { isWildcard } from '../addresses.js';
import { expand } from '../declared.js';
import type { TcpSocket } from '../descriptors.js';
import { kindOf } from '../program-kind.js';
import { type MachineService, readSmallFile, type Survey } from './survey.js';
import { type SettingsReader, sitesOfApache, sitesOfCaddy, sitesOfNginx, type TlsSite } from './tls-sites.js';

const HTTPS_PORT = 443;
const TARGETS_MAX = 256;
const FILES_MAX = 4;
const CERTIFICATE_FILE = /(?<!key)\.(?:crt|cer|cert|pem)$/i;
/** These use port 443 to get through firewalls, or pass its connections on to a container. */
const NO_TLS = /^(?:sshd|openvpn|docker-proxy|dockerd|rootlesskit|sslh)/;

export interface TlsTarget extends TlsAddress {
  /** Where its certificate may be stored, as the service sees that. */
  readonly files: readonly string[];
}

type Network = ReturnType<MachineService['network']>;

/** A reload of these may add a site. */
export const hasSites = ({ names }: Pick<Survey, 'names'>): boolean =>
  names.some((name) => /^(?:nginx|openresty|apache2|httpd|caddy)$/.test(name));

function sitesOf({ names, words, cwd }: Survey, mounts: readonly Mount[]): Promise<readonly TlsSite[]> {
  const reader: SettingsReader = { read: (path) => readSmallFile(path, mounts), expand: (pattern) => expand(pattern, mounts) };
  // The words begin with those of a start script, which may have flags of the same names.
  const after = (program: RegExp, flag: string): string | undefined => {
    const own = words.slice(
      Math.max(
        0,
        words.findLastIndex((word) => program.test(word)),
      ),
    );
    return own.includes(flag) ? own[own.indexOf(flag) + 1] : undefined;
  };
  if (names.includes('nginx') || names.includes('openresty')) {
    const program = /(?:^|\/)(?:nginx|openresty)$/;
    return sitesOfNginx(resolve(cwd, after(program, '-p') ?? '.', after(program, '-c') ?? '/etc/nginx/nginx.conf'), reader);
  }
  if (names.includes('apache2') || names.includes('httpd')) return sitesOfApache(reader);
  if (names.includes('caddy')) return sitesOfCaddy(resolve(cwd, after(/(?:^|\/)caddy$/, '--config') ?? 'Caddyfile'), reader);
  return Promise.resolve([]);
}

/** The address of a container of a rootless Docker would lead to some other machine. */
function isOnLocalNetwork(address: string): boolean {
  const networks = new BlockList();
  for (const [name, own = []] of Object.entries(attempt(networkInterfaces) ?? {}))
    for (const { cidr, family } of /^(?:docker|br-|podman|cni)/.test(name) ? own : [])
      if (family === 'IPv4' && cidr !== null) networks.addSubnet(cidr.split('/')[0]!, Number(cidr.split('/')[1]));
  return !isIPv6(address) && networks.check(address);
}

/** Returns where this process reaches a listener, if it does. */
function addressOf(listener: string, network: Network): Pick<TlsAddress, 'host' | 'port'> | undefined {
  const [host, port] = [hostOf(listener), portOf(listener)];
  if (network === undefined) return { host: isWildcard(listener) ? '127.0.0.1' : host, port };
  const own = network.addresses.find((address) => (isWildcard(listener) || address === host) && isOnLocalNetwork(address));
  if (own !== undefined) return { host: own, port };
  const published = network.published.find((each) => each.inner === port);
  return published && isWildcard(listener) ? addressOf(`${published.host || '0.0.0.0'}:${published.port}`, undefined) : undefined;
}

/** @param sites those of the settings. Where they say nothing of a port, only port 443 counts. */
export function targetsAmong(
  listeners: readonly string[],
  sites: readonly TlsSite[],
  { network, files }: { readonly network: Network; readonly files: readonly string[] },
): readonly TlsTarget[] {
  const targets = [...new Set(listeners)].flatMap((listener) => {
    const port = portOf(listener);
    const isHttps =
      port === HTTPS_PORT || network?.published.some((each) => each.inner === port && each.port === HTTPS_PORT) === true;
    const onPort = sites.filter((site) => site.port === port);
    const addressed = onPort.map((site) => {
      const own = site.host === undefined ? listener : canonicalAddress(`${site.host}:${port}`);
      return { ...site, address: own === listener || isWildcard(listener) ? addressOf(own, network) : undefined };
    });
    if (onPort.length === 0)
      return isHttps ? [addressOf(listener, network)].flatMap((each) => (each ? { ...each, files } : [])) : [];
    // Beside named sites, the default one often has a certificate that nobody is meant to accept.
    const hasNames = onPort.some(({ serverName }) => serverName !== undefined);
    return addressed.flatMap(({ address, serverName, certificateFile, isOffLimits }) =>
      address === undefined || isOffLimits || (hasNames && serverName === undefined)
        ? []
        : { ...address, serverName, files: certificateFile === undefined ? [] : [certificateFile] },
    );
  });
  // Sites that share a file show the same certificate.
  const distinct = Map.groupBy(
    targets,
    (each: TlsTarget) => (each.files === files ? undefined : each.files[0]) ?? `${each.port} ${each.serverName}`,
  );
  return [...distinct.values()].map(([first]) => first!).slice(0, TARGETS_MAX);
}

export async function findTlsTargets(
  service: MachineService,
  found: Survey,
  {
    mounts,
    socketsOf,
  }: { readonly mounts: readonly Mount[]; readonly socketsOf: (pid?: number) => Promise<readonly TcpSocket[]> },
): Promise<readonly TlsTarget[]> {
  const { pids, names, descriptors, paths } = found;
  const held = new Set(descriptors.map(({ target }) => target).filter((target) => target.startsWith('socket:')));
  if (held.size === 0 || names.some((name) => NO_TLS.test(name)) || kindOf(names, []) === 'database') return [];
  const isApart = hasOwnNamespace(pids[0], 'net');
  const network = isApart ? service.network() : undefined;
  if (isApart && network === undefined) return [];
  const sockets = await socketsOf(isApart ? pids[0] : undefined);
  const listening = sockets.filter(({ state, target }) => state === 'listening' && held.has(target));
  const listeners = listening.filter(({ localPort }) => kindOf([], [localPort]) === undefined).map(({ local }) => local);
  if (listeners.length === 0) return [];
  const files = paths.filter((path) => CERTIFICATE_FILE.test(path)).slice(0, FILES_MAX);
  return targetsAmong(listeners, await sitesOf(found, found.mounts ?? mounts), { network, files });
}
