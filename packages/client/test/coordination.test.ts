import { utf8Decode, utf8Encode } from '@reknit/base';
import {
  createKeyValue,
  createLeaseGrantResponse,
  createRangeResponse,
  createResponseHeader,
  createResponseOp,
  createTxnResponse,
  createWatchResponse,
  decodeTxnRequest,
  decodeWatchRequest,
  encodeLeaseGrantResponse,
  encodeTxnResponse,
  encodeWatchResponse,
  type KeyValue,
} from '@reknit/etcd-api';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { type Client, compare, createClient, LeaseLostError } from '../src/index.js';
import { ok, ScriptedTransport, settled } from './scripted-transport.js';

const TXN = '/etcdserverpb.KV/Txn';
const GRANT = '/etcdserverpb.Lease/LeaseGrant';
const OWN = 'name/5eed';

const header = createResponseHeader({ revision: 40 });
const kv = (key: string, createRevision: number): KeyValue =>
  createKeyValue({ key: utf8Encode(key), createRevision, lease: BigInt(`0x${key.split('/')[1]}`) });
function txnAnswer(succeeded: boolean, kvs: KeyValue[]) {
  const responses = [createResponseOp({ responseRange: createRangeResponse({ kvs }) })];
  return ok(encodeTxnResponse(createTxnResponse({ header, succeeded, responses })));
}
const ahead = (...kvs: KeyValue[]) => txnAnswer(true, kvs);
const enqueuedBefore = txnAnswer(false, [kv(OWN, 31)]);

class Scene {
  readonly transport: ScriptedTransport = new ScriptedTransport();
  readonly client: Client = createClient({ endpoints: ['a:1', 'b:1'], transport: this.transport });

  /** Answers the call that waits, which must be to this path. */
  async answer(path: string, outcome: Parameters<ScriptedTransport['calls'][number]['answer']>[0]): Promise<void> {
    await settled();
    const call = this.transport.calls.find((one) => one.pending);
    expect(call?.request.path).toBe(path);
    call?.answer(outcome);
    await settled();
  }

  grant = (): Promise<void> =>
    this.answer(GRANT, ok(encodeLeaseGrantResponse(createLeaseGrantResponse({ ID: 0x5eedn, TTL: 10 }))));
}

describe('a lock', () => {
  test('is taken under the key name/lease, by a transaction that creates it', async () => {
    const scene = new Scene();
    const locked = scene.client.lock('name');
    await scene.grant();
    const { compare: conditions, success } = decodeTxnRequest(scene.transport.calls.at(-1)!.request.message);
    const { key, lease } = success[1]!.requestPut!;
    expect([utf8Decode(key), lease, conditions[0]?.createRevision]).toEqual([OWN, 0x5eedn, 0]);
    await scene.answer(TXN, ahead());
    const lock = await locked;
    expect([lock.token, utf8Decode(lock.key)]).toEqual([40, OWN]);
    expect(lock.fence).toEqual({ ...compare.createRevision(lock.key, '=', 40), absolute: true });
  });

  test('whose request was lost finds its own place when it asks again', async () => {
    const scene = new Scene();
    const locked = scene.client.lock('name');
    await scene.grant();
    await scene.answer(TXN, { kind: 'lost', cause: 'connection reset' });
    await scene.answer(TXN, enqueuedBefore);
    await scene.answer(TXN, ahead());
    expect((await locked).token).toBe(31);
  });

  test('waits for the one before it to go, then looks again', async () => {
    const scene = new Scene();
    const locked = scene.client.lock('name');
    await scene.grant();
    await scene.answer(TXN, ahead(kv('name/1', 39)));
    await scene.transport.pass(0);
    const stream = scene.transport.streams[0]!;
    const { key, startRevision, filters } = decodeWatchRequest(stream.sent[0]!).createRequest!;
    expect([utf8Decode(key), startRevision, filters]).toEqual(['name/1', 41, [0]]);
    stream.say(encodeWatchResponse(createWatchResponse({ header, created: true })));
    stream.say(encodeWatchResponse(createWatchResponse({ canceled: true, compactRevision: 50 })));
    await scene.answer(TXN, ahead());
    await locked;
    expect(stream.cancelled).toBe(true);
  });

  test('is not held by whose key is gone when its turn comes', async () => {
    const scene = new Scene();
    const failed = expect(scene.client.lock('name')).rejects.toBeInstanceOf(LeaseLostError);
    await scene.grant();
    await scene.answer(TXN, enqueuedBefore);
    await scene.answer(TXN, txnAnswer(false, []));
    await failed;
  });

  test('watches its key only if it is held for a while, and then from when it was taken', async () => {
    const scene = new Scene();
    const locked = scene.client.lock('name', { timeoutMs: 20 });
    await scene.grant();
    await scene.answer(TXN, ahead());
    await scene.transport.pass(40);
    expect(scene.transport.streams).toEqual([]);
    await scene.transport.pass(20);
    const { key, startRevision } = decodeWatchRequest(scene.transport.streams[0]!.sent[0]!).createRequest!;
    expect([utf8Decode(key), startRevision, (await locked).signal.aborted]).toEqual([OWN, 41, false]);
  });

  test('with a time limit tries for all of it, and says that no member answered', async () => {
    const scene = new Scene();
    const failed = expect(scene.client.lock('name', { timeoutMs: 12_000 })).rejects.toMatchObject({
      message: expect.stringContaining('within 12000 ms: no member'),
      detailCode: 'error.store-unavailable',
    });
    await scene.transport.pass(12_000);
    await failed;
    expect(scene.transport.timers).toBe(0);
  });

  test('with a time limit that is too short for an answer does not say that the store is away', async () => {
    const scene = new Scene();
    const failed = scene.client.lock('name', { timeoutMs: 5 }).catch((error) => error);
    await scene.transport.pass(5);
    expect(await failed).toMatchObject({ reason: 'timeout', message: expect.stringContaining('use tryLock') });
    expect((await failed).detailCode).toBeUndefined();
  });

  test.each([
    ['error.lock-held', 'serves'],
    ['error.store-unavailable', 'goes away'],
  ])('that times out in the queue has the code %s if the store %s', async (detailCode, store) => {
    const scene = new Scene();
    const locked = scene.client.lock('name', { timeoutMs: 2000 });
    const failed = expect(locked).rejects.toMatchObject({ reason: 'timeout', detailCode });
    await scene.grant();
    await scene.answer(TXN, ahead(kv('name/1', 39)));
    for (let step = 0; step < 25; step++) {
      await scene.transport.pass(100);
      if (store === 'goes away') for (const stream of [...scene.transport.streams]) stream.end();
    }
    await failed;
  });

  test("gives the work's error after the time of one call, if no member answers its release", async () => {
    const scene = new Scene();
    const ended = vi.fn();
    scene.client.withLock('name', () => Promise.reject(new Error('declined'))).catch(ended);
    await scene.grant();
    await scene.answer(TXN, ahead());
    await scene.transport.pass(5000);
    expect(ended).toHaveBeenCalledWith(new Error('declined'));
  });

  test('is given up when its lease is lost while no member answers', async () => {
    const scene = new Scene();
    const failed = expect(scene.client.lock('name')).rejects.toMatchObject({ reason: 'lease-lost' });
    await scene.grant();
    await scene.answer(TXN, ahead(kv('name/1', 39)));
    await scene.transport.pass(40_000);
    await failed;
    expect(scene.transport.timers).toBe(0);
  });
});

test('a missing name is refused, so that unrelated callers do not share a lock', async () => {
  const { client } = new Scene();
  await expect(client.withLock(undefined, () => 1)).rejects.toThrow('must be a string, not undefined');
  await expect(client.tryLock(undefined)).rejects.toThrow(TypeError);
  expect(() => client.semaphore(undefined, 2)).toThrow(TypeError);
});

test('lock and election warn once of a name that is neither a string nor a number, and use it as text', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const scene = new Scene();
  expect([scene.client.election('e').name, scene.client.election(7).name]).toEqual(['e', '7']);
  expect(warn).not.toHaveBeenCalled();
  const locked = scene.client.lock(['a', 'b']);
  await scene.grant();
  await scene.answer(TXN, ahead());
  expect((await locked).name).toBe('a,b');
  void scene.client.lock(undefined);
  scene.client.election(undefined);
  expect(warn.mock.calls.map(([message]) => message)).toEqual([
    'reknit: lock takes one string as its name, not an array; it uses the name "a,b"',
    'reknit: election takes one string as its name, not undefined; it uses the name "undefined"',
  ]);
});

test('comparisons say what they compare', () => {
  expect(compare.value('k', '=', 'v')).toEqual({ key: 'k', value: 'v', target: 3, result: 0 });
  expect(compare.version('k', '>', 1)).toEqual({ key: 'k', version: 1, target: 0, result: 1 });
  expect(compare.modRevision('k', '<', 7)).toEqual({ key: 'k', modRevision: 7, target: 2, result: 2 });
  expect(compare.lease('k', '!=', 0n)).toEqual({ key: 'k', lease: 0n, target: 4, result: 3 });
  expect(compare.exists('k')).toEqual({ key: 'k', createRevision: 0, target: 1, result: 1 });
});
