// The process driver's ability to find root causes: it samples all instances on one timer, and examines one on request.

import { createHash } from 'node:crypto';
import { appendFileSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { attempt, createRedactor, type KnownSecret, type Millis, messageOf } from '@reknit/base';
import { asUnfinished, type Instruments, steadyStamp } from '@reknit/diagnosis';
import {
  type Answers,
  baseFactsOf,
  type CauseFacts,
  type DatabaseActivity,
  findRootCause,
  isNearLimit,
  type OutgoingConnection,
  onMachine,
  outlookOf,
  presentable,
  presentableFact,
  presentableLine,
  ruledOutIn,
  stillHolds,
} from '@reknit/diagnosis/causes';
import type { ProcessInstance, Secrets } from '@reknit/launch';
import { isLiving, type Mount, machineBoot, readMounts, readText } from '@reknit/linux';
import type {
  BaseFact,
  ClientEvidence,
  Examination,
  ExaminationRequest,
  Measures,
  OpenFiles,
  RootCause,
  SubjectNotice,
  Traffic,
} from '@reknit/model';
import { containerClientIn } from '@reknit/owners';
import { isFront } from '@reknit/proxy';
import type { ProcessIdentity, Runtime, Timer } from '@reknit/runtime';
import { machineId } from './addresses.js';
import { CallSurvey } from './calls/call-survey.js';
import { ServiceMap } from './calls/service-map.js';
import { readUnixSockets } from './calls/socket-tables.js';
import { trafficOf } from './calls/traffic.js';
import { FactCollection } from './collect-facts.js';
import { declaredPaths } from './declared.js';
import type { Neighbour } from './dependency-facts.js';
import { descriptorsOf, ownSockets, readSockets } from './descriptors.js';
import type { ExaminedInstance } from './examined-instance.js';
import { recordingOf, secretsIn } from './finding-secrets.js';
import { isJudgedByFiles } from './inspect-program.js';
import { ListenerWatch, type ListeningInstance } from './listener-watch.js';
import type { DiskCheck } from './machine/disk-check.js';
import type { MachineService } from './machine/survey.js';
import { readOpenFiles } from './open-files.js';
import { onsetOf } from './picture/picture-facts.js';
import { PictureFiles } from './picture/picture-files.js';
import { PictureKeeper } from './picture/picture-keeper.js';
import { socketLook, type Tables } from './picture/socket-look.js';
import { lookAtPolls } from './polls.js';
import { Recorder, SAMPLE_EVERY_MS } from './recorder.js';
import type { SubjectView } from './subject-view.js';
import { askUnmanaged } from './unmanaged-databases.js';

const YOUNG_EVERY_MS: Millis = 1000;
/** There may be hundreds of units and containers that nobody has given a detector. */
const WATCHED_EVERY_ROUNDS = 4;
/** After this long the sampling lets the agent's other work go first. */
const SLICE_MS: Millis = 5;
/** A database has a process for each client. */
const PROCESSES_MAX = 64;

/** Tells which processes belong to each subject, beside its leader. */
export interface KnownTrees {
  readonly known: ReadonlyMap<string, { readonly cgroup: string | undefined; readonly seen: readonly ProcessIdentity[] }>;
  readonly containers: { pidsOf(subject: string, client: ProcessIdentity): readonly number[] };
}

export interface ExaminerOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'log' | 'disk'>;
  /** The pictures of the healthy time are kept here. */
  readonly directory: string;
  readonly instruments: Instruments;
  readonly bySubject: ReadonlyMap<string, ExaminedInstance>;
  readonly processOf: (subject: string) => ProcessIdentity | undefined;
  readonly trees: KnownTrees | undefined;
  readonly logs: { fileOf(instance: ProcessInstance): string };
  readonly secrets: Secrets;
}

/** Returns a confirmed cause that the state of a disk can uphold by itself. */
function inDisk(cause: RootCause | undefined): CauseFacts['earlier'] {
  const mount = cause?.values?.mount;
  return cause?.confidence === 'confirmed' && typeof mount === 'string' ? { name: cause.name, mount } : undefined;
}

/** The path would not do: it may be redacted, and other hosts have the same. */
function withSharedKey(cause: RootCause): RootCause {
  const mount = cause.values?.mount;
  if (typeof mount !== 'string') return cause;
  const disk = readMounts().find(({ path }) => path === mount)?.device ?? mount;
  return {
    ...cause,
    sharedKey: createHash('sha256').update(`${cause.name} ${machineBoot()} ${disk}`).digest('hex').slice(0, 12),
  };
}

function withPresentableChanges({ timeline, ...facts }: CauseFacts, redact: (text: string) => string): CauseFacts {
  if (timeline === undefined) return facts;
  const changes = timeline.changes.map((each) => ({ ...each, what: each.what.map((text) => presentableLine(text, redact)) }));
  return { ...facts, timeline: { ...timeline, changes } };
}

const isRelieved = ({ disks, earlier }: CauseFacts): boolean =>
  disks.some(
    ({ mount, state, bytes, inodes }) =>
      mount === earlier?.mount && state === 'writable' && !isNearLimit(bytes) && !isNearLimit(inodes),
  );

function recordIfAsked(facts: CauseFacts, secrets: readonly KnownSecret[]): void {
  const recording = process.env.REKNIT_RECORD_FACTS;
  if (recording !== undefined) attempt(() => appendFileSync(recording, recordingOf(facts, secrets), { mode: 0o600 }));
}

const flagsOf = ({ hidesCrash, hasNewSettings, probe }: CauseFacts): Partial<Examination> => ({
  ...(hidesCrash && { hidesCrash }),
  ...(hasNewSettings && { hasNewSettings }),
  ...(probe?.outcome === 'bad' && { answersBadly: true }),
});

const afterRestart = (
  { isAfterRestart }: ExaminationRequest,
  { previous }: Recorder,
  facts: CauseFacts,
): Pick<Examination, 'causeLasts'> =>
  isAfterRestart && previous?.lastCause && facts.state === 'well' && stillHolds(previous.lastCause, facts)
    ? { causeLasts: true }
    : {};

export class Examiner {
  /** The driver of each database instance enters itself here. */
  readonly databases: Map<string, () => Promise<DatabaseActivity> | undefined> = new Map();
  /** The driver of each owned service enters here how its view differs. */
  readonly owned: Map<string, (view: SubjectView) => SubjectView> = new Map();
  /** It tells which disks were nearly full before a failure. */
  disks: DiskCheck | undefined;
  readonly #options: ExaminerOptions;
  readonly #stamp: () => number;
  readonly #recorders: Map<string, Recorder> = new Map();
  readonly #pictures: PictureFiles;
  readonly #keepers: WeakMap<Recorder, PictureKeeper> = new WeakMap();
  readonly #calls: CallSurvey = new CallSurvey();
  #map: { readonly at: number; readonly map: ServiceMap } | undefined;
  readonly #listeners: ListenerWatch = new ListenerWatch();
  #timer: Timer | undefined;
  #state: 'waiting' | 'sampling' | 'ended' = 'waiting';
  #round = -1;
  #turn: Promise<void> = Promise.resolve();

  constructor(options: ExaminerOptions) {
    this.#options = options;
    this.#stamp = steadyStamp(options.runtime.clock);
    this.#pictures = new PictureFiles(options.runtime.disk, options.directory);
  }

  /** A process of the subject was started or adopted. */
  noteProcess(subject: string): void {
    this.#recorders.get(subject)?.noteStart(this.#viewOf(subject));
    this.#recorderOf(subject);
    this.#plan();
  }

  /** The agent is about to stop or kill this process. */
  noteEnding(subject: string, { pid }: ProcessIdentity): void {
    const recorder = this.#recorders.get(subject);
    if (recorder === undefined || this.#options.processOf(subject)?.pid !== pid) return;
    recorder.noteEnding(this.#viewOf(subject));
    if (recorder.run.wasWellAtStop) recorder.changes.noteStop(this.#stamp());
  }

  /** Returns the instances that have had a process, for the checks of the machine. It does no I/O. */
  machineServices(): readonly MachineService[] {
    return [...this.#recorders].flatMap(([subject, { run }]) => {
      const managed = this.#options.bySubject.get(subject);
      if (managed === undefined) return [];
      const { name: component, unit, container } = managed.component;
      const viewNow = (): SubjectView | undefined => (this.#options.bySubject.has(subject) ? this.#viewOf(subject) : undefined);
      return {
        ...{ subject, component, unit, run: run.startedAt, isContainer: container !== undefined },
        probes: managed.instance.detect.flatMap((spec) => (spec.kind === 'probe' ? spec.probe : [])),
        pids: () => viewNow()?.pids() ?? [],
        network: () => viewNow()?.owned?.network,
      };
    });
  }

  notices(subject: string): readonly SubjectNotice[] {
    return this.#recorders.get(subject)?.notices ?? [];
  }

  clientEvidence(subject: string): readonly ClientEvidence[] {
    return [...this.#listeners.evidenceOf(subject), ...(this.#recorders.get(subject)?.clientEvidence ?? [])];
  }

  measure(subject: string, from: number, until?: number): Measures | undefined {
    const recorder = this.#options.bySubject.has(subject) ? this.#recorders.get(subject) : undefined;
    const wasYoung = recorder?.isYoung;
    const measures = recorder?.measure(this.#viewOf(subject), from, until);
    if (!wasYoung && recorder?.isYoung) this.#plan();
    return measures;
  }

  traffic(subject: string): Traffic | undefined {
    const { habits } = this.#recorders.get(subject) ?? {};
    if (habits === undefined || !this.#options.bySubject.has(subject)) return undefined;
    return trafficOf(this.#viewOf(subject), habits, this.#recentMap());
  }

  /** Learns at once what one look can show of the calls. It takes several seconds if there are brief ones. */
  async surveyCalls(): Promise<void> {
    // The regular survey may have looked before all listeners were known, and would not look again yet.
    this.#calls.end();
    const calls = new CallSurvey();
    for (const [subject, recorder] of this.#recorders) await recorder.sample(this.#viewOf(subject));
    await Promise.allSettled([...this.#recorders.values()].map(({ run }) => run.files?.texts));
    await this.#finishSurveys();
    await calls.look(new ServiceMap(this.#neighbours()), this.#stamp(), Number.POSITIVE_INFINITY);
    await calls.watching;
  }

  async connections(subject: string): Promise<readonly OutgoingConnection[]> {
    const { pids, owned } = this.#viewOf(subject);
    const sockets = await readSockets(owned?.network?.pid);
    // All instances are asked at once, so each takes a turn of its own.
    await (this.#turn = this.#turn.then(() => nextTurn()));
    const { outgoing } = ownSockets(sockets, descriptorsOf(pids()));
    return outgoing.map(({ remote, localPort }) => ({ address: onMachine(remote, machineId()), port: localPort }));
  }

  openFiles(subject: string): Promise<OpenFiles> | undefined {
    const managed = this.#options.bySubject.get(subject);
    if (managed === undefined || !isJudgedByFiles(managed.changes.component)) return undefined;
    const { instance } = managed;
    const { pids, logFile } = this.#viewOf(subject);
    const leader = this.#options.processOf(subject);
    const contained = leader && this.#options.trees?.containers.pidsOf(subject, leader);
    // The client of a container engine has no files of the container open.
    const hidesContainer = containerClientIn([instance.command, ...instance.args]) !== undefined && !contained?.length;
    return readOpenFiles({ pids: pids(), declared: [instance.cwd, ...declaredPaths(managed)], logFile }).then((found) =>
      hidesContainer ? { ...found, isComplete: false } : found,
    );
  }

  async examine(subject: string, request: ExaminationRequest): Promise<Examination> {
    // One that has never run under this agent has no changes.
    if (request.about === 'changes' && !this.#recorders.has(subject)) return { at: this.#stamp(), unavailable: [], history: [] };
    return await this.#examine(subject, request);
  }

  async #examine(subject: string, request: ExaminationRequest): Promise<Examination> {
    try {
      const view = this.#viewOf(subject);
      const neighbours = (): readonly Neighbour[] => this.#neighbours();
      const recorder = this.#recorderOf(subject);
      recorder.standing ??= inDisk(request.earlier);
      const collection = new FactCollection({ view, recorder, neighbours, disks: this.disks, stamp: this.#stamp }, request);
      const facts = await collection.collect();
      const known = [...recorder.secretsOf(view), ...this.#secretsOfDatabases(facts), ...secretsIn(facts)];
      recordIfAsked(facts, known);
      const redact = createRedactor(known);
      const outlook = outlookOf(withPresentableChanges(facts, redact));
      const base = baseFactsOf(facts).map((fact) => presentableFact(fact, redact));
      if (request.about === 'changes') return { at: facts.at, outlook, facts: base, unavailable: [], history: [] };
      const { run } = collection;
      const isOwnEnd = facts.exit !== undefined && run.isEndedByAgent;
      const cause = isOwnEnd ? run.lastCause : findRootCause(facts);
      if (request.caller === undefined) run.lastCause = cause;
      if (cause !== undefined) recorder.held = { name: cause.name, at: facts.at };
      if (!isOwnEnd) this.#noteFailure(view, recorder, facts, { base, cause });
      recorder.standing = inDisk(cause) ?? (isRelieved(facts) ? 'none' : recorder.standing);
      const ruledOut = cause === undefined && facts.state !== 'well' ? ruledOutIn(facts)?.text : undefined;
      const unavailable = collection.unavailable.map((text) => redact(text));
      const errors = facts.state === 'well' && cause === undefined ? recorder.newErrors(facts) : [];
      const examination: Examination = {
        at: facts.at,
        ...(cause && { rootCause: presentable(withSharedKey(cause), redact) }),
        // What a program logs while the agent stops it says nothing about its failure.
        facts: isOwnEnd ? base.filter(({ kind }) => kind === 'change') : base,
        ...(request.caller === undefined && { logEnds: recorder.logs.ends(redact) }),
        ...(!isOwnEnd && { outlook }),
        ...(ruledOut && { ruledOut }),
        ...(errors.length > 0 && { newErrors: errors.map((text) => presentableLine(text, redact)) }),
        ...flagsOf(facts),
        ...afterRestart(request, recorder, facts),
        unavailable,
        history: facts.history,
      };
      return facts.isPartial ? asUnfinished(examination, subject, collection.unfinished) : examination;
    } catch (error) {
      return asUnfinished({ at: this.#stamp(), unavailable: [`all facts: ${messageOf(error)}`], history: [] }, subject);
    }
  }

  /** One that is only asked about a caller's failure goes on learning, unless it has changed. */
  #noteFailure(
    view: SubjectView,
    recorder: Recorder,
    facts: CauseFacts,
    found: { base: readonly BaseFact[]; cause: RootCause | undefined },
  ): void {
    const onset = onsetOf(facts);
    const hasChanged = found.base.some(({ kind, isCalm }) => (kind === 'difference' || kind === 'error') && !isCalm);
    if (onset === undefined || this.#state === 'ended' || (facts.caller !== undefined && !hasChanged)) return;
    this.#keepers.get(recorder)?.noteTrouble(onset, facts.at);
    const { name, location, blamed } = found.cause ?? {};
    const namesNobody = name === 'new-error' || (location === 'dependency' && blamed === undefined);
    if (namesNobody && facts.state !== 'exited' && recorder.habits.kind === undefined && !facts.isDatabase)
      this.#calls.watchFailing({ view, recorder }, facts.at);
  }

  end(): void {
    if (this.#state !== 'ended')
      for (const recorder of this.#recorders.values()) this.#keepers.get(recorder)?.save(this.#stamp());
    this.#state = 'ended';
    this.#calls.end();
    this.#listeners.end();
    this.#timer?.cancel();
  }

  /** A cause may quote the log and the statements of a database. */
  #secretsOfDatabases({ dependencies }: CauseFacts): readonly KnownSecret[] {
    const names = dependencies.flatMap(({ name, database }) => (database === undefined ? [] : name));
    return [...this.#recorders.keys()].flatMap((subject) => {
      const component = this.#options.bySubject.get(subject)?.component.name;
      if (component === undefined || !(names.includes(component) || names.includes(subject))) return [];
      return this.#recorders.get(subject)?.secretsOf(this.#viewOf(subject)) ?? [];
    });
  }

  #neighbours(): readonly Neighbour[] {
    return [...this.#options.bySubject.keys()].map((name) => {
      const view = this.#viewOf(name);
      const activity = this.databases.get(name) ?? (() => askUnmanaged(view, this.#options.instruments));
      return { view, recorder: this.#recorders.get(name), activity };
    });
  }

  /** The traffic of all instances is asked for in one go. */
  #recentMap(): ServiceMap {
    const at = this.#stamp();
    if (this.#map === undefined || at - this.#map.at > YOUNG_EVERY_MS)
      this.#map = { at, map: new ServiceMap(this.#neighbours()) };
    return this.#map.map;
  }

  #recorderOf(subject: string): Recorder {
    return this.#recorders.getOrInsertComputed(subject, () => {
      const view = this.#viewOf(subject);
      const recorder = new Recorder(view, this.#options.instruments, this.#stamp);
      this.#keepers.set(recorder, new PictureKeeper(view, recorder, this.#pictures, this.#stamp()));
      return recorder;
    });
  }

  #viewOf(subject: string): SubjectView {
    const { bySubject, logs, secrets } = this.#options;
    const managed = bySubject.get(subject);
    if (managed === undefined) throw new Error(`no component has an instance "${subject}" here`);
    const view: SubjectView = {
      managed,
      logFile: logs.fileOf(managed.instance),
      pids: () => this.#pidsOf(subject),
      secrets: () => secrets.of(managed.instance),
    };
    return this.owned.get(subject)?.(view) ?? view;
  }

  /** It uses what is tracked anyway, because a search would read all of /proc. */
  #pidsOf(subject: string): readonly number[] {
    const leader = this.#options.processOf(subject);
    if (leader === undefined) return [];
    const { cgroup, seen = [] } = this.#options.trees?.known.get(subject) ?? {};
    const others =
      cgroup === undefined
        ? seen.filter(isLiving).map(({ pid }) => pid)
        : readText(`${cgroup}/cgroup.procs`).split('\n').map(Number);
    const contained = this.#options.trees?.containers.pidsOf(subject, leader) ?? [];
    return [...new Set([leader.pid, ...others, ...contained])]
      .filter((pid) => pid > 0 && pid !== process.pid)
      .slice(0, PROCESSES_MAX);
  }

  /** Samples fall half a second after the probes, so that they do not count a probe's connection and thread. */
  #plan(): void {
    if (this.#state !== 'waiting') return;
    const { clock, log } = this.#options.runtime;
    const everyMs = [...this.#recorders.values()].some(({ isYoung }) => isYoung) ? YOUNG_EVERY_MS : SAMPLE_EVERY_MS;
    this.#timer?.cancel();
    this.#timer = clock.after(everyMs - ((clock.now() + everyMs - 495) % everyMs) + 5, () => {
      this.#state = 'sampling';
      void this.#sample()
        .catch((error: unknown) => log.log('debug', `the history has a gap: ${messageOf(error)}`))
        .then(() => {
          if (this.#state === 'sampling') this.#state = 'waiting';
          this.#plan();
        });
    });
  }

  /** A managed database proves itself by writes, and a proxy of Reknit's only passes on what lies behind it. */
  #followListeners(isDue: boolean): void {
    if (this.#state === 'ended') return;
    const instances = [...this.#recorders].flatMap(([subject, { habits, logs, run }]): ListeningInstance | [] => {
      const [{ sockets, hasInnerCheck }, { component }] = [habits, run];
      if (sockets.length === 0 || component.replication !== undefined || component.policy.oneShot || isFront(component))
        return [];
      const onAnswers = (answers: Answers, at: number): void => {
        if (habits.kind !== 'database') logs.outcomes.addAnswers(answers, at);
      };
      return { subject, sockets, hasInnerCheck, onAnswers, isCallerServing: () => this.#hasServingCaller(component.name) };
    });
    this.#listeners.follow(instances, this.#stamp());
    if (isDue) this.#listeners.look(this.#stamp());
  }

  #hasServingCaller(component: string): boolean {
    const since = this.#stamp() - 2 * SAMPLE_EVERY_MS;
    return this.#recorders.keys().some((subject) => {
      const evidence = this.clientEvidence(subject);
      const serves = evidence.every(({ treatment }) => treatment === 'serves') && evidence.some(({ at }) => at >= since);
      return serves && this.traffic(subject)?.callees?.includes(component);
    });
  }

  async #sample(): Promise<void> {
    const round = Math.floor(this.#options.runtime.clock.now() / SAMPLE_EVERY_MS);
    const isDue = round !== this.#round;
    this.#round = round;
    let mounts: readonly Mount[] | undefined;
    const mountsNow = (): readonly Mount[] => (mounts ??= readMounts());
    let turnAt = performance.now();
    for (const [subject, recorder] of this.#recorders) {
      if (!this.#options.bySubject.has(subject)) this.#forget(subject);
      else if ((isDue && (!recorder.isOnlyWatched || round % WATCHED_EVERY_ROUNDS === 0)) || recorder.isYoung)
        await recorder.sample(this.#viewOf(subject), mountsNow);
      else if (isDue && recorder.isWriting) await recorder.readLogs(this.#viewOf(subject), true);
      if (performance.now() - turnAt > SLICE_MS) turnAt = await nextTurn().then(() => performance.now());
    }
    this.#followListeners(isDue);
    await this.#finishSurveys();
    if (isDue && this.#state !== 'ended') this.#keepPictures();
    const isLearning = round % WATCHED_EVERY_ROUNDS === 0 || this.#recorders.values().some(({ isYoung }) => isYoung);
    if (isDue && isLearning && this.owned.size > 0) await this.#calls.look(new ServiceMap(this.#neighbours()), this.#stamp());
  }

  #forget(subject: string): void {
    this.#recorders.delete(subject);
    this.#pictures.removeOldest((each) => this.#options.bySubject.has(each));
  }

  /** A failure that only its clients show is not examined once they have left, and is still no healthy time. */
  #keepPictures(): void {
    const now = this.#stamp();
    for (const [subject, recorder] of this.#recorders) {
      const failure = this.clientEvidence(subject).find((each) => each.treatment !== 'serves');
      if (failure === undefined) this.#keepers.get(recorder)?.saveIfDue(now, recorder.run.startedAt);
      else this.#keepers.get(recorder)?.noteTrouble(failure.since, now);
    }
  }

  /** The table has a line for every probe of the last minute, so it is read once for all instances. */
  async #finishSurveys(): Promise<void> {
    const waiting = [...this.#recorders.values()].filter(({ habits }) => habits.needsSockets);
    const tables = new Map<number | undefined, Tables>();
    for (const { habits } of waiting) {
      const pid = habits.network?.pid;
      if (!tables.has(pid)) tables.set(pid, { tcp: await readSockets(pid), unix: readUnixSockets(pid ?? 'self') });
      const read = tables.get(pid)!;
      habits.finishSurvey(read.tcp, (view, held) => socketLook(view, held, read, this.#recentMap()));
    }
    await lookAtPolls([...this.#recorders.values()].map(({ habits }) => habits.polls));
  }
}
