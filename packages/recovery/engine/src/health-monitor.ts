// Judges the living processes: does each one answer, and do its detectors call it well? It probes in rounds those that do not
// report by themselves, and weighs the heartbeats by phi-accrual, leaving out the time in which the observer itself was late. The
// supervisor decides what follows.
//
// The kernel's process state needs no phi: a process that is stopped in two rounds in a row is suspected at once. And an
// answer does not make a process well: an ill one stays suspected until its signals turn good.

import { badLinkOf, circumstantial, diagnose } from '@reknit/diagnosis';
import type { Probe } from '@reknit/model';
import { badAmong, bareFacts, describeSlowness, type Effort, type Facts, type Silence } from '@reknit/model';
import type { ProcessIdentity, Timer } from '@reknit/runtime';
import { clusterFactsOf, contextFactsOf, groupOf, isBlank } from './context-facts.js';
import { DependencyDoubt } from './dependency-doubt.js';
import type { HostContext } from './host-context.js';
import type { Judgement } from './supervisor/contract.js';

const STOPPED_LOOKS = 2;
/** Most peers have to call it down for a second, because elections and pauses are shorter. */
const ACCUSED_LOOKS = 4;
/** An answer may come a round late. */
const HEARD_ROUNDS = 2;
/** A subject that reports by itself is probed once its report is half a round late. */
const REPORT_ROUNDS = 1.5;
/** An owner tells of each exit at once, so a look at its service can find little. */
const IDLE_EVERY_MS = 2000;
/** A single accuser may be the one that is cut off. */
const ACCUSERS_MIN = 2;
const SILENT: Probe = { connect: 'not-tried', health: 'silent' };

/** One living process. Times are in the agent's stamp. */
interface Watched {
  readonly subject: string;
  readonly process: ProcessIdentity;
  readonly since: number;
  lastHeardAt: number;
  /** The CPU time of its main thread when it last answered. */
  effortAtLast: Effort | undefined;
  isProbing: boolean;
  awaitsTurn: boolean;
  /** When it last reported without being asked. */
  reportedAt: number;
  unfollow?: (() => void) | undefined;
  /** Phi has suspected it since it was last judged well. */
  wasSuspected: boolean;
  /** The consecutive rounds in which most of its peers called it down, and those in which the kernel called it stopped. */
  accusedInARow: number;
  stoppedInARow: number;
  isSlow: boolean;
  /** An owner runs it, nothing probes it, and it is well. The failure detector does not follow it. */
  isIdle: boolean;
  /** While the subject looks unhealthy, this tracks whether a dependency may be the cause. */
  doubt: DependencyDoubt | undefined;
}

export class HealthMonitor {
  /** Until then no silence or illness is held against anybody, because this observer suspects itself. */
  accusesFrom = 0;
  readonly #host: HostContext;
  readonly #judge: (subject: string, process: ProcessIdentity, judgement: Judgement) => void;
  readonly #watched: Map<string, Watched> = new Map();
  #timer: Timer | undefined;

  constructor(host: HostContext, judge: (subject: string, process: ProcessIdentity, judgement: Judgement) => void) {
    this.#host = host;
    this.#judge = judge;
  }

  /** Does nothing if the subject is watched already. */
  watch(subject: string, process: ProcessIdentity, since: number): void {
    if (this.#watched.has(subject)) return;
    const { detector, divergence, runtime, driver, settings, defects } = this.#host;
    divergence.forget(subject);
    detector.watch(subject, runtime.clock.now());
    const watched: Watched = {
      subject,
      process,
      since,
      lastHeardAt: since,
      effortAtLast: this.#effort(process),
      isProbing: false,
      awaitsTurn: false,
      reportedAt: Number.NEGATIVE_INFINITY,
      wasSuspected: false,
      accusedInARow: 0,
      stoppedInARow: 0,
      isSlow: false,
      isIdle: false,
      doubt: undefined,
    };
    if (this.#areAllIdle) this.#timer = void this.#timer?.cancel();
    this.#watched.set(subject, watched);
    watched.unfollow = driver.follow(subject, settings.probeEveryMs, (report) => {
      watched.reportedAt = this.#host.stamp();
      defects.guard(subject, () => this.#hear(watched, report));
    });
    this.#timer ??= this.#nextRound();
  }

  unwatch(subject: string): void {
    this.#watched.get(subject)?.unfollow?.();
    if (!this.#watched.delete(subject)) return;
    this.#host.detector.forget(subject);
    if (this.#watched.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  lastHeardAt(subject: string): number {
    return this.#watched.get(subject)?.lastHeardAt ?? 0;
  }

  isIll(subject: string): boolean {
    const watched = this.#watched.get(subject);
    return watched !== undefined && this.#isIll(watched);
  }

  /** Returns undefined unless it is silent now. */
  silence(subject: string): Silence | undefined {
    const watched = this.#watched.get(subject);
    if (watched === undefined || !this.#isSilent(watched)) return undefined;
    const { detector, runtime, stamp } = this.#host;
    const { effortAtLast } = watched;
    const effort = this.#effort(watched.process);
    const used = (key: 'ranMs' | 'queuedMs'): number | undefined =>
      effort === undefined || effortAtLast === undefined ? undefined : Math.round(effort[key] - effortAtLast[key]);
    const phi = Math.round(detector.phi(subject, runtime.clock.now()) * 10) / 10;
    return { ms: stamp() - watched.lastHeardAt, phi, ranMs: used('ranMs'), queuedMs: used('queuedMs') };
  }

  /** All subjects are looked at in one round, so that an idle agent wakes as seldom as it can. */
  #nextRound(): Timer {
    const { clock } = this.#host.runtime;
    const isSlow = this.#areAllIdle;
    const everyMs = Math.max(isSlow ? IDLE_EVERY_MS : 0, this.#host.settings.probeEveryMs);
    const leftMs = everyMs - (clock.now() % everyMs);
    // A timer may come a little early, and then the moment that it was set for is not the next one.
    return clock.after(leftMs < everyMs / 2 ? leftMs + everyMs : leftMs, () => {
      this.#timer = this.#nextRound();
      this.#host.checkSilences();
      const settled = this.#host.stamp() - everyMs / 2;
      for (const watched of this.#watched.values())
        if (watched.since <= settled && !(watched.isIdle && watched.lastHeardAt > settled - IDLE_EVERY_MS + everyMs))
          this.#host.defects.guard(watched.subject, () => this.#look(watched));
      if (!isSlow || this.#timer === undefined || this.#areAllIdle) return;
      this.#timer.cancel();
      this.#timer = this.#nextRound();
    });
  }

  get #areAllIdle(): boolean {
    for (const { isIdle } of this.#watched.values()) if (!isIdle) return false;
    return true;
  }

  #reviewIdleness(watched: Watched): void {
    const { driver, detector, runtime } = this.#host;
    const { subject, process, wasSuspected } = watched;
    const isUnprobed = driver.state(process) === 'running' && !driver.checks(subject)?.has('probe');
    const isIdle = isUnprobed && !wasSuspected && !this.#isInDoubt(subject) && !this.#isIll(watched);
    if (isIdle) detector.forget(subject);
    else if (watched.isIdle) detector.watch(subject, runtime.clock.now());
    if (isIdle || watched.isIdle) watched.lastHeardAt = this.#host.stamp();
    if (isIdle) watched.stoppedInARow = 0;
    watched.isIdle = isIdle;
  }

  #look(watched: Watched): void {
    if (this.#host.policy(watched.subject).isOwned) this.#reviewIdleness(watched);
    if (watched.isIdle) return;
    watched.stoppedInARow = this.#host.driver.state(watched.process) === 'stopped' ? watched.stoppedInARow + 1 : 0;
    const reports = this.#host.stamp() - watched.reportedAt < REPORT_ROUNDS * this.#host.settings.probeEveryMs;
    if (!watched.isProbing && !reports)
      this.#probe(watched).catch((error: unknown) => this.#host.defects.note(watched.subject, error));
    watched.accusedInARow = this.#isAccused(watched) ? watched.accusedInARow + 1 : 0;
    if (!this.#isSilent(watched) && !this.#isIll(watched)) watched.doubt = undefined;
    else if (!watched.awaitsTurn) {
      watched.awaitsTurn = true;
      this.#host.pace(watched.subject, () => this.#accuse(watched));
    }
  }

  /** While it has waited for its turn, the subject may have exited or recovered. */
  #accuse(watched: Watched): void {
    const { subject, process } = watched;
    watched.awaitsTurn = false;
    const isSuspect = this.#watched.get(subject) === watched && (this.#isSilent(watched) || this.#isIll(watched));
    if (!isSuspect || !this.#mayAccuse(watched)) return;
    this.#judge(subject, process, { kind: 'suspect', facts: { ...this.#factsAtHand(watched), silence: this.silence(subject) } });
  }

  async #probe(watched: Watched): Promise<void> {
    const { driver, settings } = this.#host;
    watched.isProbing = true;
    const answer = await driver.probe(watched.subject, settings.probeTimeoutMs).catch(() => SILENT);
    watched.isProbing = false;
    this.#hear(watched, answer);
  }

  #hear(watched: Watched, { health, vitals, isKernelState }: Probe): void {
    const { driver, peerViews, detector, runtime } = this.#host;
    const { subject, process } = watched;
    if (this.#watched.get(subject) !== watched || (health !== 'good' && health !== 'bad')) return;
    // The kernel goes on accepting connections for a process that is stopped.
    if (!isKernelState && driver.state(process) === 'stopped') return;
    if (vitals !== undefined) peerViews.note(subject, vitals);
    if (detector.heard(subject, runtime.clock.now()) !== undefined) watched.wasSuspected = true;
    watched.lastHeardAt = this.#host.stamp();
    watched.effortAtLast = isKernelState ? undefined : this.#effort(process);
    watched.stoppedInARow = 0;
    this.#judgeSpeed(watched);
    const { wasSuspected } = watched;
    if (!(wasSuspected || this.#isInDoubt(subject)) || this.#isIll(watched)) return;
    watched.wasSuspected = false;
    this.#judge(subject, process, { kind: 'well', wasSuspected });
  }

  #judgeSpeed(watched: Watched): void {
    const { subject, process } = watched;
    const slowness = describeSlowness(this.#host.signals(subject));
    if ((slowness !== undefined) === watched.isSlow || !this.#host.role(subject).reportsSlowProbes || this.#isIll(watched))
      return;
    watched.isSlow = slowness !== undefined;
    this.#judge(subject, process, { kind: 'speed', slowness });
  }

  /** It is stopped, or quiet for longer than its rhythm explains and than it was declared to need. */
  #isSilent({ subject, stoppedInARow, lastHeardAt, isIdle }: Watched): boolean {
    if (isIdle) return false;
    const host = this.#host;
    if (stoppedInARow >= STOPPED_LOOKS) return true;
    return host.detector.isSuspected(subject) && host.stamp() - lastHeardAt >= (host.policy(subject).silenceMs ?? 0);
  }

  #isIll(watched: Watched): boolean {
    const host = this.#host;
    const { subject, accusedInARow, since } = watched;
    if (accusedInARow >= ACCUSED_LOOKS || this.#hasBadLink(subject)) return true;
    return badAmong(host.signals(subject).filter(({ at }) => at >= since)).length > 0 || this.#isCaught(watched);
  }

  /** Both ends of the link have said so for a while, though no member is silent and nobody is accused by a majority. */
  #hasBadLink(subject: string): boolean {
    const host = this.#host;
    return host.peerViews.hasReported(subject) && badLinkOf(host.peerViews.reach(groupOf(host, subject)), subject) !== undefined;
  }

  /**
   * True if a cluster-wide condition affects it, such as a lost quorum. That keeps an incident open, but opens one only
   * with a verdict.
   */
  #isCaught(watched: Watched): boolean {
    const host = this.#host;
    const { subject, process, since } = watched;
    const cluster = clusterFactsOf(host, subject);
    if (isBlank(cluster)) return false;
    const facts = this.#factsAtHand(watched, cluster);
    if (circumstantial(facts).length === 0) return false;
    if (this.#hasIncident(subject)) return true;
    const observerLateMs = host.detector.ownLateness(host.runtime.clock.now());
    const seen = { process, processState: host.driver.state(process), observerLateMs };
    return diagnose({ ...facts, ...seen, ...contextFactsOf(host, subject, since) }).verdict !== 'not-enough-evidence';
  }

  /** Its peers call it down while this observer hears it. */
  #isAccused({ subject, lastHeardAt }: Watched): boolean {
    const { stamp, settings, peerViews } = this.#host;
    if (peerViews.isEmpty || stamp() - lastHeardAt > HEARD_ROUNDS * settings.probeEveryMs) return false;
    const { votes } = peerViews.of(subject);
    const down = votes.filter(({ vote }) => vote === 'down').length;
    return down >= ACCUSERS_MIN && down * 2 > votes.length;
  }

  /** A state that the kernel proves counts at once. Anything else waits while this observer or a dependency may be the cause. */
  #mayAccuse(watched: Watched): boolean {
    if (watched.stoppedInARow >= STOPPED_LOOKS) return true;
    if (this.#host.stamp() < this.accusesFrom) return false;
    if (this.#hasIncident(watched.subject)) return true;
    watched.doubt ??= new DependencyDoubt(this.#host, watched.subject);
    return !watched.doubt.lasts();
  }

  /** True if its supervisor does not yet consider it well. */
  #isInDoubt(subject: string): boolean {
    const { state, incident } = this.#host.supervisors.get(subject) ?? {};
    return incident !== undefined || (state?.kind === 'living' && (state.isUnwell || state.told !== ''));
  }

  #hasIncident(subject: string): boolean {
    return this.#host.supervisors.get(subject)?.incident !== undefined;
  }

  /** Returns the facts that need no request. */
  #factsAtHand({ subject }: Watched, cluster = clusterFactsOf(this.#host, subject)): Facts {
    const host = this.#host;
    return { ...bareFacts(subject, host.stamp()), signals: host.signals(subject), ...cluster };
  }

  #effort(process: ProcessIdentity): Effort | undefined {
    const effort = this.#host.driver.effort(process);
    return effort === undefined ? undefined : { at: this.#host.runtime.clock.now(), ...effort };
  }
}
