// Runs the machine of one job. A round reads the record, lets the machine decide, writes, and starts the run that the write has won.
import { type Millis, messageOf, toHex } from '@reknit/base';
import { joined, type Said, say } from '@reknit/base/codes';
import {
  describeMoment,
  type NextDue,
  RequestRefused,
  type ScheduledRun,
  type ScheduleReport,
  subjectOfRuns,
} from '@reknit/model';
import { sleep, type Timer } from '@reknit/runtime';
import { Ledger } from './ledger.js';
import type { Decision, Job, RunOrder, View } from './machine.js';
import { decide, firstMissed, nextToRun, sayMissed, whyStalled, windowOf, withEnd } from './machine.js';
import { OwnRun } from './own-run.js';
import { type DeclaredJob, isShared, type SchedulerPorts } from './ports.js';
import type { Claim, ScheduleRecord } from './record.js';

/** Timers count monotonic time, so an idle job looks this often for a jump of the clock, and for a run that was started by hand. */
const IDLE_MS: Millis = 15_000;
const BUSY_MS: Millis = 2000;
const RENEW_EVERY_MS: Millis = 4000;
/** A shorter failure of the store is an election. */
const UNCONFIRMED_AFTER_MS: Millis = 10_000;
/** The first host gets this long before the second one tries. A host that lacks the program waits for all others. */
const TURN = { eachMs: 2000, lastMs: 8000, unfitMs: 12_000 };
/** An order tries again if another host has written first. */
const ORDER_ROUNDS = 3;
/** Whoever waits for a run asks again, and so notices an agent that has gone. */
const ANSWER_WITHIN_MS: Millis = 3000;
/** A stop of the host waits this long for the store to take the outcome. */
const LAST_WRITE_MS: Millis = 2000;

export class ScheduledJob {
  readonly #ports: SchedulerPorts;
  readonly #ledger: Ledger;
  readonly #agent: string;
  readonly #upSince: number;
  #declared: DeclaredJob;
  #nextDue: NextDue;
  #own: OwnRun | undefined;
  /** The last run that this agent has started or looked for. */
  #handled: string | undefined;
  #renewedAt: Millis = Number.NEGATIVE_INFINITY;
  #readAt: Millis = Number.NEGATIVE_INFINITY;
  /** The claim as it was last read, since when it has been so, and since when the store has answered. */
  #seen: { readonly mark: string; readonly since: Millis } = { mark: '', since: 0 };
  #answeredSince: Millis | undefined;
  /** Why the last round could not read or write the record. */
  #failure: Said | undefined;
  #lastObstacle: Said | undefined;
  #stoppedFor: Said | undefined;
  #rounds: Promise<unknown> = Promise.resolve();
  #timer: Timer | undefined;
  #report: ScheduleReport;
  #hasEnded = false;

  constructor(ports: SchedulerPorts, declared: DeclaredJob) {
    this.#ports = ports;
    this.#ledger = new Ledger(ports, declared.name);
    this.#agent = toHex(ports.runtime.random.bytes(8));
    this.#upSince = this.#wall();
    this.#declared = declared;
    this.#nextDue = this.#takeTiming();
    this.#adopt(this.#ledger.record.claim);
    this.#report = this.#describe(undefined);
    this.#wakeIn(0);
  }

  declare(declared: DeclaredJob): void {
    this.#declared = declared;
    this.#nextDue = this.#takeTiming();
    if (!isShared(declared) || declared.mayOverlap) this.#own?.holdUntil(undefined);
    this.#wakeIn(0);
  }

  report(): ScheduleReport {
    return { ...this.#report, maintenanceMs: this.#ports.pausedMs(this.#declared.name) };
  }

  /** Resolves once the report shows what holds now. */
  async refresh(): Promise<void> {
    await this.#enqueue(undefined);
  }

  /** Starts a run on this host, even during a pause. @throws RequestRefused */
  async run(order: RunOrder): Promise<ScheduledRun> {
    const earlier = this.#handled;
    for (let round = 0; round < ORDER_ROUNDS && this.#stoppedFor === undefined; round++) {
      await this.#enqueue(order);
      const { run } = this.#own ?? {};
      if (run !== undefined && run.id !== earlier && run.trigger === 'manual') return run;
      if (this.#failure === undefined && this.#ledger.record.claim !== undefined) break;
    }
    const { name: job } = this.#declared;
    const { claim } = this.#ledger.record;
    const busy = claim && (claim.isLost ? sayLost(job, claim) : sayRunning(claim.run));
    throw new RequestRefused(
      say('schedule.refused', { job, reason: this.#stoppedFor ?? this.#failure ?? busy ?? say('schedule.overlap') }),
    );
  }

  /** Stops the run of this host, and pages nobody. @throws RequestRefused */
  async stopRun(): Promise<ScheduledRun> {
    const own = this.#own;
    if (own === undefined || own.ended !== undefined)
      throw new RequestRefused(say('schedule.not-running', { job: this.#declared.name }));
    await this.#stop(own, undefined);
    return own.run;
  }

  /** Resolves when this run of this host has ended and its record says so, or else after a few seconds. */
  async whenEnded(id: string): Promise<void> {
    if (this.#own?.run.id !== id) return;
    await Promise.race([this.#own.whenEnded.then(() => this.refresh()), sleep(this.#ports.runtime.clock, ANSWER_WITHIN_MS)]);
  }

  /** Starts no further run, and stops the present one. @param by who stops the host; it is absent if the job was removed */
  async shutDown(by: string | undefined): Promise<void> {
    const { host } = this.#ports;
    const { name: job } = this.#declared;
    this.#stoppedFor = say('schedule.host-stopping');
    // A claim may be on its way.
    await Promise.race([this.#rounds, sleep(this.#ports.runtime.clock, LAST_WRITE_MS)]);
    const problem =
      by === undefined ? undefined : joined([say('schedule.stopped', { host, by }), say('fix.schedule.unknown', { job })]);
    if (this.#own !== undefined) await this.#stop(this.#own, problem);
  }

  /** Leaves a run to the next agent. */
  end(): void {
    this.#hasEnded = true;
    this.#timer?.cancel();
    this.#own?.release();
  }

  forget(): void {
    this.end();
    this.#ledger.remove();
    this.#ports.book.close(this.#declared.name);
  }

  async #stop(own: OwnRun, problem: Said | undefined): Promise<void> {
    await own.stop(problem);
    await Promise.race([this.refresh(), sleep(this.#ports.runtime.clock, LAST_WRITE_MS)]);
  }

  #takeTiming(): NextDue {
    const { schedule, nextDue } = this.#declared;
    this.#ledger.useTiming(`${schedule.cron} ${schedule.timeZone}`, this.#wall());
    return remembering(nextDue);
  }

  #wall(): number {
    return Math.floor(this.#ports.runtime.clock.wall());
  }

  get #job(): Job {
    return { ...this.#declared, nextDue: this.#nextDue, since: this.#ledger.since };
  }

  #wakeIn(delayMs: Millis): void {
    this.#timer?.cancel();
    if (!this.#hasEnded) this.#timer = this.#ports.runtime.clock.after(delayMs, () => void this.refresh());
  }

  /** Rounds never overlap. It never rejects. */
  #enqueue(order: RunOrder | undefined): Promise<unknown> {
    this.#rounds = this.#rounds.then(async () => {
      if (this.#hasEnded) return;
      let isSettled = true;
      try {
        isSettled = await this.#round(order);
      } catch (error) {
        const { name } = this.#declared;
        if (this.#failure === undefined)
          this.#ports.runtime.log.log('warn', `${name}: its record cannot be updated (${messageOf(error)})`);
        this.#failure = isShared(this.#declared)
          ? say('schedule.no-store')
          : say('schedule.unsaved', { reason: messageOf(error) });
        this.#answeredSince = undefined;
      }
      if (!this.#hasEnded) this.#afterRound(isSettled);
    });
    return this.#rounds;
  }

  /** Returns false if another host has written first. */
  async #round(order: RunOrder | undefined): Promise<boolean> {
    const { clock } = this.#ports.runtime;
    const sharing = isShared(this.#declared);
    const objection = sharing ? await this.#ports.whyNotShared() : undefined;
    const reading = sharing ? await this.#ledger.readShared() : this.#ledger.readOwn();
    this.#readAt = clock.now();
    if (objection !== undefined) this.#failure = objection;
    if (this.#hasEnded || objection !== undefined) return true;
    // The job was declared under a clock that was far ahead.
    if (this.#ledger.since > this.#wall() + windowOf(this.#declared.schedule) && !this.#ports.hasWrongClock())
      this.#ledger.countFrom(this.#wall());
    const before = sharing ? reading.record : this.#withoutOthers(reading.record);
    this.#noteClaim(before.claim);
    const view = this.#viewOf(before, order);
    const decision = decide(before, this.#job, view);
    const next = decision.record ?? (reading.isAhead || before !== reading.record ? before : undefined);
    const sentAt = clock.now();
    if (next !== undefined && !(await reading.write(next))) return false;
    this.#failure = undefined;
    if (this.#hasEnded) return true;
    if (view.own?.ended !== undefined) this.#own = undefined;
    this.#enter(decision);
    if (next?.claim !== undefined) this.#confirm(next.claim, sentAt);
    return true;
  }

  /** A record that is no longer shared may still name the run of another host. */
  #withoutOthers(record: ScheduleRecord): ScheduleRecord {
    const { claim } = record;
    const isForeign = claim !== undefined && claim.run.host !== this.#ports.host && this.#declared.hosts.length > 0;
    return isForeign && claim.run.id !== this.#handled ? { ...record, claim: undefined } : record;
  }

  #noteClaim(claim: Claim | undefined): void {
    const now = this.#ports.runtime.clock.now();
    const mark = `${claim?.run.id} ${claim?.renewals}`;
    if (mark !== this.#seen.mark) this.#seen = { mark, since: now };
    this.#answeredSince ??= now;
    this.#adopt(claim);
    const own = this.#own;
    if (own && !own.ended && claim && claim.run.id !== own.run.id && !this.#declared.mayOverlap) own.kill();
  }

  #adopt(claim: Claim | undefined): void {
    if (claim === undefined || this.#own !== undefined) return;
    const { book, host } = this.#ports;
    // A store that was restored may name a run that has ended, and a host gets another name when it grows into a fleet.
    const hasBegunHere = book.list(this.#declared.name).some((each) => each.id === claim.run.id && each.host === undefined);
    if (hasBegunHere || (claim.run.host === host && claim.agent !== this.#agent))
      this.#begin(claim.run).adopt(this.#declared.schedule.timeoutMs);
  }

  #begin(run: ScheduledRun): OwnRun {
    const own = new OwnRun(this.#ports, this.#declared.name, run);
    this.#own = own;
    this.#handled = run.id;
    this.#renewedAt = Number.NEGATIVE_INFINITY;
    void own.whenEnded.then(() => {
      const { outcome, problem } = own.ended!;
      const text = `${this.#declared.name}: run ${run.id} has ended (${outcome})${problem ? `: ${problem.text}` : ''}`;
      this.#ports.runtime.log.log(problem ? 'warn' : 'info', text);
      this.#wakeIn(0);
    });
    return own;
  }

  #viewOf(record: ScheduleRecord, order: RunOrder | undefined): View {
    const { runtime, host, driver } = this.#ports;
    const { name, hosts } = this.#declared;
    const [now, wall, sharing] = [runtime.clock.now(), this.#wall(), isShared(this.#declared)];
    const isUnfit = (): boolean => driver().whyNotStartable(subjectOfRuns(name)) !== undefined;
    return {
      ...{ host, wall, agent: this.#agent, newId: toHex(runtime.random.bytes(4)) },
      own: this.#own && { run: this.#own.run, ended: this.#own.ended },
      isRenewalDue: sharing && now - this.#renewedAt >= RENEW_EVERY_MS,
      unchangedMs: now - this.#seen.since,
      silentMs: now - Math.max(this.#seen.since, this.#answeredSince ?? now),
      heldBy: this.#heldBy(record, wall),
      upSince: this.#upSince,
      lastObstacle: this.#lastObstacle,
      hasWrongClock: this.#ports.hasWrongClock(),
      turnMs: () => (!sharing ? 0 : isUnfit() ? TURN.unfitMs : Math.min(TURN.lastMs, TURN.eachMs * hosts.indexOf(host))),
      isPaged: () => this.#ports.isPaged(name),
      order: this.#stoppedFor === undefined ? order : undefined,
    };
  }

  #heldBy(record: ScheduleRecord, wall: number): Said | undefined {
    if (this.#ports.hasWrongClock()) return say('schedule.clock-differs');
    const isDue = (record.repeats ?? record.claim) !== undefined || nextToRun(record, this.#job, wall) <= wall;
    return this.#stoppedFor ?? this.#ports.heldBy(this.#declared, isDue);
  }

  /** The list of runs also shows what was missed, and what a lost host cannot tell. */
  #enter({ settled }: Decision): void {
    const { book, runtime } = this.#ports;
    const { name: component } = this.#declared;
    for (const { problem, outcome, endedAt, ...run } of settled) {
      book.begin({ ...run, host: outcome === 'missed' ? undefined : run.host, component, subject: subjectOfRuns(component) });
      book.end({ component, id: run.id }, { outcome, endedAt, reason: problem, log: [] });
      runtime.log.log('warn', `${component}: ${problem?.text}`);
    }
  }

  /** @param sentAt the others count the hold from a later moment than this */
  #confirm({ run, agent, holdMs }: Claim, sentAt: Millis): void {
    const { runtime } = this.#ports;
    const { name, schedule, mayOverlap } = this.#declared;
    const isNew = agent === this.#agent && run.id !== this.#handled && this.#own === undefined;
    // This process may have stood still since the write. The next round then writes the claim again.
    if (isNew && runtime.clock.now() - sentAt > holdMs / 2) return;
    const own = isNew ? this.#begin(run) : this.#own;
    if (own?.run.id !== run.id || (!isNew && this.#seen.mark === `${run.id} ${this.#ledger.record.claim?.renewals}`)) return;
    this.#renewedAt = sentAt;
    own.holdUntil(isShared(this.#declared) && !mayOverlap ? sentAt + holdMs : undefined);
    if (!isNew) return;
    runtime.log.log('info', `${name}: starting run ${run.id} (${run.trigger})`);
    void own.start(schedule.timeoutMs);
    if (this.#stoppedFor !== undefined) void own.stop(joined([this.#stoppedFor, say('fix.schedule.missed', { job: name })]));
  }

  #afterRound(isSettled: boolean): void {
    const { record } = this.#ledger;
    const [job, wall] = [this.#job, this.#wall()];
    const heldBy = this.#heldBy(record, wall);
    const dueAt = nextToRun(record, job, wall);
    const ofClaim = record.claim && (record.claim.isLost ? say('schedule.host-lost', record.claim.run) : say('schedule.overlap'));
    const isWaiting = dueAt <= wall || firstMissed(record, job, wall) !== undefined;
    this.#lastObstacle = isWaiting ? (this.#failure ?? heldBy ?? ofClaim ?? this.#lastObstacle) : undefined;
    const before = this.#report;
    this.#report = this.#describe(heldBy);
    if (before.sequence !== this.#report.sequence) this.#ports.onChange();
    const isBusy = (record.claim ?? record.repeats ?? record.problem?.isOver ?? this.#failure ?? this.#own) !== undefined;
    this.#wakeIn(isSettled ? Math.min(isBusy || isWaiting ? BUSY_MS : IDLE_MS, dueAt > wall ? dueAt - wall : BUSY_MS) : 0);
  }

  #describe(heldBy: Said | undefined): ScheduleReport {
    const [job, wall, sharing] = [this.#job, this.#wall(), isShared(this.#declared)];
    // A failure is paged even while its record cannot be written.
    const known = this.#ledger.record;
    const record = this.#own?.ended === undefined ? known : withEnd(known, job, this.#own.ended);
    const isUnread = this.#ports.runtime.clock.now() - this.#readAt > UNCONFIRMED_AFTER_MS;
    // What a new agent has found of an earlier run, the other hosts may have settled long ago.
    const hasNews = record !== known && this.#own?.ended?.problem !== undefined && Number.isFinite(this.#readAt);
    const isUnconfirmed = sharing && isUnread && !hasNews;
    // Before the first round a miss is only about to be recorded.
    const missedAt = (this.#failure ?? heldBy) && firstMissed(record, job, wall);
    const missed = missedAt === undefined ? undefined : sayMissed(job, missedAt, this.#failure ?? heldBy);
    const lost = record.claim?.isLost && sayLost(job.name, record.claim);
    const nextAt = nextToRun(record, job, wall);
    return {
      ...{ component: job.name, cron: job.schedule.cron, timeZone: job.schedule.timeZone },
      isOwnRecord: !sharing || undefined,
      sequence: record.sequence + Number(record !== known),
      isUnconfirmed: isUnconfirmed || undefined,
      hasWrongClock: this.#ports.hasWrongClock() || undefined,
      nextAt: Number.isFinite(nextAt) ? nextAt : undefined,
      running: record.claim?.run,
      last: record.last && { ...record.last, problem: undefined },
      succeededAt: record.succeededAt,
      problem: lost ?? record.problem?.reason ?? missed ?? whyStalled(record, job, wall),
      heldBy: heldBy ?? (isUnread || !sharing ? this.#failure : undefined),
    };
  }
}

const sayRunning = ({ host, startedAt }: ScheduledRun): Said =>
  say('schedule.running', { host, since: describeMoment(startedAt) });

const sayLost = (job: string, { run: { host } }: Claim): Said =>
  joined([say('schedule.host-lost', { host }), say('fix.schedule.lost', { host, job })]);

/** Each round asks about the same few spans, and an answer in a time zone is dear. */
function remembering(nextDue: NextDue): NextDue {
  let known: readonly Readonly<Record<'after' | 'due', number>>[] = [];
  return (after) => {
    const found = known.find((each) => each.after <= after && after < each.due) ?? { after, due: nextDue(after) };
    if (!known.includes(found)) known = [found, ...known.slice(0, 7)];
    return found.due;
  };
}
