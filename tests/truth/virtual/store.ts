// The fleet's store. Three replicating members would cost most of a run, so one production member holds the data, and replication is
// modelled in front of it:
//
// - An endpoint answers while its member's process runs and the caller reaches its host.
// - It serves while it reaches a leader, which needs two of three. A new leader takes over after an election, and counts leases anew.
// - A member's vitals, status and member list say what follows from that.
//
// An external store is the same without processes. Every host reaches it, unless it is lost or the host is cut off.
import type { Millis } from '@reknit/base';
import type { StreamEnd } from '@reknit/client';
import {
  createMember,
  createMemberListResponse,
  createResponseHeader,
  createStatusResponse,
  encodeMemberListResponse,
  encodeStatusResponse,
} from '@reknit/etcd-api';
import { Status } from '@reknit/grpc';
import type { HttpQuestion } from '@reknit/linux';
import { type HttpOutcome, proofOf } from '@reknit/members';
import type { ProcessIdentity } from '@reknit/runtime';
import type { World } from '@reknit/runtime/simulated';
import type { HoldingsReport } from '@reknit/store';
import { HOSTS, type Host, type StoreKind } from '../world.js';
import { type Exchange, type Receiver, SECRET, SoloMember } from './solo-member.js';
import type { Dial } from './transport.js';

/** The checker's own requests come from outside, and reach every host that is not cut off. */
export type Caller = Host | 'outside';

export const memberUrl = (host: Host): string => `http://${host}:2379`;
export const EXTERNAL_URL = 'http://etcd:2379';

const ELECTION_MS: Millis = 1200;
const CONNECT_MS: Millis = 300;
const NO_LEADER: StreamEnd = { kind: 'status', code: Status.unavailable, message: 'etcdserver: no leader' };
const STATUS = '/etcdserverpb.Maintenance/Status';
const MEMBER_LIST = '/etcdserverpb.Cluster/MemberList';
const UNANSWERED: Exchange = { send: () => undefined, finish: () => undefined, cancel: () => undefined };

export interface Topology {
  reaches(from: Caller, to: Host | 'external'): boolean;
  /** The process of the host's member, once it listens. */
  memberOn(host: Host): ProcessIdentity | undefined;
}

export type Question = Pick<HttpQuestion, 'url' | 'method' | 'body'>;

export interface Store {
  readonly endpoints: readonly string[];
  /** Call this when a member has started or ended, or a link has changed. */
  review(): void;
  dialFrom(caller: Caller): Dial;
  /** Sends a request to a member's HTTP routes. One that is out of reach does not answer. */
  ask(caller: Caller, question: Question, answer: (outcome: HttpOutcome) => void, wall: number): void;
}

/** The open calls and streams. */
export class Connections {
  readonly #world: World;
  readonly #open: Set<{ readonly exchange: Exchange; readonly receiver: Receiver; readonly holds: () => boolean }> = new Set();

  constructor(world: World) {
    this.#world = world;
  }

  fail(receiver: Receiver, cause: 'no connection' | 'connection refused' | 'no leader'): Exchange {
    const afterMs = { 'no connection': CONNECT_MS, 'connection refused': 0, 'no leader': ELECTION_MS }[cause];
    const coded = cause === 'connection refused' && { detailCode: 'error.connection-refused' };
    this.#world.after(afterMs, () => receiver.onEnd(cause === 'no leader' ? NO_LEADER : { kind: 'unsent', cause, ...coded }));
    return UNANSWERED;
  }

  /** @param holds the connection breaks at the first review at which this is false */
  keep(exchange: Exchange, receiver: Receiver, holds: () => boolean): Exchange {
    const open = { exchange, receiver, holds };
    this.#open.add(open);
    return { ...exchange, cancel: () => this.#open.delete(open) && exchange.cancel() };
  }

  review(): void {
    for (const open of this.#open) {
      if (open.holds()) continue;
      this.#open.delete(open);
      open.exchange.cancel();
      open.receiver.onEnd({ kind: 'lost', cause: 'the connection broke' });
    }
  }
}

export class ModelStore implements Store {
  readonly endpoints: readonly string[];
  readonly #world: World;
  readonly #topology: Topology;
  readonly #data: SoloMember;
  readonly #servers: readonly (Host | 'external')[];
  readonly #connections: Connections;
  #leader: Host | 'external' | undefined;
  #isElecting = false;
  #isExternalLost = false;
  #round = 0;

  constructor(world: World, kind: StoreKind, topology: Topology) {
    this.#world = world;
    this.#topology = topology;
    this.#connections = new Connections(world);
    this.#data = new SoloMember(world.machine('store'));
    this.#servers = kind === 'external' ? ['external'] : HOSTS;
    this.endpoints = kind === 'external' ? [EXTERNAL_URL] : HOSTS.map(memberUrl);
    this.review();
  }

  setExternal(state: 'lost' | 'running'): void {
    this.#isExternalLost = state === 'lost';
    this.review();
  }

  review(): void {
    if (this.#leader !== undefined && !this.#hasMajority(this.#leader)) {
      this.#leader = undefined;
      this.#data.kill();
    }
    this.#connections.review();
    if (this.#leader !== undefined || this.#isElecting) return;
    this.#isElecting = true;
    this.#world.after(ELECTION_MS, () => void this.#elect());
  }

  dialFrom(caller: Caller): Dial {
    return (request, receiver) => {
      const server = this.#servers[this.endpoints.indexOf(request.endpoint)] ?? 'external';
      if (!this.#topology.reaches(caller, server)) return this.#connections.fail(receiver, 'no connection');
      if (!this.#runs(server)) return this.#connections.fail(receiver, 'connection refused');
      const answer = this.#modelled(request.path, server);
      if (answer !== undefined) {
        this.#world.after(0, () => receiver.onMessage(answer));
        return UNANSWERED;
      }
      if (!this.#hasLeader(server)) return this.#connections.fail(receiver, 'no leader');
      const holds = (): boolean => this.#listens(caller, server) && this.#hasLeader(server);
      return this.#connections.keep(this.#data.open(request, receiver), receiver, holds);
    };
  }

  ask(caller: Caller, { url }: Question, answer: (outcome: HttpOutcome) => void, wall: number): void {
    const host = HOSTS.find((each) => url.startsWith(memberUrl(each)))!;
    if (this.#topology.reaches(caller, host)) answer(this.#get(host, url, wall));
  }

  #get(host: Host, url: string, wall: number): HttpOutcome {
    const process = this.#topology.memberOn(host);
    if (process === undefined) return { kind: 'refused' };
    const [path, challenge = ''] = url.slice(memberUrl(host).length).split('?challenge=');
    if (path === '/reknit/vitals') return json(this.#vitals(host, wall));
    if (path?.startsWith('/reknit/replicas')) return json(this.#replicas(host));
    if (path === '/reknit/unsafe-recovery') return json(this.#holdings(host));
    if (path !== '/reknit/identity') return { kind: 'answered', status: 404, body: '' };
    const claim = { name: host, incarnation: `of-${host}`, bootId: `boot-${process.pid}`, ...process };
    return json({ ...claim, proof: proofOf(SECRET, challenge, claim) });
  }

  async #elect(): Promise<void> {
    const leader = this.#servers.find((server) => this.#hasMajority(server));
    if (leader !== undefined) await this.#data.start();
    this.#isElecting = false;
    if (leader === undefined) return;
    this.#leader = leader;
    this.#round++;
    this.review();
  }

  #runs(server: Host | 'external'): boolean {
    return server === 'external' ? !this.#isExternalLost : this.#topology.memberOn(server) !== undefined;
  }

  #listens(caller: Caller, server: Host | 'external'): boolean {
    return this.#topology.reaches(caller, server) && this.#runs(server);
  }

  #reachedBy(host: Host): readonly Host[] {
    return HOSTS.filter((other) => this.#listens(host, other));
  }

  #hasMajority(server: Host | 'external'): boolean {
    return this.#runs(server) && (server === 'external' || this.#reachedBy(server).length * 2 > HOSTS.length);
  }

  #hasLeader(server: Host | 'external'): boolean {
    return this.#leader !== undefined && (server === 'external' || this.#topology.reaches(server, this.#leader));
  }

  /** Returns the answers that the one member would get wrong. */
  #modelled(path: string, server: Host | 'external'): Uint8Array | undefined {
    if (server === 'external') return undefined;
    if (path === STATUS && !this.#hasLeader(server))
      return encodeStatusResponse(createStatusResponse({ header: createResponseHeader({ memberId: idOf(server) }), leader: 0n }));
    if (path !== MEMBER_LIST) return undefined;
    const members = HOSTS.map((name) => createMember({ ID: idOf(name), name, clientURLs: [memberUrl(name)] }));
    return encodeMemberListResponse(createMemberListResponse({ members }));
  }

  #vitals(host: Host, wall: number): unknown {
    const reached = this.#reachedBy(host);
    return {
      loopDelayMs: 0,
      logSyncMs: 1,
      logSyncP99Ms: 1,
      suspectedPeers: HOSTS.filter((other) => !reached.includes(other)),
      wall,
      store: [],
      voters: { all: HOSTS.length, reached: reached.length },
      leads: host === this.#leader ? KEYSPACES : [],
    };
  }

  /** The plan of an unsafe recovery rests on this. The checker never approves one. */
  #holdings(host: Host): HoldingsReport {
    const reached = this.#reachedBy(host);
    const position = { epoch: 1, lastIndex: 1, lastRound: 1, decidedIndex: 1, appliedIndex: 1, revision: 1 };
    return {
      name: host,
      id: `${idOf(host)}`,
      incarnation: `of-${host}`,
      branch: 'the only one',
      hasQuorum: this.#hasLeader(host),
      members: HOSTS.map((name) => ({ id: `${idOf(name)}`, name, role: 'voter', linked: reached.includes(name) })),
      keyspaces: KEYSPACES.map((keyspace) => ({ keyspace, ...position })),
      fingerprint: `held-by-${host}`,
    };
  }

  #replicas(host: Host): unknown {
    const role = host === this.#leader ? 'leader' : 'follower';
    return KEYSPACES.map((keyspace) => ({ keyspace, role, configuration: 1, round: this.#round, commit: 0, applied: 0 }));
  }
}

const KEYSPACES = ['_system', 'default'];
const idOf = (host: Host): bigint => BigInt(HOSTS.indexOf(host) + 1);
const json = (value: unknown): HttpOutcome => ({ kind: 'answered', status: 200, body: JSON.stringify(value) });
