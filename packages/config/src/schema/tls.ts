// The two kinds of `tls:`: the one beside an https URL, and the one at the top of the file.
import { join } from 'node:path';
import { absolute } from './paths.js';
import { flag, template, text } from './scalars.js';
import { convert, either, field, map, named, type Output } from './schema.js';

export const probeTls = named(
  'tls',
  map(
    'a map such as { ca: ca.pem } or { insecure: true }',
    {
      insecure: field(flag, 'Accepts any certificate. That is the default on the loopback, unless `ca` or `serverName` is set.'),
      ca: field(absolute(template('the path of a PEM file')), 'A PEM file with the certificates to trust.'),
      serverName: field(template('a host name'), 'The name that is sent, and expected in the certificate.'),
    },
    ({ insecure, ca }, given, { url }) => {
      if (url?.startsWith('http:')) given.fail('needs a URL with TLS: write https://, or remove it');
      if (insecure === true && ca !== undefined) given.fail('has ca, but insecure accepts any certificate: remove one of them');
    },
  ),
);

const EXPECTED = 'a folder with ca.pem, cert.pem and key.pem, or a map with ca, cert and key';
const pemFile = absolute(text('the path of a PEM file'));

const singleFiles = map(EXPECTED, {
  ca: field(pemFile, 'The authority that signs members, agents and clients, in PEM.', { required: true }),
  cert: field(pemFile, 'A certificate for servers and clients that names this host, in PEM.', { required: true }),
  key: field(pemFile, 'Its private key, in PEM.', { required: true }),
  crl: field(pemFile, 'The revoked certificates: one list in DER, or several in PEM.', { ifEmpty: 'refuse' }),
});

/** The paths are absolute. */
export type CertificateFiles = Output<typeof singleFiles>;

export const certificateFiles = either<CertificateFiles>({
  other: convert(absolute(text(EXPECTED)), (path) => ({
    ca: join(path, 'ca.pem'),
    cert: join(path, 'cert.pem'),
    key: join(path, 'key.pem'),
  })),
  map: singleFiles,
});
