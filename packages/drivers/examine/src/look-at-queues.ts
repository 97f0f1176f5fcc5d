// What the listeners of services show at one moment, for a caller that has no past to compare them with.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Millis } from '@reknit/base';
import type { Message } from '@reknit/base/codes';
import { hasLongQueue, type ListenerLook, provenStall, waitingAt } from '@reknit/diagnosis/causes';
import { networkOfProcess, type SocketEntry, SocketTables } from '@reknit/linux';
import type { ClientsFailed } from '@reknit/model';
import { descriptorsOf } from './descriptors.js';
import { FAMILIES, looksAt, type NetworkReading, readNetwork } from './listener-looks.js';

/** A service that is only busy accepts a connection within this time. */
const SECOND_LOOK_MS: Millis = 3000;
const PROCESSES_MAX = 64;

export interface RunningService {
  readonly name: string;
  readonly pid: number;
  pids(): readonly number[];
}

export interface QueueFinding {
  readonly failure?: ClientsFailed | undefined;
  /** What waits for it, although that proves nothing. */
  readonly waiting?: Message | undefined;
}

function read(pid: number): NetworkReading {
  const tables = new SocketTables(pid);
  try {
    return readNetwork(tables, FAMILIES, Date.now(), 'open-only');
  } finally {
    tables.close();
  }
}

/** Returns a finding for each service for which something waits, by its name. It takes seconds only if a queue is long. */
export async function lookAtQueues(services: readonly RunningService[]): Promise<ReadonlyMap<string, QueueFinding>> {
  const networks = [...Map.groupBy(services, ({ pid }) => networkOfProcess(pid)).values()];
  return new Map((await Promise.all(networks.map(lookAtNetwork))).flat());
}

async function lookAtNetwork(services: readonly RunningService[]): Promise<readonly (readonly [string, QueueFinding])[]> {
  const { pid } = services[0]!;
  const first = read(pid);
  const isAwaited = (listener: SocketEntry): boolean => looksAt([listener], first).some((look) => waitingAt(look) !== undefined);
  const awaited = [...first.byName.values()].flat().filter((each) => each.state === 'listening' && isAwaited(each));
  if (awaited.length === 0) return [];
  const second = looksAt(awaited, first).some(hasLongQueue) ? await sleep(SECOND_LOOK_MS).then(() => read(pid)) : undefined;
  return services.flatMap(({ name, pids }) => {
    const held = new Set(descriptorsOf(pids().slice(0, PROCESSES_MAX)).map(({ target }) => target));
    const own = awaited.filter(({ inode }) => held.has(`socket:[${inode}]`));
    return own.length === 0 ? [] : [[name, findingOf(looksAt(own, first), second ? looksAt(own, second) : [])] as const];
  });
}

function findingOf(first: readonly ListenerLook[], second: readonly ListenerLook[]): QueueFinding {
  const [stall] = first.flatMap((look) =>
    second.flatMap((later) => (later.name === look.name && provenStall(look, later)) || []),
  );
  if (stall === undefined) return { waiting: first.map(waitingAt).find((each) => each !== undefined) };
  const { reason, manner, since } = stall;
  return { failure: { source: 'sockets', treatment: 'fails-all', reason, manner, since, at: Date.now() } };
}
