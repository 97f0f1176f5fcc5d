// Decides whether the other side's certificate is acceptable. A reason is also sent to the other side, so it describes that
// side's certificate and reveals none of our settings.

import { X509Certificate } from 'node:crypto';
import { lookupService } from 'node:dns/promises';
import { isIP, SocketAddress } from 'node:net';
import type { DetailedPeerCertificate, TLSSocket } from 'node:tls';
import { lookupLocalFirst } from '../lookup.js';
import { type IssuerAndSerial, issuerAndSerialOf } from './revocation-list.js';
import type { TlsSettings } from './settings.js';

export type Verdict =
  | { readonly kind: 'accepted'; readonly commonName: string | undefined; readonly hosts: readonly string[] }
  | { readonly kind: 'refused'; readonly reason: string };

/** The verdict where no certificate is asked for or checked. */
export const UNVERIFIED: Verdict = { kind: 'accepted', commonName: undefined, hosts: [] };

export interface Expectation {
  readonly settings: TlsSettings;
  readonly revoked: ReadonlySet<IssuerAndSerial> | undefined;
  /** The host that was dialled. It is undefined for an accepted connection. */
  readonly serverName?: string;
}

const UNKNOWN_AUTHORITY = /SELF_SIGNED|UNABLE_TO_GET_ISSUER|UNABLE_TO_VERIFY_LEAF|CERT_SIGNATURE_FAILURE/;

/** To be called when the handshake is complete. */
export function judgeCertificate(socket: TLSSocket, { settings, revoked, serverName }: Expectation): Verdict {
  const side = serverName === undefined ? 'client' : 'server';
  // Only a revocation list needs the issuers, and decoding them is costly.
  const certificate = socket.getPeerCertificate(revoked !== undefined) as DetailedPeerCertificate | null;
  if (certificate?.raw === undefined) return { kind: 'refused', reason: `the ${side} did not provide a certificate` };
  // Of several common names Go takes the last one.
  const commonName = [certificate.subject?.CN ?? []].flat().at(-1) || undefined;
  const hosts = hostsOf(certificate.subjectaltname);
  const { allowedCommonNames = [], allowedHostnames = [] } = settings;
  const refused = (why: string): Verdict => ({
    kind: 'refused',
    reason: `the ${side} certificate${commonName === undefined ? '' : ` of ${JSON.stringify(commonName)}`} ${why}`,
  });
  const chainError = verifyError(socket);
  if (chainError !== null) return refused(explain(chainError, certificate, side));
  const revocation = revoked && explainRevocation(certificate, revoked);
  if (revocation !== undefined) return refused(revocation);
  if (allowedCommonNames.length > 0 && !allowedCommonNames.includes(commonName ?? ''))
    return refused('has a common name that is not allowed');
  if (allowedHostnames.length > 0 && !allowedHostnames.some((host) => isValidFor(certificate, host)))
    return refused('is not valid for any allowed host name');
  if (serverName !== undefined && !isValidFor(certificate, serverName))
    return refused(`is valid for ${hosts.join(', ') || 'no host'}, not for ${serverName}`);
  return { kind: 'accepted', commonName, hosts };
}

/** Node sets `authorized` only on sockets that a `tls.Server` has accepted itself, and takes it from this call. */
const verifyError = (socket: TLSSocket): NodeJS.ErrnoException | null =>
  (socket as TLSSocket & { ssl: { verifyError(): NodeJS.ErrnoException | null } }).ssl.verifyError();

function explain({ code = '', message }: NodeJS.ErrnoException, certificate: DetailedPeerCertificate, side: string): string {
  if (UNKNOWN_AUTHORITY.test(code)) return `is signed by an unknown authority (${JSON.stringify(certificate.issuer?.CN ?? '')})`;
  if (code === 'CERT_HAS_EXPIRED')
    return Date.parse(certificate.valid_to) <= Date.now() ? `expired on ${certificate.valid_to}` : 'has an expired authority';
  if (code === 'CERT_NOT_YET_VALID') return `is not valid yet (it begins on ${certificate.valid_from}); compare the clocks`;
  if (code === 'INVALID_PURPOSE') return `is not meant for a ${side}: its extended key usage must include ${side}Auth`;
  return `is not valid: ${message}`;
}

/** Returns the certificate and its intermediate authorities. */
function chainOf(certificate: DetailedPeerCertificate): readonly DetailedPeerCertificate[] {
  const chain = new Set([certificate]);
  // The loop also visits what it adds. A root is its own issuer.
  for (const { issuerCertificate } of chain) if (issuerCertificate !== undefined) chain.add(issuerCertificate);
  // The root's serial number is not from the range that it gives out, so a revoked certificate may have the same one.
  return [...chain].filter((link) => link === certificate || link.issuerCertificate !== link);
}

function explainRevocation(certificate: DetailedPeerCertificate, revoked: ReadonlySet<IssuerAndSerial>): string | undefined {
  try {
    const link = chainOf(certificate).find(({ raw }) => revoked.has(issuerAndSerialOf(raw)));
    if (link === undefined) return undefined;
    return `${link === certificate ? 'has' : 'has an authority that has'} been revoked (serial ${link.serialNumber})`;
  } catch {
    // OpenSSL also accepts some encodings that are not DER.
    return 'cannot be compared with the revocation list, because its chain is not in DER';
  }
}

/** As in Go, the common name never counts as a host name. */
function isValidFor({ raw }: DetailedPeerCertificate, host: string): boolean {
  const certificate = new X509Certificate(raw);
  if (isIP(host) !== 0) return certificate.checkIP(canonical(host)) !== undefined;
  return certificate.checkHost(host, { subject: 'never', partialWildcards: false }) !== undefined;
}

/** Returns the DNS names and IP addresses among a certificate's alternative names, as Node prints them. */
export function hostsOf(alternativeNames: string | undefined): readonly string[] {
  const hosts = (alternativeNames ?? '').split(', ').map((name) => /^(?:DNS|IP Address):(.+)$/.exec(name)?.[1]);
  return hosts.filter((host) => host !== undefined).map(canonical);
}

function canonical(host: string): string {
  if (isIP(host) !== 6) return host.toLowerCase();
  return new SocketAddress({ address: host.replace(/%.*/, ''), family: 'ipv6' }).address.replace(/^::ffff:(?=.*\.)/, '');
}

export interface Resolver {
  addressesOf(name: string): Promise<readonly string[]>;
  nameOf(address: string): Promise<string>;
}

const SYSTEM_RESOLVER: Resolver = {
  addressesOf: (name) =>
    new Promise((resolve) => {
      lookupLocalFirst(name, { all: true }, (_error, found) =>
        resolve(Array.isArray(found) ? found.map((one) => one.address) : []),
      );
    }),
  nameOf: (address) =>
    lookupService(address, 0).then(
      ({ hostname }) => hostname,
      () => '',
    ),
};

/**
 * Whether a certificate for these hosts may connect from this address. It may if it names no host, names the address, names a
 * host that resolves to it, or matches the address's own name, where `*.example.org` matches at any depth.
 */
export async function coversAddress(
  hosts: readonly string[],
  remoteAddress: string,
  resolver: Resolver = SYSTEM_RESOLVER,
): Promise<boolean> {
  const address = canonical(remoteAddress);
  if (hosts.length === 0 || hosts.includes(address)) return true;
  const names = hosts.filter((host) => isIP(host) === 0);
  for (const name of names)
    if (!name.startsWith('*.') && (await resolver.addressesOf(name)).map(canonical).includes(address)) return true;
  if (names.every((name) => name === 'localhost')) return false;
  const own = (await resolver.nameOf(address)).toLowerCase().replace(/\.$/, '');
  return names.some((name) => (name.startsWith('*.') ? own.endsWith(name.slice(1)) : own === name));
}
