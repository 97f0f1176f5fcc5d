// Catches the units that make brief calls. The kernel lists a closed connection for a minute, but no longer says whose it was. So for
// a few seconds this follows the machine's count of sockets. Whenever that changes, it notes who holds which socket, and reads the
// tables. A connection that is seen in both proves a call.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Millis } from '@reknit/base';
import { readSlowProcFile, readText } from '@reknit/linux';
import { cgroupOf, pidsOf } from '@reknit/owners';
import { descriptorsOf } from '../descriptors.js';
import type { Service } from './service-map.js';
import { connectionsIn, readUnixSockets, type UnixSocket } from './socket-tables.js';

/** A service that gets one request a second uses the processor within this time. */
const ACTIVE_WITHIN_MS: Millis = 1200;
const POLL_MS: Millis = 1;
/** These bound one watch to about a third of a second of processor time. The kernel takes up to 10 ms for each table. */
const WATCH_MS_MAX: Millis = 6000;
const WORK_MS_MAX: Millis = 100;
const TABLES_MAX = 16;
const TABLE_BYTES_MAX: number = 2 * 2 ** 20;
const PROCESSES_MAX = 32;

export interface BriefCallsOptions {
  readonly callers: readonly Service[];
  /** The IPv6 table takes as long again, so it is read only on request. */
  readonly hasIpv6: boolean;
  /** @param called an address, or the path of a Unix socket */
  onCall(caller: Service, called: string): void;
  isDone(): boolean;
}

interface Caller {
  readonly service: Service;
  pids(): readonly number[];
}

/** It is empty without the unified hierarchy. */
const cpuOf = ({ cgroup }: { readonly cgroup: string }): string =>
  readText(`/sys/fs/cgroup${cgroup}/cpu.stat`) || readText(`/sys/fs/cgroup/unified${cgroup}/cpu.stat`);

const countSockets = (): number => Number(/\d+/.exec(readText('/proc/self/net/sockstat'))?.[0] ?? 0);

/** A brief connection is over before the descriptors of all services have been read, so the idle ones are left out. */
async function activeAmong(services: readonly Service[]): Promise<readonly Caller[]> {
  const callers = services.flatMap((service) => {
    const cgroup = cgroupOf(service.view.pids()[0] ?? 0);
    return cgroup === undefined ? [] : { service, cgroup, pids: () => pidsOf({ cgroup }) };
  });
  const before = callers.map(cpuOf);
  await sleep(ACTIVE_WITHIN_MS);
  return callers.filter((each, at) => before[at] === '' || before[at] !== cpuOf(each));
}

/**
 * Returns the clients' ends that have come between two readings, if all lead to one path. Each connection adds one end with the path
 * and one without, whereas a pair of sockets inside a process adds two without.
 */
export function newUnixCalls(
  before: readonly UnixSocket[],
  after: readonly UnixSocket[],
): readonly { readonly target: string; readonly path: string }[] {
  const known = new Set(before.map(({ target }) => target));
  const added = after.filter(({ target, isListening }) => !isListening && !known.has(target));
  const paths = added.flatMap(({ path }) => path ?? []);
  if (new Set(paths).size !== 1 || 2 * paths.length !== added.length) return [];
  return added.flatMap(({ target, path }) => (path === undefined ? { target, path: paths[0]! } : []));
}

export async function watchBriefCalls(options: BriefCallsOptions): Promise<void> {
  const callers = await activeAmong(options.callers);
  if (callers.length > 0) await new Watch(callers, options).run();
}

/** Watches one service at a failure. A program that Reknit has started may have no cgroup of its own. */
export const watchCallsOf = (service: Service, options: Omit<BriefCallsOptions, 'callers'>): Promise<void> =>
  new Watch([{ service, pids: service.view.pids }], options).run();

class Watch {
  readonly #callers: readonly Caller[];
  readonly #options: Omit<BriefCallsOptions, 'callers'>;
  readonly #holders: Map<string, Service> = new Map();
  /** The connections of a pool were open before, and explain no brief call. */
  readonly #old: ReadonlySet<string>;
  #unix: readonly UnixSocket[] = readUnixSockets('self');
  #reading: Promise<void> | undefined;
  readonly #spent = { workMs: 0, tables: 0, bytes: 0 };

  constructor(callers: readonly Caller[], options: Omit<BriefCallsOptions, 'callers'>) {
    this.#callers = callers;
    this.#options = options;
    this.#noteHolders();
    this.#old = new Set(this.#holders.keys());
  }

  async run(): Promise<void> {
    const until = performance.now() + WATCH_MS_MAX;
    for (
      let last = countSockets();
      performance.now() < until && !this.#isSpent && !this.#options.isDone();
      await sleep(POLL_MS)
    ) {
      const count = countSockets();
      // Another thread reads the table, so that the descriptors are seen meanwhile.
      if (count > last) this.#reading ??= this.#readTables().finally(() => (this.#reading = undefined));
      if (count !== last) this.#sample();
      last = count;
    }
    await this.#reading;
  }

  get #isSpent(): boolean {
    const { workMs, tables, bytes } = this.#spent;
    return workMs > WORK_MS_MAX || tables >= TABLES_MAX || bytes > TABLE_BYTES_MAX;
  }

  /** The processes are listed anew, because a script may start a client such as psql for each call. */
  #noteHolders(): void {
    for (const { service, pids } of this.#callers)
      for (const { target } of descriptorsOf(pids().slice(-PROCESSES_MAX))) this.#holders.set(target, service);
  }

  #sample(): void {
    const [began, before] = [process.threadCpuUsage(), this.#unix];
    this.#unix = readUnixSockets('self');
    this.#noteHolders();
    for (const { target, path } of newUnixCalls(before, this.#unix)) this.#tell(target, path);
    // On a busy machine the clock would count the turns of other processes.
    const { user, system } = process.threadCpuUsage(began);
    this.#spent.workMs += (user + system) / 1000;
  }

  async #readTables(): Promise<void> {
    const names = this.#options.hasIpv6 ? ['tcp', 'tcp6'] : ['tcp'];
    const text = (await Promise.all(names.map((name) => readSlowProcFile(process.pid, `net/${name}`)))).join('');
    this.#spent.tables += names.length;
    this.#spent.bytes += text.length;
    for (const { target, remote, isIncoming } of connectionsIn(text))
      if (target !== undefined && !isIncoming) this.#tell(target, remote);
  }

  #tell(target: string, called: string): void {
    const holder = this.#holders.get(target);
    if (holder !== undefined && !this.#old.has(target)) this.#options.onCall(holder, called);
  }
}
