// Judges the acknowledged writes of a replicated database. The answer to a write may name the server's history (its timeline or
// replication id). A *term* is one instance in one history, so it lasts from a promotion to the next.
import { clock } from '../platform.js';
import type { Write } from './checked-writer.js';

export interface WriteEvidence {
  /** In the order of their acknowledgements. */
  readonly writes: readonly Write[];
  /** The numbers that the final primary has. */
  readonly kept: ReadonlySet<number>;
  /** The numbers of each replica, read after it got the last write. */
  readonly copies?: ReadonlyMap<string, ReadonlySet<number>>;
  /** The only instances that may have been the primary, if that is known. */
  readonly primaries?: readonly string[];
}

export interface WriteFindings {
  readonly lost: readonly Write[];
  readonly bySecondWriter: readonly Write[];
  /** Replicas whose data are not the primary's. */
  readonly differing: readonly string[];
}

export const termOf = ({ target, answer }: Write): string => `${target} ${answer}`;

export function judgeWrites({ writes, kept, copies = new Map(), primaries }: WriteEvidence): WriteFindings {
  const lastId = writes.at(-1)?.id ?? 0;
  const differs = (copy: ReadonlySet<number>): boolean =>
    [...kept, ...copy].some((id) => id <= lastId && kept.has(id) !== copy.has(id));
  const byPrimary = ({ target }: Write): boolean => primaries?.includes(target) ?? true;
  return {
    lost: writes.filter(({ id }) => !kept.has(id)),
    bySecondWriter: [...writes.filter((write) => !byPrimary(write)), ...findSecondWriters(writes.filter(byPrimary), kept)],
    differing: [...copies].filter(([, copy]) => differs(copy)).map(([name]) => name),
  };
}

export function objectionsTo(
  { lost, bySecondWriter: [second], differing }: WriteFindings,
  promise: 'lossless' | 'lossy',
): string[] {
  const count = `${lost.length.toLocaleString('en-US')} acknowledged ${lost.length === 1 ? 'write' : 'writes'}`;
  return [
    ...(promise === 'lossless' && lost.length > 0 ? [`it lost ${count}, and must lose none`] : []),
    ...(second === undefined ? [] : [`${second.target} acknowledged a write beside the primary`]),
    ...differing.map((name) => `the data on ${name} are not those of the primary`),
  ];
}

/**
 * Finds the writes that a term acknowledged after a later term of another instance had begun to. One exception is harmless: an
 * answer may be delayed, as on a frozen host. Such a write was sent before the later term began, and that term has it.
 */
function findSecondWriters(writes: readonly Write[], kept: ReadonlySet<number>): Write[] {
  const firsts: Write[] = [];
  const ranks = new Map<string, number>();
  return writes.filter((write) => {
    if (!ranks.has(termOf(write))) ranks.set(termOf(write), firsts.push(write));
    const successor = firsts.slice(ranks.get(termOf(write))).find(({ target }) => target !== write.target);
    return successor !== undefined && (write.sentAt > successor.acknowledgedAt || !kept.has(write.id));
  });
}

/** The longest time between two of these acknowledgements that ends after `from`. */
export function longestPauseMs(writes: readonly Pick<Write, 'acknowledgedAt'>[], from: number): number {
  return writes.reduce((longest, { acknowledgedAt }, at) => {
    const previous = writes[at - 1]?.acknowledgedAt ?? from;
    return acknowledgedAt > from ? Math.max(longest, acknowledgedAt - previous) : longest;
  }, 0);
}

/**
 * A restore to a moment must hold every write that was acknowledged before it, and none that was sent after it.
 * @param moment a wall-clock time. The writes have another clock, so those within 2 ms of it may fall on either side.
 */
export function objectionsToRestore(writes: readonly Write[], kept: ReadonlySet<number>, moment: number): string[] {
  const at = clock.now() - (clock.wall() - moment);
  const lost = writes.filter(({ id, acknowledgedAt }) => acknowledgedAt < at - 2 && !kept.has(id));
  // The numbers rise with the time of sending, so this also finds later writes that got no answer.
  const firstLater = writes.reduce(
    (first, { id, sentAt }) => (sentAt > at + 2 ? Math.min(first, id) : first),
    Number.POSITIVE_INFINITY,
  );
  const later = [...kept].filter((id) => id >= firstLater);
  return [
    ...(lost.length > 0 ? [`it lacks ${lost.length} of the writes that were acknowledged before the moment`] : []),
    ...(later.length > 0 ? [`it holds ${later.length} of the writes that were sent after the moment`] : []),
  ];
}
