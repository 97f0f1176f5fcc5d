// Signs and verifies JSON Web Tokens with one fixed algorithm. It uses node:crypto, because a token is checked synchronously on the
// path of a request, and the JWT libraries are asynchronous or lack EdDSA.

import {
  constants,
  createHmac,
  createPrivateKey,
  createPublicKey,
  type KeyObject,
  type SigningOptions,
  sign,
  timingSafeEqual,
  verify,
} from 'node:crypto';
import { attempt, parseJson } from '@reknit/base';
import type { JwtClaims, JwtSigner } from '@reknit/store';

/** A longer token is refused unread. */
const TOKEN_LENGTH_MAX = 8192;
const TOKEN = /^([\w-]+)\.([\w-]+)\.([\w-]+)$/;

export interface JwtKeys {
  /** `EdDSA`, or RS, PS, ES or HS followed by 256, 384 or 512. */
  readonly method: string;
  /** A key in PEM, or for HS the secret itself. */
  readonly privateKey: Buffer | undefined;
  /** A key or a certificate in PEM. By default it is derived from the private key. */
  readonly publicKey: Buffer | undefined;
}

interface Algorithm {
  /** Returns undefined without a private key. */
  sign(data: Buffer): Buffer | undefined;
  verify(data: Buffer, signature: Buffer): boolean;
}

/** Throws an Error that says what is wrong with the keys. */
export function createJwtSigner(keys: JwtKeys): JwtSigner {
  const algorithm = keys.method.startsWith('HS') ? withSecret(keys) : withKeyPair(keys);
  return {
    sign: (claims) => {
      const signed = `${encodePart({ alg: keys.method, typ: 'JWT' })}.${encodePart(claims)}`;
      const signature = algorithm.sign(Buffer.from(signed));
      return signature && `${signed}.${signature.toString('base64url')}`;
    },
    verify: (token) => {
      const [, header, payload, signature] = (token.length <= TOKEN_LENGTH_MAX && TOKEN.exec(token)) || [];
      if (header === undefined || payload === undefined || signature === undefined) return undefined;
      if (decodePart(header).alg !== keys.method) return undefined;
      const genuine = algorithm.verify(Buffer.from(`${header}.${payload}`), Buffer.from(signature, 'base64url'));
      return genuine ? claimsOf(decodePart(payload)) : undefined;
    },
  };
}

function claimsOf({ username, revision, exp }: Record<string, unknown>): JwtClaims | undefined {
  if (typeof username !== 'string' || typeof revision !== 'number' || typeof exp !== 'number') return undefined;
  return Number.isSafeInteger(revision) && revision > 0 ? { username, revision, exp } : undefined;
}

const encodePart = (part: object): string => Buffer.from(JSON.stringify(part)).toString('base64url');

const decodePart = (part: string): Record<string, unknown> => Object(parseJson(Buffer.from(part, 'base64url').toString()));

function withSecret({ method, privateKey }: JwtKeys): Algorithm {
  if (privateKey === undefined || privateKey.length === 0) throw new Error(`${method} needs priv-key=FILE with a secret in it`);
  const mac = (data: Buffer): Buffer =>
    createHmac(`sha${method.slice(2)}`, privateKey)
      .update(data)
      .digest();
  return {
    sign: mac,
    verify: (data, signature) => {
      const expected = mac(data);
      return expected.length === signature.length && timingSafeEqual(expected, signature);
    },
  };
}

/** The kind of key that each method needs, in Node's names. */
const CURVES: Readonly<Record<string, string>> = { ES256: 'prime256v1', ES384: 'secp384r1', ES512: 'secp521r1' };
const keyKindOf = (method: string): string => CURVES[method] ?? (method === 'EdDSA' ? 'ed25519' : 'rsa');

function withKeyPair({ method, ...pem }: JwtKeys): Algorithm {
  const privateKey = pem.privateKey && parseKey(createPrivateKey, pem.privateKey, 'priv-key holds no private key in PEM');
  const derived = privateKey && createPublicKey(privateKey);
  const publicKey = pem.publicKey
    ? parseKey(createPublicKey, pem.publicKey, 'pub-key holds no key or certificate in PEM')
    : derived;
  if (publicKey === undefined) throw new Error(`${method} needs priv-key=FILE or pub-key=FILE`);
  if (derived !== undefined && !spkiOf(derived).equals(spkiOf(publicKey))) throw new Error('pub-key does not belong to priv-key');
  const kind = publicKey.asymmetricKeyDetails?.namedCurve ?? publicKey.asymmetricKeyType;
  if (kind !== keyKindOf(method)) throw new Error(`${method} needs a key of type ${keyKindOf(method)}, but this one is ${kind}`);

  const hash = method === 'EdDSA' ? null : `sha${method.slice(2)}`;
  const options: SigningOptions = method.startsWith('PS')
    ? { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: constants.RSA_PSS_SALTLEN_DIGEST }
    : { dsaEncoding: 'ieee-p1363' };
  return {
    sign: (data) => privateKey && sign(hash, data, { key: privateKey, ...options }),
    // Some versions of Node throw for a signature of the wrong length.
    verify: (data, signature) => attempt(() => verify(hash, data, { key: publicKey, ...options }, signature)) ?? false,
  };
}

const spkiOf = (key: KeyObject): Buffer => key.export({ type: 'spki', format: 'der' });

function parseKey(parse: (pem: Buffer) => KeyObject, pem: Buffer, otherwise: string): KeyObject {
  try {
    return parse(pem);
  } catch (cause) {
    throw new Error(otherwise, { cause });
  }
}
