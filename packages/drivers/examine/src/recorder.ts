// Keeps the history of one instance across its restarts, and derives its notices. A sample reads two small files of each process.
import { totalmem } from 'node:os';
import { createRedactor, type KnownSecret, type Millis } from '@reknit/base';
import { cleaned } from '@reknit/base/codes';
import type { Instruments, TailPosition } from '@reknit/diagnosis';
import {
  type CauseFacts,
  describeSpan,
  isOwnDoing,
  isSlowerThanUsual,
  noticesOf,
  presentable,
  presentableLine,
  Rhythms,
  Trend,
} from '@reknit/diagnosis/causes';
import type { ProcessComponent } from '@reknit/kinds';
import { digestOf } from '@reknit/kinds';
import { type Mount, readMounts, usageOfProcess } from '@reknit/linux';
import type { ClientEvidence, HistorySample, Measures, RootCause, SubjectNotice } from '@reknit/model';
import { isFront } from '@reknit/proxy';
import { ChangeLog, type Edit } from './change-log.js';
import { addressesInFiles, readDeclaredFiles } from './declared.js';
import { countDescriptors } from './descriptors.js';
import { EditedFiles } from './edited-files.js';
import { ownOutputFrom } from './examined-instance.js';
import { Habits } from './habits.js';
import { LogWatch } from './log-watch.js';
import { errorsBetween, hostLoad, ProbeAnswers } from './measures.js';
import { type SettingsLook, settingsLook } from './picture/settings-look.js';
import { type AskedProbe, isOnlyWatched, mountsOf, probesOf, type SubjectView } from './subject-view.js';
import { WaitingWork } from './waiting-work.js';

export const SAMPLE_EVERY_MS: Millis = 5000;
const SAMPLES_MAX = 60;
const HOST_MEMORY_BYTES: number = totalmem();
/** A process is sampled every second at first, so that even an early failure has something to be compared with. */
const YOUNG_MS: Millis = 10_000;
/** The pause between two surveys of its habits is its age, up to this. */
const SURVEY_EVERY_MS_MAX: Millis = 120_000;
/** A server may reload its settings, and a name may move, without a start. */
const SETTINGS_EVERY_MS: Millis = 15 * 60_000;
/** Errors may come this long before a probe fails. */
const LEAD_MS_MAX: Millis = 60_000;
/** An operator who asks about a program that is well is shown this many errors of this last span. */
const NEW_ERRORS_MAX = 3;
export const NEW_ERRORS_MS: Millis = 10 * 60_000;

/** A failure is examined every few seconds, so a cause that is this old belongs to an earlier one. */
const HELD_MS: Millis = 120_000;

/** The life of one process. */
export interface Run {
  readonly startedAt: number;
  readonly component: ProcessComponent;
  /** Its part of the log. */
  readonly from: TailPosition | undefined;
  to?: TailPosition | undefined;
  /** The last stretch of time in which it passed all its probes, or lived if it has none. */
  well?: { readonly from: number; readonly to: number };
  /** When it was first well. */
  readyAt?: number;
  /** Such an exit has no cause of its own, so the last one that was found stands. */
  isEndedByAgent?: true;
  /** It passed its probes until the agent stopped it. */
  wasWellAtStop?: boolean;
  lastCause?: RootCause | undefined;
  /** The last reading of its settings and scripts. */
  files?: { readonly at: number; readonly texts: Promise<ReadonlyMap<string, string>> };
  /** What those showed while it was well, and when they are read again for that. */
  settings?: SettingsLook;
  settingsDueAt?: number;
  /** The last run before it that was well. */
  readonly lastGood: Pick<Run, 'startedAt' | 'component'> | undefined;
}

export const versionOf = (component: ProcessComponent): string => `${digestOf(component)} ${component.release}`;

export class Recorder {
  readonly logs: LogWatch = new LogWatch();
  readonly habits: Habits = new Habits();
  readonly changes: ChangeLog = new ChangeLog();
  /** The last cause that any examination has found, also one for a caller. */
  held: { readonly name: string; readonly at: number } | undefined;
  readonly files: EditedFiles = new EditedFiles();
  /** The result of the last search for its files, and the search that is under way. */
  edits: readonly Edit[] = [];
  searching: Promise<void> | undefined;
  run: Run;
  previous: Run | undefined;
  history: readonly HistorySample[] = [];
  notices: readonly SubjectNotice[] = [];
  /** What its logs show of its clients. */
  clientEvidence: readonly ClientEvidence[] = [];
  usualProbeMs: Millis | undefined;
  /** When it last passed its probes, with this process or an earlier one. */
  wellUntil: number | undefined;
  /** The confirmed cause in a disk that may still hold. It is undefined until this agent has looked. */
  standing: CauseFacts['earlier'] | 'none';
  /** The last examination that got as far as its disks. */
  lastFiles: Pick<CauseFacts, 'at' | 'disks' | 'paths'> | undefined;
  readonly #instruments: Instruments;
  readonly #stamp: () => number;
  #trends = { memory: new Trend(), descriptors: new Trend() };
  #counters: { readonly at: number; readonly cpuMs: Millis; readonly errors: number } | undefined;
  #surveyAt = 0;
  readonly #waitingWork: WaitingWork = new WaitingWork();
  #firstWellAt: number | undefined;
  readonly #answers: ProbeAnswers = new ProbeAnswers();
  #lastProbeMs: Millis | undefined;
  /** The last change of itself or of something that it calls. */
  #changedAt: number = Number.NEGATIVE_INFINITY;

  constructor({ managed }: SubjectView, instruments: Instruments, stamp: () => number) {
    this.#instruments = instruments;
    this.#stamp = stamp;
    this.run = { startedAt: stamp(), component: managed.component, from: ownOutputFrom(managed), lastGood: undefined };
    this.changes.noteStart(this.run.startedAt, managed.component.release ?? managed.instance.cwd, versionOf(managed.component));
  }

  /** It does no I/O, because it is part of the start after a crash. */
  noteStart(view: SubjectView): void {
    const { component } = view.managed;
    const from = ownOutputFrom(view.managed);
    const ended = this.run;
    const lastGood = hasServed(ended) ? { startedAt: ended.startedAt, component: ended.component } : ended.lastGood;
    ended.to = view.managed.outputFrom;
    this.previous = ended;
    if (!ended.isEndedByAgent) this.logs.errors.noteUnwell(suspectSince(ended));
    this.run = { startedAt: this.#stamp(), component, from, lastGood };
    // An orderly stop is no failure, however long it lasts. One that follows begins with this start.
    if (ended.wasWellAtStop) this.wellUntil = this.run.startedAt;
    this.changes.noteStart(this.run.startedAt, component.release ?? view.managed.instance.cwd, versionOf(component));
    this.#trends = { memory: new Trend(), descriptors: new Trend() };
    this.logs.rhythms = new Rhythms();
    this.notices = [];
    this.#surveyAt = 0;
    this.#firstWellAt = undefined;
  }

  measure(view: SubjectView, from: number, until: number | undefined): Measures {
    const { rollout, replication, policy } = view.managed.component;
    const isProgram = replication === undefined && !isFront(view.managed.component) && policy.oneShot !== true;
    const span = { from, until: until ?? Number.POSITIVE_INFINITY };
    const [nowMs, usualMs, { errors }] = [this.#lastProbeMs, this.usualProbeMs, this.logs];
    if (until === undefined) this.#changedAt = from;
    return {
      comparison: rollout?.compare === false ? 'off' : isProgram ? 'on' : 'never',
      readyAt: this.run.readyAt,
      wellMs: errors.wellMsBetween(from, span.until),
      probes: this.#answers.between(from, span.until),
      errors: errorsBetween(errors, span, () => createRedactor(this.secretsOf(view))),
      readAt: errors.readAt,
      latency: nowMs === undefined || usualMs === undefined ? undefined : { nowMs, usualMs },
      load: hostLoad(),
    };
  }

  /** It fails its clients, so what it does now is no habit. The surveys of a new process go on, because they find its sockets. */
  noteUnserved(): void {
    const now = this.#stamp();
    if (now - this.run.startedAt > SURVEY_EVERY_MS_MAX) this.#surveyAt = Math.max(this.#surveyAt, now + 3 * SAMPLE_EVERY_MS);
  }

  /** The agent is about to stop or kill its process. */
  noteEnding(view: SubjectView): void {
    if (this.run.isEndedByAgent) return;
    this.run.isEndedByAgent = true;
    this.run.wasWellAtStop = this.checkProbes(view, true)?.answer.outcome === 'good';
  }

  get isOnlyWatched(): boolean {
    return isOnlyWatched(this.run.component);
  }

  get isYoung(): boolean {
    return this.#stamp() - Math.max(this.#firstWellAt ?? this.run.startedAt, this.#changedAt) < YOUNG_MS;
  }

  /** Returns the last answer of a probe that fails, or else of the first one. It also brings `run.well` up to date. */
  checkProbes(view: SubjectView, isAlive: boolean): AskedProbe | undefined {
    const { run } = this;
    const now = this.#stamp();
    const probes = probesOf(view, this.#instruments, run.startedAt, now);
    const asked = probes.filter((each) => each !== undefined);
    this.#answers.note(
      view.managed.instance.detect.flatMap((spec) => (spec.kind === 'probe' ? spec.probe.name : [])),
      asked,
    );
    const stretches = asked.flatMap(({ good }) => good ?? []);
    if (probes.length === 0 && isAlive) run.well = { from: run.startedAt, to: now };
    else if (asked.length > 0 && stretches.length === asked.length)
      run.well = { from: Math.max(...stretches.map(({ from }) => from)), to: Math.min(...stretches.map(({ to }) => to)) };
    if (run.well !== undefined) {
      this.#firstWellAt ??= now;
      if (probes.length > 0) this.wellUntil = run.well.to;
      run.readyAt ??= run.well.from;
      this.logs.errors.noteWell(run.well.from, run.well.to);
    }
    return asked.find(({ answer }) => answer.outcome !== 'good') ?? asked[0];
  }

  async sample(view: SubjectView, mountsNow: typeof readMounts = readMounts): Promise<void> {
    const pids = view.pids();
    const probe = this.checkProbes(view, pids.length > 0);
    const at = this.#stamp();
    this.noteProgress(pids);
    const isWell = pids.length > 0 && this.run.well !== undefined && (probe?.answer.outcome ?? 'good') === 'good';
    if (isWell && probe !== undefined) this.#noteLatency(probe.tookMs);
    if (isWell && this.habits.hasClients) this.changes.noteClients(at);
    if (isWell && at >= this.#surveyAt) {
      this.#surveyAt = at + Math.min(at - (this.#firstWellAt ?? at), SURVEY_EVERY_MS_MAX);
      const mounts = mountsOf(view, mountsNow);
      const { memoryBytes, descriptors, cpuPercent } = this.history.findLast((each) => each.at > this.run.startedAt) ?? {};
      const known = { at, memoryBytes, descriptors, cpuPercent, ...this.run.settings };
      this.habits.survey(view, { seen: mounts, ofMachine: mountsNow() }, known);
      const scope = { view, mounts, skewMs: Date.now() - at };
      void this.files.survey(this.run.startedAt, scope);
      if (at >= (this.run.settingsDueAt ?? 0)) this.#readSettings(view, mounts, at);
      this.followLogs(view, mountsNow());
    }
    await this.readLogs(view, isWell);
    // What it prints while it starts is no rhythm.
    if (this.run.well === undefined) this.logs.rhythms = new Rhythms();
    if (at - (this.history.at(-1)?.at ?? 0) >= 0.9 * SAMPLE_EVERY_MS) this.#record(pids, probe);
    if (pids.length === 0) this.notices = [];
    else
      this.notices = (await this.#noticesAt(view, isWell)).map((notice) =>
        presentable(notice, createRedactor(this.secretsOf(view))),
      );
  }

  /** Between two samples only its logs are read, and only if it has been writing. */
  get isWriting(): boolean {
    return this.logs.outcomes.isActive(this.#stamp());
  }

  /** While its probes fail, those tell of it, and its logs add no evidence. */
  async readLogs(view: SubjectView, isWell: boolean): Promise<void> {
    const { logs, habits } = this;
    const { component, instance } = view.managed;
    logs.outcomes.probedPaths = instance.detect.flatMap((spec) =>
      spec.kind === 'probe' && spec.probe.kind === 'http' ? spec.probe.url.replace(/^\w+:\/\/[^/]*\/?/, '/') : [],
    );
    logs.outcomes.followAccessLogs(habits.accessLogs(view, logs.otherPaths), readMounts);
    await logs.read(view, this.#stamp, 'sample');
    const isDatabase = component.replication !== undefined || habits.kind === 'database';
    const role = isDatabase ? 'database' : habits.listens.length > 0 ? 'server' : 'worker';
    const scope = {
      now: this.#stamp(),
      pids: view.pids,
      networkPid: habits.network?.pid,
      polls: habits.polls,
      variables: view.secrets,
    };
    const isJudged = isWell && component.policy.oneShot !== true && !isFront(component);
    this.clientEvidence = (isJudged ? await logs.outcomes.judge(role, scope) : []).map((each) => {
      if (each.treatment === 'serves') return each;
      logs.errors.noteFailing(each.since, each.at);
      const redact = createRedactor(this.secretsOf(view));
      return { ...each, reason: cleaned(each.reason, (text) => presentableLine(text, redact)) };
    });
  }

  followLogs(view: SubjectView, mounts: readonly Mount[]): void {
    this.logs.follow(this.habits.logFiles(view), mounts, Date.now() - (this.#stamp() - this.run.startedAt));
  }

  /** Dates the end of its start, or of a job's run. */
  noteProgress(pids: readonly number[]): void {
    if (this.run.component.policy.oneShot) this.changes.noteJob(this.#stamp(), pids);
    else this.changes.noteService(this.#stamp(), pids, this.run.readyAt);
  }

  secretsOf(view: SubjectView): readonly KnownSecret[] {
    return [...view.secrets(), ...this.logs.secrets.values];
  }

  /** Returns the history with a sample of this moment. */
  historyUntilNow(pids: readonly number[], probe: AskedProbe | undefined): readonly HistorySample[] {
    return [...this.history, this.#measure(pids, probe).sample].slice(-SAMPLES_MAX);
  }

  /** The sample of the present moment was taken before the log was read, so it lacks the newest errors. */
  withErrorsRead(history: readonly HistorySample[]): readonly HistorySample[] {
    const { errorsPerMinute } = this.#measure([], undefined).sample;
    const { errorsPerMinute: _unread, ...last } = history.at(-1)!;
    return [...history.slice(0, -1), { ...last, ...(errorsPerMinute !== undefined && { errorsPerMinute }) }];
  }

  /** Describes the last new errors since it became well, oldest first. They are not redacted yet. */
  newErrors(facts: CauseFacts): readonly string[] {
    const now = this.#stamp();
    return this.logs.errors
      .newSince(Math.max(this.run.well?.from ?? now, now - NEW_ERRORS_MS))
      .filter((error) => error.severity !== 'remark' && !isOwnDoing(error, facts))
      .slice(0, NEW_ERRORS_MAX)
      .reverse()
      .map(({ headline, count, firstAt }) => {
        const span = describeSpan(now - firstAt + SAMPLE_EVERY_MS);
        return `${headline} (${count === 1 ? 'once' : `${count} times`} in the last ${span})`;
      });
  }

  get heldCause(): string | undefined {
    return this.held && this.#stamp() - this.held.at < HELD_MS ? this.held.name : undefined;
  }

  /** A proxy's connections are too brief to be seen, so its settings tell whom it calls. */
  #readSettings(view: SubjectView, mounts: readonly Mount[], at: number): void {
    const { run } = this;
    run.settingsDueAt = at + SETTINGS_EVERY_MS;
    run.files = { at, texts: readDeclaredFiles(view.managed, mounts) };
    void run.files.texts
      .then(async (texts) => {
        this.habits.configured = addressesInFiles(texts.values());
        run.settings = await settingsLook(view, texts);
        // Its command and its variables stay as they are until its next start.
        if (texts.size === 0 && !run.settings.addresses?.length && !Object.keys(run.settings.names ?? {}).length)
          run.settingsDueAt = Number.POSITIVE_INFINITY;
      })
      .catch(() => undefined);
  }

  #noteLatency(ms: Millis): void {
    // The first answers of a process are slow, so the usual latency falls fast. A slow spell hardly raises it.
    const usual = this.usualProbeMs ?? ms;
    this.#lastProbeMs = ms;
    const upwards = isSlowerThanUsual(ms, usual) ? 0.0001 : 0.1;
    this.usualProbeMs = usual + (ms - usual) * (ms < usual ? 0.7 : upwards);
  }

  #record(pids: readonly number[], probe: AskedProbe | undefined): void {
    const { sample, cpuMs } = this.#measure(pids, probe);
    const { at, memoryBytes, descriptors } = sample;
    this.#counters = { at, cpuMs, errors: this.logs.errorCount };
    this.history = [...this.history.slice(1 - SAMPLES_MAX), sample];
    if (this.run.well === undefined) return;
    if (memoryBytes !== undefined) this.#trends.memory.add(memoryBytes, at);
    if (descriptors !== undefined) this.#trends.descriptors.add(descriptors, at);
  }

  #measure(pids: readonly number[], probe: AskedProbe | undefined): { readonly sample: HistorySample; readonly cpuMs: Millis } {
    const at = Math.round(this.#stamp());
    const usages = pids.flatMap((pid) => usageOfProcess(pid) ?? []);
    const cpuMs = usages.reduce((sum, each) => sum + each.cpuMs, 0);
    const descriptors = Math.max(0, ...pids.map(countDescriptors));
    // A rate over a shorter time is mostly noise.
    const last = this.#counters !== undefined && at - this.#counters.at >= 1000 ? this.#counters : undefined;
    const isAlive = usages.length > 0;
    const sample = {
      at,
      ...(isAlive && { memoryBytes: usages.reduce((sum, each) => sum + each.memoryBytes, 0) }),
      ...(descriptors > 0 && { descriptors }),
      ...(isAlive &&
        last &&
        last.at > this.run.startedAt && { cpuPercent: Math.max(0, Math.round((100 * (cpuMs - last.cpuMs)) / (at - last.at))) }),
      ...(isAlive && probe && { probeMs: Math.round(probe.tookMs) }),
      ...(last && { errorsPerMinute: Math.round((60_000 * (this.logs.errorCount - last.errors)) / (at - last.at)) }),
    };
    return { sample, cpuMs };
  }

  async #noticesAt({ managed, pids }: SubjectView, isWell: boolean): Promise<readonly SubjectNotice[]> {
    const { subject, limits } = managed.instance;
    const at = this.#stamp();
    const isDatabase = managed.component.replication !== undefined;
    const surges = isWell ? this.logs.errors.trackSurges(suspectSince(this.run), at) : [];
    const stalled = isWell && !isDatabase ? this.logs.rhythms.stalled(at) : undefined;
    return noticesOf({
      subject,
      at,
      // The memory of a database is its data and its cache.
      memory: {
        growths: isDatabase || this.habits.kind === 'database' ? [] : this.#trends.memory.growths,
        limit: limits?.memoryBytes ?? HOST_MEMORY_BYTES,
      },
      descriptors: { growths: this.#trends.descriptors.growths, limit: this.habits.descriptorLimit },
      surges,
      stalled,
      hasWaitingWork: (stalled ?? surges[0]) !== undefined && (await this.#waitingWork.check(pids(), at)),
    });
  }
}

/** Without a probe, only a process that has lived for a while has shown that it can start. */
export const hasServed = ({ well, component }: Run): boolean =>
  well !== undefined && (component.detect.some(({ kind }) => kind === 'probe') || well.to - well.from >= 3000);

/** Returns the moment after which errors may belong to a failure. Most of the time in which it was well remains for comparison. */
export function suspectSince({ well, startedAt }: Run, onset: number = Number.POSITIVE_INFINITY): number {
  if (well === undefined) return startedAt;
  const end = Math.max(startedAt, Math.min(well.to, onset));
  return end - Math.min(LEAD_MS_MAX, Math.max(0, end - well.from) / 2);
}
