// Issues certificates. The directory holds one folder for each holder of a key, so that a folder can be copied whole:
//
//   authority/      ca.pem, ca-key.pem           stays with the operator
//   member/         ca.pem, cert.pem, key.pem    for members and agents
//   clients/NAME/   ca.pem, cert.pem, key.pem    for the client whose common name is NAME
//
// `reknit init` has machines/NAME/certs/ in place of member/, and monitoring/certs/ for Prometheus.
import { createPrivateKey, randomBytes, X509Certificate } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import {
  type CertificateRequest,
  type CertificateSummary,
  type CertifiedKey,
  DAY,
  describeCertificates,
  issueCertificate,
  writePem,
} from '@reknit/host/tls';
import { TlsError } from '@reknit/runtime/node';
import { hideFromGit } from '../common/git-ignore.js';
import { invalidError, OperationError, systemReason } from '../common/operation-error.js';

export interface CertsOptions {
  readonly hosts?: readonly string[];
  readonly clients?: readonly string[];
  readonly days?: number;
}

export interface Issued {
  readonly written: readonly string[];
  /** What the operator must do next. */
  readonly advice: readonly string[];
}

interface PairFiles {
  readonly cert: string;
  readonly key: string;
}

const DAYS_DEFAULT = 365;
/** The authority outlasts the certificate that it signs by this much, because replacing it concerns every client. */
const AUTHORITY_EXTRA = 9 * 365 * DAY;
const KEY_PATTERNS: readonly string[] = ['authority', 'member', 'clients', 'machines', 'monitoring', 'removed'].map(
  (folder) => `/${folder}/**/*key.pem`,
);
const LOOPBACK = ['localhost', '127.0.0.1', '::1'];

const authorityFiles = (dir: string): PairFiles => ({
  cert: join(dir, 'authority/ca.pem'),
  key: join(dir, 'authority/ca-key.pem'),
});
const filesIn = (folder: string): PairFiles => ({ cert: join(folder, 'cert.pem'), key: join(folder, 'key.pem') });
const exists = ({ cert, key }: PairFiles): boolean => existsSync(cert) || existsSync(key);
const withLoopback = (hosts: readonly string[] = []): readonly string[] => [...new Set([...hosts, ...LOOPBACK])];

const foldersIn = (dir: string): readonly string[] =>
  existsSync(dir) ? usingFiles(dir, () => readdirSync(dir)).map((name) => join(dir, name)) : [];
const machinesIn = (dir: string): readonly string[] => foldersIn(join(dir, 'machines')).map((folder) => join(folder, 'certs'));

/** Returns the folders that hold a certificate or a key of this authority. */
const holdersIn = (dir: string): readonly string[] =>
  [join(dir, 'member'), ...machinesIn(dir), ...foldersIn(join(dir, 'clients')), join(dir, 'monitoring', 'certs')].filter(
    (folder) => exists(filesIn(folder)),
  );

export interface Holder extends Omit<CertificateRequest, 'notAfter'> {
  readonly folder: string;
}

export const memberHolder = (folder: string, hosts: readonly string[] | undefined): Holder => ({
  folder,
  commonName: 'reknit-member',
  purpose: 'server',
  hosts: withLoopback(hosts),
});

/** Makes the authority if the directory is new, and a certificate for each holder that has none. @returns the written files */
export async function issueMissing(
  dir: string,
  holders: readonly Holder[],
  days: number = DAYS_DEFAULT,
): Promise<readonly string[]> {
  const notAfter = Date.now() + days * DAY;
  const existing = holdersIn(dir);
  const written: string[] = [];
  if (existing.length === 0 && !exists(authorityFiles(dir))) {
    const commonName = `Reknit CA ${randomBytes(4).toString('hex')}`;
    const made = await issueCertificate({ commonName, purpose: 'authority', notAfter: notAfter + AUTHORITY_EXTRA });
    written.push(...writePair(authorityFiles(dir), made));
  }
  hideFromGit(dir, 'private keys', KEY_PATTERNS);
  const authority = readAuthority(dir);
  for (const { folder, ...request } of holders) {
    if (existing.includes(folder)) continue;
    written.push(...writePair(filesIn(folder), await issueCertificate({ ...request, notAfter }, authority)));
    written.push(write(join(folder, 'ca.pem'), authority.cert, 'certificate'));
  }
  return written;
}

export async function initCertificates(dir: string, options: CertsOptions): Promise<Issued> {
  const member = join(dir, 'member');
  const existing = holdersIn(dir);
  if (options.hosts !== undefined && existing.includes(member)) requireHosts(dir, options.hosts);
  const clients = (options.clients ?? (existing.length === 0 ? ['client'] : [])).map(
    (commonName): Holder => ({ folder: join(dir, 'clients', commonName), commonName, purpose: 'client' }),
  );
  const hasMachines = machinesIn(dir).length > 0 && options.hosts === undefined;
  const written = await issueMissing(
    dir,
    hasMachines ? clients : [memberHolder(member, options.hosts), ...clients],
    options.days,
  );
  const advice = [
    ...(hasMachines ? [] : [`Copy ${member} to each host, and name it in reknit.yaml:  tls: ${member}`]),
    `Keep ${join(dir, 'authority')} off the members: its key signs certificates.`,
  ];
  const unchanged = ['Everything exists already, and nothing was changed. To extend the certificates:  reknit certs renew'];
  return { written, advice: written.length === 0 ? unchanged : advice };
}

function requireHosts(dir: string, hosts: readonly string[]): void {
  const { cert } = filesIn(join(dir, 'member'));
  const certificate = usingFiles(cert, () => new X509Certificate(readFileSync(cert)));
  const named = describe(cert)[0]!.hosts;
  const isNamed = (host: string): boolean =>
    named.includes(host.toLowerCase()) || (host.includes(':') && !!certificate.checkIP(host));
  const missing = hosts.filter((host) => !isNamed(host));
  if (missing.length === 0) return;
  throw invalidError(
    `${cert} exists, and is not valid for ${missing.join(', ')}`,
    `replace it with  reknit certs renew ${dir} --hosts ${hosts.join(',')}`,
  );
}

/** Each certificate keeps its key, so that one file changes and a member never sees a pair that does not fit. */
export async function renewCertificates(dir: string, options: CertsOptions): Promise<Issued> {
  const notAfter = Date.now() + (options.days ?? DAYS_DEFAULT) * DAY;
  const files = authorityFiles(dir);
  const before = readAuthority(dir);
  refuseIdleRenewal(dir, options);
  const { commonName, notAfter: authorityEnd } = describe(files.cert)[0]!;
  // With the same name and key, the extended authority and the old one accept the same certificates.
  const extension = { commonName, purpose: 'authority', key: before.key, notAfter: notAfter + AUTHORITY_EXTRA } as const;
  const authority = authorityEnd < notAfter ? await issueCertificate(extension) : before;
  // Nothing is written before every file has been read, so that a damaged one leaves the directory as it was.
  const contents = new Map(authority === before ? [] : [[files.cert, authority.cert]]);
  for (const folder of holdersIn(dir)) {
    const own = filesIn(folder);
    const { key } = readPair(own);
    const old = describe(own.cert)[0]!;
    const isMember = folder === join(dir, 'member');
    const hosts = isMember && options.hosts !== undefined ? withLoopback(options.hosts) : old.hosts;
    const purpose = isMember || machinesIn(dir).includes(folder) ? 'server' : 'client';
    const request = { commonName: old.commonName, purpose, hosts, notAfter, key } as const;
    contents.set(own.cert, (await issueCertificate(request, authority)).cert);
    const trusted = join(folder, 'ca.pem');
    if (authority !== before || !existsSync(trusted)) contents.set(trusted, authority.cert);
  }
  const written = [...contents].map(([file, text]) => write(file, text, 'certificate'));
  return { written, advice: ['Copy the folders to their hosts again. Members and agents need no restart.'] };
}

function refuseIdleRenewal(dir: string, { hosts }: CertsOptions): void {
  const holders = holdersIn(dir);
  if (holders.length === 0)
    throw invalidError(`${dir} holds no certificate to renew`, `make them with  reknit certs init ${dir}`);
  if (hosts === undefined || holders.includes(join(dir, 'member'))) return;
  throw invalidError(
    `--hosts changes ${join(dir, 'member')}, which does not exist`,
    'leave it out: a machine of  reknit init  keeps the address that it was given there',
  );
}

/** The copies of one certificate are listed once. */
export function findCertificates(path: string): readonly CertificateSummary[] {
  if (!existsSync(path)) throw invalidError(`${path} does not exist`, 'make certificates with  reknit certs init');
  if (!statSync(path).isDirectory()) return describe(path);
  const found = usingFiles(path, () => readdirSync(path, { recursive: true, encoding: 'utf8' }))
    .filter((name) => /\.(pem|crt)$/.test(name) && !/key\.pem$/.test(name))
    .sort()
    .map((name) => join(path, name))
    .filter((file) => usingFiles(file, () => readFileSync(file, 'latin1')).includes('BEGIN CERTIFICATE'))
    .flatMap(describe);
  if (found.length === 0) throw invalidError(`${path} holds no certificate`, 'make some with  reknit certs init');
  return found.filter(
    (one, at) => found.findIndex(({ serial, issuer }) => serial === one.serial && issuer === one.issuer) === at,
  );
}

function readAuthority(dir: string): CertifiedKey {
  const files = authorityFiles(dir);
  if (!existsSync(files.key))
    throw invalidError(
      `the authority's key ${files.key} is not here`,
      'run this where  reknit certs init  was run, or start over in another directory',
    );
  const authority = readPair(files);
  if (createPrivateKey(authority.key).asymmetricKeyDetails?.namedCurve === 'prime256v1') return authority;
  throw invalidError(`${files.key} was not made by reknit`, 'issue certificates with the tool that made it');
}

function readPair(files: PairFiles): CertifiedKey {
  const read = (file: string): string => usingFiles(file, () => readFileSync(file, 'utf8'));
  const pair = { cert: read(files.cert), key: read(files.key) };
  try {
    if (new X509Certificate(pair.cert).checkPrivateKey(createPrivateKey(pair.key))) return pair;
  } catch {
    // A file that cannot be parsed has the same cure.
  }
  throw new OperationError(
    `${files.cert} and ${files.key} are damaged or do not belong together`,
    `restore ${dirname(files.key)}`,
  );
}

const writePair = (files: PairFiles, { cert, key }: CertifiedKey): readonly string[] => [
  write(files.key, key, 'key'),
  write(files.cert, cert, 'certificate'),
];

function write(file: string, text: string, kind: 'certificate' | 'key'): string {
  usingFiles(file, () => writePem(file, text, kind));
  return file;
}

const describe = (file: string): readonly CertificateSummary[] => usingFiles(file, () => describeCertificates(file));

function usingFiles<T>(path: string, action: () => T): T {
  try {
    return action();
  } catch (error) {
    if (error instanceof TlsError) throw new OperationError(error.problem, error.hint);
    throw new OperationError(`cannot use ${path}: ${systemReason(error)}`, 'check the path and its permissions');
  }
}
