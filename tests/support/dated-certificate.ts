// A certificate with dates of the test's choice. `issueCertificate` makes only such as begin now.
import { KeyObject, webcrypto } from 'node:crypto';

export const DAY_MS = 86_400_000;
const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

/** Returns it with its key, in one PEM text. It is signed by itself. */
export async function datedCertificate(
  name: string,
  { leftMs, lifeMs = 90 * DAY_MS }: { leftMs: number; lifeMs?: number },
): Promise<string> {
  await import('reflect-metadata');
  const x509 = await import('@peculiar/x509');
  const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    name: `CN=${name}`,
    notBefore: new Date(Date.now() + leftMs - lifeMs),
    notAfter: new Date(Date.now() + leftMs),
    keys,
    signingAlgorithm: ALGORITHM,
    extensions: [new x509.SubjectAlternativeNameExtension([{ type: 'dns', value: name }])],
  });
  return `${certificate.toString('pem')}\n${KeyObject.from(keys.privateKey).export({ type: 'pkcs8', format: 'pem' })}`;
}
