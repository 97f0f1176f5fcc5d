// Holds the dashboard's port. The server lies on a higher floor and is large, so the agent's entry point injects it, and it is loaded
// with the first connection, or the first action from another host.

import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { messageOf } from '@reknit/base';
import { say } from '@reknit/base/codes';
import type { Engine } from '@reknit/engine';
import type { Restarts } from '@reknit/rollout';
import type { Runtime } from '@reknit/runtime';
import { createTls, type Tls } from '@reknit/runtime/node';
import type { AgentConfig } from '../agent-config.js';
import { AgentError } from '../agent-error.js';
import { readAgentFile } from '../agent-files.js';
import type { Dashboard, Dispatch, PrepareAction } from '../commands/entry.js';
import type { ReadLogs } from '../commands/log-lines.js';
import type { DashboardLogin } from '../commands/results.js';
import type { Declaration } from '../desired/rollout.js';
import type { Specification } from '../desired/specification.js';
import type { EventLog } from '../event-log.js';
import { listenHostOf, portsToTry, reservedPorts } from './address.js';
import { StoreHistory, type StoreHistoryOptions } from './store-history.js';
import { Tokens } from './tokens.js';

/** What the server may read of the agent. It acts only through `dispatch`. */
export interface DashboardSources {
  readonly config: AgentConfig;
  readonly runtime: Runtime;
  readonly dispatch: Dispatch;
  readonly engine: Pick<Engine, 'status' | 'evidence' | 'conditions' | 'lastingMs' | 'incidents' | 'incident'>;
  readonly events: Pick<EventLog, 'follow'>;
  readonly specification: Pick<Specification, 'report'>;
  readonly restarts: Pick<Restarts, 'reports'>;
  readonly history: Pick<StoreHistory, 'stepMs' | 'samples' | 'findLeader'>;
  readonly tokens: Pick<Tokens, 'grantOf'>;
}

export interface DashboardServer extends Omit<Dashboard, 'logIn'> {
  /** Takes over a socket, which may be paused, and whose TLS handshake is done. */
  serve(socket: Socket): void;
  close(): void;
}

export type LoadDashboard = (sources: DashboardSources) => Promise<DashboardServer>;

export type ListenerOptions = Omit<DashboardSources, 'tokens' | 'history'> & Pick<StoreHistoryOptions, 'store' | 'platform'>;

/** The agent needs its descriptors for repairs. */
const CONNECTIONS_MAX = 256;
/** Connections that wait for their TLS handshake. The oldest gives way, so that silent ones cannot lock a viewer out. */
const WAITING_MAX = 64;

export class DashboardListener implements Dashboard {
  /** It is undefined if no port could be bound. */
  url: string | undefined;
  readonly #sources: DashboardSources;
  readonly #tokens: Tokens;
  readonly #history: StoreHistory;
  readonly #load: LoadDashboard;
  readonly #sockets: Set<Socket> = new Set();
  readonly #waiting: Set<Socket> = new Set();
  #listener: Server | undefined;
  #port = 0;
  #tls: Tls | undefined;
  #server: Promise<DashboardServer> | undefined;

  constructor({ store, platform, ...sources }: ListenerOptions, load: LoadDashboard) {
    this.#tokens = new Tokens(sources.runtime.clock);
    this.#history = new StoreHistory({
      clock: sources.runtime.clock,
      get endpoints() {
        return sources.config.clientEndpoints;
      },
      store,
      platform,
    });
    this.#sources = { ...sources, tokens: this.#tokens, history: this.#history };
    this.#load = load;
  }

  /** Never rejects, because healing matters more than the page. */
  async listen(components: Declaration['components']): Promise<void> {
    const { config, runtime } = this.#sources;
    const wanted = config.dashboard?.port;
    try {
      await this.#bind(reservedPorts(config, components));
      if (wanted !== undefined && wanted !== this.#port)
        runtime.log.log('warn', `port ${wanted} is taken or reserved, so the dashboard is at ${this.url}`);
    } catch (error) {
      runtime.log.log('warn', `the dashboard is not served: ${messageOf(error)}`);
    }
  }

  /** Moves to another port if one of these components is about to need the present one. */
  async giveWayTo(components: Declaration['components']): Promise<void> {
    if (!components.some(({ ports }) => ports.includes(this.#port))) return;
    this.#unbind();
    await this.listen(components);
    this.#sources.runtime.log.log('warn', `a component needs the dashboard's port, so the dashboard has moved to ${this.url}`);
  }

  /** @throws AgentError 'refused' */
  logIn(user: string, access: 'act' | 'read'): DashboardLogin {
    if (this.url === undefined) throw new AgentError('refused', say('command.no-dashboard-port'));
    const { token, expiresAt } = this.#tokens.issue({ user, canAct: access === 'act' });
    this.#sources.runtime.log.log('info', `${user} has received a dashboard link that can ${access}`);
    return { url: this.url, token, expiresAt };
  }

  readonly prepareAction: PrepareAction = async (request, caller) => (await this.#loaded()).prepareAction(request, caller);
  readonly readLogs: ReadLogs = async (query) => (await this.#loaded()).readLogs(query);

  close(): void {
    this.#unbind();
    this.#history.end();
    void this.#server?.then((server) => server.close(), ignore);
  }

  #loaded(): Promise<DashboardServer> {
    this.#server ??= this.#load(this.#sources);
    return this.#server;
  }

  async #bind(reserved: ReadonlySet<number>): Promise<void> {
    const { config, runtime } = this.#sources;
    const { host, tls } = listenHostOf(config);
    // Browsers have no certificate of the cluster, so none is demanded.
    if (tls !== undefined)
      this.#tls ??= createTls({ certFile: tls.cert, keyFile: tls.key }, { log: runtime.log, endpoint: 'dashboard' });
    const last = /:(\d+)\/$/.exec(readAgentFile(config.dataDir)?.dashboardUrl ?? '')?.[1];
    for (const port of portsToTry([config.dashboard?.port, last === undefined ? undefined : Number(last)], reserved)) {
      const listener = createServer({ noDelay: true, pauseOnConnect: true }, (socket) => this.#accept(socket)).unref();
      listener.maxConnections = CONNECTIONS_MAX;
      const bound = await boundPort(listener, (tls && config.gossip?.listenHost) ?? host, port);
      if (bound === undefined || reserved.has(bound)) {
        listener.close();
        continue;
      }
      this.#listener = listener;
      this.#port = bound;
      this.url = `${this.#tls === undefined ? 'http' : 'https'}://${host}:${bound}/`;
      return;
    }
    throw new Error(`cannot listen on any port of ${host}`);
  }

  #unbind(): void {
    this.url = undefined;
    this.#port = 0;
    this.#listener?.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #accept(socket: Socket): void {
    this.#sockets.add(socket.on('error', ignore).once('close', () => this.#sockets.delete(socket)));
    this.#waiting.add(socket.once('close', () => this.#waiting.delete(socket)));
    for (const oldest of [...this.#waiting].slice(0, -WAITING_MAX)) oldest.destroy();
    this.#loaded()
      .then((server) => {
        if (socket.destroyed) return;
        const serve = (ready: Socket): void => {
          this.#waiting.delete(socket);
          server.serve(ready);
        };
        if (this.#tls === undefined) serve(socket);
        else this.#tls.secureHttp1(socket, serve);
      })
      .catch((error: unknown) => {
        socket.destroy();
        this.#sources.runtime.log.log('warn', `cannot serve the dashboard: ${messageOf(error)}; restart the agent`);
      });
  }
}

const ignore = (): void => undefined;

/** The handler of errors stays, because a failed `accept` must not end the agent. */
const boundPort = (listener: Server, host: string, port: number): Promise<number | undefined> =>
  new Promise((resolve) => {
    listener.on('error', () => resolve(undefined));
    // A server that listens on TCP has such an address.
    listener.listen({ host: host.replace(/^\[|\]$/g, ''), port, exclusive: true }, () =>
      resolve((listener.address() as AddressInfo).port),
    );
  });
