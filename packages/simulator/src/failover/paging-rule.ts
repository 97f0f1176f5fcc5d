// If the writes of the clients keep failing for two minutes, somebody must have been paged. The production model of health decides
// that from the reports of the role machines. The truth checker has the same rule, with whole agents and their proxies.
import type { Millis } from '@reknit/base';
import { DropoutCounter } from '@reknit/engine';
import { deriveConditions, duePages, type Episodes, followEpisodes, type HostEvidence, type HostReport } from '@reknit/health';
import { COMPONENT, type Host } from './host.js';
import type { FailoverSite } from './site.js';

const LOOK_EVERY_MS: Millis = 1000;
const FAILING_MS: Millis = 120_000;
/** A write fails if it is refused, or has to wait for longer than this. */
const PATIENCE_MS: Millis = 4000;
/** The writes keep failing if this share of them fails, and some in each of these parts of the time. */
const FAILED_SHARE_MIN = 0.25;
const PARTS = 3;

function evidenceOf({ name, report, database }: Host, dropouts?: HostReport['dropouts']): HostEvidence {
  if (report === undefined) return { name };
  const subject = {
    subject: report.subject,
    component: COMPONENT,
    activity: database.isRunning ? 'serving' : 'failing',
  } as const;
  return { name, ageMs: 0, report: { subjects: [subject], replicas: [report], dropouts, canPage: true, alarms: [] } };
}

export class PagingRule {
  /** When a page was first due. */
  pagedAt: Millis | undefined;
  /** Whether the writes have kept failing for two minutes at some time. */
  hasKeptFailing = false;
  readonly #site: FailoverSite;
  readonly #decide: typeof duePages;
  /** For each of the last seconds, whether it has failed, and whether a page was due. */
  #seconds: readonly { readonly hasFailed: boolean; readonly isPaged: boolean }[] = [];
  readonly #counters: Map<Host, DropoutCounter> = new Map();
  /** When each host has last heard each other one, by `from>to`. */
  readonly #heardAt: Map<string, Millis> = new Map();
  #episodes: Episodes = new Map();

  /** It watches from now on. @param decide a test replaces it to show that the rule can fail */
  constructor(site: FailoverSite, decide: typeof duePages = duePages) {
    this.#site = site;
    this.#decide = decide;
    this.#look();
  }

  #look(): void {
    const { world, hosts, clients } = this.#site;
    const { now } = world;
    world.after(LOOK_EVERY_MS, () => this.#look());
    const situation = {
      now,
      conditions: deriveConditions({ now, hosts: hosts.map((host) => evidenceOf(host, this.#dropoutsSeenBy(host))) }),
      alarms: [],
    };
    this.#episodes = followEpisodes(this.#episodes, situation, []);
    const isPaged = this.#decide(this.#episodes, situation).length > 0;
    if (isPaged) this.pagedAt ??= now;
    const isRefused = !hosts.some(({ database }) => database.takesWrites);
    const hasFailed = isRefused || now - (clients.acknowledged.at(-1)?.at ?? 0) > PATIENCE_MS;
    this.#seconds = [...this.#seconds, { hasFailed, isPaged }].slice(-FAILING_MS / LOOK_EVERY_MS);
    if (!this.#keepsFailing()) return;
    this.hasKeptFailing = true;
    if (!this.#seconds.some((each) => each.isPaged)) world.violate('writes keep failing for two minutes, and nobody is paged');
  }

  /** A third agent passes reports on. */
  #dropoutsSeenBy(host: Host): HostReport['dropouts'] {
    const { world, hosts } = this.#site;
    const others = hosts
      .filter((other) => other !== host)
      .map((other) => {
        const link = `${other.name}>${host.name}`;
        const isHeard = hosts.some(({ name }) => world.reaches(other.name, name) && world.reaches(name, host.name));
        if (isHeard) this.#heardAt.set(link, world.now);
        return { ...evidenceOf(other), ageMs: world.now - (this.#heardAt.get(link) ?? 0) };
      });
    const counter = this.#counters.get(host) ?? new DropoutCounter();
    this.#counters.set(host, counter);
    counter.look(others, world.now);
    return counter.report(host.name, world.now);
  }

  #keepsFailing(): boolean {
    const length = FAILING_MS / LOOK_EVERY_MS;
    const failed = this.#seconds.flatMap(({ hasFailed }, at) => (hasFailed ? Math.floor((at * PARTS) / length) : []));
    const isWhole = this.#seconds.length === length && this.#seconds[0]!.hasFailed;
    return isWhole && failed.length >= FAILED_SHARE_MIN * length && new Set(failed).size === PARTS;
  }
}
