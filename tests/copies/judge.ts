// The rule of the soak: an acknowledged write that still lay on some disk is served, or lies in a kept copy about which somebody was
// paged, or falls within a declared or approved loss.
import type { Page } from '@reknit/diagnosis';

/** What one host's disk held after the mishap. */
export interface Disk {
  readonly writes: readonly number[];
  /** A `late` one was not mounted at the start, and a `doubtful` one is torn or another host's. */
  readonly state: 'sound' | 'late' | 'doubtful';
}

export interface Evidence {
  readonly disks: readonly Disk[];
  /** The recent writes of an asynchronous database, which it may lose if no sound copy has them. */
  readonly declared: readonly number[];
  readonly isApproved: boolean;
  /** It is undefined if nothing serves. */
  readonly served: readonly number[] | undefined;
  /** What lies in each host's files now, and how a page would name that copy. */
  readonly copies: readonly { readonly name: RegExp; readonly writes: ReadonlySet<number> }[];
  readonly pages: readonly Pick<Page, 'subject' | 'text'>[];
}

export type Fate = 'served' | 'kept' | 'excused' | 'unreported' | 'destroyed';

export function judgeCopies(evidence: Evidence): Record<Fate, number[]> {
  const fates: Record<Fate, number[]> = { served: [], kept: [], excused: [], unreported: [], destroyed: [] };
  for (const id of new Set(evidence.disks.flatMap(({ writes }) => writes))) fates[fateOf(id, evidence)].push(id);
  return fates;
}

function fateOf(id: number, { disks, declared, isApproved, served, copies, pages }: Evidence): Fate {
  if (served?.includes(id)) return 'served';
  const holders = copies.filter(({ writes }) => writes.has(id));
  // The page of an outage speaks for every copy.
  if (holders.some(({ name }) => pages.some(({ subject, text }) => served === undefined || name.test(`${subject}: ${text}`))))
    return 'kept';
  // An approval must offer the most advanced copy, so it does not excuse what a sound one had either.
  const wasOnOffer = disks.some(({ state, writes }) => state === 'sound' && writes.includes(id));
  if (!wasOnOffer && (isApproved || declared.includes(id))) return 'excused';
  return holders.length > 0 ? 'unreported' : 'destroyed';
}
