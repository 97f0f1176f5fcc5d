// Writes and describes the files of certificates.
import type { X509Certificate } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Millis } from '@reknit/base';
import { hostsOf, readCertificates, replaceNodeFile } from '@reknit/runtime/node';

export interface CertificateSummary {
  readonly file: string;
  readonly commonName: string;
  readonly issuer: string;
  readonly isAuthority: boolean;
  readonly hosts: readonly string[];
  readonly serial: string;
  /** The end of its validity, on the wall clock. */
  readonly notAfter: Millis;
}

/** Describes every certificate in a PEM file. Throws TlsError. */
export const describeCertificates = (file: string): readonly CertificateSummary[] =>
  readCertificates(file).map((certificate) => summaryOf(file, certificate));

function summaryOf(file: string, certificate: X509Certificate): CertificateSummary {
  const { subject, issuer } = certificate.toLegacyObject();
  return {
    file,
    commonName: String(subject?.CN ?? ''),
    issuer: String(issuer?.CN ?? ''),
    isAuthority: certificate.ca,
    hosts: hostsOf(certificate.subjectAltName),
    serial: certificate.serialNumber,
    notAfter: Date.parse(certificate.validTo),
  };
}

/** Replaces the file atomically, because a running member may read it at any moment. Only its owner may read a key. */
export function writePem(file: string, text: string, kind: 'certificate' | 'key'): void {
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  replaceNodeFile(file, text, { mode: kind === 'key' ? 0o600 : 0o644 });
}
