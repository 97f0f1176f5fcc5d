// Creates the next segment while the current one fills, so that an append never meets a full disk or waits for allocation. The
// zeroes are written off the event loop, one slice at a time and in step with the log's growth. They are done when the current
// segment is half full, without a burst that would delay the log's syncs. Each slice takes a turn of the loop, of which a busy
// leader has few, so overdue work uses larger slices. A full disk is not a fault here: the preparer retries once a second, and the
// statistics report the remaining room.
import { formatAt, unreachable } from '@reknit/base';
import { type Clock, type Disk, DiskError, type DiskFile, type Timer } from '@reknit/runtime';
import { roundUpToSector } from '../format/layout.js';
import { encodeSegmentHeader, type SegmentHeader } from '../format/segment-header.js';
import { createUnfinished, finishSegment } from '../segment-file.js';
import type { Segment } from '../state/batch-location.js';

/** A disk of 100 MB/s writes this in less than a millisecond, which bounds the delay of the log's syncs. */
const SLICE_BYTES_MIN = 64 * 1024;
/** The slice size for overdue work. Delaying a sync by ten milliseconds is better than stopping the log at a full segment. */
const SLICE_BYTES_MAX = 1024 * 1024;
const ZEROES = new Uint8Array(SLICE_BYTES_MAX);
const RETRY_AFTER_MS = 1000;
/** A finished segment leaves this share of its size free, because opening the log needs room too. */
const KEPT_FREE = 1 / 8;

type State =
  | { readonly kind: 'idle' }
  | { readonly kind: 'filling'; readonly file: DiskFile; readonly filled: number; readonly busy: boolean }
  | { readonly kind: 'ready'; readonly segment: Segment }
  | { readonly kind: 'disk-full'; readonly retry: Timer }
  | { readonly kind: 'closed' };

export interface PreparerOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly directory: string;
  readonly incarnation: string;
  readonly segmentBytes: number;
  readonly level: () => number;
  readonly claimedBytes: () => number;
  /** Called when the requested segment can be taken. */
  readonly onReady: () => void;
  readonly onFatal: (error: DiskError) => void;
}

export class SegmentPreparer {
  readonly #options: PreparerOptions;
  #sequence: number;
  /** Bytes that ought to be filled by now. */
  #due = 0;
  #state: State = { kind: 'idle' };

  constructor(options: PreparerOptions, sequence: number) {
    this.#options = options;
    this.#sequence = sequence;
  }

  get ready(): boolean {
    return this.#state.kind === 'ready';
  }

  /** Whether the last attempt found no space. */
  get diskFull(): boolean {
    return this.#state.kind === 'disk-full';
  }

  /** @param share how much of the next segment should exist by now, from 0 to 1 */
  advance(share: number): void {
    const due = roundUpToSector(Math.min(1, share) * this.#options.segmentBytes);
    if (due <= this.#due) return;
    this.#due = due;
    this.#proceed();
  }

  /**
   * Returns the next segment and starts the one after it. If it is not ready, this returns undefined and finishes it at full
   * speed.
   */
  take(): Segment | undefined {
    if (this.#state.kind !== 'ready') {
      this.advance(1);
      return undefined;
    }
    const { segment } = this.#state;
    this.#sequence = segment.sequence + 1;
    this.#due = 0;
    this.#state = { kind: 'idle' };
    return segment;
  }

  close(): void {
    const state = this.#state;
    this.#state = { kind: 'closed' };
    if (state.kind === 'filling' && !state.busy) state.file.close();
    if (state.kind === 'ready') state.segment.file.close();
    if (state.kind === 'disk-full') state.retry.cancel();
  }

  #proceed(): void {
    const state = this.#state;
    switch (state.kind) {
      case 'idle':
        return this.#begin();
      case 'filling':
        if (!state.busy && state.filled < this.#due) this.#fill(state.file, state.filled);
        return;
      case 'ready':
      case 'disk-full':
      case 'closed':
        return;
      default:
        return unreachable(state);
    }
  }

  #begin(): void {
    this.#attempt(undefined, () => {
      const file = createUnfinished(this.#options.disk, this.#options.directory, this.#sequence);
      this.#fill(file, 0);
    });
  }

  #fill(file: DiskFile, filled: number): void {
    const overdue = Math.min(SLICE_BYTES_MAX, Math.max(SLICE_BYTES_MIN, this.#due - filled));
    const length = Math.min(overdue, this.#options.segmentBytes - filled);
    const refusal = this.#refusal(filled + length, length);
    if (refusal !== undefined) return this.#failed(file, refusal);
    this.#write(file, filled, ZEROES.subarray(0, length), () => {
      const end = filled + length;
      if (end === this.#options.segmentBytes) return this.#writeHeader(file);
      this.#state = { kind: 'filling', file, filled: end, busy: false };
      this.#proceed();
    });
  }

  /** Returns why the file must not grow by `length` to `size`, if it must not. */
  #refusal(size: number, length: number): DiskError | undefined {
    const { disk, directory, claimedBytes } = this.#options;
    try {
      const fits = disk.freeBytes(directory) >= length + size * KEPT_FREE + claimedBytes();
      return fits ? undefined : new DiskError('no-space', directory, `no space left for another segment in ${directory}`);
    } catch (error) {
      if (error instanceof DiskError) return error;
      throw error;
    }
  }

  #writeHeader(file: DiskFile): void {
    const { disk, directory, incarnation, segmentBytes, level } = this.#options;
    const header: SegmentHeader = {
      format: formatAt('log', level()),
      sequence: this.#sequence,
      capacity: segmentBytes,
      incarnation,
      resume: undefined,
    };
    this.#write(file, 0, encodeSegmentHeader(header), () => {
      this.#attempt(file, () => {
        this.#state = { kind: 'ready', segment: finishSegment(disk, directory, file, header) };
        this.#options.onReady();
      });
    });
  }

  #write(file: DiskFile, at: number, bytes: Uint8Array, then: () => void): void {
    this.#state = { kind: 'filling', file, filled: at, busy: true };
    file.writeAndSync(at, [bytes], (error) => {
      if (this.#state.kind === 'closed') return file.close();
      if (error !== undefined) return this.#failed(file, error);
      then();
    });
  }

  #attempt(file: DiskFile | undefined, action: () => void): void {
    try {
      action();
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#failed(file, error);
    }
  }

  #failed(file: DiskFile | undefined, error: DiskError): void {
    const { disk, clock, onFatal } = this.#options;
    if (error.code !== 'no-space') return onFatal(error);
    file?.close();
    if (file !== undefined && disk.exists(file.path)) disk.remove(file.path);
    const retry = clock.after(RETRY_AFTER_MS, () => {
      this.#state = { kind: 'idle' };
      this.#proceed();
    });
    this.#state = { kind: 'disk-full', retry };
  }
}
