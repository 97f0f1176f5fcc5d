import { expect, it } from 'vitest';
import { parseSimpleResponse } from '../src/node/simple-response.js';

const WHOLE =
  'HTTP/1.1 503 Service Unavailable\r\ncontent-type: application/json\r\nContent-Length: 7\r\nDate: now\r\n\r\n{"ü":1';

it('a plain answer is read once it is whole, however it is cut', () => {
  const bytes = Buffer.from(`${WHOLE}`);
  for (let cut = 0; cut < bytes.length; cut++)
    expect(parseSimpleResponse(bytes.subarray(0, cut))).toEqual({ kind: 'incomplete' });
  expect(parseSimpleResponse(bytes)).toEqual({ kind: 'answered', status: 503, body: '{"ü":1' });
});

it.each([
  ['chunked', 'HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n'],
  ['until the end of the connection', 'HTTP/1.0 200 OK\r\n\r\nx'],
  ['an answer that comes first', 'HTTP/1.1 100 Continue\r\ncontent-length: 0\r\n\r\n'],
  ['more than one answer', `${WHOLE}HTTP/1.1 200 OK\r\n`],
  ['no HTTP at all', `SSH-2.0-OpenSSH_9.2\r\n${'x'.repeat(5000)}`],
])('%s is not plain', (_, text) => {
  expect(parseSimpleResponse(Buffer.from(text))).toEqual({ kind: 'not-plain' });
});

it('a body that is longer than what was asked for is not waited for', () => {
  expect(parseSimpleResponse(Buffer.from('HTTP/1.1 200 OK\r\ncontent-length: 100000\r\n\r\nx'))).toEqual({ kind: 'silent' });
});
