// What one replica tells another about its history, in a part of the kind `history`.
import type { ByteReader, ByteWriter } from '@reknit/base';
import type { Mark } from './history.js';
import type { Outline } from './outline.js';

export interface HistoryReport {
  readonly outline: Outline;
  /** Otherwise the outline begins where the two are known to agree. */
  readonly isWhole: boolean;
  /** The sender wants a whole report in return. */
  readonly asks: boolean;
  /** The sender ignores the receiver's messages. */
  readonly ignores: boolean;
  /** The sender's member has a forked history in some group, and is going to stop. */
  readonly isLeaving: boolean;
  readonly leads: boolean;
  readonly epoch: number;
  readonly round: number;
  readonly commit: number;
  readonly last: number;
  /** A majority of the sender's voters has applied the sender's history up to here. */
  readonly backed: number;
  /** In a report on `_system`: the ids of the shards that cannot do without the leaving sender. */
  readonly handsOver: readonly number[];
}

export function writeReport(writer: ByteWriter, report: HistoryReport): void {
  const { applied, sum, end, marks } = report.outline;
  writer.u64(applied).u32(sum).u64(end).u32(marks.length);
  for (const mark of marks) writer.u64(mark.index).u32(mark.epoch).u64(mark.round).bool(mark.isNoop).u32(mark.hash).u32(mark.sum);
  writer.bool(report.isWhole).bool(report.asks).bool(report.ignores).bool(report.isLeaving).bool(report.leads);
  writer.u32(report.epoch).u64(report.round).u64(report.commit).u64(report.last).u64(report.backed);
  for (const shard of report.handsOver) writer.u32(shard);
}

/** Throws MalformedBytesError. */
export function readReport(reader: ByteReader): HistoryReport {
  return {
    outline: { applied: reader.u64(), sum: reader.u32(), end: reader.u64(), marks: readMarks(reader) },
    isWhole: reader.bool(),
    asks: reader.bool(),
    ignores: reader.bool(),
    isLeaving: reader.bool(),
    leads: reader.bool(),
    epoch: reader.u32(),
    round: reader.u64(),
    commit: reader.u64(),
    last: reader.u64(),
    backed: reader.u64(),
    handsOver: Array.from({ length: reader.remaining >>> 2 }, () => reader.u32()),
  };
}

function readMarks(reader: ByteReader): readonly Mark[] {
  const marks: Mark[] = [];
  for (let left = reader.u32(); left > 0; left--) {
    const position = { index: reader.u64(), epoch: reader.u32(), round: reader.u64() };
    marks.push({ isNoop: reader.bool(), hash: reader.u32(), sum: reader.u32(), ...position });
  }
  return marks;
}
