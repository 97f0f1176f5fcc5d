// The real hasher and the real signatures.
import { createHmac, generateKeyPairSync, type KeyObject, subtle } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { BcryptHasher } from '../../src/auth/bcrypt-hasher.js';
import { createJwtSigner } from '../../src/auth/jwt-signer.js';

describe('bcrypt', () => {
  const hasher = new BcryptHasher(4);
  const verify = (password: string, hash: string) => new Promise((done) => hasher.verify(password, hash, done));

  it('salts each hash, and matches only the right password', async () => {
    const hashes = await Promise.all([1, 2].map(() => new Promise<string | Error>((done) => hasher.hash('größe', done))));
    expect(hashes[0]).toMatch(/^\$2b\$04\$/);
    expect(hashes[0]).not.toBe(hashes[1]);
    expect([await verify('größe', String(hashes[0])), await verify('grösse', String(hashes[0]))]).toEqual([true, false]);
  });

  it('matches a hash that etcd has made', async () => {
    expect(await verify('größe', '$2a$04$Th2FrMxzHNuJ.1BIcYuDheMwdj5fSDZZPTirR9Dz2tIdT3bb1FZ7O')).toBe(true);
  });

  it.each(['', 'x'.repeat(60), `$2a$99$${'a'.repeat(53)}`])('matches no password with the malformed hash %j', async (hash) => {
    expect(await verify('', hash)).toBe(false);
  });
});

describe('JWT', () => {
  const claims = { username: 'alice', revision: 3, exp: 2_000_000_000 };
  const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const ec = (namedCurve: string) => generateKeyPairSync('ec', { namedCurve });
  const pem = (key: KeyObject): Buffer =>
    Buffer.from(key.export({ type: key.type === 'public' ? 'spki' : 'pkcs8', format: 'pem' }));
  const part = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');

  it.each([
    ['RS256', rsa, { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256' }],
    ['PS384', rsa, { name: 'RSA-PSS', hash: 'SHA-384', saltLength: 48 }],
    ['ES512', ec('P-521'), { name: 'ECDSA', hash: 'SHA-512', namedCurve: 'P-521' }],
    ['EdDSA', generateKeyPairSync('ed25519'), { name: 'Ed25519' }],
  ])('signs with %s as the standard says, and refuses a changed token', async (method, { privateKey, publicKey }, algorithm) => {
    const token = createJwtSigner({ method, privateKey: pem(privateKey), publicKey: undefined }).sign(claims)!;
    const [header, payload, signature] = token.split('.') as [string, string, string];
    const key = await subtle.importKey('spki', publicKey.export({ type: 'spki', format: 'der' }), algorithm, false, ['verify']);
    expect(await subtle.verify(algorithm, key, Buffer.from(signature, 'base64url'), Buffer.from(`${header}.${payload}`))).toBe(
      true,
    );

    const verifier = createJwtSigner({ method, privateKey: undefined, publicKey: pem(publicKey) });
    expect(verifier.verify(token)).toEqual(claims);
    expect(verifier.sign(claims)).toBeUndefined();
    const otherMethod = `${part({ alg: 'HS256' })}.${payload}`;
    const changed = [
      `${header}.${part({ ...claims, username: 'root' })}.${signature}`,
      token.slice(0, -8),
      `${part({ alg: 'none' })}.${payload}.`,
      `${otherMethod}.${createHmac('sha256', pem(publicKey)).update(otherMethod).digest('base64url')}`,
    ];
    for (const each of changed) expect(verifier.verify(each)).toBeUndefined();
  });

  it('signs with a secret, and needs all claims', () => {
    const signer = (secret: string) =>
      createJwtSigner({ method: 'HS256', privateKey: Buffer.from(secret), publicKey: undefined });
    const token = signer('one').sign(claims)!;
    expect([signer('one').verify(token), signer('two').verify(token)]).toEqual([claims, undefined]);
    expect(signer('one').verify(signer('one').sign({ ...claims, revision: 0 })!)).toBeUndefined();
  });

  it('says what is wrong with the keys', () => {
    const create = (method: string, privateKey: Buffer, publicKey?: Buffer) => () =>
      createJwtSigner({ method, privateKey, publicKey });
    const key = pem(ec('P-256').privateKey);
    expect(create('ES256', key, pem(ec('P-256').publicKey))).toThrow('pub-key does not belong to priv-key');
    expect(create('ES384', key)).toThrow('ES384 needs a key of type secp384r1');
    expect(create('RS256', Buffer.from('no key'))).toThrow('priv-key holds no private key');
  });
});
