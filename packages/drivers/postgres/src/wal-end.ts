// Finds the end of the last complete record of the WAL. Flushed WAL can end inside a record, which no replay would keep.
import { ANCESTORS_MAX } from '@reknit/failover';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import type { Call, Extent, FileScan } from '@reknit/model';
import type { Job } from './backup/run-program.js';
import type { Site } from './site.js';
import { contains, type Lineage, parseLsn, readLineage, timelinesAfter, tipOf } from './timelines.js';
import { readControlIfIntact } from './tools.js';
import { readRecords, type WalRecord } from './wal-dump.js';

const PAGE_BYTES = 8192;

/** PostgreSQL flushes and sends WAL either up to the end of a record or in whole pages. */
export const mayEndInRecord = (offset: number): boolean => offset % PAGE_BYTES === 0;

/** Records are aligned to 8 bytes, and each page that they continue on begins with a header. */
export function recordEnd(start: number, bytes: number, segmentBytes: number): number {
  let end = start + Math.ceil(bytes / 8) * 8;
  for (let page = start - (start % PAGE_BYTES) + PAGE_BYTES; page < end; page += PAGE_BYTES)
    end += page % segmentBytes === 0 ? 40 : 24;
  return end;
}

export const extentAt = (lineage: Lineage, offset: number, more: Pick<Extent, 'atMost' | 'writtenAt'> = {}): Extent => ({
  position: { history: tipOf(lineage).history, offset },
  ancestors: lineage.slice(-1 - ANCESTORS_MAX, -1).map(({ history, end = 0 }) => ({ history, offset: end })),
  ...more,
});

interface Reading {
  readonly lineage: Lineage;
  readonly from: number;
  readonly segmentBytes: number;
}

/** Returns undefined if there is no record. @throws UnreadWal */
export async function readWalEnd(job: Job, { lineage, from, segmentBytes }: Reading): Promise<Extent | undefined> {
  let last: WalRecord | undefined;
  let committed: string | undefined;
  await readRecords(job, { timeline: tipOf(lineage).number, from, segmentBytes }, (record) => {
    last = record;
    committed = /^COMMIT (\S+ \S+ UTC)/.exec(record.description)?.[1] ?? committed;
  });
  if (last === undefined) return undefined;
  const end = recordEnd(last.offset, last.bytes, segmentBytes);
  const offset = last.description.startsWith('SWITCH') ? Math.ceil(end / segmentBytes) * segmentBytes : end;
  return extentAt(lineage, offset, committed === undefined ? {} : { writtenAt: Date.parse(committed) });
}

/**
 * Reads how far stopped data reach. They are damaged if their WAL ends before the point on which their files depend.
 * @throws if a tool could not tell
 */
export async function scanFiles(site: Site, call: Call): Promise<FileScan> {
  const { layout } = site;
  await site.handOver();
  // The result of a clone or a rewind may still have to fetch its WAL.
  if (fs.existsSync(layout.inData('backup_label'))) return {};
  const control = await readControlIfIntact(site.tools(call), layout.data);
  if (control === undefined) return { isDamaged: true };
  const { reached, segmentBytes, field } = control;
  const checkpoint = parseLsn(field('Latest checkpoint location'));
  const own = tipOf(readLineage(layout, reached.timeline));
  for (const number of [...timelinesAfter(layout, own.number), own.number]) {
    const lineage = readLineage(layout, number);
    const from = Math.max(tipOf(lineage).begin, checkpoint);
    const extent = contains(lineage, own, reached.offset)
      ? await readWalEnd({ site, call }, { lineage, from, segmentBytes })
      : undefined;
    if (extent !== undefined) return extent.position.offset < reached.offset ? { isDamaged: true } : { extent };
  }
  return { isDamaged: true };
}
