// Judges the acknowledged writes of a site. A *term* is one instance in one history, so it lasts from a promotion to the next.
import type { Host } from './machines.js';

/** The times are milliseconds on the checker's clock. The commit happened between them. */
export interface Write {
  readonly id: number;
  readonly host: Host;
  readonly history: string;
  readonly sentAt: number;
  readonly acknowledgedAt: number;
}

export const termOf = ({ host, history }: Write): string => `${host} ${history}`;

/**
 * Finds the writes that a term acknowledged after a later term on another host had begun to. One exception is harmless: an answer
 * may be delayed, as on a frozen host. Such a write was sent before the later term began, and that term has it.
 *
 * @param writes in the order of their acknowledgements
 * @param isKept whether the final primary has a write
 */
export function findSecondWriters(writes: readonly Write[], isKept: (write: Write) => boolean): Write[] {
  const firsts: Write[] = [];
  const ranks = new Map<string, number>();
  return writes.filter((write) => {
    if (!ranks.has(termOf(write))) ranks.set(termOf(write), firsts.push(write));
    const successor = firsts.slice(ranks.get(termOf(write))).find(({ host }) => host !== write.host);
    return successor !== undefined && (write.sentAt > successor.acknowledgedAt || !isKept(write));
  });
}

/** The longest time between two of these acknowledgements that ends after `from`. */
export function longestPauseMs(writes: readonly Write[], from: number): number {
  return writes.reduce((longest, { acknowledgedAt }, at) => {
    const previous = writes[at - 1]?.acknowledgedAt ?? from;
    return acknowledgedAt > from ? Math.max(longest, acknowledgedAt - previous) : longest;
  }, 0);
}
