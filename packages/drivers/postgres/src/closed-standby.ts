// A standby that has replayed all its WAL and still answers no query.
//
// That happens after a crash during a transaction with more than 64 subtransactions: the standby waits for the primary to say which
// transactions run. If all instances are in that state, one must be promoted without a connection, and so needs a position.
import { join } from 'node:path';
import type { Millis } from '@reknit/base';
import { listDirectory } from '@reknit/linux/guarded-fs';
import type { Call, Extent } from '@reknit/model';
import { isSegment, timelineOf } from './archive/wal-files.js';
import { childTitles, runningPostmaster } from './data-directory.js';
import type { WalEnd } from './missing-wal.js';
import type { Site } from './site.js';
import { parseLsn, readLineage, segmentStart, tipOf } from './timelines.js';
import { readControlData } from './tools.js';
import { isWritten, UnreadWal } from './wal-dump.js';
import { readWalEnd } from './wal-end.js';

/** Replay that stays this long in one segment has most likely ended. If it has not, the position is still that of WAL on the disk. */
const SETTLED_MS: Millis = 3000;
/** A standby that is told to follow, and can get the WAL, has left its segment or streams by then. */
const STUCK_MS: Millis = 10_000;
/** Each look reads the table of all processes. */
const LOOK_EVERY_MS: Millis = 500;

interface Replay {
  readonly pid: number;
  readonly segment: string;
  readonly since: Millis;
  readonly hasReceiver: boolean;
}

export class ClosedStandby {
  readonly #site: Site;
  #replay: Replay | undefined;
  #lookedAt = Number.NEGATIVE_INFINITY;
  #found: { readonly replay: Replay; readonly extent: Extent | undefined } | undefined;
  #told: string | undefined;
  #stuck: Pick<Replay, 'pid' | 'segment' | 'since'> | undefined;

  constructor(site: Site) {
    this.#site = site;
  }

  /** Reads from the titles of its processes which segment it replays, and since when. */
  #look(): Replay | undefined {
    const postmaster = runningPostmaster(this.#site.layout);
    const titles = postmaster?.isStarting === true ? childTitles(postmaster).join('\n') : '';
    const segment = /: startup .*([0-9A-F]{24})/.exec(titles)?.[1];
    const hasReceiver = titles.includes(': walreceiver');
    const last = this.#replay;
    this.#lookedAt = performance.now();
    if (postmaster === undefined || segment === undefined) this.#replay = undefined;
    else if (last?.pid !== postmaster.pid || last.segment !== segment || last.hasReceiver !== hasReceiver)
      this.#replay = { pid: postmaster.pid, segment, hasReceiver, since: this.#lookedAt };
    return this.#replay;
  }

  /** Returns the end of its WAL if it is told to follow, has no further segment, and still receives nothing. */
  async stuckAt(segmentBytes: number, call: Call): Promise<WalEnd | undefined> {
    const replay = this.#look();
    if (replay === undefined) return undefined;
    const { pid, segment, hasReceiver } = replay;
    const now = performance.now();
    if (this.#stuck?.pid !== pid || this.#stuck.segment !== segment) this.#stuck = { pid, segment, since: now };
    if (hasReceiver || now - this.#stuck.since < STUCK_MS) return undefined;
    // A whole segment is read, so that is not done at each call.
    this.#stuck = { pid, segment, since: now };
    const { layout } = this.#site;
    const start = segmentStart(segment, segmentBytes);
    const next = start + segmentBytes;
    const isNext = (name: string): boolean => isSegment(name) && segmentStart(name, segmentBytes) === next;
    if (listDirectory(layout.wal).some((name) => isNext(name) && isWritten(join(layout.wal, name), next))) return undefined;
    const timeline = timelineOf(segment);
    const lineage = readLineage(layout, timeline);
    const from = Math.max(tipOf(lineage).begin, start);
    try {
      const extent = await readWalEnd({ site: this.#site, call }, { lineage, from, segmentBytes });
      return { timeline, offset: extent?.position.offset ?? from };
    } catch (error) {
      if (error instanceof UnreadWal) return undefined;
      throw error;
    }
  }

  /** More WAL may arrive from now on. */
  forgetPosition(): void {
    this.#found = undefined;
  }

  /** Returns the end of the WAL of a detached standby, once replay has stopped and the data are consistent. */
  async extent(call: Call): Promise<Extent | undefined> {
    const isDue = this.#found !== undefined || performance.now() - this.#lookedAt >= LOOK_EVERY_MS;
    const replay = isDue ? this.#look() : undefined;
    if (replay === undefined || replay.hasReceiver || performance.now() - replay.since < SETTLED_MS) return undefined;
    try {
      if (this.#found?.replay !== replay) this.#found = { replay, extent: await this.#readEnd(replay.segment, call) };
      return this.#found.extent;
    } catch (error) {
      if (!(error instanceof UnreadWal)) throw error;
      // It can still follow a primary without a position. The WAL is read again once replay has settled anew.
      if (error.message !== this.#told) call.tell?.(`its position is unknown, because ${error.message}`);
      [this.#told, this.#replay] = [error.message, undefined];
      return undefined;
    }
  }

  async #readEnd(segment: string, call: Call): Promise<Extent | undefined> {
    const { layout } = this.#site;
    const tools = this.#site.tools(call);
    const { reached, segmentBytes, field } = await readControlData(tools, layout.data);
    if (field('Backup start location') !== '0/0') return undefined;
    const lineage = readLineage(layout, timelineOf(segment));
    const checkpoint = parseLsn(field('Latest checkpoint location'));
    const from = Math.max(tipOf(lineage).begin, checkpoint, segmentStart(segment, segmentBytes) - segmentBytes);
    const extent = await readWalEnd({ site: this.#site, call }, { lineage, from, segmentBytes });
    // Before this point the data files are not consistent, and a promotion would fail.
    return extent === undefined || extent.position.offset < reached.offset ? undefined : extent;
  }
}
