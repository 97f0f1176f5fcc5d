// This is gRPC's standard health service, grpc.health.v1.Health. The empty name and the name of each service have the same
// status: SERVING from the moment at which the member is ready until it closes.
import type { Millis } from '@reknit/base';
import { decodeAuthUserGetRequest } from '@reknit/etcd-api';
import { type Failure, type Method, type Services, Status, type StreamReply, type UnaryReply } from '@reknit/grpc';
import type { Timer } from '@reknit/runtime';
import { EtcdErrors } from '../errors.js';
import { type ApiMember, decoded } from './context.js';

const SERVICE = 'grpc.health.v1.Health';

/** Each is a `HealthCheckResponse`, whose only field is the status. */
const SERVING = Uint8Array.of(0x08, 1);
const NOT_SERVING = Uint8Array.of(0x08, 2);
const SERVICE_UNKNOWN = Uint8Array.of(0x08, 3);

const UNKNOWN: Failure = { code: Status.notFound, message: 'unknown service' };

/** While somebody watches, the status is looked at this often. */
const WATCH_INTERVAL: Millis = 200;

type ServingMember = Pick<ApiMember, 'runtime' | 'closed' | 'options' | 'housekeeping'> & { readonly isReady: boolean };

function statusOf(member: ServingMember): Uint8Array {
  const pauses = member.options.notServingWhileDefragmenting === true && member.housekeeping.defragmenting;
  return member.isReady && !member.closed && !pauses ? SERVING : NOT_SERVING;
}

/** Returns the methods by path. `services` is read at each call, so it may still grow. */
export function healthMethods(member: ServingMember, services: Services): Services {
  const watchers = new HealthWatchers(member);
  /** Fails the call and returns undefined if the request is malformed. */
  const asksForKnown = (request: Uint8Array, reply: Pick<UnaryReply, 'fail'>): boolean | undefined => {
    // A `HealthCheckRequest` has the same form as this message: one string in field 1.
    const name = decoded(decodeAuthUserGetRequest, request, reply)?.name;
    if (name === undefined) return undefined;
    return name === '' || Array.from(services.keys()).some((path) => path.startsWith(`/${name}/`));
  };
  const check: Method = {
    kind: 'unary',
    handle: (request, _context, reply) => {
      const isKnown = asksForKnown(request, reply);
      if (isKnown === true) reply.ok(statusOf(member));
      else if (isKnown === false) reply.fail(UNKNOWN);
    },
  };
  const watch: Method = {
    kind: 'server-stream',
    handle: (request, context, reply) => {
      const isKnown = asksForKnown(request, reply);
      if (isKnown === undefined) return;
      watchers.add(reply, isKnown ? statusOf(member) : SERVICE_UNKNOWN);
      context.onCancel(() => watchers.remove(reply));
    },
  };
  return new Map<string, Method>([
    [`/${SERVICE}/Check`, check],
    [`/${SERVICE}/Watch`, watch],
  ]);
}

class HealthWatchers {
  readonly #member: ServingMember;
  /** The status that each watcher was told last. */
  readonly #told: Map<StreamReply, Uint8Array> = new Map();
  #timer: Timer | undefined;

  constructor(member: ServingMember) {
    this.#member = member;
  }

  add(reply: StreamReply, status: Uint8Array): void {
    this.#told.set(reply, status);
    reply.send(status);
    this.#plan();
  }

  remove(reply: StreamReply): void {
    this.#told.delete(reply);
  }

  #plan(): void {
    if (this.#told.size > 0) this.#timer ??= this.#member.runtime.clock.after(WATCH_INTERVAL, () => this.#look());
  }

  #look(): void {
    this.#timer = undefined;
    const status = statusOf(this.#member);
    for (const [reply, told] of this.#told) {
      if (told !== status && told !== SERVICE_UNKNOWN) {
        this.#told.set(reply, status);
        reply.send(status);
      }
      if (this.#member.closed && this.#told.delete(reply)) reply.fail(EtcdErrors.stopped);
    }
    this.#plan();
  }
}
