// Asks the driver for the root cause of each failing subject, and keeps the newest answer. It works beside the supervisors, so a
// start or a failover never waits for it. A subject is examined from its first failed probes on, which is well before its verdict.
// One that only fails its clients is examined too, but no repair hears what is found.
import { type Millis, messageOf } from '@reknit/base';
import { asUnfinished, explainsLess, isSpecific, joinFacts, withEarlier, withoutExclusions } from '@reknit/diagnosis';
import type { Question } from '@reknit/diagnosis/causes';
import type { BaseFact, Chain, ClientsFailed, Complaint, Examination, ExaminationRequest, RootCause } from '@reknit/model';
import { isFailingProbe, sameProcess } from '@reknit/model';
import { chainAfter, type Findings, hasTriedRestart, isOutside, type OutsideCause } from '@reknit/repair';
import type { ProcessIdentity } from '@reknit/runtime';
import { failingDependencies } from './dependencies.js';
import type { Examinations, HostContext, Traced } from './host-context.js';
import { type Input, processOf } from './supervisor/contract.js';
import type { Supervisor } from './supervisor.js';

const REVIEW_EVERY_MS: Millis = 1000;
const EXAMINE_EVERY_MS: Millis = 5000;
/** Most programs are ready sooner, and an examination would only take processor time from their start. */
const SLOW_START_MS: Millis = 3000;
/** A driver promises an answer within 3 s. One that breaks the promise must not hold a repair or a page back. */
export const EXAMINATION_MS_MAX: Millis = 4000;
/** A restart waits this long for the services that the program calls to be examined. Without the first trace, no chain is known at all. */
const TRACE_WAIT_MS: Readonly<Record<'first' | 'newer', Millis>> = { first: 6000, newer: 3000 };
/** A restart somewhere along a chain hides its evidence for a moment. An instance that has just been repaired still explains its callers. */
const REMEMBERED_MS: Millis = 15_000;
/** Most programs stop, start and fail again within this time, even on a busy host. */
const RESTART_MS: Millis = 30_000;
/** A trace that could not look everywhere refutes nothing, and overloaded hosts are slow just when it matters. */
const UNREFUTED_MS: Millis = 120_000;
/** A partial examination of an exit is repeated this often, with a pause that doubles. What the exit has left behind fades. */
const REPEATS_MAX = 5;

/** One failure of a subject, from its first sign until the subject is well and has no incident. */
interface Failure {
  readonly since: number;
  /** Only its clients show it. It gives way to a new failure as soon as anything else does. */
  readonly isOfClients: boolean;
  askedAt: number;
  /** These count the examinations, which overlap when exits follow each other quickly. */
  asked: number;
  answered: number;
  /** What is being examined, and the number of its first examination. */
  topic: { readonly name: string; readonly first: number };
  latest?: Examination;
  /** When the cause in `latest` was found, and the topic that it is about. */
  found?: { readonly at: number; readonly topic: string };
  /** The last exit, while it has had only partial examinations. No probe would bring another one about. */
  unfinished?: { readonly end: End; readonly repeats: number } | undefined;
  /** The one that traces use. It is `latest`, unless that has lost sight of a cause in the subject itself. */
  telling?: Examination;
  /** When it was last well, which may be long before its probes are found to fail. */
  onset?: number;
  /** What all its examinations have seen, and what the traces have heard. A restart destroys neither. */
  facts?: readonly BaseFact[];
  heard?: readonly BaseFact[];
  tracingSince?: number | undefined;
  hasBeenTraced?: true;
  chain?: Chain | undefined;
  /** The process that was asked whether it is well in spite of the cause. */
  rechecked?: ProcessIdentity | undefined;
  traced?: { readonly cause: RootCause; readonly at: number } | undefined;
  /** The process that `latest` is about. */
  process?: ProcessIdentity | undefined;
  outside?: (OutsideCause & { readonly process: ProcessIdentity }) | undefined;
}

export class Examiner implements Examinations {
  readonly #host: HostContext;
  readonly #send: (subject: string, input: Input) => void;
  readonly #failures: WeakMap<Supervisor, Failure> = new WeakMap();
  readonly #awaitingTurn: WeakSet<Supervisor> = new WeakSet();
  readonly #serving: WeakMap<Supervisor, { askedAt: number; facts?: readonly BaseFact[] | undefined }> = new WeakMap();
  readonly #withNewSettings: WeakMap<Supervisor, ProcessIdentity | undefined> = new WeakMap();
  #reviewedAt = 0;

  constructor(host: HostContext, send: (subject: string, input: Input) => void) {
    this.#host = host;
    this.#send = send;
  }

  /** Examines the processes that are due. It may be called as often as the caller likes. */
  review(): void {
    const now = this.#host.stamp();
    if (now - this.#reviewedAt < REVIEW_EVERY_MS) return;
    this.#reviewedAt = now;
    const { supervisors, defects } = this.#host;
    this.#host.tracing?.review();
    this.#host.complaints?.review();
    for (const [subject, supervisor] of supervisors) defects.guard(subject, () => this.#followInTurn(supervisor));
  }

  /** True from the first sign that it fails its probes or its clients, until it is well. */
  isFollowing(supervisor: Supervisor): boolean {
    return this.#failures.has(supervisor) || this.#awaitingTurn.has(supervisor);
  }

  #followInTurn(supervisor: Supervisor): void {
    const isWell = !this.#hasFailingProcess(supervisor) && this.#onlyClients(supervisor) === undefined;
    if (isWell) return this.#failures.has(supervisor) ? this.follow(supervisor) : undefined;
    if (this.#awaitingTurn.has(supervisor)) return;
    this.#awaitingTurn.add(supervisor);
    this.#host.pace(supervisor.subject, () => {
      this.#awaitingTurn.delete(supervisor);
      this.follow(supervisor);
    });
  }

  /** A new incident is examined at once, and a lasting failure again and again. */
  follow(supervisor: Supervisor): void {
    const clients = this.#onlyClients(supervisor);
    const failure = this.#sameFailure(supervisor, clients !== undefined);
    if (clients !== undefined && failure?.latest !== undefined && this.#haveLeft(clients, supervisor)) return;
    if (clients === undefined && !this.#hasFailingProcess(supervisor)) {
      const isOver = (supervisor.incident ?? supervisor.handedOver ?? supervisor.refusal) === undefined;
      if (isOver && supervisor.state.kind !== 'halted') this.#failures.delete(supervisor);
      else if (supervisor.state.kind === 'living') this.recheck(supervisor);
      else if (failure !== undefined) this.#repeatIfDue(supervisor, failure);
    } else if (failure?.topic.name !== topicOf(supervisor, {}) || this.#host.stamp() - failure.askedAt >= EXAMINE_EVERY_MS)
      void this.examine(supervisor, {});
  }

  /** A cause in another service is withdrawn if a restart has cured the failure while that cause lasts. */
  recheck(supervisor: Supervisor): void {
    const { subject } = supervisor;
    const failure = this.#failures.get(supervisor);
    const [incident, process] = [supervisor.incident ?? supervisor.handedOver, processOf(supervisor.state)];
    if (failure === undefined || incident?.rootCause?.location !== 'dependency' || !hasTriedRestart(incident)) return;
    const isWell = (): boolean =>
      supervisor.state.kind === 'living' &&
      sameProcess(process, processOf(supervisor.state)) &&
      !this.#hasFailingProcess(supervisor);
    if (sameProcess(failure.rechecked, process) || !isWell()) return;
    failure.rechecked = process;
    void this.#ask(subject, { isAfterRestart: true })?.then((examination) => {
      if (!examination.causeLasts || !isWell() || this.#host.hasEnded) return;
      this.#failures.delete(supervisor);
      this.#send(subject, { kind: 'examined', incident: incident.id, examination });
    });
  }

  #repeatIfDue(supervisor: Supervisor, { unfinished, askedAt }: Failure): void {
    if (unfinished === undefined || processOf(supervisor.state) !== undefined) return;
    const { end, repeats } = unfinished;
    if (this.#host.stamp() - askedAt >= EXAMINE_EVERY_MS * 2 ** repeats) void this.examine(supervisor, end, repeats + 1);
  }

  /** Resolves once the supervisor has the result. */
  async examine(supervisor: Supervisor, end: End, repeats = 0): Promise<void> {
    const { subject, state } = supervisor;
    const now = this.#host.stamp();
    const incident = supervisor.incident ?? supervisor.handedOver;
    const hasEnded = (end.exit ?? end.startError) !== undefined;
    const clients = hasEnded ? undefined : this.#onlyClients(supervisor);
    const known = this.#sameFailure(supervisor, clients !== undefined);
    const since = known?.since ?? firstSignOf(state, clients) ?? now;
    const complaint = this.#onlyComplaint(subject);
    const onset = Math.min(since, incident?.moments.onset ?? since, now - (complaint?.agoMs ?? 0));
    const answer = this.#ask(subject, {
      ...end,
      onset,
      ...(complaint && { caller: 'fails' }),
      ...unservedIn(clients),
    });
    if (answer === undefined) return;
    const topic = { name: topicOf(supervisor, end), first: (known?.asked ?? 0) + 1 };
    const failure = known ?? { since, isOfClients: clients !== undefined, askedAt: now, asked: 0, answered: 0, topic };
    const number = ++failure.asked;
    failure.askedAt = now;
    if (failure.topic.name !== topic.name) failure.topic = topic;
    this.#failures.set(supervisor, failure);
    const told = await answer;
    if (number < failure.answered || this.#host.hasEnded) return;
    const isUnfinished = told.isPartial && hasEnded && repeats < REPEATS_MAX;
    failure.unfinished = isUnfinished ? { end, repeats } : undefined;
    const kept = unrefutedCause(failure, told, topic.name);
    const examination = kept === undefined ? told : { ...told, rootCause: withoutExclusions(kept) };
    if (kept === undefined) failure.found = { at: told.at, topic: topic.name };
    failure.answered = number;
    failure.latest = examination;
    failure.process = processOf(state);
    failure.outside = outsideAfter(failure.outside, examination, processOf(state), this.#host.stamp());
    if (told.facts !== undefined) failure.facts = withEarlier(told.facts, failure.facts, told.at);
    this.#record(supervisor);
    if (incident !== undefined) this.#send(subject, { kind: 'examined', incident: incident.id, examination });
    failure.telling = moreTelling(failure.telling, examination);
    this.#trace(supervisor, failure, failure.telling);
  }

  #record({ subject, incident, handedOver }: Supervisor): void {
    const [id, facts] = [(incident ?? handedOver)?.id, this.factsOf(subject)];
    if (id !== undefined && facts !== undefined) this.#send(subject, { kind: 'observed', incident: id, facts });
  }

  #trace(supervisor: Supervisor, failure: Failure, examination: Examination): void {
    const host = this.#host;
    const { subject } = supervisor;
    const signs = examination.outlook?.signs;
    if (signs === undefined || host.tracing === undefined) return;
    if (signs.ownCause === 'shows' && failure.traced?.cause.name !== examination.rootCause?.name) failure.traced = undefined;
    if (failure.tracingSince !== undefined) return;
    failure.tracingSince = host.stamp();
    failure.onset ??= Math.min(failure.since, examination.at - (signs.troubleMs ?? 0));
    const note = (found: Traced): void => {
      const { cause, isPartial, facts } = found;
      failure.chain = chainAfter(failure.chain, found, host.stamp());
      failure.hasBeenTraced = true;
      failure.heard = withEarlier(facts, failure.heard, host.stamp());
      if (!host.hasEnded && this.#failureOf(subject) === failure) this.#record(supervisor);
      const { traced } = failure;
      const isRecent = traced !== undefined && host.stamp() - traced.at < (isPartial ? UNREFUTED_MS : REMEMBERED_MS);
      if (host.hasEnded || (isRecent && explainsLess(cause, traced.cause))) return;
      failure.traced = cause && { cause, at: host.stamp() };
      const incident = (supervisor.incident ?? supervisor.handedOver)?.id;
      const isCurrent = this.#failureOf(subject) === failure;
      if (cause && incident !== undefined && isCurrent) this.#send(subject, { kind: 'traced', incident, cause });
    };
    void host.tracing
      .trace(subject, examination, failure.onset)
      .then(note, (error: unknown) => host.runtime.log.log('warn', `cannot trace the failure: ${messageOf(error)}`, { subject }))
      .finally(() => (failure.tracingSince = undefined));
  }

  /** Examines an instance for a caller that fails. One that fails too is examined every few seconds anyway. */
  async forCaller({ subject, agoMs, caller, about }: Question): Promise<Examination | undefined> {
    if (about === 'changes') return await this.#ask(subject, { about });
    const supervisor = this.#host.supervisors.get(subject);
    if (supervisor === undefined || supervisor.state.kind === 'parked') return undefined;
    const now = this.#host.stamp();
    const { telling: latest, onset = now, facts = [] } = this.#failures.get(supervisor) ?? {};
    const isLiving = supervisor.state.kind === 'living';
    const isFailing = !isLiving || (this.#hasFailingProcess(supervisor) && this.#onlyComplaint(subject) === undefined);
    if (latest?.outlook !== undefined && isFailing)
      return { ...latest, facts, outlook: { ...latest.outlook, signs: { ...latest.outlook.signs, troubleMs: now - onset } } };
    const { process } = supervisor;
    const fresh = isLiving ? await this.#ask(subject, { onset: now - agoMs, caller }) : undefined;
    if (fresh?.hasNewSettings) this.#withNewSettings.set(supervisor, process);
    return fresh && latest?.rootCause && now - latest.at < REMEMBERED_MS ? { rootCause: latest.rootCause, ...fresh } : fresh;
  }

  /** For an operator who asks. A subject without a process has only the examination of its last end. */
  async onDemand(supervisor: Supervisor): Promise<Examination | undefined> {
    if (this.#hasFailingProcess(supervisor) || this.#onlyClients(supervisor) !== undefined) await this.examine(supervisor, {});
    else if (supervisor.state.kind === 'living') return await this.#examineServing(supervisor.subject);
    const { latest, traced } = this.#failures.get(supervisor) ?? {};
    const facts = this.factsOf(supervisor.subject);
    return latest && { ...latest, ...(traced && { rootCause: traced.cause }), ...(facts && { facts }) };
  }

  factsOf(subject: string): readonly BaseFact[] | undefined {
    const { incident, handedOver } = this.#host.supervisors.get(subject) ?? {};
    const failure = this.#failureOf(subject);
    if (failure?.facts === undefined) return (incident ?? handedOver)?.facts;
    const facts = joinFacts(failure.facts, failure.heard);
    return this.#host.tracing?.withLatestDeploy(subject, facts, failure.since) ?? facts;
  }

  followServing(subject: string): readonly BaseFact[] | undefined {
    const supervisor = this.#host.supervisors.get(subject);
    if (supervisor === undefined) return undefined;
    const now = this.#host.stamp();
    const last = this.#serving.get(supervisor);
    if (last !== undefined && now - last.askedAt < EXAMINE_EVERY_MS) return last.facts;
    const look = { askedAt: now, facts: last !== undefined && now - last.askedAt < REMEMBERED_MS ? last.facts : undefined };
    this.#serving.set(supervisor, look);
    void this.#examineServing(subject).then((fresh) => (look.facts = withEarlier(fresh?.facts, look.facts, now)));
    return look.facts;
  }

  async #examineServing(subject: string): Promise<Examination | undefined> {
    const fresh = await this.#ask(subject, {});
    const facts = fresh?.facts && this.#host.tracing?.withLatestDeploy(subject, fresh.facts, fresh.at);
    return fresh && { ...fresh, ...(facts && { facts }) };
  }

  causeOf(subject: string): RootCause | undefined {
    const { incident, handedOver } = this.#host.supervisors.get(subject) ?? {};
    return (this.#failureToRepair(subject)?.latest ?? incident ?? handedOver)?.rootCause;
  }

  explanationOf(subject: string): RootCause | undefined {
    const { traced, latest } = this.#failureOf(subject) ?? {};
    return traced?.cause ?? latest?.rootCause ?? this.causeOf(subject);
  }

  awaited(subject: string): ReturnType<Examinations['awaited']> {
    const failure = this.#failureToRepair(subject);
    if (failure === undefined || failure.answered >= failure.topic.first) return undefined;
    return failure.answered === 0 ? 'first' : 'newer';
  }

  hasNewSettings(subject: string): boolean {
    const supervisor = this.#host.supervisors.get(subject);
    return supervisor?.process !== undefined && sameProcess(this.#withNewSettings.get(supervisor), supervisor.process);
  }

  outsideCause(subject: string, process: ProcessIdentity | undefined): OutsideCause | undefined {
    const outside = this.#failureToRepair(subject)?.outside;
    return sameProcess(outside?.process, process) ? outside : undefined;
  }

  findings(subject: string, process: ProcessIdentity | undefined): Findings | undefined {
    const failure = this.#failureToRepair(subject);
    if (failure?.latest === undefined) return undefined;
    // What lies behind it also holds for a new process that has not been examined yet.
    if (process !== undefined && !sameProcess(failure.process, process)) return failure.chain && { chain: failure.chain };
    const { latest, chain, onset, hasBeenTraced, tracingSince = Number.NEGATIVE_INFINITY } = failure;
    const trace = hasBeenTraced ? 'newer' : 'first';
    const awaitedTrace = this.#host.stamp() - tracingSince < TRACE_WAIT_MS[trace] ? trace : undefined;
    // A process that has exited is started again, whatever lies behind it.
    return { chain: process && chain, onset, awaitedTrace, ...latest };
  }

  /** An instance that passes its probes is examined as for its caller, which gives it the benefit of the doubt. */
  #onlyComplaint(subject: string): Complaint | undefined {
    const complaint = this.#host.complaints?.against(subject);
    return complaint && !this.#host.signals(subject).some(isFailingProbe) ? complaint : undefined;
  }

  #failureOf(subject: string): Failure | undefined {
    const supervisor = this.#host.supervisors.get(subject);
    return supervisor && this.#failures.get(supervisor);
  }

  #failureToRepair(subject: string): Failure | undefined {
    const failure = this.#failureOf(subject);
    return failure?.isOfClients ? undefined : failure;
  }

  /** Forgets a failure of the other kind, so that the onset and the findings of a repair owe nothing to clients. */
  #sameFailure(supervisor: Supervisor, isOfClients: boolean): Failure | undefined {
    if (this.#failures.get(supervisor)?.isOfClients !== isOfClients) this.#failures.delete(supervisor);
    return this.#failures.get(supervisor);
  }

  /** Without clients that fail now, another examination would only lose sight of the cause. */
  #haveLeft({ at }: ClientsFailed, { state }: Supervisor): boolean {
    return this.#host.stamp() - at > RESTART_MS || (state.kind === 'living' && at < state.since);
  }

  /** Returns the failure of its clients, unless anything else is wrong with it. */
  #onlyClients(supervisor: Supervisor): ClientsFailed | undefined {
    if ((supervisor.incident ?? supervisor.handedOver) !== undefined) return undefined;
    const failure = this.#host.clients.failureOf(supervisor);
    return failure && !this.#hasFailingProcess(supervisor) ? failure : undefined;
  }

  #hasFailingProcess({ subject, state }: Supervisor): boolean {
    const host = this.#host;
    if (state.kind === 'living')
      return state.isUnwell || host.signals(subject).some((signal) => signal.at >= state.since && isFailingProbe(signal));
    if (state.kind !== 'starting') return false;
    return state.overdue !== undefined || (host.stamp() - state.since >= SLOW_START_MS && host.policy(subject).oneShot !== true);
  }

  #ask(subject: string, request: ExaminationRequest): Promise<Examination> | undefined {
    const host = this.#host;
    const answer = askDriver(host, subject, request);
    if (answer === undefined) return undefined;
    return new Promise((resolve) => {
      const giveUp = (reason: string): void =>
        resolve(asUnfinished({ at: host.stamp(), unavailable: [reason], history: [] }, subject));
      const deadline = host.runtime.clock.after(EXAMINATION_MS_MAX, () => giveUp('the examination has timed out'));
      void answer.then(resolve, () => giveUp('the examination has failed')).then(() => deadline.cancel());
    });
  }
}

/** Returns the cause that an earlier examination has found, if this one has merely not got that far. */
function unrefutedCause(
  { latest, found }: Failure,
  { isPartial, rootCause, outlook, at }: Examination,
  topic: string,
): RootCause | undefined {
  const known = latest?.rootCause;
  if (!isPartial || found?.topic !== topic || at - found.at >= UNREFUTED_MS) return undefined;
  // A kill says nothing about the next exit.
  if (known === undefined || known.name === 'signalled' || rootCause?.confidence === 'confirmed') return undefined;
  // A proxy logs each failed call, so its log shows whether its upstream is still away.
  if (known.name === 'dependency-down' && outlook?.signs.isProxy) return undefined;
  // Of two unknown errors the newer one tells why it fails now.
  const isNewerError = known.name === 'new-error' && rootCause?.name === 'new-error';
  return isSpecific(rootCause) || isNewerError ? undefined : known;
}

/** A process that has just been restarted has not met its fault yet. That must not shift the blame to whatever it calls. */
function moreTelling(before: Examination | undefined, latest: Examination): Examination {
  // A kill says nothing about the next process.
  if (before?.rootCause?.name === 'signalled') return latest;
  const isHidden = latest.rootCause === undefined || latest.outlook === undefined;
  const isOwn = before?.outlook?.signs.ownCause !== undefined || before?.rootCause?.name === 'credentials-rejected';
  return isHidden && isOwn && latest.at - before.at < RESTART_MS ? before : latest;
}

/** A driver that throws must not disturb the repair. */
function askDriver(host: HostContext, subject: string, request: ExaminationRequest): Promise<Examination> | undefined {
  try {
    const earlier = host.incidents().findLast((each) => each.subject === subject && each.rootCause)?.rootCause;
    return host.driver.examine(subject, {
      ...request,
      ...host.tracing?.context(subject),
      earlier,
      excessiveBytes: host
        .signals(subject)
        .filter((each) => each.kind === 'metric')
        .find(({ name, breached }) => breached && name === 'limits.memory')?.value,
      failingDependencies: failingDependencies(host, subject),
    });
  } catch (error) {
    return Promise.reject(error);
  }
}

const unservedIn = (clients: ClientsFailed | undefined): Pick<ExaminationRequest, 'unserved'> =>
  clients === undefined ? {} : { unserved: clients.manner ?? (clients.source === 'output' ? 'wait' : 'error') };

const firstSignOf = (state: Supervisor['state'], clients: ClientsFailed | undefined): number | undefined =>
  state.kind === 'starting' ? state.since : clients?.since;

type End = Pick<ExaminationRequest, 'exit' | 'startError'>;

/** All exits of one incident are one topic, or a crash loop would keep its page waiting. */
const topicOf = ({ incident, handedOver, state }: Supervisor, { exit, startError }: End): string =>
  `${(incident ?? handedOver)?.id} ${(exit ?? startError) === undefined ? processOf(state)?.pid : 'ended'}`;

function outsideAfter(
  before: Failure['outside'],
  { rootCause }: Examination,
  process: ProcessIdentity | undefined,
  now: number,
): Failure['outside'] {
  if (process === undefined) return undefined;
  const same = sameProcess(before?.process, process) ? before : undefined;
  if (rootCause !== undefined && isOutside(rootCause)) return { process, rootCause, since: same?.since ?? now };
  return same && { ...same, goneAt: same.goneAt ?? now };
}
