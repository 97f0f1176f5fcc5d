// Reads `tls:` beside an https URL.
import { resolve } from 'node:path';
import type { TlsSpec } from '@reknit/recovery';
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
