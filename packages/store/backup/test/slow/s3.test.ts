// The S3 client against a server that fails on request. tests/peers/backup.test.ts uses a real one.

import { randomBytes } from 'node:crypto';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Millis } from '@reknit/base';
import { expect, test } from 'vitest';
import { ON_NODE } from '../../../../../tests/support/on-node.js';
import { scratchDirectory } from '../../../../../tests/support/scratch.js';
import { bucketAddress, openStorage } from '../../src/storage/open-storage.js';
import { encodeKey, encodeQuery, signedHeaders } from '../../src/storage/s3-signature.js';
import { chunksOf, collect, type Storage } from '../../src/storage/storage.js';
import type { BackupClock } from '../../src/time.js';
import { type Fault, refusal, S3Mock } from '../support/s3-mock.js';

const KEYS = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'hidden-key' };
const SILENCE_MS = 60_000;
const small = randomBytes(1000);
const large = randomBytes(8 * 2 ** 20 + 1000);

interface Bench {
  readonly mock: S3Mock;
  readonly storage: Storage;
  /** The pauses between attempts, which take no real time. */
  readonly pauses: number[];
  /** Lets the time pass that a silent server is given. */
  readonly timeOut: () => void;
  readonly hooks: { onPause: () => void };
}

async function bench(envFile?: string, environment: Record<string, string> = KEYS): Promise<Bench> {
  const mock = await S3Mock.start();
  const pauses: number[] = [];
  const hooks = { onPause: (): void => undefined };
  let now = 0;
  let onSilence = (): void => undefined;
  const clock: BackupClock = {
    wall: ON_NODE.clock.wall,
    now: () => now as Millis,
    after(delay, callback) {
      if (delay === SILENCE_MS) {
        onSilence = callback;
        return { cancel: () => undefined };
      }
      pauses.push(delay);
      now += delay;
      return ON_NODE.clock.after(0 as Millis, () => {
        hooks.onPause();
        callback();
      });
    },
  };
  const timeOut = (): void => {
    now += SILENCE_MS;
    onSilence();
  };
  const storage = await openStorage({ to: 's3://bucket', endpoint: mock.endpoint, envFile }, clock, environment);
  return { mock, storage, pauses, timeOut, hooks };
}

const reset: Fault = ({ request }) => void request.socket.resetAndDestroy();

/** Sends the headers and so many bytes of the body, and closes the connection. */
const cutAfter =
  (bytes: number): Fault =>
  ({ response, perform }) => {
    const { status, headers, body = '' } = perform();
    response.writeHead(status, headers).write(Buffer.from(body).subarray(0, bytes), () => response.socket?.end());
    return undefined;
  };

test.each([
  [`/${encodeKey('test.txt')}`, { range: 'bytes=0-9' }, 'f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41'],
  [`/?${encodeQuery({ prefix: 'J', 'max-keys': '2' })}`, {}, '34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7'],
  [`/?${encodeQuery({ lifecycle: '' })}`, {}, 'fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543'],
])("the signature of GET %s is that of Amazon's example", (path, headers, signature) => {
  const credentials = { accessKeyId: 'AKIAIOSFODNN7EXAMPLE', secretAccessKey: 'wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY' };
  const url = new URL(path, 'https://examplebucket.s3.amazonaws.com');
  const signer = { credentials, region: 'us-east-1', time: Date.UTC(2013, 4, 24) };
  expect(signedHeaders({ method: 'GET', url, headers }, signer).authorization).toContain(`Signature=${signature}`);
});

test.each([
  [{ bucket: 'b' }, 'https://b.s3.us-east-1.amazonaws.com', 'us-east-1'],
  [{ bucket: 'b', region: 'cn-north-1' }, 'https://b.s3.cn-north-1.amazonaws.com.cn', 'cn-north-1'],
  [{ bucket: 'a.b', region: 'cn-northwest-1' }, 'https://s3.cn-northwest-1.amazonaws.com.cn/a.b', 'cn-northwest-1'],
  [{ bucket: 'Old_Name' }, 'https://s3.us-east-1.amazonaws.com/Old_Name', 'us-east-1'],
  [{ bucket: 'b', endpoint: 'https://s3.cn-north-1.amazonaws.com.cn' }, 'https://s3.cn-north-1.amazonaws.com.cn/b', 'cn-north-1'],
  [{ bucket: 'b', endpoint: 'https://s3.example.com/', region: 'cn-north-1' }, 'https://s3.example.com/b', 'cn-north-1'],
])('the bucket %j is at %s', (settings, url, region) => {
  expect(bucketAddress(settings)).toEqual({ url, region });
});

test.each([
  ['*.s3.example.com:9000', 'shop.s3.example.com:9000'],
  ['oss-cn-hangzhou-internal.aliyuncs.com', 'shop.oss-cn-hangzhou-internal.aliyuncs.com'],
  ['s3.oss-cn-hangzhou.aliyuncs.com', 'shop.s3.oss-cn-hangzhou.aliyuncs.com'],
  ['cos.ap-beijing.myqcloud.com', 'shop.cos.ap-beijing.myqcloud.com'],
  ['shop.cos.ap-beijing.myqcloud.com', 'shop.cos.ap-beijing.myqcloud.com'],
  ['shop.example.com', 'shop.example.com/shop'],
])('with the endpoint %s the bucket is at %s', (host, address) => {
  expect(bucketAddress({ bucket: 'shop', endpoint: `https://${host}` }).url).toBe(`https://${address}`);
});

test('a bucket that cannot go into the host name is refused with the cure', async () => {
  expect(() => bucketAddress({ bucket: 'Old_Name', endpoint: 'https://*.example.com' })).toThrow('capital letters');
  expect(() => bucketAddress({ bucket: 'shop', endpoint: 'https://s3.*.example.com' })).toThrow('must begin');
  const { mock, storage } = await bench();
  mock.fault = () => refusal(403, 'PathStyleDomainForbidden');
  await expect(storage.list()).rejects.toThrow('Put a * for it into the endpoint');
  expect(mock.seen).toHaveLength(1);
});

test.each<[string, Fault]>([
  ['503 SlowDown', () => refusal(503, 'SlowDown')],
  ['a 502 of a proxy', () => ({ status: 502, body: '<html>Bad Gateway</html>' })],
  ['429', () => ({ status: 429 })],
  ['400 RequestTimeout', () => refusal(400, 'RequestTimeout')],
  ['a reset', reset],
])('every request is repeated alone after %s', async (_, fault) => {
  const { mock, storage } = await bench();
  mock.failOnce(['put', 'start', 'part', 'complete', 'list', 'get', 'delete'], fault);
  await storage.write('a&b', chunksOf(small));
  await storage.write('large', chunksOf(large));
  expect(await storage.list()).toEqual([
    { name: 'a&b', bytes: small.length },
    { name: 'large', bytes: large.length },
  ]);
  expect((await collect(storage.read('large'))).equals(large)).toBe(true);
  await storage.remove('a&b');
  expect(mock.operations.join(' ')).toBe('put put start start part part part complete complete list list get get delete delete');
});

test('an error behind the status 200 is repeated, and never taken for a stored file or an empty bucket', async () => {
  const { mock, storage } = await bench();
  mock.failOnce(['put', 'start', 'complete', 'list'], () => refusal(200, 'InternalError'));
  await storage.write('small', chunksOf(small));
  await storage.write('large', chunksOf(large));
  expect(await storage.list()).toHaveLength(2);
  mock.fault = ({ operation, perform }) => (operation === 'complete' ? refusal(200, 'InternalError', 'Try again') : perform());
  await expect(storage.write('other', chunksOf(large))).rejects.toThrow('200 InternalError: Try again');
  expect(mock.uploads.size).toBe(0);
});

test.each([
  '',
  '<html>Sign in</html>',
  '<ListBucketResult><Contents><Key>a</Key><Size>1</Size></Contents>',
  '<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>',
  '<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>same</NextContinuationToken></ListBucketResult>',
])('the answer %j is no listing', async (body) => {
  const { mock, storage } = await bench();
  mock.fault = () => ({ status: 200, body });
  await expect(storage.list()).rejects.toMatchObject({ fault: 'storage-away' });
});

test('a failed page of a listing is repeated without the pages before it', async () => {
  const { mock, storage } = await bench();
  for (const name of 'abcde') mock.objects.set(name, { bytes: small });
  mock.fault = ({ perform }) => (mock.seen.length === 2 ? refusal(500, 'InternalError') : perform());
  expect((await storage.list()).map(({ name }) => name).join('')).toBe('abcde');
  expect(mock.seen).toHaveLength(4);
});

test('a bit that flips in an upload or a part is refused by the server and sent again', async () => {
  const { mock, storage } = await bench();
  mock.failOnce(['put', 'part'], ({ body, perform }) => {
    body[7]! ^= 1;
    return perform();
  });
  for (const bytes of [small, large]) {
    await storage.write('f', chunksOf(bytes));
    expect(mock.objects.get('f')?.bytes.equals(bytes)).toBe(true);
  }
});

test('an upload whose confirmation was lost counts only if the object is its own', async () => {
  const { mock, storage } = await bench();
  mock.failOnce(['complete'], (exchange) => exchange.perform() && reset(exchange));
  expect(await storage.write('f', chunksOf(large))).toBe(large.length);
  mock.failOnce(['complete'], () => refusal(404, 'NoSuchUpload'));
  await expect(storage.write('f', chunksOf(large))).rejects.toThrow('NoSuchUpload');
});

test.each(['honours', 'ignores'])('a download that breaks ten times is resumed from a server that %s ranges', async (ranges) => {
  const { mock, storage } = await bench();
  mock.objects.set('f', { bytes: small });
  mock.fault = (exchange) => {
    if (ranges === 'ignores') exchange.request.headers.range = undefined;
    return cutAfter(ranges === 'ignores' ? 100 * mock.seen.length : 100)(exchange);
  };
  expect(await collect(storage.read('f'))).toEqual(small);
  expect(mock.seen.length).toBeGreaterThanOrEqual(10);
});

test('a download is not continued with the bytes of another object', async () => {
  const { mock, storage } = await bench();
  mock.objects.set('f', { bytes: small });
  mock.failOnce(['get'], cutAfter(100));
  const reading = async (): Promise<void> => {
    for await (const _ of storage.read('f')) mock.objects.set('f', { bytes: randomBytes(small.length) });
  };
  await expect(reading()).rejects.toThrow('f was replaced while it was read');
});

test("attempts back off, respect Retry-After and end with the server's code and message", async () => {
  const { mock, storage, pauses } = await bench();
  mock.fault = () => ({ ...refusal(503, 'SlowDown', 'Reduce your\nrate &amp; wait.'), headers: { 'retry-after': '1' } });
  await expect(collect(storage.read('f'))).rejects.toThrow(/503 SlowDown: Reduce your rate & wait.*Attempts made: 6/);
  expect(pauses).toEqual([1000, 1000, 1000, 2000, 4000]);
});

test('an abort ends the attempts', async () => {
  const { mock, storage, hooks } = await bench();
  const stop = new AbortController();
  mock.fault = () => refusal(503, 'SlowDown');
  hooks.onPause = () => stop.abort(new Error('stopped'));
  await expect(storage.list(stop.signal)).rejects.toThrow('stopped');
  expect(mock.seen).toHaveLength(1);
});

test('a server that falls silent, before or within its answer, is given up', async () => {
  const { mock, storage, timeOut } = await bench();
  const silent = { fault: 'storage-away', message: expect.stringContaining('no answer within') };
  mock.fault = () => void timeOut();
  await expect(storage.write('f', chunksOf(small))).rejects.toMatchObject(silent);
  expect(mock.seen).toHaveLength(2);
  mock.fault = ({ response }) => void (mock.seen.length === 3 ? response.write('half') : timeOut());
  const chunks = storage.read('f')[Symbol.asyncIterator]();
  await chunks.next();
  const next = chunks.next();
  setImmediate(timeOut);
  await expect(next).rejects.toMatchObject(silent);
});

test.each([
  [403, 'SignatureDoesNotMatch', 'storage-denied', /AWS_SECRET_ACCESS_KEY/],
  [400, 'ExpiredToken', 'storage-denied', /Renew AWS_SESSION_TOKEN/],
  [403, 'RequestTimeTooSkewed', 'storage-denied', /Set this machine's clock/],
  [507, 'XMinioStorageFull', 'storage-full', /Make room/],
  [403, 'QuotaExceeded', 'storage-full', /Make room/],
  [404, 'NoSuchBucket', 'storage-away', /Create it/],
  [400, 'InvalidRequest', 'storage-away', /server's log/],
  [307, 'TemporaryRedirect', 'storage-away', /region is eu-west-1/],
])('the answer %i %s is the fault %s at once, and leads nowhere else', async (status, code, fault, cure) => {
  const { mock, storage } = await bench(undefined, { ...KEYS, AWS_SESSION_TOKEN: 'hidden-token' });
  const other = await S3Mock.start();
  const headers = { location: other.endpoint, 'x-amz-bucket-region': 'eu-west-1' };
  mock.fault = () => ({ ...refusal(status, code, 'Not with hidden-token'), headers });
  for (const work of [() => storage.write('f', chunksOf(small)), () => storage.list(), () => collect(storage.read('f'))]) {
    const error = await work().catch((thrown) => thrown);
    expect(error).toMatchObject({ fault, message: expect.stringMatching(cure) });
    expect(error.message).toContain(`${status} ${code}: Not with (left out)`);
  }
  expect([mock.seen.length, other.seen.length]).toEqual([3, 0]);
});

test('each request has the session token that the file holds, also if it is renewed within an upload', async () => {
  const directory = scratchDirectory();
  const file = join(directory, 's3.env');
  const renew = (token: string): void =>
    writeFileSync(file, `\ufeffAWS_ACCESS_KEY_ID=id\r\nAWS_SECRET_ACCESS_KEY=key\r\nAWS_SESSION_TOKEN=${token}\r\n`);
  renew('old/+=');
  const { mock, storage, hooks } = await bench(file);
  mock.failOnce(['part'], () => {
    // The program that renews the file has emptied it, and writes it in a moment.
    writeFileSync(file, '');
    return refusal(400, 'ExpiredToken');
  });
  hooks.onPause = () => renew('new');
  await storage.write('f', chunksOf(large));
  await storage.list();
  const tokens = mock.seen.map(({ request }) => request.headers['x-amz-security-token']);
  expect(tokens).toEqual(['old/+=', 'old/+=', 'new', 'new', 'new', 'new']);
  mock.failOnce(['delete'], () => {
    renew('newer');
    return refusal(400, 'ExpiredToken');
  });
  hooks.onPause = () => undefined;
  await storage.remove('f');
  rmSync(file);
  await expect(storage.list()).rejects.toMatchObject({ fault: 'bad-setting' });
});
