// Classifies each unreadable stretch. Only one write is under way at a time, and the next begins when it is durable. A crash can
// therefore spoil only the very last batch, and only by leaving out sectors:
// - rot: a later batch's durable mark shows that the stretch was durable once.
// - torn: nothing follows it, sectors are missing, and none holds other bytes than were written.
// - suspect: anything else, which no crash can cause.
// A file that is shorter than it was created was truncated. The sector after the last batch tells whether anything was lost:
// batches are contiguous, so if that sector is present and empty, none followed. A partly written sector counts as missing only if
// there is other proof that the write was incomplete.
import { type BatchHeader, isWhole } from '../format/batch-header.js';
import { SECTOR_BYTES, SEGMENT_HEADER_BYTES } from '../format/layout.js';
import type { LogDamage } from '../types.js';
import type { ChainSegment } from './chain.js';
import type { ScanItem } from './scan.js';

export interface ScannedSegment {
  readonly segment: ChainSegment;
  readonly items: readonly ScanItem[];
}

/** One step of a replay. The steps run in order. */
export type Step = ReplayStep | SalvageStep;

interface StepExtent {
  readonly segment: ChainSegment;
  readonly sequence: number;
  /** Where the batch ends in its segment. */
  readonly end: number;
}

export interface ReplayStep extends StepExtent {
  readonly kind: 'replay';
  readonly header: BatchHeader;
}

/** A batch that was durable and is damaged. Its records come from the echo in the next step, and its entries are used if intact. */
export interface SalvageStep extends StepExtent {
  readonly kind: 'salvage';
  readonly damage: LogDamage;
}

export interface Verdict {
  readonly steps: readonly Step[];
  /** The last batch, when a crash tore it: it does not count. */
  readonly torn: LogDamage | undefined;
  /** Files that were truncated without losing anything. */
  readonly short: readonly LogDamage[];
  /** Damage that the log cannot repair by itself. */
  readonly fatal: readonly LogDamage[];
  /** Highest number of a batch of which there is any trace. */
  readonly highestSequence: number;
}

export function judge(scanned: readonly ScannedSegment[]): Verdict {
  const judge = new Judge(scanned);
  for (const { segment, items } of scanned) {
    judge.enter(segment, items);
    for (const item of items) judge.weigh(segment, item);
  }
  judge.measure(scanned);
  return judge;
}

class Judge implements Verdict {
  readonly steps: Step[] = [];
  readonly fatal: LogDamage[] = [];
  readonly short: LogDamage[] = [];
  torn: LogDamage | undefined = undefined;
  highestSequence: number = 0;
  readonly #itemCount: number;
  readonly #lastBatch: number;
  #at = -1;
  /** The batch that the next one must follow. It is undefined until one has been seen. */
  #previous: number | undefined = undefined;
  /** A first batch that was durable before its segment got its name: no crash can have torn it. */
  #first: ScanItem | undefined = undefined;

  constructor(scanned: readonly ScannedSegment[]) {
    const items = scanned.flatMap((segment) => segment.items);
    this.#itemCount = items.length;
    this.#lastBatch = items.findLastIndex((item) => item.kind === 'batch');
  }

  enter(segment: ChainSegment, items: readonly ScanItem[]): void {
    const { resume } = segment.header;
    if (resume === undefined) return;
    const start = { segment, offset: SEGMENT_HEADER_BYTES, end: SEGMENT_HEADER_BYTES };
    if (this.#previous !== undefined && this.#previous !== resume.batch) {
      this.fatal.push(damageOf(start, 'rot', `follows batch ${resume.batch}, but ${this.#previous} is the last one found`));
    }
    if (items.length === 0) this.fatal.push(damageOf(start, 'rot', `its first batch, ${resume.firstBatch}, is missing`));
    this.#previous = resume.firstBatch - 1;
    this.#first = items[0];
  }

  weigh(segment: ChainSegment, item: ScanItem): void {
    this.#at++;
    const extent = { segment, offset: item.offset, end: item.end };
    const sequence = this.#sequenceOf(extent, item);
    this.#previous = sequence;
    this.highestSequence = Math.max(this.highestSequence, sequence);
    if (item.kind === 'batch' && isWhole(item.check)) {
      this.steps.push({ kind: 'replay', segment, sequence, end: item.end, header: item.header });
      return;
    }
    const kind = this.#kindOf(item);
    const damage = damageOf(extent, kind, `batch ${sequence}: ${describe(item)}`);
    if (kind === 'torn') this.torn = damage;
    else if (kind === 'suspect') this.fatal.push(damage);
    else this.steps.push({ kind: 'salvage', segment, sequence, end: item.end, damage });
  }

  measure(scanned: readonly ScannedSegment[]): void {
    // Only the last segment with content can have lost its end unnoticed. For earlier ones, the next file shows whether anything
    // is missing.
    const last = scanned.findLastIndex(({ segment, items }) => items.length > 0 || segment.header.resume !== undefined);
    for (const [at, { segment, items }] of scanned.entries()) {
      const { held, limit, header } = segment;
      if (held === limit) continue;
      const end = items.at(-1)?.end ?? SEGMENT_HEADER_BYTES;
      const isKnown = at < last || held >= end + SECTOR_BYTES;
      const cut = { segment, offset: held, end: limit };
      const detail = `the file ends at ${held}, and was made with ${header.capacity} bytes`;
      if (isKnown) this.short.push(damageOf(cut, 'short', detail));
      else this.fatal.push(damageOf(cut, 'rot', detail));
    }
  }

  #sequenceOf(extent: Extent, item: ScanItem): number {
    const expected = this.#previous === undefined ? undefined : this.#previous + 1;
    const sequence = item.kind === 'batch' ? item.header.sequence : (expected ?? 0);
    if (expected !== undefined && sequence !== expected) {
      this.fatal.push(damageOf(extent, 'rot', `batch ${sequence} was found where ${expected} was expected`));
    }
    return sequence;
  }

  #kindOf(item: ScanItem): LogDamage['kind'] {
    if (this.#at < this.#lastBatch || item === this.#first) return 'rot';
    return isCutShort(item) && this.#at === this.#itemCount - 1 ? 'torn' : 'suspect';
  }
}

/** Whether part of the batch was never written, and all of it looks as an interrupted write leaves it. */
function isCutShort(item: ScanItem): boolean {
  if (item.kind === 'gap') return item.firstSector === 'missing';
  return item.check.missing > 0 && item.check.wrong === 0;
}

interface Extent {
  readonly segment: ChainSegment;
  readonly offset: number;
  readonly end: number;
}

function damageOf({ segment, offset, end }: Extent, kind: LogDamage['kind'], detail: string): LogDamage {
  return { segment: segment.name, offset, length: end - offset, kind, detail };
}

function describe(item: ScanItem): string {
  if (item.kind === 'gap') {
    return item.firstSector === 'missing' ? 'its header is missing' : 'its header does not match its checksum';
  }
  const { missing, partial, wrong } = item.check;
  return `${missing} sectors are missing, ${partial + wrong} do not match their checksums`;
}
