// Brings segments that wait for the archive into the pg_wal of a primary that has never had them, or has not kept them.
import { join } from 'node:path';
import type { Millis } from '@reknit/base';
import type { Inspected } from '../check.js';
import { MB, spaceAt } from '../layout.js';
import { REPLICATION_USER, slotOf, sqlText } from '../names.js';
import { withRemote } from '../remote.js';
import { createFile, placeFile, SAVED_LINK } from './queue.js';
import type { ArchiveState } from './state.js';
import { datasetInHeader } from './wal-files.js';

/** The rest is left to the next inspection. */
const BUDGET_MS: Millis = 2000;
const READ_MS: Millis = 10_000;
/** What is fetched must not fill the disk. */
const FREE_SEGMENTS_MIN = 16;

/** Only a complete segment has a status. */
const AVAILABLE = `select name, '${SAVED_LINK}' as directory from pg_ls_dir('${SAVED_LINK}', true, false) name
  union all (select name, 'pg_wal' from pg_ls_dir('pg_wal', true, false) name
    intersect select regexp_replace(name, '[.](ready|done)$', ''), 'pg_wal' from pg_ls_dir('pg_wal/archive_status', true, false) name)`;

type Query = <Row>(text: string) => Promise<readonly Row[]>;

/** It asks this instance and those that stream from it. @returns the segments that it has fetched */
export async function fetchSegments(
  inspected: Inspected,
  state: ArchiveState,
  names: readonly string[],
): Promise<readonly string[]> {
  const { site, server, status, call } = inspected;
  const { layout, instance } = site;
  const deadline = performance.now() + BUDGET_MS;
  // The newest come first, because a replica takes the WAL after the oldest segment to be complete.
  const lacking = new Set(names.toSorted().reverse());
  const goesOn = (): boolean =>
    lacking.size > 0 && performance.now() < deadline && spaceAt(layout.wal).freeBytes > FREE_SEGMENTS_MIN * state.segmentBytes;
  const fetchBy = async (query: Query): Promise<void> => {
    const available = await query<{ name: string; directory: string }>(AVAILABLE);
    const paths = new Map(available.map(({ name, directory }) => [name, `${directory}/${name}`]));
    for (const name of lacking) {
      const path = paths.get(name);
      if (path === undefined || !goesOn()) continue;
      await placeFile(join(layout.wal, name), (temporary) =>
        createFile(layout, temporary, readSegment(query, state, { name, path })),
      );
      lacking.delete(name);
    }
  };
  await fetchBy((text) => server.query(text, call, READ_MS));
  const limit = { signal: call.signal, withinMs: READ_MS };
  // What no instance delivers is reported as missing.
  for (const peer of instance.peers)
    if (goesOn() && status.senders.some(({ name }) => name === slotOf(peer)))
      await withRemote(site, peer, { user: REPLICATION_USER, as: 'wal-sender', call }, (session) =>
        fetchBy((text) => session.query(text, limit)),
      ).catch(() => undefined);
  return names.filter((name) => !lacking.has(name));
}

async function* readSegment(
  query: Query,
  { dataset, segmentBytes }: ArchiveState,
  { name, path }: Record<'name' | 'path', string>,
): AsyncIterable<Buffer> {
  for (let at = 0; at < segmentBytes; at += MB) {
    const { bytes } = (
      await query<{ bytes: Buffer }>(`select pg_read_binary_file(${sqlText(path)}, ${at}, ${MB}, false) as bytes`)
    )[0]!;
    if (bytes.length < MB || (at === 0 && datasetInHeader(bytes, name, segmentBytes) !== dataset))
      throw new Error(`${path} is damaged`);
    yield bytes;
  }
}
