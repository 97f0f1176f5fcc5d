// Keeps the backends of the other hosts. Programs outlive their agent, so its silence says nothing about them: this host then
// connects to them itself.
import type { Millis } from '@reknit/base';
import type { Backend, HostEvidence } from '@reknit/health';
import type { Clock } from '@reknit/runtime';
import type { UpstreamsDriver, UpstreamsMemory } from './contract.js';
import { isWellFormed } from './formats.js';

/** Two reports in a row were missed. */
const SILENT_AFTER_MS: Millis = 2500;
/** This is also the time limit of each check. */
const CHECK_EVERY_MS: Millis = 1000;
/** One lost packet must not cost a reload. */
const FAILED_CHECKS_MIN = 2;

interface Known {
  readonly backend: Backend;
  failedChecks: number;
  checkAt: Millis;
}

const knownOf = (backends: readonly Backend[]): readonly Known[] =>
  backends.filter(isWellFormed).map((backend) => ({ backend, failedChecks: 0, checkAt: Number.NEGATIVE_INFINITY }));

const isHeard = ({ ageMs, hasLeft, report }: HostEvidence): boolean =>
  report !== undefined && hasLeft !== true && ageMs !== undefined && ageMs <= SILENT_AFTER_MS;

export class RemoteBackends {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #driver: Pick<UpstreamsDriver, 'accepts'>;
  readonly #byHost: Map<string, readonly Known[]>;
  /** Each report is taken once, so that an old one does not undo what was found out since. */
  readonly #taken: WeakSet<object> = new WeakSet();

  constructor(clock: Pick<Clock, 'now'>, driver: Pick<UpstreamsDriver, 'accepts'>, remembered: UpstreamsMemory['remote']) {
    this.#clock = clock;
    this.#driver = driver;
    this.#byHost = new Map(remembered.map(([host, backends]) => [host, knownOf(backends)]));
  }

  get memory(): UpstreamsMemory['remote'] {
    return [...this.#byHost].map(([host, known]) => [host, known.map(({ backend }) => backend)]);
  }

  get backends(): readonly Backend[] {
    return [...this.#byHost.values()]
      .flat()
      .map(({ backend, failedChecks }) => (failedChecks < FAILED_CHECKS_MIN ? backend : { ...backend, state: 'failing' }));
  }

  update(hosts: readonly HostEvidence[], own: readonly Backend[]): void {
    for (const { name, report } of hosts) {
      if (report === undefined || this.#taken.has(report)) continue;
      this.#taken.add(report);
      this.#byHost.set(name, knownOf(report.upstreams?.backends ?? []));
    }
    const heard = hosts.filter(isHeard);
    const vouchedFor = [...own, ...heard.flatMap(({ report }) => report?.upstreams?.backends ?? [])];
    const moved = new Set(vouchedFor.filter(({ state }) => state === 'ready').map(({ subject }) => subject));
    for (const [host, known] of this.#byHost) {
      if (heard.some(({ name }) => name === host)) continue;
      const isInFleet = hosts.some(({ name }) => name === host);
      const kept = known
        .filter(({ backend }) => backend.state !== 'joining' && !moved.has(backend.subject))
        .filter(({ backend, failedChecks }) => isInFleet || (backend.state === 'ready' && failedChecks < FAILED_CHECKS_MIN));
      if (kept.length === 0) this.#byHost.delete(host);
      else this.#byHost.set(host, kept);
      for (const each of kept) void this.#checkIfDue(each);
    }
  }

  async #checkIfDue(known: Known): Promise<void> {
    const now = this.#clock.now();
    if (known.backend.state !== 'ready' || now < known.checkAt) return;
    known.checkAt = Number.POSITIVE_INFINITY;
    known.failedChecks = (await this.#driver.accepts(known.backend.address, CHECK_EVERY_MS)) ? 0 : known.failedChecks + 1;
    known.checkAt = now + CHECK_EVERY_MS;
  }
}
