// Drops the WAL that waits for Reknit's own archive before it fills the disk, and records the gap. pgBackRest has an option for that,
// which does nothing while a push hangs. WAL that waits for a user's archive_command is never dropped.
import { join } from 'node:path';
import { attempt, type Millis } from '@reknit/base';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import { dequeue, queuedSegments } from '../archive/queue.js';
import type { ArchiveState } from '../archive/state.js';
import { isSegment } from '../archive/wal-files.js';
import { readSettings } from '../config-file.js';
import { configFile } from '../configuration.js';
import { readControl, rewindMark } from '../data-directory.js';
import { type Layout, MB, spaceAt } from '../layout.js';
import { segmentStart } from '../timelines.js';
import { archiveCommand } from './archive-command.js';

/** The space returns only with the next checkpoint, and the server writes on until then. */
const RESERVE = { share: 0.2, bytesMin: 96 * MB, bytesMax: 2048 * MB } as const;
/** Even an archive that works has a segment or two before it. */
const BACKLOG_SEGMENTS_MIN = 3;

/** The record is the name of an empty file, which needs no space. */
const GAP = /^wal-gap-(\w{24})-(\d+)$/;

/** @returns the segments that it has taken out of the queue of a running server */
export async function dropBacklog(layout: Layout, { queued, segmentBytes }: ArchiveState): Promise<readonly string[]> {
  const backlog = queued.filter(isSegment);
  const { freeBytes, totalBytes } = spaceAt(layout.wal);
  const reserve = Math.max(RESERVE.bytesMin, Math.min(RESERVE.bytesMax, totalBytes * RESERVE.share));
  const isWorthIt = backlog.length >= BACKLOG_SEGMENTS_MIN && backlog.length * segmentBytes >= freeBytes / 2;
  if (freeBytes >= reserve || !isWorthIt) return [];
  recordGap(layout, backlog[0]!);
  await dequeue(layout, backlog);
  return backlog;
}

/** A server that has filled its disk between two inspections could never start again. Recovery needs nothing before its checkpoint. */
export async function dropBacklogOfStopped(layout: Layout): Promise<void> {
  if (readSettings(layout, configFile(layout)).get('archive_command') !== archiveCommand(layout)) return;
  if ([layout.inData('backup_label'), rewindMark(layout)].some((file) => fs.existsSync(file))) return;
  const redo = readControl(layout.data)?.checkpoint.redo ?? 0;
  const backlog = queuedSegments(layout).filter((name) => {
    const bytes = attempt(() => fs.statSync(join(layout.wal, name)).size);
    return bytes !== undefined && segmentStart(name, bytes) + bytes <= redo;
  });
  if (backlog.length < BACKLOG_SEGMENTS_MIN) return;
  recordGap(layout, backlog[0]!);
  for (const name of backlog)
    for (const file of [name, `archive_status/${name}.ready`]) await fs.promises.rm(join(layout.wal, file), { force: true });
}

interface Gap {
  readonly file: string;
  readonly first: string;
  /** When WAL was last dropped. */
  readonly at: Millis;
}

const gapsOf = (layout: Layout): readonly Gap[] =>
  layout.list(layout.own).flatMap((name) => {
    const [, first, at] = GAP.exec(name) ?? [];
    return first === undefined ? [] : [{ file: layout.inOwn(name), first, at: Number(at) }];
  });

function recordGap(layout: Layout, first: string): void {
  const now = Date.now();
  attempt(() => {
    layout.write(layout.inOwn(`wal-gap-${gapsOf(layout)[0]?.first ?? first}-${now}`), '');
    forgetGapsBefore(layout, now);
  });
}

/** Once a later backup exists, the ranges of the repository show the gap. */
export function forgetGapsBefore(layout: Layout, time: Millis): void {
  for (const { file, at } of gapsOf(layout)) if (at < time) layout.remove(file);
}

export const gapProblems = (layout: Layout): readonly string[] =>
  gapsOf(layout).map(
    ({ first }) =>
      `the backup has a gap, because Reknit dropped the WAL from ${first} on to keep the disk from filling: repair the destination, and a new backup follows`,
  );
