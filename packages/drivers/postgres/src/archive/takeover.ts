// A primary's work for the archive on one timeline: it gives its archiver what earlier primaries have left, and keeps the ledger.
// A file enters the queue before the ledger says so, and leaves it only afterwards, so a killed agent forgets none.
import type { Millis } from '@reknit/base';
import { type Inspected, listed } from '../check.js';
import { incarnationOf, signalChild } from '../data-directory.js';
import { NoAnswer } from '../session.js';
import { historyFile, readLineage } from '../timelines.js';
import { type Copies, findCopies, guardedPath, Refusals } from './duplicates.js';
import { fetchSegments } from './fetch.js';
import { decodeLedger, encodeLedger, inheritedFiles, type Ledger, writingLedger } from './ledger.js';
import { dequeue, enqueue, savedFiles } from './queue.js';
import type { ArchiveState } from './state.js';
import { isArchivable, isNeededForRecovery, isSegment, timelineOf } from './wal-files.js';

const FETCH_AGAIN_MS: Millis = 10_000;
const LOOK_AGAIN_MS: Millis = 10 * 60_000;
/** Fetching waits while the archiver has this many files before it. */
const QUEUED_MAX = 16;

export interface Outcome {
  readonly ledger: Ledger | undefined;
  readonly problems: readonly string[];
}

/** The archive of `backup:`, whose content Reknit knows. */
export interface OwnArchive {
  isSettled(name: string): boolean;
}

function without(names: readonly string[], ...others: readonly Iterable<string>[]): readonly string[] {
  const excluded = new Set(others.flatMap((each) => [...each]));
  return [...new Set(names)].filter((name) => !excluded.has(name));
}

export class Takeover {
  readonly timeline: number;
  readonly #refusals: Refusals = new Refusals();
  #inVain: { readonly senders: number; readonly until: Millis } | undefined;
  #mayLookAt: Millis = 0;

  constructor(timeline: number) {
    this.timeline = timeline;
  }

  /** @param flushed the end of the WAL before the state was read, so that each segment before it has a status */
  async advance(inspected: Inspected, state: ArchiveState, flushed: number, own: OwnArchive | undefined): Promise<Outcome> {
    const {
      site: { layout },
      server,
      call,
    } = inspected;
    const { timeline } = this;
    const { segmentBytes, failing } = state;
    const { held, archived } = this.#refusals;
    const writer = incarnationOf(layout) ?? '';
    const present = new Set(state.files);
    const waiting = state.queued.filter((name) => isArchivable(name) && present.has(name));
    const earlier = waiting.filter((name) => timelineOf(name) < timeline);
    const refused = earlier.find((name) => name === failing);
    const owed = without(this.#owed(inspected, state, writer), waiting);
    const { whole, damaged } = own
      ? { whole: [...owed, ...earlier].filter((name) => own.isSettled(name)), damaged: [] }
      : await this.#lookIntoArchive(inspected, state, refused === undefined ? owed : [...owed, ...earlier]);
    if (own === undefined && guardedPath(state.command) === undefined) this.#refusals.note(refused, state);
    const due = without(owed, whole, archived, held.keys());
    const absent = without(due, present).filter(isNeededForRecovery);
    const fetched = waiting.length < QUEUED_MAX ? await this.#fetch(inspected, state, absent.filter(isSegment)) : [];
    const added = await enqueue(layout, [...due.filter((name) => present.has(name)), ...fetched].sort());
    const missing = without(due, added).filter(isNeededForRecovery).sort();
    const queued = without([...waiting, ...added], whole, archived, held.keys());
    const ledger = { writer, timeline, next: flushed - (flushed % segmentBytes), queued, unqueued: [...missing, ...held.keys()] };
    const text = encodeLedger(ledger, segmentBytes);
    if (text !== state.ledger) await server.query(writingLedger(text), call);
    const withdrawn = without(waiting, queued);
    await dequeue(layout, withdrawn);
    // Only another segment can show that the command works. The message ensures that the current one is not empty.
    if (held.size > 0 && queued.length === 0)
      await server.query("select pg_logical_emit_message(false, 'reknit', ''), pg_switch_wal()", call);
    // It would sleep for a minute.
    if (added.length + withdrawn.length > 0 || refused !== undefined) signalChild(layout, 'archiver', 'SIGUSR1');
    return { ledger, problems: problemsOf(missing, damaged) };
  }

  /** After a mere restart, its own queue is more exact than the ledger. */
  #owed({ site: { layout } }: Inspected, { ledger: text, segmentBytes }: ArchiveState, writer: string): readonly string[] {
    const ledger = decodeLedger(text, segmentBytes);
    if (ledger === undefined) return [];
    const lineage = readLineage(layout, this.timeline);
    const hasRestarted =
      ledger.writer === writer && lineage.at(-2)?.number === ledger.timeline && savedFiles(layout).length === 0;
    return [...ledger.unqueued, ...(hasRestarted ? [] : inheritedFiles(ledger, lineage, segmentBytes))];
  }

  /** An archive that hangs would keep the session, so it must have answered the archiver first. */
  async #lookIntoArchive(inspected: Inspected, state: ArchiveState, names: readonly string[]): Promise<Copies> {
    const none = { whole: [], damaged: [] };
    const pattern = guardedPath(state.command);
    const hasAnswered =
      state.failing !== null || (!state.queued.includes(historyFile(this.timeline)) && performance.now() >= this.#mayLookAt);
    if (pattern === undefined || names.length === 0 || !hasAnswered) return none;
    return findCopies(inspected, state, pattern, names).catch((error: unknown) => {
      if (error instanceof NoAnswer) this.#mayLookAt = performance.now() + LOOK_AGAIN_MS;
      return none;
    });
  }

  async #fetch(inspected: Inspected, state: ArchiveState, names: readonly string[]): Promise<readonly string[]> {
    const senders = inspected.status.senders.length;
    if (names.length === 0 || (this.#inVain?.senders === senders && performance.now() < this.#inVain.until)) return [];
    const fetched = await fetchSegments(inspected, state, names);
    this.#inVain = fetched.length === 0 ? { senders, until: performance.now() + FETCH_AGAIN_MS } : undefined;
    return fetched;
  }
}

const problemsOf = (missing: readonly string[], damaged: readonly string[]): readonly string[] => [
  ...listed('file', damaged.slice(0, 1)).map(
    (file) => `the WAL archive has ${file} that is incomplete or from another cluster: move it away, and it is archived again`,
  ),
  ...listed('file', missing).map(
    (files) =>
      `the WAL archive may lack ${files} of a former primary: let that instance return, or take a new base backup and run  ${writingLedger(null)}`,
  ),
];
