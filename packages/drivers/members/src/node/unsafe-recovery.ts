// The last resort of a cluster that has lost its majority for good: one survivor continues alone. The effect is predicted
// from what the answering members report to hold. The order names exactly that state, and the member refuses it if
// anything has changed.
//
// The member accepts the order and exits, and carries it out at its next start. A repeated order therefore finds either
// the member's note on its disk or a cluster of one.

import type { Millis } from '@reknit/base';
import { readEnd } from '@reknit/linux';
import type { ActOutcome, Foresight, Order } from '@reknit/model';
import type { Disk } from '@reknit/runtime';
import * as v from 'valibot';
import type { MemberAddress } from './clients.js';
import type { NodePlatform } from './node-platform.js';
import { parseAs } from './parse-as.js';

/** The part of a member's report that the driver reads. */
export interface Holdings {
  readonly name: string;
  readonly id: string;
  readonly branch: string;
  /** It has a leader that a majority confirms. */
  readonly hasQuorum: boolean;
  readonly members: readonly { readonly id: string; readonly name: string; readonly role: string }[];
  readonly fingerprint: string;
}

/** The operations that the store itself has to supply. */
export interface LastResort {
  /** Chooses the member that holds the most, and lists for each keyspace what may be lost. */
  choose(reports: readonly Holdings[]): { readonly survivor: Holdings; readonly losses: readonly string[] } | undefined;
  prove(order: { readonly fingerprint: string; readonly abandon: readonly string[]; readonly expiresAt: number }): string;
}

export interface UnsafeRecoveryOptions {
  readonly disk: Disk;
  readonly ask: NodePlatform['ask'];
  readonly resort: LastResort;
  /** All members that this agent knows. Those that other agents supervise are named by their address. */
  readonly members: readonly MemberAddress[];
}

const PATH = '/reknit/unsafe-recovery';
const TIMEOUT_MS: Millis = 2000;
const BODY_BYTES_MAX = 256 * 1024;
const NOTE_BYTES_MAX = 64 * 1024;

const NAMES = v.entriesFromList(['name', 'id', 'branch', 'fingerprint'], v.string());
const HOLDINGS = v.object({ ...NAMES, hasQuorum: v.boolean(), members: v.array(v.any()) });

interface Asked extends MemberAddress {
  readonly report: Holdings | undefined;
  /** Explains to a human why there is no report. */
  readonly instead: string;
}

export class UnsafeRecovery {
  readonly #options: UnsafeRecoveryOptions;

  constructor(options: UnsafeRecoveryOptions) {
    this.#options = options;
  }

  async foresee({ name, clientUrl }: MemberAddress): Promise<Foresight> {
    const asked = await Promise.all(this.#options.members.map((member) => this.#ask(member)));
    const own = asked.find((each) => each.clientUrl === clientUrl)?.report;
    const refuse = (reason: string): Foresight => ({ kind: 'refused', reason });
    if (own === undefined)
      return refuse(`${name} does not report which data it holds, so choose a member that runs with its data`);
    const reports = asked.flatMap(({ report }) => (report?.branch === own.branch ? [report] : []));
    const served = reports.find(({ hasQuorum }) => hasQuorum);
    if (served !== undefined) return refuse(`${served.name} has a leader that a majority confirms`);
    const voters = own.members.filter(({ role }) => role === 'voter');
    const left = voters.filter(({ id }) => reports.some((report) => report.id === id));
    if (left.length * 2 > voters.length)
      return refuse(`${namesOf(left)} are running with their data, which is a majority: repair the network between them`);
    const choice = this.#options.resort.choose(reports);
    if (choice === undefined || choice.survivor.id !== own.id)
      return refuse(`${choice?.survivor.name ?? 'somebody else'} holds as much or more: continue from that one`);
    const lost = own.members.filter(({ id }) => id !== own.id);
    const missing = asked.filter(({ report }) => report === undefined).map((each) => `${each.name}: ${each.instead}`);
    return {
      kind: 'possible',
      blastRadius: `${name} continues as the only voter; ${namesOf(lost)} are removed permanently, and can only rejoin with empty directories`,
      expectedLoss: [...choice.losses, ...missing].join('; '),
      grounds: own.fingerprint,
    };
  }

  async carryOut(
    node: MemberAddress & { readonly dataDir: string },
    { grounds, expiresAt }: Order,
    isGone: boolean,
  ): Promise<ActOutcome> {
    const { name, dataDir } = node;
    if (grounds === undefined) return { kind: 'nowhere', detail: 'nobody has reviewed what would be lost' };
    // The member's own note quotes what the order rests on.
    const notes = (file: string): boolean =>
      readEnd(this.#options.disk, `${dataDir}/${file}`, NOTE_BYTES_MAX)?.includes(grounds) === true;
    if (notes('unsafe-recovery.json.done')) return { kind: 'done', detail: `${name} continues alone` };
    const isOrdered = notes('unsafe-recovery.json');
    if (isOrdered && isGone)
      return { kind: 'done', detail: `${name} has accepted the order, and carries it out at its next start` };
    if (isOrdered) return { kind: 'unknown', detail: `${name} has accepted the order, but has not exited yet` };
    return this.order(node, grounds, expiresAt);
  }

  /** The outcome is `unknown` if the member may have accepted. @param grounds those of `foresee` */
  async order(node: MemberAddress, grounds: string, expiresAt: number): Promise<ActOutcome> {
    const { name, clientUrl } = node;
    const { report, instead } = await this.#ask(node);
    if (report === undefined) return { kind: 'retry', detail: `${name} accepts no order: ${instead}` };
    if (grounds !== report.fingerprint)
      return { kind: 'not-here', detail: `the data of ${name} has changed since the plan was approved: review the loss again` };
    const abandon = report.members.filter(({ id }) => id !== report.id).map(({ id }) => id);
    const order = { fingerprint: grounds, abandon, expiresAt };
    return this.#give(clientUrl, { ...order, proof: this.#options.resort.prove(order) });
  }

  async #give(clientUrl: string, order: unknown): Promise<ActOutcome> {
    const body = JSON.stringify(order);
    const answer = await this.#options.ask({
      url: `${clientUrl}${PATH}`,
      method: 'POST',
      body,
      timeoutMs: TIMEOUT_MS,
      bodyBytesMax: BODY_BYTES_MAX,
    });
    if (answer.kind !== 'answered')
      return { kind: 'unknown', detail: `it is unknown whether it accepted the order (${answer.kind})` };
    if (answer.status === 202) return { kind: 'unknown', detail: 'it has accepted the order, and is exiting' };
    return { kind: 'not-here', detail: `it refuses the order: ${answer.body}` };
  }

  async #ask({ name, clientUrl }: MemberAddress): Promise<Asked> {
    const answer = await this.#options.ask({ url: `${clientUrl}${PATH}`, timeoutMs: TIMEOUT_MS, bodyBytesMax: BODY_BYTES_MAX });
    const none = (instead: string): Asked => ({ name, clientUrl, report: undefined, instead });
    switch (answer.kind) {
      case 'refused':
        return none('nobody listens there');
      case 'no-answer':
      case 'broken':
        return none(answer.cause);
      case 'silent':
        return none('it is silent');
      case 'answered': {
        if (answer.status === 401) return none(`it refuses the cluster secret: ${answer.body}`);
        const report = answer.status === 200 ? parseAs(HOLDINGS, answer.body) : undefined;
        return report === undefined ? none('it holds no data of a cluster') : { name, clientUrl, report, instead: '' };
      }
    }
  }
}

const namesOf = (members: readonly { readonly id: string; readonly name: string }[]): string =>
  members
    .map(({ id, name }) => name || id)
    .sort()
    .join(', ');
