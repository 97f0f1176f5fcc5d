import { expect, test } from 'vitest';
import { proxyFor } from '../src/proxy-variables.js';

test.each([
  ['https://s3.example.test', '', 'proxy'],
  ['https://s3.example.test', '*', 'direct'],
  ['https://s3.example.test', 'other.test, EXAMPLE.test', 'direct'],
  ['https://example.test', '.example.test', 'direct'],
  ['https://s3.example.test', '*.example.test:443', 'direct'],
  ['https://s3.example.test:9000', 'example.test:443', 'proxy'],
  ['https://notexample.test', 'example.test', 'proxy'],
  ['https://192.0.2.7', 'example.test,192.0.2.0/24', 'direct'],
  ['https://192.0.2.7', '2.7,192.0.2.70,192.0.2.0/99', 'proxy'],
  ['https://[2001:db8::1]:9000', '[2001:db8::1]:9000', 'direct'],
  ['https://[2001:db8::1]', '2001:db8::/32', 'direct'],
  ['https://localhost', '', 'direct'],
  ['https://127.0.0.5', '', 'direct'],
  ['https://[::1]', '', 'direct'],
  ['http://example.test', '', 'direct'],
])('the route to %s with HTTPS_PROXY and NO_PROXY="%s" is: %s', (url, NO_PROXY, route) => {
  expect(proxyFor(new URL(url), { HTTPS_PROXY: 'proxy:3128', NO_PROXY })?.url?.hostname ?? 'direct').toBe(route);
});

test('a variable in lower case wins unless it is empty', () => {
  const hostWith = (https_proxy) => proxyFor(new URL('https://example.test'), { https_proxy, HTTPS_PROXY: 'upper' })?.url?.host;
  expect(['lower', ''].map(hostWith)).toEqual(['lower', 'upper']);
});
