// Finds the reasons for which the other side of a TLS connection would refuse our own certificate. Members, agents, clients and
// commands all judge their files with it.

import type { Millis } from './brand.js';
import { certificateTime } from './certificate-time.js';

/** The part of Node's `X509Certificate` that is needed. */
export interface CertificateView<Self> {
  readonly subject: string;
  readonly issuer: string;
  readonly fingerprint256: string;
  readonly validFrom: string;
  readonly validTo: string;
  readonly ca: boolean;
  /** The extended key usages. A certificate without any may be used for everything. */
  readonly keyUsage: readonly string[] | undefined;
  readonly publicKey: unknown;
  checkIssued(issuer: Self): boolean;
  verify(publicKey: unknown): boolean;
  checkHost(name: string, options: { subject: 'never'; partialWildcards: false }): string | undefined;
  checkIP(address: string): string | undefined;
}

export interface CertificateSet<Certificate> {
  /** Our own certificate, followed by its intermediate authorities. */
  readonly chain: readonly Certificate[];
  /** If this is undefined, the signatures are not checked. */
  readonly authorities: readonly Certificate[] | undefined;
}

export type CertificateUsage = 'serverAuth' | 'clientAuth';

export interface CertificateNeeds {
  readonly usages: readonly CertificateUsage[];
  /** The host names and IP addresses at which others connect to us. */
  readonly hosts?: readonly string[] | undefined;
  /** If there are any, the certificate must have one of these common names. */
  readonly commonNames?: readonly string[] | undefined;
}

export interface CertificateDefect {
  readonly kind: 'expired' | 'not-yet-valid' | 'untrusted' | 'usage' | 'host' | 'common-name';
  /** The usage or the host that is missing, or `authority` if an authority's validity is meant. */
  readonly detail?: string;
  /** It continues a sentence that begins with the certificate's name. */
  readonly problem: string;
  readonly cure: string;
}

const USAGE_IDS: Readonly<Record<CertificateUsage, string>> = {
  serverAuth: '1.3.6.1.5.5.7.3.1',
  clientAuth: '1.3.6.1.5.5.7.3.2',
};
/** Authorities that sign each other must not make the search endless. */
const PATH_LENGTH_MAX = 8;

export function certificateDefects<C extends CertificateView<C>>(
  set: CertificateSet<C>,
  { usages, hosts = [], commonNames = [] }: CertificateNeeds,
  now: Millis,
): readonly CertificateDefect[] {
  const [own] = set.chain;
  if (own === undefined) return [];
  const path = certificationPath(set, now);
  const links = path ?? [own];
  const defects = links.flatMap((link) => validityDefect(link, link === own ? 'own' : 'authority', now) ?? []);
  if (path === undefined && set.authorities !== undefined)
    defects.push({
      kind: 'untrusted',
      problem: `is not signed by an authority in the authority file (its issuer is ${JSON.stringify(commonNameIn(own.issuer))})`,
      cure: 'add its authority to that file, and any intermediate one to the certificate file',
    });
  for (const usage of usages.filter((each) => links.some(({ keyUsage }) => keyUsage?.includes(USAGE_IDS[each]) === false)))
    defects.push({
      kind: 'usage',
      detail: usage,
      problem: `lacks the extended key usage ${usage}`,
      cure: `have it issued with ${usages.join(' and ')}`,
    });
  for (const host of new Set(hosts.filter((each) => !isValidFor(own, each))))
    defects.push({ kind: 'host', detail: host, problem: `is not valid for ${host}`, cure: `have it issued for ${host} too` });
  if (commonNames.length > 0 && !commonNames.includes(commonNameIn(own.subject)))
    defects.push({
      kind: 'common-name',
      problem: `has the common name ${JSON.stringify(commonNameIn(own.subject))}, which peers do not allow`,
      cure: `have it issued with the common name ${commonNames.join(' or ')}`,
    });
  return defects;
}

/**
 * Returns the defect for which renewed files must not replace the working ones. A defect that both have does not count: a server's
 * certificate, for example, need not come from the authority of its clients. Files that have expired are not worth keeping.
 */
export function renewalDefect<C extends CertificateView<C>>(
  { working, renewed }: Readonly<Record<'working' | 'renewed', CertificateSet<C>>>,
  needs: CertificateNeeds,
  now: Millis,
): CertificateDefect | undefined {
  const known = certificateDefects(working, needs, now);
  if (known.some(({ kind }) => kind === 'expired')) return undefined;
  return certificateDefects(renewed, needs, now).find(
    ({ kind, detail }) => !known.some((each) => each.kind === kind && each.detail === detail),
  );
}

/**
 * Returns the certificates from our own to the first one that is in the authority file, which need not be a root. Of several
 * issuers, one that is valid now is preferred, as in OpenSSL.
 */
export function certificationPath<C extends CertificateView<C>>(
  { chain, authorities = [] }: CertificateSet<C>,
  now: Millis,
): readonly C[] | undefined {
  const isCurrent = (link: C): boolean => validityDefect(link, 'authority', now) === undefined;
  const candidates = [...authorities, ...chain.slice(1)].sort((a, b) => Number(isCurrent(b)) - Number(isCurrent(a)));
  const extend = (path: readonly C[]): readonly C[] | undefined => {
    const last = path.at(-1)!;
    if (authorities.some(({ fingerprint256 }) => fingerprint256 === last.fingerprint256)) return path;
    if (path.length === PATH_LENGTH_MAX) return undefined;
    for (const issuer of candidates) {
      const found = !path.includes(issuer) && hasSigned(issuer, last) ? extend([...path, issuer]) : undefined;
      if (found !== undefined) return found;
    }
    return undefined;
  };
  return chain.length === 0 ? undefined : extend(chain.slice(0, 1));
}

const isRoot = <C>({ subject, issuer }: CertificateView<C>): boolean => subject === issuer;

/** A self-signed certificate may be its own authority without being marked as one. */
const hasSigned = <C extends CertificateView<C>>(issuer: C, link: C): boolean =>
  (isRoot(link) ? link.issuer === issuer.subject : (issuer.ca || isRoot(issuer)) && link.checkIssued(issuer)) &&
  link.verify(issuer.publicKey);

function validityDefect<C>(link: CertificateView<C>, whose: 'own' | 'authority', now: Millis): CertificateDefect | undefined {
  const [from, to] = [certificateTime(link.validFrom), certificateTime(link.validTo)];
  if (from <= now && now <= to) return undefined;
  const detail = whose === 'own' ? {} : { detail: whose };
  const lead = whose === 'own' ? '' : `has an authority (${JSON.stringify(commonNameIn(link.subject))}) that `;
  if (now > to)
    return {
      kind: 'expired',
      ...detail,
      problem: `${lead}expired on ${link.validTo}`,
      cure: whose === 'own' ? 'renew it' : 'renew the authority',
    };
  return {
    kind: 'not-yet-valid',
    ...detail,
    problem: `${lead}is not valid before ${link.validFrom}`,
    cure: "wait until then, or correct this machine's clock",
  };
}

function isValidFor<C>(certificate: CertificateView<C>, host: string): boolean {
  const bare = host.replace(/^\[|\]$/g, '').replace(/%.*/, '');
  try {
    return /^[\d.]+$|:/.test(bare)
      ? certificate.checkIP(bare) !== undefined
      : certificate.checkHost(bare, { subject: 'never', partialWildcards: false }) !== undefined;
  } catch {
    // OpenSSL refuses to look for a malformed address.
    return false;
  }
}

/** Of several common names Go takes the last one. */
const commonNameIn = (name: string | undefined): string => [...(name ?? '').matchAll(/^CN=(.*)$/gm)].at(-1)?.[1] ?? '';
