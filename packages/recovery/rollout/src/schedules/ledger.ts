// Where the record of a job is kept: in the store if several hosts share it, and always in a file on this host. A job that is not
// shared has only the file, so it needs no store.
import { attempt, type Millis, parseJson, utf8Decode } from '@reknit/base';
import { replaceFile } from '@reknit/runtime';
import type { SchedulerPorts } from './ports.js';
import { BLANK_RECORD, isRecord, joinRecords, type ScheduleRecord } from './record.js';

const CALL = { timeoutMs: 3000 satisfies Millis };

interface Kept {
  /** The expression and the zone, and since when this host has them. */
  readonly timing: string;
  readonly since: number;
  readonly record: ScheduleRecord;
  /** The record has changes that the store has never seen. */
  readonly isOwn: boolean;
}

export interface Reading {
  readonly record: ScheduleRecord;
  /** The record must be written even if nothing else changes. */
  readonly isAhead: boolean;
  /** Resolves with false if another host has written since this reading. If it rejects, the write may still take effect. */
  write(next: ScheduleRecord): Promise<boolean>;
}

export class Ledger {
  readonly #ports: Pick<SchedulerPorts, 'runtime' | 'directory' | 'store'>;
  readonly #key: string;
  readonly #path: string;
  #kept: Kept;

  constructor(ports: Pick<SchedulerPorts, 'runtime' | 'directory' | 'store'>, job: string) {
    this.#ports = ports;
    this.#key = `reknit/schedules/${job}`;
    this.#path = `${ports.directory}/${job}.json`;
    const kept = Object(attempt(() => this.#readFile()));
    const isWhole = isRecord(kept.record) && Number.isFinite(kept.since);
    this.#kept = isWhole ? kept : { timing: '', since: 0, record: BLANK_RECORD, isOwn: false };
  }

  /** The record as this host has last seen it. */
  get record(): ScheduleRecord {
    return this.#kept.record;
  }

  get since(): number {
    return this.#kept.since;
  }

  /** A new expression or zone counts from now. */
  useTiming(timing: string, now: number): void {
    if (timing !== this.#kept.timing) this.countFrom(now, timing);
  }

  countFrom(since: number, timing: string = this.#kept.timing): void {
    this.#remember({ ...this.#kept, timing, since });
  }

  /** The write throws if the file cannot be saved, because the next agent would start the same run again. */
  readOwn(): Reading {
    const { record } = this.#kept;
    const write = (next: ScheduleRecord): Promise<boolean> => {
      const kept = { ...this.#kept, record: next, isOwn: true };
      this.#save(kept);
      this.#kept = kept;
      return Promise.resolve(true);
    };
    return { record, isAhead: false, write };
  }

  async readShared(): Promise<Reading> {
    const { store } = this.#ports;
    const found = await store.get('_system', this.#key, CALL);
    const stored = found === undefined ? BLANK_RECORD : parseJson(found.value);
    if (!isRecord(stored)) throw new Error(`${this.#key} has an unknown format`);
    const isAhead = this.#kept.isOwn || this.record.sequence > stored.sequence;
    if (!isAhead) this.#take(stored);
    const write = async (next: ScheduleRecord): Promise<boolean> => {
      const { written } = await store.putIf('_system', this.#key, JSON.stringify(next), found?.modRevision ?? 0, CALL);
      if (written) this.#take(next);
      return written;
    };
    return { record: isAhead ? joinRecords(stored, this.record) : stored, isAhead, write };
  }

  /** A job that is declared again counts from then on. */
  remove(): void {
    attempt(() => this.#ports.runtime.disk.remove(this.#path));
  }

  #take(record: ScheduleRecord): void {
    const kept = { ...this.#kept, record, isOwn: false };
    if (record.sequence === this.record.sequence && !this.#kept.isOwn) this.#kept = kept;
    else this.#remember(kept);
  }

  /** A full disk loses nothing here that could start a run twice. */
  #remember(kept: Kept): void {
    this.#kept = kept;
    attempt(() => this.#save(kept));
  }

  #save(kept: Kept): void {
    const { runtime, directory } = this.#ports;
    if (!runtime.disk.exists(directory)) runtime.disk.makeDirectory(directory);
    replaceFile(runtime.disk, this.#path, `${JSON.stringify(kept)}\n`);
  }

  #readFile(): unknown {
    const file = this.#ports.runtime.disk.open(this.#path, 'read');
    try {
      return parseJson(utf8Decode(file.read(0, file.size())));
    } finally {
      file.close();
    }
  }
}
