// A self-signed X.509 certificate, written in DER here so that tests need neither openssl nor a committed key.
import { generateKeyPairSync, sign, X509Certificate } from 'node:crypto';

function der(tag: number, ...parts: readonly Buffer[]): Buffer {
  const body = Buffer.concat(parts);
  const { length } = body;
  const size = length < 128 ? [length] : length < 256 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.of(tag, ...size), body]);
}

const sequence = (...parts: readonly Buffer[]): Buffer => der(0x30, ...parts);
const time = (year: number): Buffer => der(0x18, Buffer.from(`${year}0101000000Z`));
const ED25519 = sequence(der(0x06, Buffer.of(43, 101, 112)));
const COMMON_NAME = der(0x06, Buffer.of(85, 4, 3));

export function selfSigned(host: string, untilYear = 2999): { readonly key: string; readonly cert: string } {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519');
  const name = sequence(der(0x31, sequence(COMMON_NAME, der(0x0c, Buffer.from(host)))));
  const validity = sequence(time(2000), time(untilYear));
  const signed = sequence(
    der(0x02, Buffer.of(1)),
    ED25519,
    name,
    validity,
    name,
    publicKey.export({ type: 'spki', format: 'der' }),
  );
  const whole = sequence(signed, ED25519, der(0x03, Buffer.of(0), sign(null, signed, privateKey)));
  return { key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(), cert: new X509Certificate(whole).toString() };
}
