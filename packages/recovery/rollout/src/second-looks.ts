// A replica may need hours for its first copy, and the programs that use its database need only the primary. So the start of each
// instance is planned twice: before these programs, where it does not wait for a copy, and after them, where it does. Pure.
//
// The steps carry no mark, so an agent that knows nothing of this waits at the first one.
import { componentOf } from '@reknit/model';
import type { Component } from './components.js';
import type { Step } from './record.js';

/** Returns the steps that follow `updates`. An instance is restarted only once the new ones stream, so a restart rules them out. */
export function secondLooksAfter(updates: readonly Step[], components: readonly Component[]): readonly Step[] {
  const stepsOf = (name: string): readonly Step[] => updates.filter(({ subject }) => componentOf(subject) === name);
  return components.flatMap(({ name, replication }) => {
    if ((replication?.peers.length ?? 0) < 2) return [];
    const own = stepsOf(name);
    const isAwaited = dependantsOf(name, components).some((dependant) => stepsOf(dependant).length > 0);
    const isOnlyStarted = own.every(({ action }) => action === 'start' || action === 'probe');
    return isAwaited && isOnlyStarted ? own.filter(({ action }) => action === 'start').map((step) => ({ ...step })) : [];
  });
}

/** A program may name the database or its proxy. */
function dependantsOf(database: string, components: readonly Component[]): readonly string[] {
  const own = [database, `${database}-proxy`];
  // Iterating over a set also visits what is added meanwhile, which finds the indirect dependants.
  const found = new Set(own);
  for (const need of found) for (const { name, policy } of components) if (policy.dependsOn.includes(need)) found.add(name);
  return [...found].slice(own.length);
}
