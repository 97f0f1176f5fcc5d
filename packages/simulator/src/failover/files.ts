// What one volume of a simulated database holds.
import { ANCESTORS_MAX } from '@reknit/failover';
import type { Extent, Observation } from '@reknit/model';

export const WRITE_BYTES = 100;

/** A history, and the length of the log at which it began. */
export interface History {
  readonly name: string;
  readonly from: number;
}

export interface Files {
  readonly data: Observation['data'];
  readonly dataset: string | undefined;
  /** The ids of its writes. */
  readonly log: readonly number[];
  readonly lineage: readonly History[];
  readonly incarnation: string | undefined;
  readonly isCleanlyStopped: boolean;
  readonly hasUnloggedRows: boolean;
  /** No process can load them. */
  readonly isDamaged: boolean;
  /** The number of writes before the damage. It is absent if nothing can be read. */
  readonly readable: number | undefined;
  /** They end inside a write, and load only once that end is trimmed. */
  readonly isTorn: boolean;
  /** They were backed up from another directory. */
  readonly isCopied: boolean;
  readonly outside: OutsideWrites | undefined;
}

/** A server that Reknit did not start has appended to the log. */
export interface OutsideWrites {
  /** The length of the log before that. */
  readonly from: number;
  /** It has replaced the files by a snapshot, which tells neither who wrote it nor a position. */
  readonly isSnapshot: boolean;
}

export const lineageUpTo = (lineage: readonly History[], length: number): readonly History[] =>
  lineage.filter(({ from }) => from <= length);

export function extentOf(lineage: readonly History[], length: number): Extent | undefined {
  const ends = lineage.map(({ name }, at) => ({ history: name, offset: (lineage[at + 1]?.from ?? length) * WRITE_BYTES }));
  const position = ends.pop();
  return position && { position, ancestors: ends.slice(-ANCESTORS_MAX) };
}

export function withoutTail(files: Files, writes: number): Files {
  const log = files.log.slice(0, -writes);
  const outside = files.outside && files.outside.from < log.length ? files.outside : undefined;
  return { ...files, log, outside, lineage: lineageUpTo(files.lineage, log.length), isCleanlyStopped: false };
}
