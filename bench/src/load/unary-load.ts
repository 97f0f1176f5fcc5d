// Makes a number of requests. Closed loop: so many in flight, the next one leaves when a reply has come. Open loop: requests are
// due at a constant rate, whatever becomes of the others, and their latency counts from when they were due: what waits for a
// stalled server, or for us, is charged with its wait.
import { connectRequests, type RequestCalls, type RequestLink, type RequestTarget, requestsOf } from './calls-of.js';
import type { Listen } from './jobs.js';
import { type Measured, Measurement } from './measurement.js';
import { type RequestSource, VALUE_BYTES } from './requests.js';
import { Router, type Routing } from './routing.js';
import { Schedule } from './schedule.js';

/** A closed loop gives the requests in flight over all connections, and an open loop the requests per second. */
export type Pace = { readonly inFlight: number } | { readonly perSecond: number };

export interface UnaryJob extends Omit<RequestTarget, 'port' | 'deadline' | 'onHinted'> {
  /** Connections are assigned to these ports in turn. */
  readonly ports: readonly number[];
  readonly connections: number;
  /** Without it a request takes any connection that has room. */
  readonly routing?: Routing | undefined;
  readonly pace: Pace;
  readonly requests: number;
  /** The first of `keys` keys: puts go through them in order, reads in another one. */
  readonly firstKey: number;
  readonly keys: number;
}

export interface UnaryResult extends Measured {
  readonly requests: number;
  readonly refused: number;
  readonly firstRefusal?: string | undefined;
  /** The time from the first request to the last reply. */
  readonly seconds: number;
}

/** This stride keeps reads from following the order in which the keys were written. */
const RANGE_STRIDE = 7919;
const TICK_MS = 1;
/** A load that follows hints allows one more request in flight for each reply, so that it knows the routes before it is full. */
const FIRST_IN_FLIGHT = 32;

/** If it is told to stop, it makes one more request, and waits for all replies. */
export function runUnaryLoad(job: UnaryJob, listen?: Listen): Promise<UnaryResult> {
  const load = new UnaryLoad(job);
  listen?.(() => load.stop());
  return load.result;
}

class UnaryLoad extends Measurement<UnaryResult> {
  #job: UnaryJob;
  readonly #messages: RequestSource;
  readonly #links: readonly RequestLink[];
  readonly #router: Router | undefined;
  /** The limit per connection in a closed loop without routing. */
  readonly #inFlightMax: number;
  /** A put's reply is a header; a range's must hold the value. */
  readonly #replyBytesMin: number;
  #timer: NodeJS.Timeout | undefined;
  #waiting: number;
  #sent = 0;
  #refused = 0;

  constructor(job: UnaryJob) {
    super();
    this.#job = job;
    this.#messages = requestsOf(job.kind, job.transport);
    this.#replyBytesMin = job.kind === 'put' ? 1 : VALUE_BYTES;
    this.#inFlightMax = 'inFlight' in job.pace ? job.pace.inFlight / job.connections : Number.POSITIVE_INFINITY;
    this.#waiting = job.connections;
    this.#router = job.routing && new Router(job.routing, job.connections);
    this.#links = Array.from({ length: job.connections }, (_, at) => this.#connect(at));
  }

  stop(): void {
    this.#job = { ...this.#job, requests: Math.min(this.#job.requests, this.#sent + 1) };
  }

  #connect(at: number): RequestLink {
    let settled = false;
    const { kind, transport, keyspace, ports, routing } = this.#job;
    const onHinted = routing === 'hints' ? (reply: Uint8Array): void => this.#router!.learn(at, reply) : undefined;
    const link = connectRequests(
      { kind, port: ports[at % ports.length]!, transport, keyspace, onHinted },
      {
        reply: (sentAt, bytes, now) => this.#reply(sentAt, bytes, now),
        turn: (now) => {
          if (settled) return this.#fill(link.protocol, now);
          settled = true;
          this.#connected(link.protocol);
        },
        closed: (cause) => this.fail(`a connection of the load ended: ${cause}`),
      },
    );
    return link;
  }

  /** All connections begin together, when the last one is open. */
  #connected({ streamsMax }: RequestCalls): void {
    if ('inFlight' in this.#job.pace && streamsMax < this.#inFlightMax) {
      return this.fail(`the server allows ${streamsMax} requests in flight on a connection`);
    }
    if (--this.#waiting > 0) return;
    this.startClocks();
    if ('perSecond' in this.#job.pace) return this.#openLoop(new Schedule(this.startedAt, this.#job.pace.perSecond));
    for (const link of this.#links) {
      this.#fill(link.protocol, this.startedAt);
      link.flush();
    }
  }

  #fill(calls: RequestCalls, now: number): void {
    if (this.startedAt === 0 || 'perSecond' in this.#job.pace) return;
    if (this.#router !== undefined) return this.#fillRouted(this.#job.pace.inFlight, now);
    while (this.#sent < this.#job.requests && calls.inFlight < this.#inFlightMax && calls.mayCall(this.#messages.length)) {
      this.#call(calls, now);
    }
  }

  /** A reply on one connection makes room for a request on any other. */
  #fillRouted(inFlight: number, now: number): void {
    const answered = this.latency.total + this.#refused;
    const window = this.#job.routing === 'hints' ? Math.min(inFlight, FIRST_IN_FLIGHT + answered) : inFlight;
    while (this.#sent < Math.min(this.#job.requests, answered + window)) {
      const calls = this.#nextCalls();
      if (!calls.mayCall(this.#messages.length)) break;
      this.#call(calls, now);
    }
    for (const link of this.#links) link.flush();
  }

  #nextCalls(): RequestCalls {
    return this.#links[this.#router?.connectionOf(this.#nextKey()) ?? this.#sent % this.#links.length]!.protocol;
  }

  #nextKey(): number {
    const { firstKey, keys, kind } = this.#job;
    return firstKey + ((this.#sent * (kind === 'put' ? 1 : RANGE_STRIDE)) % keys);
  }

  #openLoop(schedule: Schedule): void {
    this.#timer = setInterval(() => {
      this.#callDue(schedule, performance.now());
      for (const link of this.#links) link.flush();
    }, TICK_MS);
  }

  /** A request that no connection can take now stays due, and its wait counts as latency. */
  #callDue(schedule: Schedule, now: number): void {
    while (this.#sent < this.#job.requests) {
      const protocol = this.#nextCalls();
      if (!protocol.mayCall(this.#messages.length)) return;
      const due = schedule.next(now);
      if (due === undefined) return;
      this.#call(protocol, due);
    }
  }

  #call(calls: RequestCalls, at: number): void {
    calls.call(this.#messages.at(this.#nextKey()), at);
    this.#sent++;
  }

  #reply(sentAt: number, bytes: number, now: number): void {
    if (bytes >= this.#replyBytesMin) this.latency.add((now - sentAt) * 1000);
    else this.#refused++;
    if (this.latency.total + this.#refused === this.#job.requests) this.#finish(now);
  }

  #finish(now: number): void {
    this.succeed({
      requests: this.#job.requests,
      refused: this.#refused,
      firstRefusal: this.#links.map(({ protocol }) => protocol.firstRefusal).find((text) => text !== undefined),
      seconds: (now - this.startedAt) / 1000,
    });
  }

  protected override close(): void {
    clearInterval(this.#timer);
    for (const link of this.#links) link.close();
  }
}
