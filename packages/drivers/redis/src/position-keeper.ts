// Gives a persistent Redis an extent that survives its restart: it follows the server from history to history, and keeps its note.
import { ANCESTORS_MAX, endsOf, reaches } from '@reknit/failover';
import type { Launch } from '@reknit/launch';
import type { Extent, Observation } from '@reknit/model';
import { type DataDirectory, POSITION_FILE } from './data-directory.js';
import {
  countsWrites,
  forkOf,
  hasJoined,
  type Info,
  isLoading,
  isPrimary,
  isRewriting,
  isStreaming,
  positionOf,
} from './observation.js';
import {
  isOnLine,
  type Line,
  type Mark,
  type Note,
  nameOfBase,
  parseNote,
  type Reading,
  readFiles,
  withMark,
} from './position-note.js';
import type { Persistence } from './settings.js';
import { bytesOf, listStored, type StoredFiles } from './stored-files.js';

export class PositionKeeper {
  readonly #directory: DataDirectory;
  readonly #persistence: Persistence;
  readonly #owner: () => Launch['options']['ids'];
  /** The process and the dataset that the other fields belong to. */
  #key = '';
  #note: Note | undefined;
  #saved: Note | undefined;
  #loaded: Reading = {};
  /** The process that has written the files, until its exit is noted. */
  #writer: Pick<Note, 'dataset' | 'runId'> | undefined;
  #live: Extent | undefined;
  /** What the last mark was taken from. Nothing is read while that stays the same. */
  #marked = '';
  #work: Promise<unknown> = Promise.resolve();
  #isBusy = false;

  constructor(directory: DataDirectory, persistence: Persistence, owner: () => Launch['options']['ids']) {
    this.#directory = directory;
    this.#persistence = persistence;
    this.#owner = owner;
  }

  /** Resolves once it changes no file any more. */
  async settle(): Promise<void> {
    await this.#work;
  }

  async ofFiles(dataset: string | undefined, files: StoredFiles | undefined): Promise<Reading> {
    await this.settle();
    return readFiles(await this.#read(dataset), files);
  }

  /** What the process that `ofRunning` has last seen found in its files. It is empty once that has joined. */
  get loaded(): Reading {
    return this.#loaded;
  }

  /** Call it when no process runs. Whatever is appended to the files from now on is somebody else's. */
  noteExit(): void {
    const writer = this.#writer;
    this.#writer = undefined;
    if (writer === undefined || this.#persistence !== 'append-only') return;
    void this.#inTurn(async () => {
      const [note, files] = await Promise.all([this.#read(writer.dataset), listStored(this.#directory, this.#persistence)]);
      if (note?.runId !== writer.runId || files === undefined) return;
      this.#note = { ...note, rest: { base: nameOfBase(files), bytes: bytesOf(files.increments) } };
      await this.#save();
    });
  }

  /** @param use `memory` if the directory at its path is not the server's */
  async ofRunning(info: Info, dataset: string, use: 'files' | 'memory' = 'files'): Promise<Extent | undefined> {
    if (isLoading(info) || (use === 'memory' && this.#key !== keyOf(info, dataset))) return undefined;
    await this.#open(info, dataset);
    const position = positionOf(info);
    if (hasJoined(info)) this.#loaded = {};
    this.#writer = hasJoined(info) && use === 'files' ? { dataset, runId: info.run_id ?? '' } : undefined;
    if (position === undefined) return this.#loaded.extent;
    const { line } = (this.#note = withLine(this.#note, info, dataset));
    const offset = countsWrites(info) ? position.offset + line.shift : (line.ancestors.at(-1)?.offset ?? 0);
    const isUnchanged = countsWrites(info) && offset === this.#live?.position.offset;
    const writtenAt = isUnchanged ? this.#live?.writtenAt : Date.now();
    this.#live = { position: { history: line.history, offset }, ancestors: line.ancestors, shift: line.shift, writtenAt };
    if (use === 'files') this.#markSoon(info, line, offset);
    return this.#live;
  }

  /** Call it before the server is told to follow. */
  async expectSource(info: Info, dataset: string, source: Observation | undefined): Promise<void> {
    const own = await this.ofRunning(info, dataset);
    const { extent } = source ?? {};
    const hasTail = own === undefined || extent === undefined || !reaches(extent, own.position);
    const next = extent && { history: extent.position.history, ancestors: extent.ancestors, shift: extent.shift ?? 0, hasTail };
    await this.#expect(info, dataset, next);
  }

  /** A server that has streamed remembers its fork itself. Any other begins anew, and counts no write until it has a replica. */
  async expectPromotion(info: Info, dataset: string): Promise<void> {
    if (hasJoined(info) && countsWrites(info)) return;
    const own = await this.ofRunning(info, dataset);
    const ancestors = own === undefined ? [] : endsOf(own).slice(-ANCESTORS_MAX);
    // The added byte puts a replica ahead of any earlier state of its primary.
    const shift = (ancestors.at(-1)?.offset ?? 0) + 1 - Number(info.master_repl_offset);
    await this.#expect(info, dataset, { ancestors, shift, hasTail: false });
  }

  async #expect(info: Info, dataset: string, next: Note['next']): Promise<void> {
    const note = this.#note ?? withLine(undefined, info, dataset);
    const loaded = hasJoined(info) ? undefined : this.#loaded.extent;
    // The files may have got further than the line in which their last process was seen.
    const line = loaded === undefined ? note.line : { history: loaded.position.history, ancestors: loaded.ancestors, shift: 0 };
    this.#note = {
      ...note,
      runId: info.run_id ?? '',
      line,
      next,
      rest: undefined,
      ...(!hasJoined(info) && { replicationId: '', wasPrimary: false }),
    };
    await this.#inTurn(() => this.#save());
  }

  async #open(info: Info, dataset: string): Promise<void> {
    if (this.#key === keyOf(info, dataset)) return;
    await this.settle();
    this.#saved = this.#note = await this.#read(dataset);
    this.#loaded = hasJoined(info) ? {} : readFiles(this.#note, await listStored(this.#directory, this.#persistence));
    this.#key = keyOf(info, dataset);
  }

  async #read(dataset: string | undefined): Promise<Note | undefined> {
    const note = parseNote(await this.#directory.read(POSITION_FILE));
    return note?.dataset === dataset ? note : undefined;
  }

  /** An observation does not wait for the disk. */
  #markSoon(info: Info, line: Line, offset: number): void {
    const hasLog = info.aof_enabled === '1' && !isRewriting(info) && info.aof_last_bgrewrite_status !== 'err';
    const size = Number(info.aof_current_size) + Number(info.aof_buffer_length);
    const shift = countsWrites(info) ? line.shift : undefined;
    const drift = hasLog && [info.aof_rewrites, info.aof_base_size, shift === undefined || offset - size];
    const state = [info.run_id, info.master_replid, line.history, shift, drift].join();
    if (this.#isBusy || (state === this.#marked && this.#note === this.#saved)) return;
    const mark: Mark = { history: line.history, offset, at: Date.now(), replicationId: info.master_replid ?? '', shift };
    this.#isBusy = true;
    void this.#inTurn(async () => {
      const files = hasLog ? await listStored(this.#directory, this.#persistence) : undefined;
      const note = this.#note;
      if (note?.line !== line || (hasLog && files === undefined)) return;
      const written = files && incrementBytes(info, files);
      this.#note = { ...note, marks: withMark(note.marks, { ...mark, base: files && nameOfBase(files), bytes: written }) };
      this.#marked = state;
      await this.#save();
    }).finally(() => (this.#isBusy = false));
  }

  /** A failure is ignored, because a full disk must not prevent a failover. An older note claims less. */
  #inTurn(work: () => Promise<void>): Promise<unknown> {
    return (this.#work = this.#work.then(work).catch(() => undefined));
  }

  async #save(): Promise<void> {
    const note = this.#note;
    const text = JSON.stringify(note);
    if (text !== JSON.stringify(this.#saved)) await this.#directory.write(POSITION_FILE, `${text}\n`, this.#owner());
    this.#saved = note;
  }
}

/** The server does not count the first part if it has created that at its start, and may still count a torn command that it has cut off. */
function incrementBytes(info: Info, { base, increments }: StoredFiles): number {
  const counted = Number(info.aof_current_size) - Math.min(base.bytes, Number(info.aof_base_size));
  return Math.min(counted, bytesOf(increments)) + Number(info.aof_buffer_length);
}

const keyOf = (info: Info, dataset: string): string => `${info.run_id} ${dataset}`;

/** Returns the note with the line that the server is in now. */
function withLine(note: Note | undefined, info: Info, dataset: string): Note {
  const seen = { dataset, runId: info.run_id ?? '', replicationId: info.master_replid ?? '', wasPrimary: isPrimary(info) };
  const own = note?.runId === seen.runId ? note : undefined;
  const hasArrived = own?.next?.history !== undefined && isStreaming(info);
  if (own?.replicationId === seen.replicationId && !hasArrived)
    return own.wasPrimary === seen.wasPrimary ? own : { ...own, ...seen };
  const line = lineAfter(own, info);
  return { ...seen, line, marks: (note?.marks ?? []).filter((mark) => isOnLine(line, mark)) };
}

function lineAfter(note: Note | undefined, info: Info): Line {
  const { line, next } = note ?? {};
  const history = info.master_replid ?? '';
  const fork = forkOf(info);
  if (next !== undefined && (next.history === undefined) === isPrimary(info))
    return { history: next.history ?? history, ancestors: next.ancestors, shift: next.shift };
  if (line !== undefined && fork !== undefined && fork.history === note?.replicationId) {
    const ancestors = [...line.ancestors, { history: line.history, offset: fork.offset + line.shift }].slice(-ANCESTORS_MAX);
    return { history, ancestors, shift: line.shift };
  }
  // A primary gets a new replication id with its first replica. Any other server is one that an older agent has set up.
  return line !== undefined && note?.wasPrimary === true && isPrimary(info)
    ? line
    : { history, ancestors: fork ? [fork] : [], shift: 0 };
}
