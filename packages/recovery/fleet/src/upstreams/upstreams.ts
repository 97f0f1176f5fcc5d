// Keeps this host's upstream files filled with the ready instances of all hosts. Each host reports its own backends, and what its
// proxies have loaded, in its health report. The store has no part in this: it can neither empty a list nor put anything into one.
//
//  1. A process enters the lists after it has passed its probes (own-backends.ts), and leaves them when it fails.
//  2. Before an orderly stop, the other ready instances are confirmed in every proxy, and then this one is confirmed out.
//  3. Both waits are bounded, and leave out the hosts that are silent and the proxies whose reload fails.
//  4. Whether the stop then takes place is for ../stop-guard.ts to say. If not, the instance returns to the lists.
import type { Millis } from '@reknit/base';
import type { Backend, FileReport, UpstreamsReport } from '@reknit/health';
import { type HostEvidence, isReporting } from '@reknit/health';
import { type ProcessIdentity, type Runtime, sleep, type Timer } from '@reknit/runtime';
import type { FleetLink } from '../fleet-link.js';
import type { UpstreamFile, UpstreamsOptions } from './contract.js';
import { type Admission, OwnBackends, type OwnInstance } from './own-backends.js';
import { ProxyFiles } from './proxy-files.js';
import { RemoteBackends } from './remote-backends.js';

const UPDATE_EVERY_MS: Millis = 250;
/** An agent without upstreams asks this often whether another host has declared some. */
const IDLE_LOOK_EVERY_MS: Millis = 1000;
const WAIT_MS = { siblings: 5000, withdrawal: 15_000, poll: 20 };
const CONNECT_WITHIN_MS: Millis = 1000;
/** A healthy instance that is not admitted for this long is impaired. */
const ADMITTED_WITHIN_MS: Millis = 5000;
const LOOPBACKS = ['127.0.0.1', '[::1]'] as const;

interface UpstreamsContext extends UpstreamsOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'log' | 'random'>;
  readonly host: string;
  readonly fleet: FleetLink | undefined;
  instancesOf(components: ReadonlySet<string>): readonly OwnInstance[];
  /** These two resolve with the failure, if any. */
  verify(subject: string): Promise<string | undefined>;
  reload(file: UpstreamFile): Promise<string | undefined>;
}

type FileOnHost = FileReport & { readonly host: string };

const describeFailure = ({ host, failure }: FileOnHost): string => `the proxy on ${host} keeps an old list: ${failure}`;

/** Files with the same key share their reloads. */
const proxyKeyOf = ({ file, proxy, reload, pidFile, settleMs }: UpstreamFile): string =>
  JSON.stringify([proxy ?? reload ?? file, pidFile, settleMs]);

export class Upstreams {
  readonly #context: UpstreamsContext;
  readonly #own: OwnBackends;
  readonly #remote: RemoteBackends;
  readonly #proxies: Map<string, ProxyFiles> = new Map();
  readonly #withdrawals: Map<string, Promise<void>> = new Map();
  #hosts: readonly HostEvidence[] = [];
  /** It runs while any host declares a file. */
  #timer: Timer | undefined;
  #updatedAt: Millis = Number.NEGATIVE_INFINITY;
  #isUpdateDue = false;
  #hasEnded = false;
  /** These two are JSON. */
  #announced: string | undefined;
  #remembered: string | undefined;

  constructor(context: UpstreamsContext) {
    const { runtime, driver, fleet, address = LOOPBACKS[0] } = context;
    const { own = [], remote = [] } = driver.recall() ?? {};
    const host = context.host.replace(/^\W|[^\w.-]/g, '_');
    const admit = (instance: OwnInstance): Promise<Admission> => this.#admit(instance);
    this.#context = context;
    this.#own = new OwnBackends({ runtime, host, address, admit, onChange: () => this.updateSoon() }, own);
    this.#remote = new RemoteBackends(runtime.clock, driver, remote);
    fleet?.onReport?.(() => {
      if (this.#timer !== undefined) this.updateSoon();
      else if (runtime.clock.now() - this.#updatedAt >= IDLE_LOOK_EVERY_MS) this.update();
    });
  }

  /** The files stay as they are. */
  end(): void {
    this.#hasEnded = true;
    this.#timer?.cancel();
    this.#context.driver.end();
  }

  report(): UpstreamsReport | undefined {
    const { backends } = this.#own;
    const files = [...this.#proxies.values()].flatMap(({ reports }) => reports);
    return backends.length + files.length === 0 ? undefined : { backends, files };
  }

  updateSoon(): void {
    if (this.#timer === undefined || this.#isUpdateDue) return;
    this.#isUpdateDue = true;
    this.#context.runtime.clock.soon(() => this.update());
  }

  update(): void {
    if (this.#hasEnded) return;
    const { runtime, fleet, host } = this.#context;
    const declared = this.#context.declared();
    this.#isUpdateDue = false;
    this.#updatedAt = runtime.clock.now();
    this.#hosts = fleet?.hosts() ?? [];
    // A declaration reaches the hosts one by one, so the file of any other host counts too.
    const all = [...declared, ...this.#hosts.flatMap(({ report }) => report?.upstreams?.files ?? [])];
    if (all.length === 0 && this.#timer === undefined && this.#own.backends.length === 0) return;
    this.#timer?.cancel();
    this.#timer = all.length === 0 ? undefined : runtime.clock.after(UPDATE_EVERY_MS, () => this.update());
    this.#own.update(this.#context.instancesOf(new Set(all.map(({ component }) => component))));
    this.#remote.update(this.#hosts, this.#own.backends);
    this.#updateFiles(declared.filter(({ hosts }) => hosts?.includes(host) ?? true));
    this.#publish();
  }

  /**
   * Resolves once no proxy sends it requests, or the time is up. It returns undefined if there is nothing to wait for.
   * @param isGone whether the process has exited meanwhile
   */
  withdraw(subject: string, process: ProcessIdentity, isGone: () => boolean): Promise<void> | undefined {
    const backend = this.#own.of(subject);
    if (backend !== undefined && !this.#withdrawals.has(subject))
      this.#withdrawals.set(
        subject,
        this.#withdraw(backend, process, isGone).finally(() => this.#withdrawals.delete(subject)),
      );
    return this.#withdrawals.get(subject);
  }

  /** Puts an instance back whose stop has not taken place. */
  readmit(subject: string): void {
    if (this.#own.withdrawn(subject) === undefined) return;
    this.#own.readmit(subject);
    this.update();
  }

  /** Whether the proxies are told to send it requests, or were until its stop was prepared. */
  isListed(subject: string): boolean {
    const backend = this.#own.of(subject) ?? this.#own.withdrawn(subject);
    return backend?.state === 'ready' && this.#filesOf(backend).length > 0;
  }

  /** Returns why a stop of this instance would cost requests. */
  whyNotWithdrawn(subject: string): string | undefined {
    const backend = this.#own.of(subject) ?? this.#own.withdrawn(subject);
    if (backend?.state !== 'ready') return undefined;
    const others = this.#siblingsOf(backend).filter(({ state }) => state === 'ready');
    // A process that the proxy has never loaded may go while another one serves, so that a failed rollout can be undone.
    const stuck = this.#filesOf(backend).find(
      ({ failure, loaded }) =>
        failure !== undefined && (loaded.includes(backend.id) || !others.some(({ id }) => loaded.includes(id))),
    );
    return stuck && describeFailure(stuck);
  }

  /** Returns why a living instance is not in every proxy. */
  whyUnlisted(subject: string): { readonly text: string; readonly isFailing: boolean } | undefined {
    const backend = this.#own.of(subject);
    if (backend === undefined) return undefined;
    const files = this.#filesOf(backend);
    if (files.length > 0 && backend.state !== 'ready')
      return { text: this.#own.candidate(subject)?.refusal ?? 'it fails its probes', isFailing: false };
    const lacking = files.filter(({ loaded }) => !loaded.includes(backend.id));
    const failing = lacking.find(({ failure }) => failure !== undefined);
    if (failing !== undefined) return { text: describeFailure(failing), isFailing: true };
    return lacking[0] && { text: `the proxy on ${lacking[0].host} has not reloaded yet`, isFailing: false };
  }

  /** Returns why a healthy instance has been left out of the lists for longer than a start explains. */
  whyNotAdmitted(subject: string): string | undefined {
    const candidate = this.#own.candidate(subject);
    if (candidate === undefined || this.#context.runtime.clock.now() - candidate.since < ADMITTED_WITHIN_MS) return undefined;
    return `it is left out of its upstream files: ${candidate.refusal}`;
  }

  async #withdraw(backend: Backend, process: ProcessIdentity, isGone: () => boolean): Promise<void> {
    const { subject, address } = backend;
    const { clock, log } = this.#context.runtime;
    const waitWhileAny = async (isAwaited: (file: FileReport) => boolean, forMs: Millis): Promise<void> => {
      const deadline = clock.now() + forMs;
      const isOpen = (): boolean => this.#filesOf(backend).some((file) => file.failure === undefined && isAwaited(file));
      while (isOpen() && clock.now() < deadline && !this.#hasEnded && !isGone()) await sleep(clock, WAIT_MS.poll);
    };
    const lacksSibling = ({ loaded }: FileReport): boolean =>
      this.#siblingsOf(backend).some(({ id, state }) => state !== 'failing' && !loaded.includes(id));
    const reachesIt = ({ reachable }: FileReport): boolean => reachable.includes(address);
    if (backend.state === 'ready') await waitWhileAny(lacksSibling, WAIT_MS.siblings);
    if (isGone()) return;
    this.#own.withdraw(subject, process);
    this.update();
    await waitWhileAny(reachesIt, WAIT_MS.withdrawal);
    const left = this.#filesOf(backend).find(reachesIt);
    if (left !== undefined && !this.#hasEnded && !isGone())
      log.log('warn', `${subject} is stopped although the proxy on ${left.host} may still send it requests`, { subject });
  }

  #backends(): readonly Backend[] {
    return [...this.#own.backends, ...this.#remote.backends];
  }

  #siblingsOf({ component, address }: Backend): readonly Backend[] {
    return this.#backends().filter((each) => each.component === component && each.address !== address);
  }

  /** Lists the files by which the proxies of the live hosts route requests to its component. */
  #filesOf({ component }: Backend): readonly FileOnHost[] {
    const others = this.#hosts.filter(isReporting).map(({ name, report }) => [name, report.upstreams] as const);
    return [[this.#context.host, this.report()] as const, ...others].flatMap(([host, report]) =>
      (report?.files ?? []).filter((file) => file.routes && file.component === component).map((file) => ({ ...file, host })),
    );
  }

  async #admit({ subject, port }: OwnInstance): Promise<Admission> {
    const { address: own, driver } = this.#context;
    const refusal = await this.#context.verify(subject);
    if (refusal !== undefined) return { refusal };
    const addresses = (own === undefined ? LOOPBACKS : [own]).map((each) => `${each}:${port}`);
    for (const address of addresses) if (await driver.accepts(address, CONNECT_WITHIN_MS)) return { address };
    return { refusal: `it accepts no connection at ${addresses[0]}; make it listen on that address` };
  }

  #updateFiles(files: readonly UpstreamFile[]): void {
    const { runtime, driver } = this.#context;
    const byProxy = Map.groupBy(files, proxyKeyOf);
    for (const key of this.#proxies.keys()) if (!byProxy.has(key)) this.#proxies.delete(key);
    for (const [key, own] of byProxy) {
      const reload = (): Promise<string | undefined> => this.#context.reload(own[0]!);
      const proxy = this.#proxies.get(key) ?? new ProxyFiles({ runtime, driver, reload, onChange: () => this.updateSoon() });
      this.#proxies.set(key, proxy);
      proxy.update(own, this.#backends());
    }
  }

  #publish(): void {
    const { fleet, driver } = this.#context;
    const memory = { own: this.#own.memory, remote: this.#remote.memory };
    const [announced, remembered] = [this.#announced, this.#remembered];
    this.#announced = JSON.stringify(this.report());
    this.#remembered = JSON.stringify(memory);
    if (this.#announced !== announced) fleet?.announce();
    if (this.#remembered !== remembered) driver.remember(memory);
  }
}
