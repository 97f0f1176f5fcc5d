// Asks a busy server which command keeps it busy, and who sends that. Arguments may be secret, so only the name is kept.
import type { Millis } from '@reknit/base';
import type { SlowCommand } from '@reknit/diagnosis/causes';
import type { Connection } from './connection.js';
import { isComputing } from './main-thread.js';

const RECENT_MS: Millis = 30_000;
/** Less than this in all delays nobody for long. */
const BUSY_MS_MIN: Millis = 2000;

type Entry = readonly [id: number, seconds: number, microseconds: number, words: readonly string[], client: string];

/** Returns the command that has lately taken the most time, with its last sender. @param entries the newest first */
export function slowestIn(entries: readonly Entry[], now: number): SlowCommand | undefined {
  const totals = new Map<string, SlowCommand>();
  for (const [, seconds, microseconds, [name = ''], sender] of entries) {
    if (now - 1000 * seconds > RECENT_MS) continue;
    const command = name.toUpperCase();
    const { client = sender, count = 0, totalMs = 0 } = totals.get(command) ?? {};
    totals.set(command, { command, client, count: count + 1, totalMs: totalMs + microseconds / 1000 });
  }
  return [...totals.values()].sort((a, b) => b.totalMs - a.totalMs).find(({ totalMs }) => totalMs >= BUSY_MS_MIN);
}

export class SlowLog {
  readonly #connect: () => Connection;
  readonly #pid: () => number;
  #asking: Connection | undefined;
  #entries: readonly Entry[] = [];

  /** It has a connection of its own, so that it never gets between the commands of a failover. */
  constructor(connect: () => Connection, pid: () => number) {
    this.#pid = pid;
    this.#connect = connect;
  }

  /** A busy server answers only between two commands, so this returns what it said last, and asks again. */
  slowest(): SlowCommand | undefined {
    if (!isComputing(this.#pid())) return undefined;
    if (this.#asking === undefined) {
      this.#asking = this.#connect();
      void this.#asking
        .send(['SLOWLOG', 'GET', '64'])
        .then(
          (entries) => (this.#entries = entries as readonly Entry[]),
          () => undefined,
        )
        .finally(() => this.close());
    }
    return slowestIn(this.#entries, Date.now());
  }

  /** Returns the end of a sentence about a call that has timed out. */
  explainSilence(): string {
    if (!isComputing(this.#pid())) return '';
    const slow = this.slowest();
    const which = slow ? `, lately ${slow.command} from ${slow.client}` : '';
    return `: it is busy with a long command or script${which}; SLOWLOG GET shows who sends what`;
  }

  close(): void {
    this.#asking?.close();
    this.#asking = undefined;
  }
}
