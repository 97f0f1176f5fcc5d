// Looks at what a worker waits for once its regular output has ceased. It reads the kernel's tables, and contacts nobody.
import type { Millis } from '@reknit/base';
import {
  portOf,
  type ServerKind,
  type Silence,
  type UnreadInput,
  type WaitingCall,
  type WorkerWaits,
  type WorkHistory,
  whyStalled,
} from '@reknit/diagnosis/causes';
import type { Variable } from '@reknit/launch';
import type { ClientEvidence, ClientsFailed } from '@reknit/model';
import { listenerAt } from './addresses.js';
import {
  descriptorsOf,
  otherProcess,
  ownSockets,
  readLocks,
  readSockets,
  searchDescriptors,
  type TcpSocket,
} from './descriptors.js';
import { readOpenRequests } from './open-requests.js';
import type { Polls } from './polls.js';

/** A look is dear, and an idle worker is silent for hours. So the pause after a look grows with the time since the last line. */
const LOOK_PAUSE = { msMin: 4500, shareOfSilence: 1 / 8, msMax: 300_000, whileStalledMs: 20_000 };
/** A program that listens is silent whenever it has no clients, so only a wait that began with its silence counts. */
const SERVER_LOOKS_MS: Millis = 30_000;
/** The last line may have been written this long before it was read, and the stuck call was open meanwhile. */
const READ_LATE_MS: Millis = 5500;
/** A connection that has sent no more than this is new, and has at most had its TLS handshake. */
const FIRST_REQUEST_PACKETS_MAX = 4;

/** Each kind has the usual ports of its servers, and a pattern for the names of their processes and the schemes of their URLs. */
const SERVERS: readonly (readonly [ServerKind, readonly number[], RegExp])[] = [
  ['postgres', [5432, 6432], /^(?:postgres|postmaster|pgbouncer)/],
  ['sql', [3306, 1433], /^(?:mysql|mariadb|sqlserver)/],
  [
    'queue',
    [6379, 6380, 5671, 5672, 9092, 4222, 4150, 11300, 4730, 7419, 1883, 8883, 61613, 7233],
    /^(?:redis|valkey|keydb|dragonfly|amqp|rabbitmq|kafka|nats|nsqd|beanstalk|gearman|faktory|mqtt|mosquitto)/,
  ],
];

export interface StallScope {
  readonly now: number;
  readonly pids: () => readonly number[];
  /** A process in its network, if that is not the agent's. */
  readonly networkPid: number | undefined;
  readonly polls: Polls;
  readonly variables: () => readonly Variable[];
}

/** What the looks of one silence have seen. */
interface Looks {
  readonly silence: Silence & { hasEnded(): boolean };
  at: number;
  /** The sockets that it had at the last look, if none of them was outgoing. */
  withoutCalls?: string | undefined;
  readonly servers: Map<string, Pick<WaitingCall, 'server' | 'isUsual'>>;
  /** Since when each socket has had unread bytes, or has been connecting. */
  waiting: ReadonlyMap<string, { readonly since: number; readonly first: number; readonly last: number }>;
  lockedSince?: number | undefined;
}

export class StallWatch {
  readonly #work: WorkHistory;
  #looks: Looks | undefined;
  #stall: { readonly evidence: ClientsFailed; hasEnded(): boolean } | undefined;
  #recoveredAt: number | undefined;

  constructor(work: WorkHistory) {
    this.#work = work;
  }

  async judge(role: 'server' | 'worker', scope: StallScope): Promise<ClientEvidence | undefined> {
    const { now } = scope;
    if (this.#stall?.hasEnded()) [this.#stall, this.#recoveredAt] = [undefined, now];
    const silence = this.#work.silence(now);
    if (silence?.since !== this.#looks?.silence.since)
      this.#looks = silence && { silence, at: Number.NEGATIVE_INFINITY, servers: new Map(), waiting: new Map() };
    const looks = this.#looks;
    if (looks !== undefined && this.#isDue(looks, role, now)) {
      looks.at = now;
      const reason = whyStalled(looks.silence, await readWaits(looks, scope));
      const { since, hasEnded } = looks.silence;
      if (reason !== undefined)
        this.#stall = { evidence: { source: 'output', treatment: 'fails-some', reason, since, at: now }, hasEnded };
    }
    if (this.#stall !== undefined) return this.#stall.evidence;
    const at = Math.max(this.#work.finishedAt ?? -1, this.#recoveredAt ?? -1);
    return at < 0 ? undefined : { source: 'output', treatment: 'serves', at };
  }

  /** A program that still writes heartbeats is looked at as seldom as a silent one. */
  #isDue({ at, silence }: Looks, role: 'server' | 'worker', now: number): boolean {
    if (this.#stall !== undefined) return now - at >= LOOK_PAUSE.whileStalledMs;
    if (role === 'server' && now - silence.since > silence.waitMsMin + SERVER_LOOKS_MS) return false;
    const silentMs = at - Math.max(silence.since, this.#work.wokeAt);
    return now - at >= Math.min(LOOK_PAUSE.msMax, Math.max(LOOK_PAUSE.msMin, LOOK_PAUSE.shareOfSilence * silentMs));
  }
}

async function readWaits(looks: Looks, scope: StallScope): Promise<WorkerWaits> {
  const { now, networkPid } = scope;
  const pids = scope.pids();
  const isLocked = (await readLocks()).some(({ pid, isAwaited }) => isAwaited && pids.includes(pid));
  looks.lockedSince = isLocked ? (looks.lockedSince ?? now) : undefined;
  const lockMs = now - (looks.lockedSince ?? now);
  const held = descriptorsOf(pids).filter(({ target }) => target.startsWith('socket:'));
  const targets = held.map(({ target }) => target).join();
  if (held.length === 0 || targets === looks.withoutCalls) return { calls: [], inputs: [], lockMs };
  const sockets = await readSockets(networkPid);
  const own = ownSockets(sockets, held);
  const outgoing = own.outgoing.filter(({ state }) => state !== 'closing');
  looks.withoutCalls = outgoing.length === 0 ? targets : undefined;
  const queued = outgoing.filter(({ state, unread }) => state === 'connecting' || unread > 0);
  looks.waiting = new Map(
    queued.map(({ target, unread }) => {
      const before = looks.waiting.get(target);
      return [
        target,
        { ...(before !== undefined && unread >= before.last ? before : { since: now, first: unread }), last: unread },
      ];
    }),
  );
  const inputs = queued.flatMap(({ target, state, remote, unread }): UnreadInput | [] => {
    const { since, first } = looks.waiting.get(target)!;
    return state === 'connecting' ? [] : { address: remote, bytes: unread, waitedMs: now - since, hasGrown: unread > first };
  });
  const calls = await callsAmong(outgoing, sockets, looks, scope);
  // While it has clients, a call may pass on the long poll of one of them.
  return { calls: own.incoming.length === 0 ? calls : calls.map((call) => ({ ...call, isUsual: true })), inputs, lockMs };
}

async function callsAmong(
  outgoing: readonly TcpSocket[],
  sockets: readonly TcpSocket[],
  looks: Looks,
  scope: StallScope,
): Promise<readonly WaitingCall[]> {
  const open = new Map((await readOpenRequests(outgoing, scope.networkPid))?.map((each) => [each.target, each]));
  const calls: WaitingCall[] = [];
  for (const { target, state, local, remote: address, retransmits } of outgoing) {
    const request = open.get(target);
    if (request === undefined && state !== 'connecting') continue;
    const known = looks.servers.get(address) ?? {
      server: await kindAt(address, sockets, scope),
      isUsual: scope.polls.isMostlyOpenAt(address, looks.silence.since - READ_LATE_MS),
    };
    looks.servers.set(address, known);
    const farEnd = sockets.find((each) => each.local === address && each.remote === local);
    const isQueued = farEnd === undefined && (listenerAt(address, sockets)?.unread ?? 0) > 0;
    calls.push({
      ...known,
      address,
      waitedMs: request?.waitedMs ?? scope.now - looks.waiting.get(target)!.since,
      isUnread: request === undefined || isQueued || retransmits > 0 || (farEnd?.unread ?? 0) > 0,
      mayNeedNoAnswer: request?.isFollowUp === true && request.packets > FIRST_REQUEST_PACKETS_MAX,
    });
  }
  return calls;
}

/** A server on an unusual port is known by a URL among the worker's variables, or by its process if that runs here. */
async function kindAt(address: string, sockets: readonly TcpSocket[], { variables }: StallScope): Promise<ServerKind> {
  const port = portOf(address);
  const kindNamed = (name = ''): ServerKind | undefined => SERVERS.find(([, , names]) => names.test(name))?.[0];
  const url = variables().find(([, value]) => new RegExp(`^[\\w+]+://\\S*:${port}\\b`).test(value))?.[1];
  const known = SERVERS.find(([, ports]) => ports.includes(port))?.[0] ?? kindNamed(url);
  const listener = known === undefined ? listenerAt(address, sockets) : undefined;
  if (listener === undefined) return known ?? 'other';
  const [holder] = await searchDescriptors((target) => target === listener.target, 1);
  return kindNamed(holder && otherProcess(holder.pid).name) ?? 'other';
}
