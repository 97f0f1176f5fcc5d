// A service that refuses the bucket in the path, as OSS and COS do. Every name leads to the mock.

import dns from 'node:dns';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ON_NODE } from '../../../../tests/support/on-node.js';
import { openStorage } from '../src/storage/open-storage.js';
import { chunksOf, collect } from '../src/storage/storage.js';
import { refusal, S3Mock } from './support/s3-mock.js';

test.each([
  ['*.localhost', ['put', 'get']],
  ['localhost', ['put', 'put', 'get']],
])('the endpoint %s reaches the bucket with the requests %j', async (host, operations) => {
  const { lookup } = dns;
  const names = vi.spyOn(dns, 'lookup').mockImplementation((_, ...rest) => lookup('127.0.0.1', ...rest));
  onTestFinished(() => names.mockRestore());
  const mock = await S3Mock.start();
  mock.fault = ({ request, perform }) =>
    request.headers.host?.startsWith('shop.localhost:') ? perform() : refusal(403, 'SecondLevelDomainForbidden');
  const settings = { to: 's3://shop/store', endpoint: mock.endpoint.replace('127.0.0.1', host) };
  const storage = await openStorage(settings, ON_NODE.clock, { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'hidden' });
  await storage.write('file', chunksOf(Buffer.from('some')));
  expect(String(await collect(storage.read('file')))).toBe('some');
  expect([mock.operations, [...mock.objects.keys()]]).toEqual([operations, ['/store/file']]);
});
