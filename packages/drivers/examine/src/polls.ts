// Learns which requests of a program stay open while it is well, such as the blocking read of a queue. Those are no sign of a stall.
import type { Millis } from '@reknit/base';
import type { TcpSocket } from './descriptors.js';
import { type OpenRequest, readOpenRequests } from './open-requests.js';

const LOOKS_MAX = 4;
/** A look starts a process, so the pause after it is the program's age, and at least this. */
const PAUSE_MS_MIN: Millis = 2000;

export class Polls {
  #looks: readonly { readonly at: number; readonly addresses: readonly string[] }[] = [];
  #process: { readonly pid: number | undefined; readonly since: number; dueAt: number } | undefined;
  /** The connections that wait for the next look. */
  due: { readonly at: number; readonly outgoing: readonly TcpSocket[]; readonly networkPid: number | undefined } | undefined;

  /** The program is well, and has these connections. */
  noteSurvey(pid: number | undefined, survey: NonNullable<Polls['due']>): void {
    const { at, outgoing } = survey;
    if (this.#process === undefined || this.#process.pid !== pid)
      this.#process = { pid, since: at, dueAt: at + PAUSE_MS_MIN / 4 };
    if (outgoing.length === 0 || at < this.#process.dueAt) return;
    this.#process.dueAt = at + Math.max(PAUSE_MS_MIN, at - this.#process.since);
    this.due = survey;
  }

  noteLook(requests: readonly OpenRequest[] = []): void {
    const { at = 0, outgoing = [] } = this.due ?? {};
    const open = new Set(requests.map(({ target }) => target));
    const addresses = outgoing.flatMap(({ target, remote }) => (open.has(target) ? remote : []));
    this.#looks = [...this.#looks.slice(1 - LOOKS_MAX), { at, addresses }];
    this.due = undefined;
  }

  /** True if at least half of the looks before this moment found a request open to that address. One slow answer is no poll. */
  isMostlyOpenAt(address: string, before: number): boolean {
    const looks = this.#looks.filter(({ at }) => at <= before);
    return looks.length > 0 && 2 * looks.filter(({ addresses }) => addresses.includes(address)).length >= looks.length;
  }

  /** Returns the most requests that were seen open to that address before this moment. */
  usualAt(address: string, before: number): number {
    const counts = this.#looks.map(({ at, addresses }) =>
      at <= before ? addresses.filter((each) => each === address).length : 0,
    );
    return Math.max(0, ...counts);
  }
}

/** One look serves all programs of a network. */
export async function lookAtPolls(all: readonly Polls[]): Promise<void> {
  for (const networkPid of new Set(all.flatMap(({ due }) => (due === undefined ? [] : [due.networkPid])))) {
    const some = all.filter(({ due }) => due !== undefined && due.networkPid === networkPid);
    const requests = await readOpenRequests(
      some.flatMap(({ due }) => due?.outgoing ?? []),
      networkPid,
    );
    for (const each of some) each.noteLook(requests);
  }
}
