// The expected texts in this file are what etcd 3.6 answers to the same requests.
import { MalformedBytesError, utf8Encode } from '@reknit/base';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import * as api from '../src/index.js';
import { decodeBase64View, encodeBase64 } from '../src/json/base64.js';
import { scanJson } from '../src/json/scanner.js';

const METHODS = api.gatewayMethods();
const parse = (path: string, json: string): Uint8Array => METHODS.get(`/v3/${path}`)!.parseRequest(utf8Encode(json));

function parts(path: string, ...pieces: readonly Uint8Array[]): readonly string[] {
  const text = METHODS.get(`/v3/${path}`)!.printResponse(pieces);
  const all = [];
  while (!text.done) all.push(text.next());
  return all;
}
const print = (path: string, ...pieces: readonly Uint8Array[]): string => parts(path, ...pieces).join('');

const KEY = utf8Encode('foo');
const kv = (key: string): api.KeyValue => api.createKeyValue({ key: utf8Encode(key), modRevision: 2 });
const range = (fields: Partial<api.RangeResponse>): Uint8Array => api.encodeRangeResponse(api.createRangeResponse(fields));

test('every method but RangeStream has a path, as in etcd, and takes an empty request', () => {
  const routed = api.methods.filter(({ method }) => method !== 'RangeStream');
  expect(new Set(Array.from(METHODS.values(), ({ path }) => path))).toEqual(new Set(routed.map(({ path }) => path)));
  for (const method of METHODS.values()) {
    expect(method.parseRequest(utf8Encode('{}'))).toHaveLength(0);
    expect(method.parseRequest(utf8Encode(' \n'))).toHaveLength(0);
    expect(method.printResponse([new Uint8Array(0)]).next()).toBe('{}');
  }
});

test('a request may use either name of a field, and any spelling of its value', () => {
  const json = `{"key":"Zm9\\u0076","rangeEnd":"-_8","limit":"10","revision":1.5e1,"sort_order":"DESCEND","sortTarget":3,
    "keys_only":true,"count_only":false,"serializable":null,"unknown":[{"a":1}]} and what follows`;
  expect(api.decodeRangeRequest(parse('kv/range', json))).toEqual(
    api.createRangeRequest({
      key: KEY,
      rangeEnd: Uint8Array.of(0xfb, 0xff),
      limit: 10,
      revision: 15,
      sortOrder: 2,
      sortTarget: 3,
      keysOnly: true,
    }),
  );
});

test('an id keeps all of its 64 bits, also as a bare number', () => {
  expect(api.decodeLeaseRevokeRequest(parse('lease/revoke', '{"ID":7587862094463213573}')).ID).toBe(7587862094463213573n);
  expect(api.decodeLeaseRevokeRequest(parse('lease/revoke', '{"ID":"-9223372036854775808"}')).ID).toBe(-(2n ** 63n));
  expect(api.decodeMemberRemoveRequest(parse('cluster/member/remove', '{"ID":18446744073709551615}')).ID).toBe(2n ** 64n - 1n);
});

test('lists keep their order, and an empty message is present', () => {
  const json = '{"success":[{"request_put":{"key":"YQ=="}},{"requestTxn":{}},{"request_range":{"key":"Yg=="}}]}';
  const { success } = api.decodeTxnRequest(parse('kv/txn', json));
  expect(success.map((op) => op.requestPut?.key ?? op.requestTxn ?? op.requestRange?.key)).toEqual([
    utf8Encode('a'),
    api.createTxnRequest(),
    utf8Encode('b'),
  ]);
  expect(api.decodeWatchRequest(parse('watch', '{"create_request":{"filters":["NODELETE",0]}}')).createRequest?.filters).toEqual([
    1, 0,
  ]);
});

test.each([
  ['kv/put', 'garbage', "invalid character 'g' looking for beginning of value"],
  ['kv/put', '{"key":"Zm9v"', 'unexpected EOF'],
  ['kv/put', '{"key":"Zm9v",}', "invalid character '}' looking for beginning of object key string"],
  ['kv/put', "{'key':1}", "invalid character '\\'' looking for beginning of object key string"],
  ['kv/put', '[]', 'proto: syntax error (line 1:1): unexpected token ['],
  ['kv/put', '{"key":"!!"}', 'proto: (line 1:8): invalid value for bytes field key: "!!"'],
  ['kv/put', '{\n "lease":1.5}', 'proto: (line 2:10): invalid value for int64 field lease: 1.5'],
  ['kv/put', '{"lease":9223372036854775808}', 'proto: (line 1:10): invalid value for int64 field lease: 9223372036854775808'],
  ['kv/put', '{"prev_kv":"true"}', 'proto: (line 1:12): invalid value for bool field prevKv: "true"'],
  ['kv/put', '{"prev_kv":true,"prevKv":true}', 'proto: (line 1:17): duplicate field "prevKv"'],
  ['kv/txn', '{"success":{}}', 'proto: syntax error (line 1:12): unexpected token {'],
  [
    'kv/txn',
    '{"compare":[{"version":1,"lease":1}]}',
    'proto: (line 1:26): error parsing "lease", oneof etcdserverpb.Compare.target_union is already set',
  ],
])('%s refuses %s', (path, json, message) => {
  expect(() => parse(path, json)).toThrow(new MalformedBytesError(message));
});

test('deep nesting is refused before it exhausts the stack', () => {
  expect(() => parse('kv/put', '['.repeat(100_000))).toThrow('exceeded max depth');
});

test('the scanner accepts the objects that JSON.parse accepts', async () => {
  const damage = fc.constantFrom('', '"', '\\', ',', '}', ']', '-', '.', 'e', '0', '\n', 'u', ':');
  await fc.assert(
    fc.property(fc.json(), fc.nat(), damage, (json, place, character) => {
      const at = place % (json.length + 1);
      const text = `{"a":${json.slice(0, at)}${character}${json.slice(at)}}`;
      const succeeds = (check: () => boolean): boolean => {
        try {
          return check();
        } catch (error) {
          if (error instanceof SyntaxError || error instanceof MalformedBytesError) return false;
          throw error;
        }
      };
      const bytes = utf8Encode(text);
      expect(succeeds(() => scanJson(bytes)?.end === bytes.length)).toBe(succeeds(() => JSON.parse(text) !== null));
    }),
  );
});

test("base64 agrees with Node's", async () => {
  await fc.assert(
    fc.property(fc.uint8Array(), (bytes) => {
      expect(encodeBase64(bytes)).toBe(Buffer.from(bytes).toString('base64'));
      for (const kind of ['base64', 'base64url'] as const) {
        expect(decodeBase64View(utf8Encode(`${Buffer.from(bytes).toString(kind)}\n`))).toEqual(bytes);
      }
    }),
  );
  for (const text of ['Z', 'Zg=', 'Zg===', 'Zm9v=', 'Zg==Zg==', 'Z g'])
    expect(decodeBase64View(utf8Encode(text))).toBeUndefined();
});

test("a response has etcd's spelling", () => {
  const header = api.createResponseHeader({ clusterId: 2n ** 64n - 1n, revision: 2 });
  const events = [api.createEvent({ kv: kv('a') }), api.createEvent({ type: 1, kv: kv('b') })];
  expect(
    print(
      'watch',
      api.encodeWatchResponse(api.createWatchResponse({ header, watchId: -1n, canceled: true, cancelReason: '"\n', events })),
    ),
  ).toBe(
    '{"header":{"cluster_id":"18446744073709551615","revision":"2"},"watch_id":"-1","canceled":true,"cancel_reason":"\\"\\n",' +
      '"events":[{"kv":{"key":"YQ==","mod_revision":"2"}},{"type":"DELETE","kv":{"key":"Yg==","mod_revision":"2"}}]}',
  );
  expect(print('maintenance/hash', api.encodeHashResponse({ header: api.createResponseHeader(), hash: 2 ** 32 - 1 }))).toBe(
    '{"header":{},"hash":4294967295}',
  );
});

test('a response prints the same however it is cut into pieces', () => {
  const header = api.createResponseHeader({ revision: 2 });
  const whole = range({ header, kvs: [kv('a'), kv('b')], more: true, count: 3 });
  const expected = print('kv/range', whole);
  expect(print('kv/range', range({ header, more: true, count: 3 }), range({ kvs: [kv('a')] }), range({ kvs: [kv('b')] }))).toBe(
    expected,
  );
  for (let at = 0; at <= whole.length; at++) expect(print('kv/range', whole.subarray(0, at), whole.subarray(at))).toBe(expected);
});

test('a large response is printed in bounded parts', () => {
  const printed = parts('kv/range', range({ kvs: Array.from({ length: 30_000 }, (_, at) => kv(`key ${at}`)) }));
  expect(Math.max(...printed.map(({ length }) => length))).toBeLessThan(200_000);
  expect(JSON.parse(printed.join('')).kvs).toHaveLength(30_000);
});

test('the answer to the most deeply nested transaction can be printed', () => {
  const header = api.createResponseHeader({ revision: 1 });
  let answer = api.createTxnResponse({
    responses: [api.createResponseOp({ responseRange: api.createRangeResponse({ header }) })],
  });
  let request: object = { success: [{ requestRange: { key: 'aw==' } }] };
  for (let level = 0; level < 49; level++) {
    answer = api.createTxnResponse({ responses: [api.createResponseOp({ responseTxn: answer })] });
    request = { success: [{ requestTxn: request }] };
  }
  expect(() => api.decodeTxnRequest(parse('kv/txn', JSON.stringify(request)))).not.toThrow();
  expect(print('kv/txn', api.encodeTxnResponse(answer))).toContain('{"header":{"revision":"1"}}');
});
