// The tables of a contended lock: its handovers, and what each costs.
import { figureTable, lockFigures } from './figures.js';
import type { LockResult } from './results.js';
import { counts, notCounted } from './samples.js';

export function renderLock(result: LockResult): string {
  const costs = result.samples.filter(counts).flatMap(({ system, waiters, membersMicroseconds, clientsMicroseconds }) => [
    { row: `${waiters} waiters: members`, system, value: membersMicroseconds },
    { row: `${waiters} waiters: clients`, system, value: clientsMicroseconds },
  ]);
  const tables = [figureTable('handovers/s', lockFigures(result)), figureTable('CPU µs a handover', costs)];
  return [...tables, ...notCounted(result.samples)].join('\n\n');
}
