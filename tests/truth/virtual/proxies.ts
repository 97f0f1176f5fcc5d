// The production proxies, in the processes that the agents start, and a checked client of each on every host. The sockets and the
// agents' routes are modelled.
import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import type { Millis } from '@reknit/base';
import type { Engine } from '@reknit/engine';
import type { AgentPlatform } from '@reknit/host/agent';
import type { Clock, Runtime } from '@reknit/runtime';
import { startBalancer } from '../../../packages/drivers/proxy/src/balancer.js';
import { LIST_VARIABLE } from '../../../packages/drivers/proxy/src/instance-list.js';
import { PATHS_VARIABLE, Paths } from '../../../packages/drivers/proxy/src/paths.js';
import type { ProxyPlatform } from '../../../packages/drivers/proxy/src/platform.js';
import { startProxy } from '../../../packages/drivers/proxy/src/proxy.js';
import {
  type Address,
  ROUTE_WAIT_MS,
  type Route,
  type RouteAnswer,
  waitValueOf,
} from '../../../packages/drivers/proxy/src/route-protocol.js';
import { ANSWER_MS_MAX } from '../../../packages/drivers/proxy/src/route-watch.js';
import { type Component, HOSTS, type Host, type Request } from '../world.js';
import { PROGRAMS } from './config.js';
import type { Running } from './machine.js';

const TRIP_MS: Millis = 1;
/** Linux sends an unanswered request for a connection again after this time, and then doubles it. */
const RESEND_MS: Millis = 1000;
const REQUEST_EVERY_MS: Millis = 1000;
/** A client waits for longer than any proxy holds it. */
const PATIENCE_MS: Millis = 12_000;

export interface Servers {
  isUp(host: Host): boolean;
  connects(from: Host, to: Host, port: number): boolean;
  /** Returns undefined if nothing listens there, or else whether a request would succeed. */
  serves(host: Host, port: number): boolean | undefined;
}

/** It has what a proxy uses of a socket. No bytes travel, so a joined connection ends at once. */
class VirtualSocket extends EventEmitter {
  destroyed = false;
  isServed = false;

  destroy(): void {
    if (this.destroyed) return;
    this.destroyed = true;
    queueMicrotask(() => this.emit('close'));
  }

  resetAndDestroy(): void {
    this.destroy();
  }
}

const asSocket = (socket: VirtualSocket): Socket => socket as unknown as Socket;
const asVirtual = (socket: Socket): VirtualSocket => socket as unknown as VirtualSocket;
const hostAt = (address: string, own: Host): Host => HOSTS.find((each) => each === address) ?? own;

export class Proxies {
  readonly requests: Request[] = [];
  readonly #clock: Clock;
  readonly #servers: Servers;
  /** By `HOST:PORT`. */
  readonly #listeners: Map<string, (client: Socket) => void> = new Map();
  readonly #routes: Map<Host, { readonly engine: Engine; readonly clock: Clock }> = new Map();

  /** @param clock that of the checker */
  constructor(clock: Clock, servers: Servers) {
    this.#clock = clock;
    this.#servers = servers;
  }

  /** Runs a proxy in its process. */
  run(host: Host, running: Running, { clock }: Runtime): void {
    const [, , json = '', kind] = running.args;
    const platform = this.#platformOf(host, running, clock);
    const [settings, paths] = [JSON.parse(json), new Paths(running.env[PATHS_VARIABLE], platform)];
    const log = (): void => undefined;
    if (kind === 'balancer') void startBalancer(settings, running.env[LIST_VARIABLE]!, log, paths, platform);
    else void startProxy(settings, log, undefined, paths, platform);
  }

  /** The routes of one process of an agent. */
  routesOf(host: Host, clock: Clock, ended: AbortSignal): NonNullable<AgentPlatform['openRoutes']> {
    return (engine) => {
      const close = (): void => void (this.#routes.get(host)?.engine === engine && this.#routes.delete(host));
      ended.addEventListener('abort', close);
      return { declare: () => void this.#routes.set(host, { engine, clock }), close };
    };
  }

  /** From now on the host makes a request every second, each on a new connection to its own proxy. */
  startClient(host: Host, component: Component): void {
    this.#clock.after(REQUEST_EVERY_MS, () => this.startClient(host, component));
    if (!this.#servers.isUp(host)) return;
    const [from, client] = [this.#clock.wall(), new VirtualSocket()];
    const limit = this.#clock.after(PATIENCE_MS, () => client.destroy());
    client.once('close', () => {
      limit.cancel();
      this.requests.push({ from, to: this.#clock.wall(), host, component, isServed: client.isServed });
    });
    const accept = this.#listeners.get(`${host}:${PROGRAMS.proxyPortOf(component)}`);
    if (accept === undefined) client.destroy();
    else accept(asSocket(client));
  }

  #platformOf(host: Host, { process }: Running, clock: Clock): ProxyPlatform {
    return {
      clock,
      listen: async ({ port }, accept) => {
        const close = (): void => void this.#listeners.delete(`${host}:${port}`);
        this.#listeners.set(`${host}:${port}`, (client) => clock.soon(() => accept(client)));
        process.onEnd(close);
        return [{ close }];
      },
      connect: (destination) => asSocket(this.#connect(host, destination, clock)),
      join: (client, server) => {
        asVirtual(client).isServed = asVirtual(server).isServed;
        for (const socket of [client, server]) socket.destroy();
      },
      openRoute: (route) => (known) => this.#askRoute(host, route, known, clock),
      watchFile: () => undefined,
    };
  }

  #connect(from: Host, { address, port }: Address, clock: Clock): VirtualSocket {
    const [to, socket] = [hostAt(address, from), new VirtualSocket()];
    const knock = (resendMs: Millis): void => {
      if (socket.destroyed) return;
      if (!this.#servers.connects(from, to, port)) return void clock.after(resendMs, () => knock(2 * resendMs));
      const serves = this.#servers.serves(to, port);
      socket.isServed = serves === true;
      if (serves === undefined) socket.emit('error', Object.assign(new Error('refused'), { code: 'ECONNREFUSED' }));
      else socket.emit('connect');
    };
    clock.after(TRIP_MS, () => knock(RESEND_MS));
    return socket;
  }

  #askRoute(from: Host, { address, port, component }: Route, known: string | undefined, clock: Clock): Promise<RouteAnswer> {
    const to = hostAt(address, from);
    return new Promise((resolve) => {
      const limit = clock.after(ANSWER_MS_MAX, () => resolve('unknown'));
      const send = (answer: RouteAnswer): void => {
        if (!this.#servers.connects(from, to, port)) return;
        limit.cancel();
        clock.after(TRIP_MS, () => resolve(answer));
      };
      const route = this.#routes.get(to);
      if (route === undefined || !this.#servers.connects(from, to, port)) return send('unknown');
      const isKnown = (): boolean => waitValueOf(route.engine.primaryOf(component)) === known;
      const answer = (): void => {
        unwatch();
        wait.cancel();
        const primary = route.engine.primaryOf(component);
        send(primary === undefined ? 'none' : { epoch: primary.epoch, address: primary.address, port: primary.port });
      };
      const unwatch = route.engine.watchPrimaries(() => void (isKnown() || answer()));
      const wait = route.clock.after(isKnown() ? ROUTE_WAIT_MS : 0, answer);
    });
  }
}
