// A gRPC client of the etcd API that shares no code with Reknit: @grpc/grpc-js and protobufjs.
// In its messages bytes are strings, enums are names, and 64-bit integers are numbers if they fit and strings otherwise.
import { EventEmitter, once } from 'node:events';
import { fileURLToPath } from 'node:url';
import * as grpc from '@grpc/grpc-js';
import protobuf from 'protobufjs';

// biome-ignore lint/suspicious/noExplicitAny: the shapes come from .proto files at run time.
export type Message = any;
export type Metadata = Readonly<Record<string, string>>;

/** This ends a call that hangs, and says nothing about speed. */
export const PATIENCE_MS = 60_000;

const HEALTH = `syntax = "proto3"; package grpc.health.v1;
  message Question { string service = 1; }
  message Answer { enum Status { UNKNOWN = 0; SERVING = 1; NOT_SERVING = 2; SERVICE_UNKNOWN = 3; } Status status = 1; }
  service Health { rpc Check(Question) returns (Answer); rpc Watch(Question) returns (stream Answer); }`;

const root = new protobuf.Root();
root.resolvePath = (_origin, file) => fileURLToPath(new URL(`../../packages/etcd-api/proto/${file}`, import.meta.url));
root.loadSync(['v3lockpb/lock.proto', 'v3electionpb/election.proto'], { keepCase: true });
protobuf.parse(HEALTH, root);
root.resolveAll();

/** etcd's method names are unique, so `Put` is enough. The health service's are `Health.Check` and `Health.Watch`. */
const methods = new Map(
  ['KV', 'Watch', 'Lease', 'Cluster', 'Maintenance', 'Auth']
    .map((name) => `etcdserverpb.${name}`)
    .concat('v3lockpb.Lock', 'v3electionpb.Election', 'grpc.health.v1.Health')
    .flatMap((service) =>
      root.lookupService(service).methodsArray.map((method) => {
        const name = service.endsWith('Health') ? `Health.${method.name}` : method.name;
        return [name, { path: `/${service}/${method.name}`, method }] as const;
      }),
    ),
);

function mapScalars(type: protobuf.Type, message: Message, map: (value: Message, type: string) => unknown): Message {
  const entries = Object.entries(message).map(([name, value]) => {
    const field = type.fields[name];
    if (field === undefined) throw new Error(`${type.name} has no field ${name}`);
    const { resolvedType } = field;
    const one = (each: Message): unknown => {
      if (each === null || each === undefined) return undefined;
      return resolvedType instanceof protobuf.Type ? mapScalars(resolvedType, each, map) : map(each, field.type);
    };
    return [name, Array.isArray(value) ? value.map(one) : one(value)];
  });
  return Object.fromEntries(entries);
}

function codecOf(name: string) {
  const { path, method } = methods.get(name)!;
  const [request, response] = [method.resolvedRequestType!, method.resolvedResponseType!];
  const toWire = (value: Message, type: string): unknown => (type === 'bytes' ? Buffer.from(value, 'latin1') : value);
  const fromWire = (value: Message, type: string): unknown => {
    if (type === 'bytes') return Buffer.from(value).toString('latin1');
    return type.endsWith('64') && Number.isSafeInteger(Number(value)) ? Number(value) : value;
  };
  const encode = (message: Message): Buffer =>
    Buffer.from(request.encode(request.fromObject(mapScalars(request, message, toWire))).finish());
  const decode = (bytes: Buffer): Message =>
    mapScalars(response, response.toObject(response.decode(bytes), { longs: String, enums: String, defaults: true }), fromWire);
  return [path, encode, decode] as const;
}

/** Its message is the code's name and the server's text, as in `NOT_FOUND etcdserver: member not found`. */
export class Refusal extends Error {
  constructor({ code, details }: grpc.StatusObject) {
    super(`${grpc.status[code]} ${details}`);
  }
}

export class Stream {
  readonly #call: grpc.ClientDuplexStream<Message, Message>;
  readonly #received: Message[] = [];
  readonly #changes = new EventEmitter();
  #status: grpc.StatusObject | undefined;
  #isDrained = false;

  constructor(call: grpc.ClientDuplexStream<Message, Message>) {
    this.#call = call;
    call.on('data', (message) => this.#received.push(message));
    call.on('status', (status) => {
      this.#status = status;
    });
    for (const event of ['end', 'error']) {
      call.on(event, () => {
        this.#isDrained = true;
      });
    }
    for (const event of ['data', 'status', 'end', 'error']) call.on(event, () => this.#changes.emit('change'));
  }

  send(message: Message): this {
    this.#call.write(message);
    return this;
  }

  halfClose(): this {
    this.#call.end();
    return this;
  }

  cancel(): void {
    this.#call.cancel();
  }

  /** Rejects with the stream's status, also if that is OK, once no message is left. */
  async next(): Promise<Message> {
    while (this.#received.length === 0) {
      if (this.#isDrained && this.#status !== undefined) throw new Refusal(this.#status);
      await once(this.#changes, 'change');
    }
    return this.#received.shift();
  }
}

interface ClientTls {
  readonly ca: Buffer;
  readonly serverName: string;
  readonly cert?: Buffer;
  readonly key?: Buffer;
}

export class Client {
  readonly #channel: grpc.Client;

  constructor(url: string, tls?: ClientTls) {
    const { protocol, host } = new URL(url);
    const credentials =
      protocol === 'https:' ? grpc.credentials.createSsl(tls?.ca, tls?.key, tls?.cert) : grpc.credentials.createInsecure();
    this.#channel = new grpc.Client(host, credentials, {
      'grpc.max_receive_message_length': -1,
      'grpc.enable_http_proxy': 0,
      ...(tls && { 'grpc.ssl_target_name_override': tls.serverName }),
    });
  }

  call(name: string, request: Message = {}, metadata: Metadata = {}, timeoutMs = PATIENCE_MS): Promise<Message> {
    return new Promise((resolve, reject) => {
      const options = { deadline: Date.now() + timeoutMs };
      this.#channel.makeUnaryRequest(...codecOf(name), request, metadataOf(metadata), options, (error, response) =>
        error ? reject(new Refusal(error)) : resolve(response),
      );
    });
  }

  /** Opens any method as a stream, which is how a unary call can be cancelled, too. */
  stream(name: string, metadata: Metadata = {}): Stream {
    const options = { deadline: Date.now() + PATIENCE_MS };
    return new Stream(this.#channel.makeBidiStreamRequest(...codecOf(name), metadataOf(metadata), options));
  }

  close(): void {
    this.#channel.close();
  }
}

function metadataOf(entries: Metadata): grpc.Metadata {
  const metadata = new grpc.Metadata();
  for (const [name, value] of Object.entries(entries)) metadata.set(name, value);
  return metadata;
}
