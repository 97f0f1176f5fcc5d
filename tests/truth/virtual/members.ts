// A store of production members, in the processes that the agents start and on their hosts' disks. A single host and a deployment
// with a keyspace have it in place of the model of store.ts.
import { createHash } from 'node:crypto';
import { utf8Decode, utf8Encode } from '@reknit/base';
import type { HttpHandler } from '@reknit/grpc';
import type { HttpOutcome } from '@reknit/members';
import { type MemoryPagesHome, memoryPagesHome, type Pages, type PagesHome } from '@reknit/mvcc';
import { DiskError, type Runtime } from '@reknit/runtime';
import { ProcessEndedError, type World } from '@reknit/runtime/simulated';
import { httpHandler, joinCluster, MEMBER_DEFAULTS, type MemberOptions, mustJoin, StartError, StoreMember } from '@reknit/store';
import { type Deployment, type Host, isFleet } from '../world.js';
import type { Running } from './machine.js';
import { SECRET, type Server, serverOf } from './solo-member.js';
import { type Caller, Connections, memberUrl, type Question, type Store, type Topology } from './store.js';
import type { Dial } from './transport.js';

/** All reserves of a member are shares of a segment, so a disk of a few megabytes stands for a real one. */
export const SEGMENT_BYTES = 2 ** 20;

interface Life {
  readonly runtime: Runtime;
  readonly open: Server;
  readonly http: HttpHandler;
}

export class Members implements Store {
  readonly endpoints: readonly string[];
  readonly #hosts: readonly Host[];
  readonly #topology: Topology;
  readonly #connections: Connections;
  readonly #lives: Map<Host, Life> = new Map();
  /** The pages are in memory, by the path of the file that takes their space. */
  readonly #homes: Map<string, MemoryPagesHome> = new Map();
  readonly #runtimes: Map<Host, Runtime> = new Map();

  constructor(world: World, deployment: Deployment, topology: Topology) {
    this.#hosts = deployment.hosts;
    this.#topology = topology;
    this.#connections = new Connections(world);
    this.endpoints = isFleet(deployment) ? deployment.hosts.map(memberUrl) : ['http://127.0.0.1:2379'];
  }

  /** It exits with 1 where `reknit node` would refuse to start. */
  run(host: Host, running: Running, runtime: Runtime): void {
    const options = this.#optionsOf(host, running, runtime);
    const failed = (): void => running.process.end({ code: 1, signal: undefined }, 'ended');
    const starting = (work: () => void): void => {
      try {
        work();
      } catch (error) {
        if (![StartError, DiskError, ProcessEndedError].some((kind) => error instanceof kind)) throw error;
        failed();
      }
    };
    const begin = (): void => {
      const member = new StoreMember(runtime, options, { ready: () => undefined, failed });
      const http = httpHandler(member, () => Promise.reject(new Error('a virtual member has no metrics')));
      this.#lives.set(host, { runtime, http, open: serverOf(runtime, member) });
      member.start((error) => error !== undefined && failed());
    };
    this.#runtimes.set(host, runtime);
    running.process.onEnd(() => {
      this.#lives.delete(host);
      for (const [path, home] of this.#homes) if (path.startsWith(options.dataDirectory)) home.crash();
      this.review();
    });
    const joined = (error: StartError | undefined): void => (error === undefined ? starting(begin) : failed());
    starting(() => (mustJoin(runtime, options) ? joinCluster(runtime, options, joined) : begin()));
  }

  review(): void {
    this.#connections.review();
  }

  dialFrom(caller: Caller): Dial {
    return (request, receiver) => {
      const host = this.#hostAt(request.endpoint);
      const life = this.#lives.get(host);
      if (!this.#topology.reaches(caller, host)) return this.#connections.fail(receiver, 'no connection');
      if (life === undefined) return this.#connections.fail(receiver, 'connection refused');
      const holds = (): boolean => this.#topology.reaches(caller, host) && this.#lives.get(host) === life;
      return this.#connections.keep(life.open(request, receiver), receiver, holds);
    };
  }

  ask(caller: Caller, { url, method = 'GET', body = '' }: Question, answer: (outcome: HttpOutcome) => void): void {
    const host = this.#hostAt(url);
    const life = this.#lives.get(host);
    if (!this.#topology.reaches(caller, host)) return;
    if (life === undefined) return answer({ kind: 'refused' });
    const request = { method, path: url.slice(url.indexOf('/', 'http://'.length)), headers: {}, body: utf8Encode(body) };
    life.runtime.clock.soon(() =>
      life.http(request, ({ status, body }) =>
        answer({ kind: 'answered', status, body: typeof body === 'string' ? body : utf8Decode(body) }),
      ),
    );
  }

  #hostAt(url: string): Host {
    return this.#hosts[this.endpoints.findIndex((endpoint) => url.startsWith(endpoint))]!;
  }

  #optionsOf(host: Host, { args }: Running, runtime: Runtime): MemberOptions {
    const flag = (name: string): string => args.findLast((arg) => arg.startsWith(`--${name}=`))?.slice(name.length + 3) ?? '';
    const peers = flag('initial-cluster')
      .split(',')
      .map((peer) => peer.split('=') as [string, string]);
    return {
      ...MEMBER_DEFAULTS,
      name: flag('name'),
      dataDirectory: flag('data-dir'),
      initialCluster: peers.map(([name, url]) => ({ name, peerUrls: [url] })),
      initialClusterState: args.some((arg) => arg.endsWith('existing')) ? 'existing' : 'new',
      secret: SECRET,
      listenPeers: [new URL(flag('listen-peer-urls')).host],
      advertiseClientUrls: [flag('advertise-client-urls')],
      segmentBytes: SEGMENT_BYTES,
      supervised: true,
      createSha256: () => createHash('sha256'),
      pagesHome: (_name, directory) => this.#homeIn(directory, host, runtime),
    };
  }

  /** The pages go when their directory is removed or set aside. */
  #homeIn(directory: string, host: Host, runtime: Runtime): PagesHome {
    const path = `${directory}/pages`;
    if (!runtime.disk.exists(path)) {
      runtime.disk.makeDirectory(directory);
      runtime.disk.open(path, 'create').close();
      for (let above = directory; above !== ''; above = above.slice(0, above.lastIndexOf('/'))) runtime.disk.syncDirectory(above);
      this.#homes.set(path, memoryPagesHome({ schedule: (run) => this.#runtimes.get(host)!.clock.soon(run) }));
    }
    const home = this.#homes.get(path)!;
    return {
      openCurrent: () => takingSpace(home.openCurrent(), path, runtime),
      create: () => takingSpace(home.create(), path, runtime),
      setAside: () => home.setAside(),
      promote: (done) => home.promote(done),
    };
  }
}

/** As with LMDB, a write grows a file, and fails on a full disk. */
function takingSpace(pages: Pages, path: string, { disk, clock }: Runtime): Pages {
  return {
    view: () => pages.view(),
    sizeBytes: () => pages.sizeBytes(),
    close: () => pages.close(),
    write: (batch, done) => {
      const writes = Array.from(batch, (write) => ({ ...write, key: write.key.slice() }));
      const needed = writes.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), pages.sizeBytes().inUse);
      const file = disk.open(path, 'write');
      try {
        if (needed > file.size()) file.write(needed - 1, new Uint8Array(1));
        pages.write(writes, done);
      } catch (error) {
        if (!(error instanceof DiskError)) throw error;
        clock.soon(() => done(error));
      }
      file.close();
    },
  };
}
