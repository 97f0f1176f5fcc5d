// A company's hierarchy: one root above several intermediate authorities. The `openssl ca` of each begins at the serial number 0x1000.
import { KeyObject, webcrypto, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DAY, writePem } from '../../packages/host/src/tls/index.js';
import type { TestCertificate } from './certificates.js';

export interface CompanyCertificate extends TestCertificate {
  /** Holds this certificate alone, whereas `certFile` continues with the intermediate authorities. */
  readonly aloneFile: string;
  /** A certificate that is no authority is valid for 127.0.0.1. A negative number of days gives one that has expired. */
  issue(name: string, options?: { readonly isAuthority?: boolean; readonly days?: number }): Promise<CompanyCertificate>;
  /** Returns a list in PEM. @param issuer the name that the list gives as its issuer, if not this authority's own */
  revocationList(revoked: readonly CompanyCertificate[], issuer?: string): Promise<string>;
}

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const FIRST_SERIAL = 0x1000;

interface Issuer {
  readonly name: string;
  readonly key: webcrypto.CryptoKey;
  readonly chain: string;
  nextSerial: number;
}

async function create(directory: string, name: string, issuer?: Issuer, { isAuthority = false, days = 365 } = {}) {
  await import('reflect-metadata');
  const x509 = await import('@peculiar/x509');
  const { publicKey, privateKey } = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
  const certificate = await x509.X509CertificateGenerator.create({
    serialNumber: issuer === undefined ? '01' : (issuer.nextSerial++).toString(16),
    subject: `O=Company, CN=${name}`,
    issuer: `O=Company, CN=${issuer?.name ?? name}`,
    notBefore: new Date(Date.now() - 30 * DAY),
    notAfter: new Date(Date.now() + days * DAY),
    publicKey,
    signingKey: issuer?.key ?? privateKey,
    signingAlgorithm: ALGORITHM,
    extensions: [
      new x509.BasicConstraintsExtension(isAuthority, undefined, true),
      ...(isAuthority ? [] : [new x509.SubjectAlternativeNameExtension([{ type: 'ip', value: '127.0.0.1' }])]),
    ],
  });
  const pem = `${certificate.toString('pem')}\n`;
  const own: Issuer = { name, key: privateKey, chain: issuer === undefined ? '' : pem + issuer.chain, nextSerial: FIRST_SERIAL };
  const pathOf = (ending: string): string => join(directory, `${name}${ending}.pem`);
  const created: CompanyCertificate = {
    certFile: pathOf(''),
    keyFile: pathOf('-key'),
    aloneFile: pathOf('-alone'),
    issue: (childName, options) => create(directory, childName, own, options),
    async revocationList(revoked, listIssuer = certificate.subject) {
      const entries = revoked.map(({ aloneFile }) => {
        const { serialNumber, issuer: signer } = new X509Certificate(readFileSync(aloneFile));
        // The entry for a certificate of another authority names that authority, as in an indirect list.
        const names = new x509.GeneralNames([{ type: 'dn', value: signer.replace('\n', ', ') }]);
        const isOwn = signer.endsWith(`CN=${name}`);
        return { serialNumber, extensions: isOwn ? [] : [new x509.Extension('2.5.29.29', true, names.rawData)] };
      });
      const list = await x509.X509CrlGenerator.create({
        issuer: listIssuer,
        entries,
        signingAlgorithm: ALGORITHM,
        signingKey: privateKey,
      });
      return `${x509.PemConverter.encode(list.rawData, 'X509 CRL')}\n`;
    },
  };
  writePem(created.aloneFile, pem, 'certificate');
  writePem(created.certFile, own.chain || pem, 'certificate');
  writePem(created.keyFile, KeyObject.from(privateKey).export({ type: 'pkcs8', format: 'pem' }).toString(), 'key');
  return created;
}

export const companyRoot = (directory: string): Promise<CompanyCertificate> =>
  create(directory, 'root', undefined, { isAuthority: true });
