// Measures on test machines, prints the tables and keeps the result.
import { tmpdir } from 'node:os';
import { findSystem, isFound } from '../cluster/systems.js';
import { report } from '../measure.js';
import { describeMachine } from '../report/machine.js';
import { type Body, type Result, saveResult } from '../report/results.js';

/** Returns false if a trial has failed. Such a run is not published. */
export async function measureAndKeep<K extends 'monitors' | 'outages'>(
  kind: K,
  measure: () => Promise<Body<K>>,
  docs: boolean,
): Promise<boolean> {
  const systems = [findSystem('reknit', [])].filter(isFound).map(({ name, version }) => ({ name, version }));
  const run = { kind, startedAt: new Date().toISOString(), machine: describeMachine(tmpdir()), systems };
  // A run and a body are a result, which TypeScript cannot follow through the kind.
  const result = { ...run, ...(await measure()) } as unknown as Extract<Result, { kind: 'monitors' | 'outages' }>;
  const file = saveResult(result);
  report([file], { docs: false });
  console.log(`kept in ${file}`);
  if (result.failures.length > 0) return false;
  if (docs) report([file], { docs });
  return true;
}
