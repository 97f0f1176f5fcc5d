// Turns an owner's states and events into a series of invocations, each with one start and one end. The engine takes them one at a
// time, so it also learns of those that were over before anybody had looked.
import { constants } from 'node:os';
import { crc32c, utf8Encode } from '@reknit/base';
import type { ExitStatus, Mender } from '@reknit/model';
import type { ServiceEnd, ServiceEvent, ServiceExit, ServiceState } from '@reknit/owners';
import type { ProcessIdentity } from '@reknit/runtime';

/** More would tell nothing new: a crash loop is five exits. */
const UNWATCHED_MAX = 6;
/** Docker reports a signal as 128 + its number, as a shell does. */
const SIGNAL_CODES: ReadonlyMap<number, string> = new Map(
  (['SIGABRT', 'SIGBUS', 'SIGKILL', 'SIGSEGV', 'SIGTERM'] as const).map((name) => [128 + constants.signals[name], name]),
);

export interface InvocationEnd {
  /** In milliseconds since 1970, like all times here. */
  readonly at: number;
  readonly exit: ExitStatus | undefined;
  readonly isRequested: boolean;
  /** When the owner began to start it, if it says so. */
  readonly startedAt?: number | undefined;
}

export interface Invocation {
  /** The owner's name for it. */
  readonly id: string;
  /** Its first main process, by which the engine knows it even if another one takes over. */
  readonly process: ProcessIdentity;
  readonly by: Mender;
  readonly since: number;
  /** The end of the one before it. Later output is its own. */
  readonly after: number | undefined;
  readonly restarts: number;
  end?: InvocationEnd;
}

export interface InvocationsOptions {
  readonly now: () => number;
  /** Returns undefined if none of its processes can be seen. */
  readonly mainOf: (state: ServiceState) => ProcessIdentity | undefined;
  /** Whether an exit with code 0 is a failure too. A job or an idle helper may exit by design. */
  readonly mustRun: () => boolean;
  readonly hasSignalCodes: boolean;
}

export class Invocations {
  /** Those that the engine has not watched yet, oldest first. */
  unwatched: readonly Invocation[] = [];
  latest: Invocation | undefined;
  readonly #options: InvocationsOptions;
  /** The events since the latest invocation was found. */
  #events: readonly ServiceEvent[] = [];
  #before: ServiceState | undefined;

  constructor(options: InvocationsOptions) {
    this.#options = options;
  }

  get living(): Invocation | undefined {
    return this.latest?.end === undefined ? this.latest : undefined;
  }

  noteEvent(event: ServiceEvent): void {
    if (event.kind !== 'change' || event.isSuccess) this.#events = [...this.#events.slice(-8 * UNWATCHED_MAX), event];
  }

  noteState(state: ServiceState): void {
    const { living, latest } = this;
    const isSame = (state.invocation ?? latest?.id) === latest?.id;
    const isAskedToEnd = state.phase === 'paused' || state.job === 'stop' || state.job === 'restart';
    if (living !== undefined && !isSame) living.end = this.#unseenEnd(living, state);
    else if (living !== undefined && state.end !== undefined) living.end = this.#endOf(state.end, state);
    else if (isAskedToEnd || state.phase === 'missing' || state.phase === 'finished') this.end({ isRequested: true });
    const isUp = (state.phase === 'running' || state.phase === 'starting') && !isAskedToEnd;
    // What was paused, or has outlived a request to stop, goes on under the same id.
    if (isUp && this.living === undefined && (!isSame || state.phase === 'running')) this.#begin(state);
    else if (this.#isUnseenFailure(state, isSame)) this.#add(state, undefined).end = this.#endOf(state.end!, state);
    this.#before = state;
  }

  /** True if the owner has reported a request to stop since the latest invocation was found. */
  get wasAskedToStop(): boolean {
    return this.#events.some(({ kind }) => kind === 'stop-request');
  }

  /** Ends the living invocation without the owner's word. */
  end({ isRequested }: Pick<InvocationEnd, 'isRequested'>): void {
    const { living } = this;
    if (living !== undefined) living.end = { at: this.#options.now(), exit: undefined, isRequested };
  }

  take(process: ProcessIdentity): Invocation | undefined {
    const at = this.unwatched.findIndex(
      (each) => each.process.pid === process.pid && each.process.startTime === process.startTime,
    );
    const taken = this.unwatched[at];
    this.unwatched = this.unwatched.slice(at + 1);
    return taken;
  }

  isFailure({ reason, exit }: ServiceEnd, phase: ServiceState['phase']): boolean {
    const wasSignalled = exit?.signal !== undefined;
    return reason === 'failure' || (reason === 'exit' && (phase === 'restarting' || wasSignalled || this.#options.mustRun()));
  }

  exitOf(exit: ServiceExit | undefined, isOutOfMemory: boolean): ExitStatus | undefined {
    const signal = this.#options.hasSignalCodes ? SIGNAL_CODES.get(exit?.code ?? 0) : undefined;
    const status = signal === undefined ? exit : { signal };
    return isOutOfMemory ? { ...status, oomKilled: true } : status;
  }

  #isUnseenFailure({ end, phase, invocation }: ServiceState, isSame: boolean): boolean {
    if (end === undefined || !this.isFailure(end, phase)) return false;
    // A unit may fail before it gets an invocation.
    const wasDown = this.#before === undefined || (this.#before.phase === 'down' && this.#before.end?.reason !== end.reason);
    return invocation === undefined ? wasDown : !isSame;
  }

  #begin(state: ServiceState): void {
    const main = this.#options.mainOf(state);
    // The first processes of a daemon are not the one that will serve.
    if (state.phase === 'running' || (state.pid !== undefined && main !== undefined)) this.#add(state, main);
  }

  #add(state: ServiceState, main: ProcessIdentity | undefined): Invocation {
    const since = state.since ?? this.#options.now();
    const id = state.invocation ?? `at ${since}`;
    const { restarts } = state;
    const by = restarts > (this.latest?.restarts ?? restarts) || this.#before?.phase === 'restarting' ? 'itself' : 'operator';
    // The exit of the latest one is known already, and that of a new one that is down will be.
    const { at: endedAt, isRequested, exit: known } = this.latest?.end ?? {};
    // One that was asked to end has ended with the request, so the first exit after that is its own.
    const first = isRequested === true && known === undefined ? 1 : 0;
    const missed = this.#exitsAfter(endedAt).slice(first, state.end === undefined ? undefined : -1);
    for (const { at, exit } of by === 'itself' ? missed : [])
      this.#push({ id: `at ${at}`, by, since: at, restarts }).end = { at, exit: this.exitOf(exit, false), isRequested: false };
    const added = this.#push({ id, by, since, restarts }, main);
    if (state.end === undefined) this.#events = [];
    return added;
  }

  #push(invocation: Omit<Invocation, 'process' | 'after'>, main?: ProcessIdentity): Invocation {
    const process = main ?? { pid: 0, startTime: crc32c(utf8Encode(invocation.id)) };
    this.latest = { ...invocation, process, after: this.latest?.end?.at };
    this.unwatched = [...this.unwatched, this.latest].slice(-UNWATCHED_MAX);
    return this.latest;
  }

  #exitsAfter(moment: number | undefined): readonly ServiceEvent[] {
    return moment === undefined ? [] : this.#events.filter(({ kind, at }) => kind === 'exit' && at > moment);
  }

  #endOf(end: ServiceEnd, { phase }: ServiceState): InvocationEnd {
    const at = this.#exitsAfter(this.latest?.after ?? 0).at(-1)?.at ?? this.#options.now();
    return {
      at,
      exit: this.exitOf(end.exit, end.isOutOfMemory),
      isRequested: !this.isFailure(end, phase),
      startedAt: end.startedAt,
    };
  }

  /** The owner has begun another invocation, so only its events and its count of restarts tell how this one has ended. */
  #unseenEnd(living: Invocation, { restarts, since }: ServiceState): InvocationEnd {
    const [exit] = this.#exitsAfter(living.after ?? 0);
    const had = (kind: ServiceEvent['kind']): boolean => this.#events.some((each) => each.kind === kind);
    const isRequested = had('stop-request') || (exit === undefined && restarts <= living.restarts);
    const isClean = !isRequested && !had('failure') && this.#events.some(({ isSuccess }) => isSuccess);
    const status = this.exitOf(exit?.exit, had('out-of-memory')) ?? (isClean ? { isClean } : undefined);
    return { at: exit?.at ?? since ?? this.#options.now(), exit: status, isRequested };
  }
}
