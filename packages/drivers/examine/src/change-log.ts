// Dates the changes of one instance. A deploy or an edited file takes effect only when a process starts with it, so this keeps the starts.
import { type RecentChange, SUSPECTED_MS } from '@reknit/diagnosis/causes';

const STARTS_MAX = 24;
const EDITS_MAX = 8;
/** A start script writes its settings within this time. A job is looked at this often. */
const BRIEF_MS = 1000;
/** A process that is well and has clients at this age has proven what it was started with. */
const PROVEN_MS = 60_000;

interface Start {
  readonly from: number;
  /** When the agent began to stop the process before it, if that was well. Its callers may fail from then on. */
  readonly stoppedAt: number | undefined;
  /** When it was first well. For a job, this is when it was seen to have ended. */
  until?: number | undefined;
  /** Its working directory, or where that link led. */
  readonly directory: string;
  /** It is the same for equal declarations and releases. */
  readonly version: string | undefined;
  isProven?: true;
}

export interface Edit {
  readonly path: string;
  readonly at: number;
  /** A running process may read it at any time. */
  readonly isLive: boolean;
}

export class ChangeLog {
  readonly #starts: Start[] = [];
  /** Its leader has replaced workers, as after SIGHUP. */
  #reloads: readonly Pick<Start, 'from' | 'until'>[] = [];
  #workers: { readonly at: number; readonly pids: readonly number[] } | undefined;
  #aliveAt = 0;
  #stoppedAt: number | undefined;

  /** Older files are no news. */
  get since(): number {
    return this.#starts[0]?.from ?? Number.POSITIVE_INFINITY;
  }

  /**
   * False if its present process has been well with clients, or was started by the return to an earlier version.
   * @param deploys a rollback is none of them
   */
  isUntried(deploys: readonly RecentChange[] | undefined): boolean {
    const [before, start] = [this.#starts.at(-2), this.#starts.at(-1)!];
    if (start.isProven) return false;
    if (deploys === undefined || before === undefined || before.version === start.version) return true;
    return deploys.length > 0 && !this.#isProven(start);
  }

  #isProven(start: Start | undefined): boolean {
    return start !== undefined && this.#starts.some(({ isProven, version }) => isProven && version === start.version);
  }

  /** It is well at this moment, and has clients. */
  noteClients(at: number): void {
    const start = this.#starts.at(-1)!;
    if (at - (start.until ?? at) >= PROVEN_MS) start.isProven = true;
  }

  /** The agent is about to stop a process that is well. */
  noteStop(at: number): void {
    this.#stoppedAt ??= at;
  }

  /** Returns the starts up to this one after which it became well. */
  goodStartsUntil(last: number): readonly number[] {
    return this.#starts.flatMap(({ from, until }) => (until !== undefined && from <= last ? from : []));
  }

  noteStart(from: number, directory: string, version?: string): void {
    const starts = this.#starts;
    starts.push({ from, stoppedAt: this.#stoppedAt, directory, version });
    this.#stoppedAt = undefined;
    this.#workers = undefined;
    this.#aliveAt = from;
    if (starts.length <= STARTS_MAX) return;
    // A crash loop must not push out the start with which it began, so the one after the shortest run goes.
    const runsMs = starts.slice(1, -1).map((start, at) => start.from - starts[at]!.from);
    starts.splice(from - starts[1]!.from > SUSPECTED_MS ? 0 : 1 + runsMs.lastIndexOf(Math.min(...runsMs)), 1);
  }

  noteService(at: number, [, ...pids]: readonly number[], readyAt: number | undefined): void {
    this.#starts.at(-1)!.until ??= readyAt;
    const before = this.#workers;
    if (pids.length === 0 || readyAt === undefined) return;
    if (before?.pids.some((pid) => !pids.includes(pid)) && pids.some((pid) => !before.pids.includes(pid)))
      this.#reloads = [...this.#reloads.slice(-3), { from: before.at, until: at }];
    this.#workers = { at, pids };
  }

  noteJob(at: number, pids: readonly number[]): void {
    if (pids.length > 0) this.#aliveAt = at;
    else this.#starts.at(-1)!.until ??= Math.min(at, this.#aliveAt + BRIEF_MS);
  }

  /** The run at the agent's start comes before anything has worked, so it is no change. */
  ofJob(deploys: readonly RecentChange[]): readonly RecentChange[] {
    const run = this.#starts.at(-1)!;
    const revision = deploys.findLast((each) => this.#startIn(each) === run)?.revision;
    if (revision === undefined && this.#starts.length === 1) return [];
    return [{ kind: 'job', what: [], from: run.from, until: run.until, revision }];
  }

  ofService(deploys: readonly RecentChange[], edits: readonly Edit[]): readonly RecentChange[] {
    const moved = this.#starts.findLast(({ directory }, at) => at > 0 && directory !== this.#starts[at - 1]!.directory);
    const isOfRelease = ({ path, at }: Edit): boolean =>
      moved !== undefined && at < moved.from && !deploys.some(({ what }) => what.includes(path));
    const own = edits.filter((edit) => edit.at > this.since && !isOfRelease(edit) && !this.#isGenerated(edit));
    return [
      ...deploys.flatMap((deploy) => (deploy.kind === 'restart' ? deploy : this.#ofDeploy(deploy))),
      ...own
        .toSorted((a, b) => b.at - a.at)
        .slice(0, EDITS_MAX)
        .flatMap((edit) => this.#ofEdit(edit, deploys)),
    ];
  }

  #startIn({ from, until = Number.POSITIVE_INFINITY }: RecentChange): Start | undefined {
    return this.#starts.find((start) => start.from >= from && start.from <= until);
  }

  /** A rollback restores no file, so a deploy of nothing but files is told as their edit. */
  #ofDeploy(deploy: RecentChange): readonly RecentChange[] {
    const what = deploy.what.filter((name) => !name.startsWith('/'));
    const start = this.#startIn(deploy);
    if (what.length === 0 || (start ?? deploy.until) === undefined) return [];
    const isProven = this.#isProven(start);
    const from = Math.max(deploy.from, start?.stoppedAt ?? start?.from ?? 0);
    return [{ ...deploy, what, from, until: start?.until ?? deploy.until, ...(isProven && { isProven }) }];
  }

  #ofEdit({ path, at, isLive }: Edit, deploys: readonly RecentChange[]): readonly RecentChange[] {
    const ordered = deploys.filter((each) => each.what.includes(path) && this.#startIn(each) === undefined);
    const reload = [...ordered, ...this.#reloads].find(({ until = 0 }) => until > at);
    const start = this.#starts.find(({ from }) => from > at);
    // A process that has exited before it was ready has had its effect too.
    const started = start && {
      from: start.stoppedAt ?? start.from,
      until: start.until ?? this.#starts[this.#starts.indexOf(start) + 1]?.from,
    };
    const proof = start?.isProven && { isProven: true };
    const edit = { kind: 'edit', what: [path] } as const;
    return [
      ...(isLive ? [{ ...edit, from: at, until: at }] : []),
      ...[reload, started].flatMap((read) =>
        read ? { ...edit, from: Math.max(at, read.from), until: read.until, writtenAt: at, ...(read === started && proof) } : [],
      ),
    ];
  }

  #isGenerated({ at }: Edit): boolean {
    // The kernel dates files by a coarse clock, and a start is noted just after it.
    return this.#starts.some(({ from, until = from }) => at >= from - 20 && at <= Math.max(until, from + BRIEF_MS));
  }
}
