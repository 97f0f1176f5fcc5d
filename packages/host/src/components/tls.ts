// Reads the two kinds of `tls:`: the one beside an https URL, and the one at the top of the file.
import { join, resolve } from 'node:path';
import type { TlsSpec } from '@reknit/recovery';
import type { CertificateFiles } from '../agent/agent-config.js';
import { type Scope, template } from './templates.js';
import type { Field } from './yaml-reader.js';

export function readTls(field: Field, url: string | undefined, scope: Scope): { readonly tls?: TlsSpec } {
  const fields = field.isPresent ? field.fields('a map such as { ca: ca.pem } or { insecure: true }') : undefined;
  if (fields === undefined) return {};
  const insecure = fields.get('insecure').flag();
  const ca = template(fields.get('ca'), 'the path of a PEM file', scope);
  const serverName = template(fields.get('serverName'), 'a host name', scope);
  fields.close();
  if (url?.startsWith('http:')) field.fail('stands beside a URL without TLS: write https://, or remove it');
  if (insecure === true && ca !== undefined) field.fail('has ca, but insecure accepts any certificate: remove one of them');
  return {
    tls: {
      ...(insecure === undefined ? {} : { insecure }),
      ...(ca === undefined ? {} : { ca: resolve(scope.directory, ca) }),
      ...(serverName === undefined ? {} : { serverName }),
    },
  };
}

/** Reads the certificate of the members and the agent: a folder that `reknit certs init` has made, or single files. */
export function readCertificateFiles(field: Field, directory: string): CertificateFiles | undefined {
  const expected = 'a folder with ca.pem, cert.pem and key.pem, or a map with ca, cert and key';
  if (!field.isMap) {
    const folder = field.isPresent ? field.text(expected) : field.wrong(expected);
    if (folder === undefined) return undefined;
    const path = resolve(directory, folder);
    return { ca: join(path, 'ca.pem'), cert: join(path, 'cert.pem'), key: join(path, 'key.pem') };
  }
  const fields = field.fields(expected)!;
  const pathOf = (name: string): string => {
    const file = fields.get(name);
    return resolve(
      directory,
      (file.isPresent ? file.text('the path of a PEM file') : file.wrong('the path of a PEM file')) ?? '',
    );
  };
  const files = { ca: pathOf('ca'), cert: pathOf('cert'), key: pathOf('key') };
  const revoked = fields.has('crl') ? { crl: pathOf('crl') } : {};
  fields.close();
  return { ...files, ...revoked };
}
