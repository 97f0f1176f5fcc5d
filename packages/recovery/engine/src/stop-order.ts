// The order in which everything on a host is stopped: a subject waits for all that depend on it, and the rest stop side by side.
import type { Policy } from '@reknit/model';

export interface Stoppable extends Pick<Policy, 'group' | 'dependsOn'> {
  readonly subject: string;
  /** Members of the store stop after all programs, which may use it without declaring so. */
  readonly isMember?: boolean;
}

/** A stop that fails holds nothing back; its error is thrown when all others are done. A circle of dependencies is cut where it closes. */
export async function stopDependantsFirst<Each extends Stoppable, Outcome>(
  all: readonly Each[],
  stop: (each: Each) => Promise<Outcome>,
): Promise<ReadonlyMap<string, Outcome>> {
  const stops = new Map<Each, Promise<Outcome>>();
  const visited = new Set<Each>();
  const visit = (each: Each): void => {
    if (visited.has(each)) return;
    visited.add(each);
    const dependants = all.filter((other) => needs(other, each));
    for (const dependant of dependants) visit(dependant);
    const before = dependants.flatMap((dependant) => stops.get(dependant) ?? []);
    stops.set(each, before.length === 0 ? stop(each) : Promise.allSettled(before).then(() => stop(each)));
  };
  for (const each of all) visit(each);
  await Promise.allSettled(stops.values());
  return new Map(await Promise.all(all.map(async (each) => [each.subject, await stops.get(each)!] as const)));
}

export const needs = (one: Stoppable, other: Stoppable): boolean =>
  one.dependsOn.includes(other.subject) ||
  one.dependsOn.includes(other.group) ||
  (other.isMember === true && one.isMember !== true);
