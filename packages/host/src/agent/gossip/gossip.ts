// Tracks which agents of other machines are alive (SWIM with Lifeguard) and what each sees of every subject. Votes are
// counted by the failure detector's `witness-votes.ts`: each host has one vote, a verdict needs a strict majority of all
// expected hosts, and too few votes give no verdict.
//
// An agent that finds all others dead suspects itself. It reports on nobody until it hears another agent again, and until
// then it treats its own votes as stale too.

import { type ClusterSecret, type Millis, ownValue, unreachable } from '@reknit/base';
import { type ClockReading, type Instruments, steadyStamp } from '@reknit/diagnosis';
import {
  type CountedVote,
  type Peer,
  Swim,
  type SwimChange,
  type SwimPeerView,
  VoteBox,
  type VoteCount,
  type Witness,
} from '@reknit/failure-detector';
import type { FleetLink } from '@reknit/fleet';
import type { HostEvidence, HostReport } from '@reknit/health';
import type { VoteSignal } from '@reknit/model';
import type { Runtime, Timer } from '@reknit/runtime';
import { removalOf } from '../roster/roster.js';
import type { RosterKeeper } from '../roster/roster-keeper.js';
import { FleetReports } from './fleet-reports.js';
import type { GossipMessage, Owned, Views } from './gossip-message.js';
import { SUBJECTS_MAX } from './gossip-message.js';
import { healthIn } from './health-message.js';
import { OutsideView } from './outside-view.js';
import { PeerSessions, type PeerSessionsOptions } from './peer-sessions.js';
import { RemoteClocks } from './remote-clocks.js';

export interface GossipOptions extends Pick<PeerSessionsOptions, 'onCommand' | 'listenHost'> {
  readonly runtime: Runtime;
  readonly instruments: Instruments;
  readonly secret: ClusterSecret;
  /** This agent's name, which is unique in the cluster. */
  readonly name: string;
  /** The machine that it runs on. Agents on one host share one vote. */
  readonly host: string;
  /** The `host:port` at which the others reach it. */
  readonly address: string;
  /** The addresses of the other agents. They count as expected witnesses even before they have been met. */
  readonly seeds: readonly string[];
  /** The names of the hosts, by the addresses of their agents. Without one, a host that was never met goes by its address. */
  readonly names?: Readonly<Record<string, string>> | undefined;
  /** Without it the hosts change only with a restart. */
  readonly roster?: Pick<RosterKeeper, 'current' | 'hear' | 'newerThan'> | undefined;
  /** What this host tells the others about its health. */
  readonly report?: (() => HostReport | undefined) | undefined;
  /** The subjects that it supervises, and how others can probe them. */
  readonly owns: () => readonly Owned[];
}

/** This is a quarter of SWIM's time-out, so that a missing answer is noticed soon. */
const TICK_MS = 50;
const VIEWS_EVERY_MS = 1000;
/** A vote is the last probe's result, sent with the next message. This age allows for three missed probes. */
const VOTE_FRESH_MS = 4000;
const SEEDS_EVERY_MS = 5000;

export class Gossip implements FleetLink {
  #options: GossipOptions;
  readonly #swim: Swim;
  readonly #sessions: PeerSessions;
  readonly #view: OutsideView;
  readonly #clocks: RemoteClocks;
  readonly #reports: FleetReports;
  readonly #votes = new VoteBox(VOTE_FRESH_MS);
  readonly #stamp: () => number;
  /** The subjects that each other agent supervises. */
  readonly #owned: Map<string, readonly Owned[]> = new Map();
  readonly #timers: Set<Timer> = new Set();
  readonly #reportListeners: (() => void)[] = [];
  #hasNamesake = false;

  constructor(options: GossipOptions) {
    const { runtime, instruments, secret, name, host, address, listenHost } = options;
    const { clock, random } = runtime;
    this.#options = options;
    this.#stamp = steadyStamp(clock);
    this.#clocks = new RemoteClocks(clock);
    this.#reports = new FleetReports(clock);
    this.#view = new OutsideView(runtime, instruments, this.#stamp, address);
    const self = { name, host, address, incarnation: 0 };
    this.#swim = new Swim({ self, tickEvery: TICK_MS, random: () => random.next() }, clock.now());
    const onMessage = (message: GossipMessage): void => this.#receive(message);
    // Both may hold each other for dead, and would not speak for a long while.
    const onReconnected = (other: string): void => this.#swim.join([other]);
    this.#sessions = new PeerSessions({
      runtime,
      secret,
      address,
      listenHost,
      onMessage,
      onReconnected,
      onCommand: options.onCommand,
    });
  }

  /** Rejects when the address cannot be bound. */
  async start(): Promise<void> {
    await this.#sessions.listen();
    this.#every(SEEDS_EVERY_MS, () => this.#meetSeeds());
    this.#every(VIEWS_EVERY_MS, () => this.#tellViews());
    this.#every(TICK_MS, () => {
      this.#swim.tick(this.#options.runtime.clock.now());
      this.#flush();
    });
    this.#meetSeeds();
    this.#flush();
    this.#view.watch(this.#subjects());
  }

  /** Tells the others that it goes. */
  stop(): void {
    for (const timer of this.#timers) timer.cancel();
    this.announce();
    this.#timers.clear();
    this.#swim.leave();
    this.#flush();
    this.#view.end();
    this.#sessions.close();
  }

  /** Expects these agents from now on. */
  changeHosts({ seeds, names }: Pick<GossipOptions, 'seeds' | 'names'>): void {
    this.#options = { ...this.#options, seeds, names };
    for (const name of this.#owned.keys()) if (this.members.every((member) => member.name !== name)) this.#owned.delete(name);
    this.#meetSeeds();
  }

  /** All other agents that it has ever met, except those of removed hosts. */
  get members(): readonly SwimPeerView[] {
    const roster = this.#options.roster?.current;
    return this.#swim.members.filter(({ host, address }) => removalOf(roster, { name: host, address }) === undefined);
  }

  /** True if there are other agents but none is heard. The fault is then more likely here. */
  get isAlone(): boolean {
    return this.#swim.isAlone && this.members.length > 0;
  }

  /** Clocks of the other machines. */
  get clocks(): readonly ClockReading[] {
    return this.#clocks.readings;
  }

  /**
   * Lists the agents that are expected to vote: the living ones, and those at a configured address that died or were
   * never met. An agent that died at another address was replaced under another name, and would otherwise be missed for
   * ever.
   */
  get witnesses(): readonly Witness[] {
    const { name, host, address, seeds } = this.#options;
    const others = this.#byAddress();
    const expected = [...others.values()].filter(
      (member) => isPresent(member) || (member.standing === 'dead' && seeds.includes(member.address)),
    );
    const unmet = seeds.filter((seed) => seed !== address && !others.has(seed));
    return [
      { observer: name, host },
      ...expected.map((member) => ({ observer: member.name, host: member.host })),
      ...unmet.map((seed) => ({ observer: `agent at ${seed}`, host: seed })),
    ];
  }

  /** Lists the hosts at the configured addresses, and any other whose agent is alive. */
  hosts(): readonly HostEvidence[] {
    const { host: here, address, seeds, names = {} } = this.#options;
    const others = this.#byAddress();
    const met = [...others.values()].filter((member) => isPresent(member) || seeds.includes(member.address));
    const isShared = (host: string): boolean => host === here || met.filter((each) => each.host === host).length > 1;
    return [
      ...met.map(({ name, host, standing }) => ({
        name: isShared(host) ? name : host,
        hasLeft: standing === 'left',
        ...this.#reports.of(name),
      })),
      ...seeds.filter((seed) => seed !== address && !others.has(seed)).map((seed) => ({ name: ownValue(names, seed) ?? seed })),
    ];
  }

  announce(): void {
    if (this.#timers.size > 0) this.#tellViews();
  }

  onReport(listener: () => void): void {
    this.#reportListeners.push(listener);
  }

  votesOn(subject: string): VoteCount {
    if (this.isAlone) this.#votes.forget(this.#options.name);
    return this.#votes.count(subject, this.witnesses, this.#options.runtime.clock.now());
  }

  /**
   * Returns the votes of other machines for incidents, since the facts already hold this machine's view. It leaves out
   * agents that never voted, and any "up" that a hung process would get too.
   */
  signals(subject: string): readonly VoteSignal[] {
    const now = this.#stamp();
    return this.votesElsewhere(subject).flatMap(({ observer, host, vote, ageMs = 0 }): readonly VoteSignal[] =>
      vote === 'up' && !this.#view.hears(subject) ? [] : [{ kind: 'vote', at: now - ageMs, observer, host, vote }],
    );
  }

  /** Returns the votes of the agents on other machines that have ever voted on this subject. */
  votesElsewhere(subject: string): readonly CountedVote[] {
    const { host: here } = this.#options;
    return this.votesOn(subject).votes.filter(({ host, ageMs }) => host !== here && ageMs !== undefined);
  }

  /** An address has one agent, even if its name changed with a restart: the living one, or else the one met last. */
  #byAddress(): ReadonlyMap<string, SwimPeerView> {
    const found = new Map<string, SwimPeerView>();
    for (const member of this.members) {
      const before = found.get(member.address);
      if (before === undefined || isPresent(member) || !isPresent(before)) found.set(member.address, member);
    }
    found.delete(this.#options.address);
    return found;
  }

  #every(ms: Millis, act: () => void): void {
    const { clock } = this.#options.runtime;
    const again = (): void => {
      const timer = clock.after(ms, () => {
        this.#timers.delete(timer);
        again();
        act();
      });
      this.#timers.add(timer);
    };
    again();
  }

  #meetSeeds(): void {
    const met = new Set(this.members.filter(({ standing }) => standing === 'alive').map(({ address }) => address));
    this.#swim.join(this.#options.seeds.filter((seed) => !met.has(seed)));
  }

  #receive(message: GossipMessage): void {
    switch (message.kind) {
      case 'swim':
        if (this.#turnAway(message.message.from)) return;
        this.#checkName(message.message.from);
        this.#sessions.heard(message.message.from.address);
        this.#swim.receive(message.message, this.#options.runtime.clock.now());
        return this.#flush();
      case 'views':
        return this.#hearViews(message.views);
      case 'roster':
        return this.#options.roster?.hear(message.roster);
      default:
        return unreachable(message);
    }
  }

  /** Tells the agent of a removed host so. Returns false for any other. */
  #turnAway({ host, address }: Peer): boolean {
    const roster = this.#options.roster?.current;
    if (roster === undefined || removalOf(roster, { name: host, address }) === undefined) return false;
    this.#sessions.heard(address);
    this.#sessions.send(address, { kind: 'roster', roster });
    return true;
  }

  /** Two agents with one name would each take rumours about the other as their own. */
  #checkName({ name, address }: Peer): void {
    if (name !== this.#options.name || address === this.#options.address || this.#hasNamesake) return;
    this.#hasNamesake = true;
    const cure = 'give each agent an observer name of its own';
    this.#options.runtime.log.log('error', `another agent has this one's name: ${cure}`, { agent: name, address });
  }

  #hearViews(views: Views): void {
    const { from, host, owns, reports } = views;
    // Reports of unknown agents are dropped. An agent must join through SWIM first, which also bounds their number.
    const sender = this.#swim.members.find((member) => member.name === from && member.host === host);
    if (sender === undefined || this.#turnAway(sender)) return;
    const roster = views.roster && this.#options.roster?.newerThan(views.roster);
    if (roster !== undefined) this.#sessions.send(sender.address, { kind: 'roster', roster });
    const travelMs = this.#clocks.note(views);
    this.#owned.set(from, owns);
    // The first message of an agent has no echo, so its time on the way is not known.
    const isFresh = travelMs !== undefined || views.echo === undefined;
    if (isFresh && this.#reports.note(from, healthIn(views.health), travelMs ?? 0)) this.announce();
    for (const listener of this.#reportListeners) listener();
    // It may have waited in a cut connection for longer than a vote is fresh.
    if (travelMs === undefined) return;
    const now = this.#options.runtime.clock.now();
    for (const report of reports) this.#votes.note({ ...report, ageMs: report.ageMs + travelMs, observer: from, host }, now);
  }

  #tellViews(): void {
    // Observations made while this agent was cut off are no evidence later either, so it starts afresh.
    this.#view.watch(this.isAlone ? [] : this.#subjects());
    const { name, host, owns, runtime } = this.#options;
    const { clock } = runtime;
    const { reports } = this.#view;
    for (const report of reports) this.#votes.note({ observer: name, host, ...report }, clock.now());
    const present = this.members.filter(isPresent);
    const names = present.map((member) => member.name);
    const report = present.length === 0 ? undefined : this.#options.report?.();
    const roster = this.#options.roster?.current;
    const owned = owns().slice(0, SUBJECTS_MAX);
    for (const { name: to, address } of present) {
      const views: Views = {
        from: name,
        host,
        sentMs: clock.now(),
        wall: clock.wall(),
        echo: this.#clocks.echoTo(to),
        roster: roster && { version: roster.version, id: roster.id },
        owns: owned,
        reports,
        health: report && this.#reports.viewsFor(to, report, names),
      };
      this.#sessions.send(address, { kind: 'views', views });
    }
  }

  /**
   * If several agents claim a subject, this agent's claim counts, or else the first living agent's. A dead agent may have
   * lost the subject since.
   */
  #subjects(): readonly Owned[] {
    const living = new Set(this.members.filter(({ standing }) => standing === 'alive').map(({ name }) => name));
    const claims = [...this.#owned].sort(([a], [b]) => Number(living.has(b)) - Number(living.has(a)));
    const all = new Map<string, Owned>();
    for (const owned of [...this.#options.owns(), ...claims.flatMap(([, owns]) => owns)])
      if (!all.has(owned.subject)) all.set(owned.subject, owned);
    return [...all.values()];
  }

  #flush(): void {
    const { sends, changes } = this.#swim.drain();
    for (const { to, message } of sends) this.#sessions.send(to, { kind: 'swim', message });
    for (const change of changes) this.#onChange(change);
  }

  #onChange({ name, to, by }: SwimChange): void {
    this.#options.runtime.log.log(to === 'alive' ? 'info' : 'warn', `an agent is ${to}`, { agent: name, by });
    if (to === 'alive') return;
    const member = this.members.find((each) => each.name === name);
    if (member !== undefined && (to === 'dead' || by === this.#options.name)) this.#sessions.redial(member.address);
    this.#clocks.forget(name);
    if (to === 'left') this.#owned.delete(name);
  }
}

const isPresent = ({ standing }: SwimPeerView): boolean => standing === 'alive' || standing === 'suspect';
