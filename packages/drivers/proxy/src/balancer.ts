// A TCP proxy that leads to the ready instances of one program, in turn. It follows the list that its agent writes, and goes on
// with the last one for as long as it gets no other.
import { readFileSync } from 'node:fs';
import type { InstanceList } from '@reknit/fleet';
import { Forwarder } from './forwarder.js';
import type { Listener } from './front.js';
import { overwrite, type Receipt, receiptPathOf } from './instance-list.js';
import { NODE_PLATFORM } from './node-platform.js';
import { Paths } from './paths.js';
import type { ProxyPlatform } from './platform.js';
import type { Address } from './route-protocol.js';

export interface BalancerSettings extends Listener {
  readonly component: string;
}

/** This covers the restart of an only instance. */
const HOLD_MS = 10_000;
/** The kernel usually tells of a change at once, but it limits the number of watches. */
const READ_EVERY_MS = 250;

interface List extends Record<'ready' | 'failing', readonly Address[]> {
  readonly text: string;
  readonly holdMs: number;
}

function addressOf(text: string): Address {
  const [, address = '', port] = /^\[?(.+?)\]?:(\d+)$/.exec(text)!;
  return { address, port: Number(port) };
}

/** Returns undefined for a file that is missing, or being written. */
function readList(path: string): List | undefined {
  try {
    const text = readFileSync(path, 'utf8');
    const { ready, failing, holdMs = HOLD_MS }: InstanceList = JSON.parse(text);
    return { text, holdMs, ready: ready.map(addressOf), failing: failing.map(addressOf) };
  } catch {
    return undefined;
  }
}

const describe = (all: readonly Address[]): string => all.map(({ address, port }) => `${address} port ${port}`).join(', ');

class Balancer {
  readonly forwarder: Forwarder;
  readonly #clock: ProxyPlatform['clock'];
  readonly #paths: Paths;
  readonly #path: string;
  readonly #log: (line: string) => void;
  #list: List | undefined;
  #noneReadySince: number | undefined;
  #isDraining = false;
  #receipt: string | undefined;
  #news: string | undefined;

  constructor(platform: ProxyPlatform, path: string, log: (line: string) => void, paths: Paths) {
    this.#clock = platform.clock;
    this.#paths = paths;
    this.forwarder = new Forwarder(platform, HOLD_MS, log, paths, () => this.#isDraining && this.#answer());
    this.#path = path;
    this.#log = log;
  }

  update(): void {
    const read = readList(this.#path);
    if (read !== undefined && read.text !== this.#list?.text) {
      this.#list = read;
      this.#isDraining = true;
      this.#paths.expect(read.ready);
      this.forwarder.holdMs = read.holdMs;
    }
    if (this.#list === undefined) return this.#tell('the agent has listed no instance yet; new connections wait');
    this.#route(this.#list);
    this.#answer();
  }

  /** The probe of a failing instance may be what is wrong, and a dead agent would never call it ready again. */
  #route({ ready, failing, holdMs }: List): void {
    const now = this.#clock.now();
    this.#noneReadySince = ready.length > 0 ? undefined : (this.#noneReadySince ?? now);
    const usesFailing = failing.length > 0 && now - (this.#noneReadySince ?? now) >= holdMs / 2;
    this.forwarder.sendTo(usesFailing ? failing : ready);
    if (usesFailing) this.#tell(`no instance is ready; connections go to the failing ones at ${describe(failing)}`);
    else this.#tell(ready.length > 0 ? `connections go to ${describe(ready)}` : 'no instance is ready; new connections wait');
  }

  #answer(): void {
    const { text: list, ready, failing } = this.#list!;
    this.#isDraining &&= this.forwarder.isJoinedBeyond([...ready, ...failing]);
    const receipt = JSON.stringify({ list, isDrained: !this.#isDraining } satisfies Receipt);
    if (receipt === this.#receipt) return;
    try {
      overwrite(receiptPathOf(this.#path), receipt);
      this.#receipt = receipt;
    } catch {
      // The next update tries again. Until then the agent reports that this proxy does not follow.
    }
  }

  #tell(news: string): void {
    if (news !== this.#news) this.#log(news);
    this.#news = news;
  }
}

/** @returns a function that makes it accept no more connections; the present ones go on @throws if it cannot listen */
export async function startBalancer(
  settings: BalancerSettings,
  path: string,
  log: (line: string) => void,
  paths: Paths = new Paths(undefined),
  platform: ProxyPlatform = NODE_PLATFORM,
): Promise<() => void> {
  const balancer = new Balancer(platform, path, log, paths);
  const servers = await platform.listen(settings, (client) => balancer.forwarder.accept(client), log);
  const poll = (): void => {
    timer = platform.clock.after(READ_EVERY_MS, poll);
    balancer.update();
  };
  let timer = platform.clock.after(READ_EVERY_MS, poll);
  const watcher = platform.watchFile(path, () => balancer.update());
  balancer.update();
  return () => {
    timer.cancel();
    watcher?.close();
    paths.expect([]);
    for (const server of servers) server.close();
  };
}
