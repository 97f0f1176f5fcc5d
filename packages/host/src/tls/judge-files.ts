// Judges the files of `tls:`. One certificate serves the members and the agent of a host, as a server and as a client.

import type { X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import {
  type CertificateDefect,
  type CertificateSet,
  certificateDefects,
  certificationPath,
  type Millis,
  shellWord,
} from '@reknit/base';
import type { CertificateFiles } from '@reknit/config';
import { hostsOf, issuerAndSerialOf, loadCredentials, loadRevoked, TlsError } from '@reknit/runtime/node';

export interface FilesProblem {
  readonly kind: CertificateDefect['kind'] | 'unreadable' | 'revoked';
  readonly detail?: string | undefined;
  readonly problem: string;
  readonly cure: string;
  /** A command that works as printed on this machine, from any directory. */
  readonly next: string;
}

export interface FilesVerdict {
  /** This is undefined if the files cannot be loaded. */
  readonly set: CertificateSet<X509Certificate> | undefined;
  readonly problems: readonly FilesProblem[];
}

const ELSEWHERE = 'with  reknit certs renew  where the authority is kept';

/** @param hosts the names and addresses at which this machine is reached */
export function judgeCertificateFiles(files: CertificateFiles, hosts: readonly string[], now: Millis): FilesVerdict {
  let set: CertificateSet<X509Certificate>;
  let revoked: ReadonlySet<string> | undefined;
  try {
    set = loadCredentials({ trustedCaFile: files.ca, certFile: files.cert, keyFile: files.key });
    revoked = files.crl === undefined ? undefined : loadRevoked(files.crl);
  } catch (error) {
    if (!(error instanceof TlsError)) throw error;
    const problem = `the certificate files cannot be used: ${error.problem}`;
    return { set: undefined, problems: [{ kind: 'unreadable', problem, cure: error.hint, next: listCommand(files) }] };
  }
  const defects = certificateDefects(set, { usages: ['serverAuth', 'clientAuth'], hosts }, now);
  const missing = defects.filter(({ kind }) => kind === 'host').map(({ detail = '' }) => detail.replace(/^\[|\]$/g, ''));
  const newHosts = missing.length === 0 ? [] : [...hostsOf(set.chain[0]!.subjectAltName), ...missing];
  const renew = defects.some(({ kind }) => kind === 'untrusted') ? undefined : renewCommand(files, newHosts);
  const isOurs = set.chain[0]!.issuer.startsWith('CN=Reknit CA');
  const problems = defects.map(({ kind, detail, problem, cure }) => ({
    kind,
    detail,
    problem: `the certificate ${files.cert} ${problem.replace('the authority file', () => files.ca)}`,
    cure: renew !== undefined ? `${cure}:  ${renew}` : kind === 'expired' && isOurs ? `${cure} ${ELSEWHERE}` : cure,
    next: renew ?? showCommand(files.cert),
  }));
  return { set, problems: [...(revoked === undefined ? [] : revocationOf(files, set, revoked, now)), ...problems] };
}

function revocationOf(
  { cert, crl }: CertificateFiles,
  set: CertificateSet<X509Certificate>,
  revoked: ReadonlySet<string>,
  now: Millis,
): readonly FilesProblem[] {
  // As in a handshake, a root cannot be revoked.
  const links = [...set.chain, ...(certificationPath(set, now) ?? [])].filter(({ subject, issuer }) => subject !== issuer);
  const link = [set.chain[0]!, ...links].find(({ raw }) => revoked.has(issuerAndSerialOf(raw)));
  if (link === undefined) return [];
  const problem = `the certificate ${cert} ${link === set.chain[0] ? 'is' : 'has an authority that is'} revoked in ${crl}`;
  return [{ kind: 'revoked', problem, cure: 'have a new one issued', next: showCommand(cert) }];
}

/** Returns undefined unless the files are those of `reknit certs init`, with the authority's key beside them. */
export function renewCommand({ cert }: CertificateFiles, hosts: readonly string[] = []): string | undefined {
  const directory = dirname(dirname(cert));
  if (basename(dirname(cert)) !== 'member' || !existsSync(join(directory, 'authority', 'ca-key.pem'))) return undefined;
  return `reknit certs renew ${shellWord(directory)}${hosts.length === 0 ? '' : ` --hosts ${shellWord(hosts.join(','))}`}`;
}

export const showCommand = (file: string): string => `reknit certs show ${shellWord(file)}`;

/** Sizes, times and owners show which file is incomplete, old or unreadable. */
const listCommand = (files: CertificateFiles): string => `ls -lL ${pathsOf(files).map(shellWord).join(' ')}`;

export const pathsOf = ({ ca, cert, key, crl }: CertificateFiles): readonly string[] => [
  ca,
  cert,
  key,
  ...(crl === undefined ? [] : [crl]),
];
