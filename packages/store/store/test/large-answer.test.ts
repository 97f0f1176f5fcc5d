import { concatBytes } from '@reknit/base';
import { createResponseHeader, encodeTxnResponse } from '@reknit/etcd-api';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isLarge, largeAnswerJob } from '../src/api/large-answer.js';
import { txnResponse } from '../src/api/responses.js';

const header = createResponseHeader({ clusterId: 1n, memberId: 2n, revision: 3, raftTerm: 4 });
const keyValueOf = (size: number) => ({
  key: Uint8Array.of(size),
  value: new Uint8Array(size).fill(size),
  createRevision: 1,
  modRevision: 2,
  version: 1,
  lease: 0n,
});
const kv = fc.constantFrom(0, 100, 20_000, 70_000).map(keyValueOf);
const kvs = fc.array(kv, { maxLength: 6 });
const of = (kind: string, fields: object) => fc.record({ kind: fc.constant(kind), result: fc.record(fields) });
const { txn } = fc.letrec((tie) => ({
  txn: of('txn', { succeeded: fc.boolean(), responses: fc.array(tie('operation'), { maxLength: 4 }) }),
  operation: fc.oneof(
    { maxDepth: 2 },
    of('put', { prevKv: fc.option(kv, { nil: undefined }) }),
    of('range', { kvs, more: fc.boolean(), count: fc.nat(9) }),
    of('delete', { prevKvs: kvs, deleted: fc.nat(9) }),
    tie('txn'),
  ),
}));

function encodedInSteps(answer) {
  const job = largeAnswerJob(header, answer);
  for (let steps = 1; ; steps++) {
    const served = job.step();
    if (served !== undefined) return { steps, bytes: concatBytes([served.response, ...served.more]) };
  }
}

test('the pieces of an answer are the bytes of the whole', async () => {
  const isTheSame = (answer): boolean =>
    Buffer.compare(encodedInSteps(answer).bytes, encodeTxnResponse(txnResponse(header, answer.result))) === 0;
  await fc.assert(fc.property(txn, isTheSame));
});

test('only a large answer is sliced, into steps of less than 64 KiB', () => {
  const deletion = (count: number) => ({
    kind: 'delete',
    result: { deleted: count, prevKvs: Array(count).fill(keyValueOf(1000)) },
  });
  expect([isLarge(deletion(100)), isLarge(deletion(1000))]).toEqual([false, true]);
  expect(encodedInSteps(deletion(1000)).steps).toBeGreaterThan(16);
});
