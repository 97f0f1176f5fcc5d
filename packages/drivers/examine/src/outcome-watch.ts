// Gathers from the logs of one instance what becomes of its requests and jobs, and has the pure histories judge that.
import type { Millis } from '@reknit/base';
import {
  AccessLineReader,
  type Answers,
  type DatedRequest,
  type ErrorBlock,
  kindOfLine,
  type LoggedRequest,
  type ProgramRole,
  REQUESTS_PER_READING_MAX,
  RequestHistory,
  WorkHistory,
  type WorkLine,
} from '@reknit/diagnosis/causes';
import { type Mount, mountOf } from '@reknit/linux';
import type { ClientEvidence } from '@reknit/model';
import { ACCESS_LOGS_MAX, AccessLog, beforeRotation, nameOfLog, pastRequests } from './access-logs.js';
import type { Piece } from './log-source.js';
import { type StallScope, StallWatch } from './stall-watch.js';

/** Of more lines than this in one piece only the last are looked at. */
const LINES_MAX = 200;
/** The requests of a reading are spread over the time since the last one, and over at most this time. */
const SPREAD_MS_MAX: Millis = 5000;
/** For this long after its last line or answer, its logs are read often. */
const ACTIVE_MS: Millis = 60_000;

interface Batch {
  readonly log: string;
  readonly requests: readonly LoggedRequest[];
  readonly weight: number;
}

const noLines = (): Record<WorkLine, number> => ({ done: 0, plain: 0, idle: 0, busy: 0 });

export class OutcomeWatch {
  /** The paths of its declared probes. Those are judged as probes, and their requests are no clients'. */
  probedPaths: readonly string[] = [];
  readonly #requests: RequestHistory = new RequestHistory();
  readonly #work: WorkHistory = new WorkHistory();
  readonly #stalls: StallWatch = new StallWatch(this.#work);
  #accessLogs: readonly AccessLog[] = [];
  /** Each log whose past has been read has one. */
  readonly #readers: WeakMap<object, AccessLineReader> = new WeakMap();
  #batches: Map<string, Batch> = new Map();
  #lines: Record<WorkLine, number> = noLines();
  #readAt: number | undefined;
  #gainedAt: number = Number.NEGATIVE_INFINITY;
  #hasGained = false;

  isActive(now: number): boolean {
    return now - this.#gainedAt < ACTIVE_MS;
  }

  /** These files are read only for their requests. A service that is being restarted holds none, so an empty list changes nothing. */
  followAccessLogs(paths: readonly string[], mounts: () => readonly Mount[]): void {
    if (paths.length === 0) return;
    const wanted = [...new Set(paths.flatMap((path) => [beforeRotation(path), path]))].slice(0, ACCESS_LOGS_MAX);
    this.#accessLogs = wanted.map(
      (path) => this.#accessLogs.find(({ source }) => source.path === path) ?? new AccessLog(path, mountOf(path, mounts())),
    );
  }

  /** Learns from the past of a log which routes succeed, unless that has been done. */
  async learnPast(source: { readonly path: string; readonly mount: Mount | undefined }): Promise<void> {
    if (this.#readers.has(source)) return;
    this.#readers.set(source, new AccessLineReader());
    this.#requests.learn(await pastRequests(source.path, source.mount), nameOfLog(source.path));
  }

  /** Adds a piece of a log, whose past must have been learnt, to the reading that is under way. */
  addPiece(source: { readonly path: string }, { text, skippedBytes }: Piece, only?: 'requests'): void {
    const all = text.split('\n').slice(0, -1);
    const lines = all.slice(-LINES_MAX);
    if (lines.length === 0) return;
    const weight = (all.length / lines.length) * (1 + skippedBytes / text.length);
    const [reader, log] = [this.#readers.get(source)!, nameOfLog(source.path)];
    const requests: LoggedRequest[] = [];
    for (const line of lines) {
      const request = reader.read(line);
      const kind = request === undefined && only === undefined ? kindOfLine(line) : undefined;
      if (kind !== undefined) this.#lines[kind] += weight;
      if (typeof request === 'object' && !this.#isOwnProbe(request)) requests.push(request);
    }
    const earlier = this.#batches.get(log) ?? { requests: [], weight };
    const count = earlier.requests.length + requests.length;
    const total = earlier.requests.length * earlier.weight + requests.length * weight;
    const kept = [...earlier.requests, ...requests].slice(-REQUESTS_PER_READING_MAX);
    if (count > 0) this.#batches.set(log, { log, requests: kept, weight: total / kept.length });
    this.#hasGained = true;
  }

  /** Takes what a look at its sockets has shown. A server that answers may log a failure at any time. */
  addAnswers(answers: Answers, at: number): void {
    this.#work.addAnswers(answers, at);
    if (answers.count > 0) this.#gainedAt = at;
  }

  /** A probe names no user agent. */
  #isOwnProbe({ target, agent }: LoggedRequest): boolean {
    return agent === '' && this.probedPaths.includes(target);
  }

  /** Reads the access logs, and ends the reading. */
  async finishReading(at: number, errors: readonly ErrorBlock[], errorWeight: number): Promise<void> {
    for (const log of this.#accessLogs) {
      await this.learnPast(log.source);
      for (const piece of await log.read()) this.addPiece(log.source, piece, 'requests');
    }
    const from = Math.max(this.#readAt ?? at, at - SPREAD_MS_MAX);
    const requests = this.#requests.add(spread([...this.#batches.values()], from, at), errors);
    this.#work.add({ at, lines: this.#lines, requests, errors, errorWeight });
    if (this.#hasGained) this.#gainedAt = at;
    [this.#readAt, this.#batches, this.#lines, this.#hasGained] = [at, new Map(), noLines(), false];
  }

  /** Its reasons are not redacted yet. */
  async judge(role: ProgramRole, scope: StallScope): Promise<readonly ClientEvidence[]> {
    const [ofRequests, ofErrors] = [this.#requests.judge(scope.now), this.#work.judgeErrors(role)];
    const ofOutput = role === 'database' ? undefined : await this.#stalls.judge(role, scope);
    return [ofRequests, ofErrors, ofOutput].filter((each) => each !== undefined);
  }
}

/** Dates the requests of one reading. If there are too many, each log keeps its last ones. */
function spread(batches: readonly Batch[], from: number, to: number): readonly DatedRequest[] {
  const keptShare = Math.min(1, REQUESTS_PER_READING_MAX / batches.reduce((sum, { requests }) => sum + requests.length, 0));
  return batches.flatMap(({ log, requests, weight }) => {
    const kept = requests.slice(-Math.ceil(keptShare * requests.length));
    const each = { log, weight: (weight * requests.length) / kept.length };
    return kept.map((request, index) => ({ ...request, ...each, at: from + ((to - from) * (index + 1)) / kept.length }));
  });
}
