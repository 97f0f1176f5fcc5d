// Each new stream becomes a call or a plain HTTP request, or is refused.
import { unreachable } from '@reknit/base';
import { Call, type CallEnvironment } from '../call.js';
import { DISCARD, type HttpOutput, type HttpReceiver } from '../http-exchange.js';
import type { RequestHead } from '../request-head.js';
import type { HttpHead } from '../server.js';
import type { FramedStream, RequestReceiver } from './stream.js';

export type OpenHttp = (head: HttpHead, output: HttpOutput) => HttpReceiver;

export function openRequest(stream: FramedStream, environment: CallEnvironment, openHttp: OpenHttp): RequestReceiver {
  const { head } = stream;
  const { request } = head;
  switch (request.kind) {
    case 'call': {
      const call = new Call(stream, request.method, request.timeout, environment, request.counters);
      call.begin();
      return call;
    }
    case 'refused':
      stream.sendStatus(request.failure);
      return DISCARD;
    case 'http':
      return openHttp({ method: head.method, path: head.path, headers: fieldsOf(head) }, stream);
    default:
      return unreachable(request);
  }
}

function fieldsOf({ headers, authority }: RequestHead): Record<string, string> {
  // Clients choose the names: `constructor` is one like any other.
  const fields: Record<string, string> = Object.create(null);
  for (let at = 0; at < headers.length; at += 2) {
    const name = headers[at]!;
    if (name.startsWith(':')) continue;
    const earlier = fields[name];
    fields[name] = earlier === undefined ? headers[at + 1]! : `${earlier}, ${headers[at + 1]}`;
  }
  fields.host = authority;
  return fields;
}
