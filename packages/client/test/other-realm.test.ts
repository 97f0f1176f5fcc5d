// Jest runs a test file in a realm of its own, and a bundler can give a program a second copy of the library.
import { runInNewContext } from 'node:vm';
import { createRangeResponse, encodeRangeResponse } from '@reknit/etcd-api';
import { expect, test } from 'vitest';
import { acceptAnyCopy } from '../src/any-copy.js';
import { CompactedError, createClient, DecodeError, EtcdError, jsonCodec, LeaseLostError } from '../src/index.js';
import { ok, ScriptedTransport, settled } from './scripted-transport.js';

const ASYNC_FUNCTION = runInNewContext('async () => ({ count: "1" })');

test('update refuses an async function of another realm, and writes nothing', async () => {
  const transport = new ScriptedTransport();
  const values = createClient({ endpoints: 'a:1', transport }).prefixed('', jsonCodec());
  const refused = expect(values.update('k', ASYNC_FUNCTION)).rejects.toThrow('not a promise');
  await settled();
  transport.calls[0]!.answer(ok(encodeRangeResponse(createRangeResponse())));
  await settled();
  expect(transport.calls).toHaveLength(1);
  await refused;
});

test.each([
  [ASYNC_FUNCTION, 'it must not be asynchronous'],
  [runInNewContext('() => { throw new Error("no trace"); }'), 'no trace'],
])('a faulty metadata hook of another realm fails the call (%#)', async (metadata, cause) => {
  const client = createClient({ endpoints: 'a:1', transport: new ScriptedTransport(), metadata });
  await expect(client.get('k')).rejects.toThrow(`the metadata hook failed: ${cause}`);
});

test('a secret may be bytes of another realm, but no other typed array', () => {
  const withSecret = (code: string) => () => createClient({ endpoints: 'a:1', secret: runInNewContext(code) });
  expect(withSecret('new Uint8Array(16)')).not.toThrow();
  expect(withSecret('({ current: new Uint8Array(16), accepted: [] })')).not.toThrow();
  expect(withSecret('new Uint16Array(16)')).toThrow('secret must be');
});

test('an error of another copy of the library is an instance of its own class and of no other', () => {
  class EtcdCopy extends Error {}
  class LeaseLostCopy extends EtcdCopy {}
  class CompactedCopy extends EtcdCopy {}
  class DecodeCopy extends Error {}
  acceptAnyCopy(EtcdCopy, 'EtcdError');
  acceptAnyCopy(LeaseLostCopy, 'LeaseLostError');
  acceptAnyCopy(CompactedCopy, 'CompactedError');
  acceptAnyCopy(DecodeCopy, 'DecodeError');
  class OwnError extends EtcdError {}
  const classesOf = (error: unknown): readonly unknown[] =>
    [EtcdError, LeaseLostError, CompactedError, DecodeError, OwnError].filter((type) => error instanceof type);
  expect(classesOf(new LeaseLostCopy())).toEqual([EtcdError, LeaseLostError]);
  expect(classesOf(new CompactedCopy())).toEqual([EtcdError, CompactedError]);
  expect(classesOf(new DecodeCopy())).toEqual([DecodeError]);
  expect(classesOf(new OwnError(1, 'own', 'refused'))).toEqual([EtcdError, OwnError]);
  expect([new Error('other'), undefined, 'text'].flatMap(classesOf)).toEqual([]);
});
