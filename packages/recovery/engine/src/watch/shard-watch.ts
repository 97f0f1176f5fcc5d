// Looks at the sharded keyspaces for the model of health, holds rebalancing back while healing is restrained, and follows the loss
// of a member. In a cluster without keyspaces it makes no call.
//
// A look reads every shard. So a host leaves it to one with an earlier name, as long as that one reports fresh looks.
import type { Millis } from '@reknit/base';
import type { FleetLink } from '@reknit/fleet';
import { type HostEvidence, isCurrent, isReporting, reportOfLayout, type ShardsReport } from '@reknit/health';
import type { ShardLayout } from '@reknit/model';
import { EVERYTHING, FRESH_MS } from '@reknit/model';
import type { HostContext } from '../host-context.js';
import type { Reporter } from '../reporter.js';
import type { ShardOptions } from './options.js';
import { ShardIncident } from './shard-incident.js';

const LOOK_EVERY_MS: Millis = 2000;
/** A shard without a majority answers after an election time-out. */
const TIMEOUT_MS: Millis = 4000;
/** A mode has no end. It holds for this long after its host was last heard, or a lost host would block its own repair for ever. */
const MODE_OUTLASTS_MS: Millis = 60_000;

export interface ShardWatchOptions extends ShardOptions {
  readonly host: HostContext;
  readonly name: string;
  readonly reporter: Reporter;
  readonly fleet: FleetLink | undefined;
}

interface Look {
  readonly at: Millis;
  /** The keyspaces that were expected. */
  readonly names: string;
  readonly layout?: ShardLayout;
  readonly failure?: string;
}

export class ShardWatch {
  readonly #options: ShardWatchOptions;
  readonly #incident: ShardIncident;
  /** Since when the store has had a hold that no host is known to want. */
  #unwantedSince: Millis | undefined;
  #look: Look | undefined;
  #isLooking = false;

  constructor(options: ShardWatchOptions) {
    this.#options = options;
    this.#incident = new ShardIncident(options);
  }

  /** Call this about every second. */
  lookIfDue(): void {
    const { host, name, fleet } = this.#options;
    const own = this.#options.names();
    const others = (fleet?.hosts() ?? []).filter(isReporting).filter(({ report }) => (report.shards?.keyspaces.length ?? 0) > 0);
    const leads = (other: (typeof others)[number]): boolean => other.name < name && isCurrent(other.report.shards ?? {});
    const mustAct = this.#incident.isOpen || (own.length + others.length > 0 && this.#holdMs() !== undefined);
    if (!mustAct && (own.length + others.length === 0 || others.some(leads))) {
      this.#look = undefined;
      this.#unwantedSince = undefined;
      return this.#incident.forget();
    }
    const isDue = this.#look?.names !== own.join() || host.runtime.clock.now() >= this.#look.at + LOOK_EVERY_MS;
    if (isDue && !this.#isLooking) void this.#lookNow();
  }

  /** Returns undefined in a cluster without keyspaces. */
  report(): ShardsReport | undefined {
    const names = this.#options.names();
    const { at = 0, layout, failure } = this.#look?.names === names.join() ? this.#look : {};
    if (names.length === 0 && (layout?.keyspaces.length ?? 0) === 0) return undefined;
    const ageMs = Math.round(this.#options.host.runtime.clock.now() - at);
    return {
      ...(layout === undefined ? { keyspaces: names.map((name) => ({ name })), failure } : reportOfLayout(layout, ageMs)),
      holdMs: this.#holdMs(),
      hasIncident: this.#incident.isOpen || undefined,
      differing: this.#incident.differing,
    };
  }

  /** Never rejects. */
  async #lookNow(): Promise<void> {
    const { host, store, names, fleet } = this.#options;
    const asked = { at: host.runtime.clock.now(), names: names().join() };
    this.#isLooking = true;
    const look: Look = await store.layout({ timeoutMs: TIMEOUT_MS }).then(
      (layout) => ({ ...asked, layout }),
      (error: Error) => ({ ...asked, failure: error.message }),
    );
    this.#look = look;
    if (look.layout !== undefined && !host.hasEnded) {
      const others = fleet?.hosts() ?? [];
      this.#incident.note(look.layout, { isTaken: others.some((each) => isReporting(each) && each.report.shards?.hasIncident) });
      await this.#matchHold(look.layout, others);
    }
    this.#isLooking = false;
  }

  async #matchHold({ held, keyspaces }: ShardLayout, others: readonly HostEvidence[]): Promise<void> {
    const { host, store, reporter, fleet } = this.#options;
    const isAsking = ({ report, ageMs = 0 }: HostEvidence): boolean => (report?.shards?.holdMs ?? 0) > ageMs;
    const wanted = this.#holdMs() !== undefined || others.some(isAsking);
    const now = host.runtime.clock.now();
    this.#unwantedSince = held && !wanted ? (this.#unwantedSince ?? now) : undefined;
    // The report of the host that has set the hold may still be on its way.
    const isTooEarly = !wanted && fleet !== undefined && now - (this.#unwantedSince ?? now) < FRESH_MS;
    if (wanted === held || isTooEarly || (wanted && keyspaces.length === 0)) return;
    this.#unwantedSince = undefined;
    const text = wanted ? 'the rebalancing of shards is held back while healing is restrained' : 'shards are rebalanced again';
    // After a failure the next look tries again.
    await store.hold(wanted, { timeoutMs: TIMEOUT_MS }).then(
      () => host.hasEnded || reporter.tell(undefined, text),
      () => undefined,
    );
  }

  /** Returns for how long this host wants no move to begin. A restraint on a component does not count. */
  #holdMs(): Millis | undefined {
    const { host } = this.#options;
    const concernsStore = (scope: string): boolean =>
      scope === EVERYTHING || (host.supervisors.has(scope) && host.role(scope).servesStore);
    const times = host.restraints
      .inForce()
      .filter(({ scope, mode }) => mode !== 'active' && concernsStore(scope))
      .map(({ until }) => (until === undefined ? MODE_OUTLASTS_MS : Math.ceil(until - host.stamp())));
    if ((host.killSwitch?.read().state ?? 'absent') !== 'absent') times.push(MODE_OUTLASTS_MS);
    return times.length === 0 ? undefined : Math.max(...times);
  }
}
