// One connection that makes the load's requests, by gRPC or through the JSON gateway.
import { ROUTE_METADATA } from '@reknit/etcd-api';
import { Calls, type OnMessage } from '../http2/calls.js';
import { type ConnectionEvents, Link, type Protocol } from '../http2/connection.js';
import { requestHeaders } from '../http2/request-headers.js';
import { GatewayCalls, GatewayPuts } from './gateway-calls.js';
import { METHODS, type RequestKind, RequestMessages, type RequestSource } from './requests.js';

/** These are the other ways in which etcd's API can be reached. The gateway is measured with puts only. */
export type Transport = 'tls' | 'gateway';

export interface RequestCalls extends Protocol {
  readonly inFlight: number;
  /** The number of calls that the server allows in flight. */
  readonly streamsMax: number;
  readonly firstRefusal?: string | undefined;
  readonly mayCall: (messageBytes: number) => boolean;
  /** Call it only after `mayCall`. The message is copied. */
  readonly call: (message: Uint8Array, now: number) => void;
}

export type RequestLink = Link<RequestCalls>;

export interface RequestTarget {
  readonly kind: RequestKind;
  readonly port: number;
  readonly transport?: Transport | undefined;
  /** The deadline in gRPC's notation. */
  readonly deadline?: string;
  readonly keyspace?: string | undefined;
  /** With it the requests ask for route hints, and it gets the replies. */
  readonly onHinted?: OnMessage | undefined;
}

export function connectRequests(target: RequestTarget, events: ConnectionEvents): RequestLink {
  const onReply = (sentAt: number, bytes: number): void => events.reply(sentAt, bytes, link.now);
  const link: RequestLink = new Link<RequestCalls>(
    target.port,
    protocolOf(target, onReply),
    events,
    target.transport === 'tls' ? 'tls' : 'plain',
  );
  return link;
}

function protocolOf(
  { kind, port, deadline, transport, keyspace, onHinted }: RequestTarget,
  onReply: (sentAt: number, bytes: number) => void,
): RequestCalls {
  if (transport === 'gateway') return new GatewayCalls(onReply);
  const more = {
    ...(deadline === undefined ? {} : { 'grpc-timeout': deadline }),
    ...(keyspace === undefined ? {} : { 'reknit-keyspace': keyspace }),
    ...(onHinted === undefined ? {} : { [ROUTE_METADATA]: 'true' }),
  };
  return new Calls(requestHeaders(`127.0.0.1:${port}`, METHODS[kind], more), onReply, onHinted);
}

export function requestsOf(kind: RequestKind, transport?: Transport): RequestSource {
  return transport === 'gateway' ? new GatewayPuts() : new RequestMessages(kind);
}
