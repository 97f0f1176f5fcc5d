// By the rules of etcd's Go client, as its source has them for calls that change something.
import type { CallOutcome, Transport } from '@reknit/client';
import { expect, test } from 'vitest';
import { writeAsEtcdsClient } from '../src/load/repeating-writer.js';

const status = (code: number, message = ''): CallOutcome => ({ kind: 'status', code, message });
const DONE: CallOutcome = { kind: 'response', message: new Uint8Array(0) };

/** Answers in turn, and passes over all waits. @returns where it was sent */
async function sentTo(endpoints: readonly string[], ...outcomes: readonly CallOutcome[]): Promise<readonly string[]> {
  const sent: string[] = [];
  let now = 0;
  const transport: Pick<Transport, 'call' | 'now' | 'after'> = {
    now: () => now,
    after: (delay, callback) => {
      const timer = setImmediate(() => {
        now += delay;
        callback();
      });
      return { cancel: () => clearImmediate(timer) };
    },
    call: ({ endpoint }, done) => {
      const outcome = outcomes[sent.push(endpoint) - 1];
      if (outcome !== undefined) queueMicrotask(() => done(outcome));
      return { cancel: () => 'sent' };
    },
  };
  const acknowledged = await writeAsEtcdsClient(transport as Transport, endpoints, {
    path: '/etcdserverpb.KV/Put',
    message: new Uint8Array(0),
    timeoutMs: 1000,
  });
  expect(acknowledged).toBe(outcomes[sent.length - 1] === DONE);
  return sent;
}

test.each([
  ['a deadline that is over for the server', status(4, 'context deadline exceeded')],
  ['a cancellation by the server', status(1)],
  ['a stream that was refused', { kind: 'unsent', cause: '' } as const],
  ['no connection, in these words', status(14, 'there is no connection available')],
  ['a learner’s refusal', status(9, 'etcdserver: rpc not supported for learner')],
])('a write is sent again after %s, elsewhere', async (_what, outcome) => {
  expect(await sentTo(['a', 'b'], outcome, outcome, DONE)).toEqual(['a', 'b', 'a']);
});

test.each([
  ['a time-out in the words of etcd', status(14, 'etcdserver: request timed out')],
  ['a lost connection', { kind: 'lost', cause: '' } as const],
  ['an answer', DONE],
  ['a refusal', status(8, 'etcdserver: too many requests')],
])('a write is not sent again after %s', async (_what, outcome) => {
  expect(await sentTo(['a', 'b'], outcome)).toEqual(['a']);
});

test('a write without an answer ends with its time', async () => {
  expect(await sentTo(['a'])).toEqual(['a']);
});
