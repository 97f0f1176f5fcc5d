// Finds the end of the last complete record of the WAL. Flushed WAL can end inside a record, which no replay would keep.
import { ANCESTORS_MAX, type Call, type Extent, type FileScan } from '@reknit/recovery';
import { guardedFs as fs } from '../files/guarded-fs.js';
import type { Layout } from './layout.js';
import type { Site } from './site.js';
import { contains, type Lineage, lsnText, parseLsn, readLineage, timelinesAfter, tipOf } from './timelines.js';
import { readControlData, ToolFailure, type Tools } from './tools.js';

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

/** Returns undefined if there is no record. */
export async function readWalEnd(
  tools: Tools,
  { wal }: Layout,
  { lineage, from, segmentBytes }: Reading,
): Promise<Extent | undefined> {
  // pg_waldump reports the end of the WAL as an error.
  const output = await tools
    .run('pg_waldump', ['-p', wal, '-t', `${tipOf(lineage).number}`, '-s', lsnText(from)], { env: { TZ: 'UTC' } })
    .catch((error: unknown) => {
      const isRead = error instanceof ToolFailure && /pg_waldump: (error|fatal)/.test(error.output);
      if (isRead && !/Permission denied|Input\/output error|could not open directory/.test(error.output)) return error.output;
      throw error;
    });
  const [, bytes, lsn, rest = ''] = [...output.matchAll(/^rmgr: .*?\/ *(\d+), tx: +\d+, lsn: (\w+\/\w+)(.*)/gm)].at(-1) ?? [];
  if (lsn === undefined) return undefined;
  const end = recordEnd(parseLsn(lsn), Number(bytes), segmentBytes);
  const committed = [...output.matchAll(/desc: COMMIT (\S+ \S+ UTC)/g)].at(-1)?.[1];
  const offset = rest.includes('desc: SWITCH') ? Math.ceil(end / segmentBytes) * segmentBytes : end;
  return extentAt(lineage, offset, committed === undefined ? {} : { writtenAt: Date.parse(committed) });
}

/** Reads how far stopped data reach. They are damaged if their WAL ends before the point on which their files depend. */
export async function scanFiles(site: Site, call: Call): Promise<FileScan> {
  const { layout } = site;
  // The result of a clone or a rewind may still have to fetch its WAL.
  if (fs.existsSync(layout.inData('backup_label'))) return {};
  const tools = site.tools(call);
  const { reached, segmentBytes, field } = await readControlData(tools, layout.data);
  const checkpoint = parseLsn(field('Latest checkpoint location'));
  const own = tipOf(readLineage(layout, reached.timeline));
  for (const number of [...timelinesAfter(layout, own.number), own.number]) {
    const lineage = readLineage(layout, number);
    const from = Math.max(tipOf(lineage).begin, checkpoint);
    const extent = contains(lineage, own, reached.offset)
      ? await readWalEnd(tools, layout, { lineage, from, segmentBytes })
      : undefined;
    if (extent !== undefined) return extent.position.offset < reached.offset ? { isDamaged: true } : { extent };
  }
  return { isDamaged: true };
}
