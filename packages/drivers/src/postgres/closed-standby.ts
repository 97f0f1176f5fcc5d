// A standby that has replayed all its WAL and still answers no query.
//
// That happens after a crash during a transaction with more than 64 subtransactions: the standby waits for the primary to say which
// transactions run. If all instances are in that state, one must be promoted without a connection, and so needs a position.
import type { Millis } from '@reknit/base';
import type { Call, Position } from '@reknit/recovery';
import { childTitles, runningPostmaster } from './data-directory.js';
import type { Site } from './site.js';
import { lsnText, parseLsn, readLineage, segmentStart, tipOf } from './timelines.js';
import { readControlData, ToolFailure } from './tools.js';

/** Replay that stays this long in one segment has most likely ended. If it has not, the position is still that of WAL on the disk. */
const SETTLED_MS: Millis = 3000;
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
  #found: { readonly replay: Replay; readonly position: Position | undefined } | undefined;

  constructor(site: Site) {
    this.#site = site;
  }

  /** Reads from the titles of its processes which segment it replays, and since when. */
  look(): Replay | undefined {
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

  /** More WAL may arrive from now on. */
  forgetPosition(): void {
    this.#found = undefined;
  }

  /** Returns the end of the WAL of a detached standby, once replay has stopped and the data are consistent. */
  async position(call: Call): Promise<Position | undefined> {
    const isDue = this.#found !== undefined || performance.now() - this.#lookedAt >= LOOK_EVERY_MS;
    const replay = isDue ? this.look() : undefined;
    if (replay === undefined || replay.hasReceiver || performance.now() - replay.since < SETTLED_MS) return undefined;
    if (this.#found?.replay !== replay) this.#found = { replay, position: await this.#readEnd(replay.segment, call) };
    return this.#found.position;
  }

  async #readEnd(segment: string, call: Call): Promise<Position | undefined> {
    const { layout } = this.#site;
    const tools = this.#site.tools(call);
    const { reached, segmentBytes, field } = await readControlData(tools, layout.data);
    if (field('Backup start location') !== '0/0') return undefined;
    const timeline = tipOf(readLineage(layout, Number.parseInt(segment.slice(0, 8), 16)));
    const checkpoint = parseLsn(field('Latest checkpoint location'));
    const from = Math.max(timeline.begin, checkpoint, segmentStart(segment, segmentBytes) - segmentBytes);
    // pg_waldump reports the end of the WAL as an error.
    const output = await tools
      .run('pg_waldump', ['-p', layout.wal, '-t', `${timeline.number}`, '-s', lsnText(from)])
      .catch((error) => {
        if (error instanceof ToolFailure) return error.output;
        throw error;
      });
    const [, bytes, lsn] = [...output.matchAll(/^rmgr: .*?\/ *(\d+), tx: +\d+, lsn: (\w+\/\w+)/gm)].at(-1) ?? [];
    if (lsn === undefined) return undefined;
    // Before this point the data files are not consistent, and a promotion would fail.
    const offset = recordEnd(parseLsn(lsn), Number(bytes), segmentBytes);
    return offset < reached.offset ? undefined : { history: timeline.history, offset };
  }
}

const PAGE_BYTES = 8192;

/** Records are aligned to 8 bytes, and each page that they continue on begins with a header. */
function recordEnd(start: number, bytes: number, segmentBytes: number): number {
  let end = start + Math.ceil(bytes / 8) * 8;
  for (let page = start - (start % PAGE_BYTES) + PAGE_BYTES; page < end; page += PAGE_BYTES)
    end += page % segmentBytes === 0 ? 40 : 24;
  return end;
}
