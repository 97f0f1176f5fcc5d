// Makes keys and certificates. The X.509 library is loaded on first use, because most processes never issue a certificate.
import { createPrivateKey, createPublicKey, generateKeyPairSync, randomBytes, webcrypto } from 'node:crypto';
import { isIP } from 'node:net';
import type { Millis } from '@reknit/base';

/** A certificate and its private key, both in PEM. */
export interface CertifiedKey {
  readonly cert: string;
  readonly key: string;
}

export interface CertificateRequest {
  readonly commonName: string;
  /** A `server` may also act as a client, as members and agents do. */
  readonly purpose: 'authority' | 'server' | 'client';
  /** The host names and IP addresses that the certificate is valid for. */
  readonly hosts?: readonly string[];
  /** The end of its validity, on the wall clock. */
  readonly notAfter: Millis;
  /** The key of an earlier certificate that is renewed. The default is a new key. */
  readonly key?: string;
}

export const DAY: Millis = 86_400_000;
/** A certificate begins this much in the past, so that a machine whose clock is behind accepts it at once. */
const BACKDATED: Millis = 3_600_000;
/** Every TLS client supports P-256, and its handshakes cost a server a fraction of what RSA's do. */
const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

/** @param authority signs the certificate; without one it is self-signed */
export async function issueCertificate(request: CertificateRequest, authority?: CertifiedKey): Promise<CertifiedKey> {
  await import('reflect-metadata');
  const x509 = await import('@peculiar/x509');
  const { purpose, hosts = [], notAfter, key = newKey() } = request;
  const { KeyUsageFlags, ExtendedKeyUsage } = x509;
  const publicKey = new x509.PublicKey(new Uint8Array(createPublicKey(key).export({ type: 'spki', format: 'der' })));
  const issuer = authority === undefined ? undefined : new x509.X509Certificate(authority.cert);
  const subject = new x509.Name([{ CN: [{ utf8String: request.commonName }] }]);
  const isAuthority = purpose === 'authority';
  const usages = [...(purpose === 'server' ? [ExtendedKeyUsage.serverAuth] : []), ExtendedKeyUsage.clientAuth];
  const names = hosts.map((value) => ({ type: isIP(value) === 0 ? ('dns' as const) : ('ip' as const), value }));
  const signerDer = createPrivateKey(authority?.key ?? key).export({ type: 'pkcs8', format: 'der' });
  const certificate = await x509.X509CertificateGenerator.create({
    serialNumber: `01${randomBytes(15).toString('hex')}`,
    subject,
    issuer: issuer?.subjectName ?? subject,
    notBefore: new Date(Math.min(Date.now(), notAfter) - BACKDATED),
    notAfter: new Date(notAfter),
    publicKey,
    signingKey: await webcrypto.subtle.importKey('pkcs8', signerDer, ALGORITHM, false, ['sign']),
    signingAlgorithm: ALGORITHM,
    extensions: [
      new x509.BasicConstraintsExtension(isAuthority, isAuthority ? 0 : undefined, true),
      new x509.KeyUsagesExtension(
        isAuthority ? KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign : KeyUsageFlags.digitalSignature,
        true,
      ),
      ...(isAuthority ? [] : [new x509.ExtendedKeyUsageExtension(usages)]),
      ...(names.length === 0 ? [] : [new x509.SubjectAlternativeNameExtension(names)]),
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
      await x509.AuthorityKeyIdentifierExtension.create(issuer?.publicKey ?? publicKey),
    ],
  });
  return { cert: `${certificate.toString('pem')}\n`, key };
}

const newKey = (): string =>
  generateKeyPairSync('ec', { namedCurve: ALGORITHM.namedCurve }).privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
