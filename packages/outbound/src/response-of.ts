// Turns an answer of `node:http` into that of `fetch`.
import type { IncomingMessage } from 'node:http';

const STATUSES_WITHOUT_BODY: readonly number[] = [204, 205, 304];

export function responseOf(answer: IncomingMessage): Response {
  const { statusCode: status = 500 } = answer;
  const headers = Object.entries(answer.headers).map(([name, value]): [string, string] => [name, String(value)]);
  const isEmpty = STATUSES_WITHOUT_BODY.includes(status);
  if (isEmpty) answer.resume();
  return new Response(isEmpty ? null : ReadableStream.from(answer), { status, headers });
}
