// Sessions between simulated processes. Within a session frames arrive in order, except where a fault says otherwise:
// one may be lost, doubled or overtaken without the session breaking, which is harsher than TCP. Over a cut link
// nothing arrives, not even the news that a session ended; that news is repeated for a while, as TCP would.
import type { Millis } from '@reknit/base';
import { type Address, parseAddress } from '../address.js';
import type { CloseReason, Listener, Network, Session, SessionHandlers } from '../network.js';
import { Endpoint, type EndpointNetwork } from './endpoint.js';
import type { Link, Links } from './links.js';
import { CloseEvent, FrameEvent, type Receiver } from './network-events.js';
import { CallbackEvent, type PeersSee, type SimulatedProcess } from './process.js';
import type { Timeline } from './timeline.js';
import type { TracedMachine } from './trace.js';

const FRAME_HEADER_BYTES = 8;
/** The end of a session is announced again over a cut link for 16 s in all, which is about as long as TCP tries. */
const CLOSE_RETRY_MS = 200;
const CLOSE_ATTEMPTS_MAX = 80;
/** Linux's longest interval between two retransmissions. */
const RETRANSMIT_MS_MAX = 120_000;
/** How often the receiver of a frame that takes long sees that it is arriving. */
const PROGRESS_EVERY_MS = 100;

/** Is told of each frame that arrives: its machines, when it was sent and when it arrived. */
export type FrameListener = (from: string, to: string, sentAt: Millis, at: Millis, bytes: number) => void;

type Accept = (session: Session) => SessionHandlers;

/** The part of a machine that the network uses. */
export interface NetworkMachine extends TracedMachine {
  /** A machine without power answers nothing, not even with a refusal. */
  readonly powered: boolean;
}

interface Bound {
  readonly process: SimulatedProcess;
  readonly accept: Accept;
}

export class SimulatedNetwork implements EndpointNetwork, Receiver {
  readonly links: Links;
  onFrame: FrameListener | undefined;
  readonly #timeline: Timeline;
  readonly #hostNamed: (name: string) => NetworkMachine | undefined;
  readonly #bound: Map<string, Bound> = new Map();
  readonly #endpoints: Map<SimulatedProcess, Set<Endpoint>> = new Map();
  /** The events that wait for a retransmission, in order, for each receiver. */
  readonly #held: Map<Endpoint, (FrameEvent | CloseEvent)[]> = new Map();

  constructor(timeline: Timeline, links: Links, hostNamed: (name: string) => NetworkMachine | undefined) {
    this.#timeline = timeline;
    this.links = links;
    this.#hostNamed = hostNamed;
  }

  /** Returns the network for this process. Its sessions and listeners end with it. */
  attach(process: SimulatedProcess): Network {
    this.#endpoints.set(process, new Set());
    process.onEnd((_exit, peers) => this.#detach(process, peers));
    return {
      listen: (address, accept, ready) => this.#listen(process, address, accept, ready),
      connect: (address, handlers) => this.#connect(process, address, handlers),
    };
  }

  transmit(from: Endpoint, frame: Uint8Array): void {
    const { faults, prng } = this.links;
    const link = from.link!;
    const begins = Math.max(this.#timeline.now, from.busyUntil);
    from.busyUntil = begins + (frame.length + FRAME_HEADER_BYTES) / faults.bytesPerMs;
    for (let at = begins + PROGRESS_EVERY_MS; at < from.busyUntil; at += PROGRESS_EVERY_MS)
      this.#progressAt(at, link, from.peer!);
    if (link.local) {
      this.#deliver(from, link, frame, this.#inOrder(from, this.links.arrival(link, from.busyUntil)));
      return;
    }
    if (link.cut && faults.retransmitMs === undefined) {
      this.#lostToCut(from);
      return;
    }
    if (prng.chance(faults.loss)) {
      from.process.record('frame-lost', frame.length);
      return;
    }
    if (prng.chance(faults.clog)) this.clog(link, from.process.machine, 2 * faults.clogMs * prng.next());
    const arrival = this.links.arrival(link, from.busyUntil);
    if (prng.chance(faults.reorder)) {
      from.process.record('frame-reordered', frame.length);
      this.#deliver(from, link, frame, arrival + prng.next() * faults.reorderMsMax);
    } else this.#deliver(from, link, frame, this.#inOrder(from, arrival));
    if (prng.chance(faults.duplication)) {
      from.process.record('frame-duplicated', frame.length);
      this.#deliver(from, link, frame.slice(), this.links.arrival(link, arrival));
    }
  }

  unsentBytes(from: Endpoint): number {
    return Math.max(0, Math.ceil((from.busyUntil - this.#timeline.now) * this.links.faults.bytesPerMs));
  }

  forget(endpoint: Endpoint): void {
    this.#endpoints.get(endpoint.process)?.delete(endpoint);
  }

  announceClose(from: Endpoint): void {
    if (from.peer === undefined || from.announced) return;
    from.announced = true;
    const link = from.link!;
    const arrival = this.#inOrder(from, this.links.arrival(link, Math.max(from.busyUntil, this.#timeline.now)));
    this.#timeline.at(arrival, new CloseEvent(this, link, from.peer, 'ended'));
  }

  frameArrives(event: FrameEvent): void {
    if (this.#hold(event)) return;
    const { link, target } = event;
    const sender = target.peer!;
    if (link.cut) this.#lostToCut(sender);
    else if (!this.#isPowered(target)) return;
    else if (target.state === 'closed') this.announceClose(target);
    else if (!link.local && this.links.prng.chance(this.links.faults.damage)) this.#damaged(target);
    else {
      this.onFrame?.(
        sender.process.machine.name,
        target.process.machine.name,
        event.sentAt,
        this.#timeline.now,
        event.frame.length,
      );
      target.process.dispatch(event);
    }
  }

  closeArrives(event: CloseEvent): void {
    if (this.#hold(event)) return;
    if (!event.link.cut) event.target.process.dispatch(event);
    else if (++event.attempts <= CLOSE_ATTEMPTS_MAX) this.#timeline.at(this.#timeline.now + CLOSE_RETRY_MS, event);
  }

  clog(link: Link, from: TracedMachine, duration: Millis): void {
    this.#timeline.trace.record(this.#timeline.now, from, 'clog', 0);
    link.cloggedUntil = Math.max(link.cloggedUntil, this.#timeline.now + duration);
  }

  #listen(process: SimulatedProcess, address: string, accept: Accept, ready: (error: Error | undefined) => void): Listener {
    const key = boundKey(process.machine, parseAddress(address));
    if (!process.alive) return { close: () => {} };
    if (this.#bound.has(key)) {
      const timer = process.after(0, 'callback', () => ready(new Error(`listen EADDRINUSE: address already in use ${address}`)));
      return { close: () => timer.cancel() };
    }
    const bound: Bound = { process, accept };
    this.#bound.set(key, bound);
    const timer = process.after(0, 'callback', () => ready(undefined));
    return {
      close: () => {
        timer.cancel();
        if (this.#bound.get(key) === bound) this.#bound.delete(key);
      },
    };
  }

  #connect(process: SimulatedProcess, text: string, handlers: SessionHandlers): Session {
    const address = parseAddress(text);
    const endpoint = new Endpoint(process, this, text, 'connecting');
    endpoint.handlers = handlers;
    if (!process.alive) return endpoint;
    process.record('connect', 0);
    this.#endpoints.get(process)!.add(endpoint);
    const host = this.#hostOf(process, address);
    const failure = host === undefined ? 0 : this.links.faults.connectMsMax;
    this.#timeline.callAt(this.#timeline.now + failure, () => {
      if (endpoint.state === 'connecting') this.#closeAs(endpoint, 'failed');
    });
    if (host !== undefined) this.#knock(endpoint, host, boundKey(host, address));
    return endpoint;
  }

  /** Simulates a connection attempt: the way there, the listener's answer and the way back. A cut may hit each of them. */
  #knock(endpoint: Endpoint, host: NetworkMachine, key: string): void {
    const there = this.links.link(endpoint.process.machine, host);
    const back = this.links.link(host, endpoint.process.machine);
    this.#timeline.callAt(this.links.arrival(there, this.#timeline.now), () => {
      if (there.cut || back.cut || !host.powered) return;
      const bound = this.#bound.get(key);
      const answered = this.links.arrival(back, this.#timeline.now);
      const acceptor = bound === undefined ? undefined : this.#accept(endpoint, bound, back, answered);
      this.#timeline.callAt(answered, () => this.#answered(endpoint, acceptor, there));
    });
  }

  #answered(endpoint: Endpoint, acceptor: Endpoint | undefined, there: Link): void {
    const { process } = endpoint;
    if (acceptor === undefined) {
      if (endpoint.state !== 'connecting') return;
      process.record('refuse', 0);
      this.#closeAs(endpoint, 'refused');
      return;
    }
    endpoint.peer = acceptor;
    endpoint.link = there;
    if (endpoint.state === 'closed') this.announceClose(endpoint);
    else process.dispatch(new CallbackEvent(process, 'open', () => endpoint.open()));
  }

  #accept(connector: Endpoint, { process, accept }: Bound, back: Link, answered: Millis): Endpoint {
    const acceptor = new Endpoint(process, this, `${connector.process.machine.name}:0`, 'open');
    acceptor.peer = connector;
    acceptor.link = back;
    acceptor.arrivalFloor = answered;
    this.#endpoints.get(process)!.add(acceptor);
    process.dispatch(
      new CallbackEvent(process, 'accept', () => {
        acceptor.handlers = accept(acceptor);
      }),
    );
    return acceptor;
  }

  #deliver(from: Endpoint, link: Link, frame: Uint8Array, arrival: Millis): void {
    this.#timeline.at(arrival, new FrameEvent(this, link, from.peer!, frame, this.#timeline.now));
  }

  #inOrder(from: Endpoint, arrival: Millis): Millis {
    from.arrivalFloor = Math.max(from.arrivalFloor, arrival);
    return from.arrivalFloor;
  }

  #progressAt(at: Millis, link: Link, target: Endpoint): void {
    const tell = (): void => {
      if (target.state === 'open') target.handlers?.onProgress?.();
    };
    this.#timeline.callAt(at + this.links.faults.latencyMinMs, () => {
      if (link.cut || link.cloggedUntil > at || this.#held.has(target)) return;
      target.process.dispatch(new CallbackEvent(target.process, 'callback', tell));
    });
  }

  /** @returns whether the event has to wait for a retransmission */
  #hold(event: FrameEvent | CloseEvent): boolean {
    const { link, target } = event;
    const { retransmitMs } = this.links.faults;
    if (link.cut && retransmitMs !== undefined && !this.#held.has(target)) {
      target.peer!.process.record('frame-cut', 0);
      this.#held.set(target, []);
      this.#retransmitAfter(retransmitMs, link, target);
    }
    const held = this.#held.get(target);
    held?.push(event);
    return held !== undefined;
  }

  #retransmitAfter(delay: Millis, link: Link, target: Endpoint): void {
    this.#timeline.callAt(this.#timeline.now + delay, () => {
      if (link.cut) return this.#retransmitAfter(Math.min(2 * delay, RETRANSMIT_MS_MAX), link, target);
      const held = this.#held.get(target)!;
      this.#held.delete(target);
      for (const event of held) event.fire();
    });
  }

  #lostToCut(sender: Endpoint): void {
    sender.process.record('frame-cut', 0);
    this.#breakLater(sender, () => sender.link!.cut);
  }

  #breakLater(endpoint: Endpoint, isBroken: () => boolean): void {
    const { breakAfterMs } = this.links.faults;
    if (breakAfterMs === undefined || endpoint.breaking || endpoint.state === 'closed') return;
    endpoint.breaking = true;
    this.#timeline.callAt(this.#timeline.now + breakAfterMs, () => {
      endpoint.breaking = false;
      if (endpoint.state !== 'closed' && isBroken()) this.#closeAs(endpoint, 'failed');
    });
  }

  #damaged(target: Endpoint): void {
    target.process.record('frame-damaged', 0);
    this.#closeAs(target, 'malformed');
  }

  /**
   * It is called from an event of the world. This end closes in an event of its process, and the other end is told if the
   * links allow.
   */
  #closeAs(endpoint: Endpoint, reason: CloseReason): void {
    const close = (): void => {
      if (endpoint.state === 'closed') return;
      this.announceClose(endpoint);
      endpoint.closeFromAfar(reason);
    };
    endpoint.process.dispatch(new CallbackEvent(endpoint.process, 'close', close));
  }

  #detach(process: SimulatedProcess, peers: PeersSee): void {
    for (const [key, bound] of this.#bound) if (bound.process === process) this.#bound.delete(key);
    const endpoints = this.#endpoints.get(process)!;
    this.#endpoints.delete(process);
    for (const endpoint of endpoints) {
      endpoint.shut();
      if (peers === 'ended') this.announceClose(endpoint);
      else if (endpoint.peer !== undefined) this.#breakLater(endpoint.peer, () => true);
    }
  }

  #isPowered(endpoint: Endpoint): boolean {
    return this.#hostNamed(endpoint.process.machine.name)?.powered ?? false;
  }

  #hostOf(process: SimulatedProcess, address: Address): NetworkMachine | undefined {
    const own = address.kind === 'unix' || LOCAL_HOSTS.has(address.host);
    return this.#hostNamed(own ? process.machine.name : address.host);
  }
}

const LOCAL_HOSTS: ReadonlySet<string> = new Set(['', 'localhost', '127.0.0.1', '::1', '0.0.0.0', '::']);

const boundKey = (machine: TracedMachine, address: Address): string =>
  address.kind === 'unix' ? `${machine.name} unix:${address.path}` : `${machine.name}:${address.port}`;
