// Turns an answer of `node:http` into that of `fetch`.
import type { IncomingMessage } from 'node:http';
import type { Readable } from 'node:stream';

const STATUSES_WITHOUT_BODY: readonly number[] = [204, 205, 304];

export function responseOf(answer: IncomingMessage): Response {
  const { statusCode: status = 500 } = answer;
  const headers = Object.entries(answer.headers).map(([name, value]): [string, string] => [name, String(value)]);
  const isEmpty = STATUSES_WITHOUT_BODY.includes(status);
  if (isEmpty) answer.resume();
  return new Response(isEmpty ? null : streamOf(answer), { status, headers });
}

/** `Readable.toWeb` is experimental in Node.js 20. */
function streamOf(answer: Readable): ReadableStream<Uint8Array> {
  const chunks = answer[Symbol.asyncIterator]();
  return new ReadableStream({
    pull: async (controller) => {
      const { done, value } = await chunks.next();
      if (done) controller.close();
      else controller.enqueue(value);
    },
    cancel: () => void answer.destroy(),
  });
}
