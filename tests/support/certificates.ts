// Certificates for tests, made afresh so that no private key is kept in the repository.
import { createPrivateKey, webcrypto, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DAY, issueCertificate, writePem } from '../../packages/host/src/tls/index.js';

export interface TestCertificate {
  readonly certFile: string;
  readonly keyFile: string;
}

interface IssueOptions {
  /** The default is localhost and 127.0.0.1. */
  readonly hosts?: readonly string[];
  /** The default is the name. */
  readonly commonName?: string;
  /** A negative number gives a certificate that has expired. */
  readonly days?: number;
  readonly purpose?: 'server' | 'client';
}

export interface TestAuthority {
  readonly caFile: string;
  issue(name: string, options?: IssueOptions): Promise<TestCertificate>;
  revocationList(revoked: readonly TestCertificate[], format: 'der' | 'pem'): Promise<Buffer>;
}

export async function testAuthority(directory: string, authorityName = 'ca'): Promise<TestAuthority> {
  const authority = await issueCertificate({ commonName: authorityName, purpose: 'authority', notAfter: Date.now() + 400 * DAY });
  const caFile = join(directory, `${authorityName}.pem`);
  writePem(caFile, authority.cert, 'certificate');
  return {
    caFile,
    async issue(name, { hosts = ['localhost', '127.0.0.1'], commonName = name, days = 365, purpose = 'server' } = {}) {
      const { cert, key } = await issueCertificate({ commonName, purpose, hosts, notAfter: Date.now() + days * DAY }, authority);
      const files = { certFile: join(directory, `${name}.pem`), keyFile: join(directory, `${name}-key.pem`) };
      writePem(files.certFile, cert, 'certificate');
      writePem(files.keyFile, key, 'key');
      return files;
    },
    async revocationList(revoked, format) {
      const { X509CrlGenerator, PemConverter } = await import('@peculiar/x509');
      const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
      const key = createPrivateKey(authority.key).export({ type: 'pkcs8', format: 'der' });
      const { rawData } = await X509CrlGenerator.create({
        issuer: `CN=${authorityName}`,
        entries: revoked.map(({ certFile }) => ({ serialNumber: new X509Certificate(readFileSync(certFile)).serialNumber })),
        signingAlgorithm: algorithm,
        signingKey: await webcrypto.subtle.importKey('pkcs8', key, algorithm, false, ['sign']),
      });
      return format === 'der' ? Buffer.from(rawData) : Buffer.from(PemConverter.encode(rawData, 'X509 CRL'));
    },
  };
}
