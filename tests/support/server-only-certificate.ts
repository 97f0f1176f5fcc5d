// A certificate without clientAuth, as public authorities issue them. `issueCertificate` never makes one.
import { createPrivateKey, webcrypto } from 'node:crypto';
import { join } from 'node:path';
import { DAY, issueCertificate, writePem } from '../../packages/host/src/tls/index.js';

export interface CertificateFiles {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

/** Returns two sets of files for the loopback, which differ only in the extended key usage. */
export async function soundAndServerOnly(directory: string): Promise<Readonly<Record<'sound' | 'serverOnly', CertificateFiles>>> {
  const notAfter = Date.now() + 365 * DAY;
  const authority = await issueCertificate({ commonName: 'ca', purpose: 'authority', notAfter });
  const hosts = ['localhost', '127.0.0.1'];
  const sound = await issueCertificate({ commonName: 'member', purpose: 'server', hosts, notAfter }, authority);
  const x509 = await import('@peculiar/x509');
  const model = new x509.X509Certificate(sound.cert);
  const signer = createPrivateKey(authority.key).export({ type: 'pkcs8', format: 'der' });
  const serverOnly = await x509.X509CertificateGenerator.create({
    subject: model.subjectName,
    issuer: model.issuerName,
    notBefore: model.notBefore,
    notAfter: model.notAfter,
    publicKey: model.publicKey,
    signingKey: await webcrypto.subtle.importKey('pkcs8', signer, ALGORITHM, false, ['sign']),
    signingAlgorithm: ALGORITHM,
    extensions: [
      ...model.extensions.filter((each) => !(each instanceof x509.ExtendedKeyUsageExtension)),
      new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth]),
    ],
  });
  const write = (name: string, text: string, kind: 'certificate' | 'key'): string => {
    writePem(join(directory, name), text, kind);
    return join(directory, name);
  };
  const shared = { ca: write('ca.pem', authority.cert, 'certificate'), key: write('key.pem', sound.key, 'key') };
  return {
    sound: { ...shared, cert: write('sound.pem', sound.cert, 'certificate') },
    serverOnly: { ...shared, cert: write('server-only.pem', `${serverOnly.toString('pem')}\n`, 'certificate') },
  };
}
