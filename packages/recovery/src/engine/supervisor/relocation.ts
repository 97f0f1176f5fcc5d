// Handles the arrival and departure of a subject that may run on several hosts, but only on one at a time.
//
// An instance that has to leave is ended although it is well, and no pause, mode or brake holds that back. Another host
// runs it, or soon may.
import { type Incident, isFinal } from '../../incidents/incident.js';
import { underWay } from '../../recover/ladder.js';
import type { State } from './contract.js';
import * as record from './incident-record.js';
import { foundDown, goOnDown } from './lifecycle.js';
import { launch, leaveIfMisplaced } from './starts.js';
import type { Step } from './step.js';

/** No process lives in these states, and nothing is under way that ends with a look at where it is to run. */
const IDLE: ReadonlySet<State['kind']> = new Set<State['kind']>([
  'waiting',
  'launching',
  'held',
  'halted',
  'finished',
  'retired',
  'diagnosing',
]);

/** @param moved the incident that another host has begun with it */
export function arrive(step: Step, moved: Incident | undefined): void {
  const { state, open } = step;
  if (state.kind !== 'held' && state.kind !== 'elsewhere') return;
  // Its start was all that was waited for.
  if (open !== undefined && underWay(open)?.action === 'restart') return launch(step);
  if (moved === undefined || isFinal(moved) || open !== undefined) return foundDown(step);
  record.takeOver(step, moved);
  goOnDown(step);
}

export function leave(step: Step, reason: string, how: 'in order' | 'now'): void {
  const { state } = step;
  if (state.kind === 'living' || state.kind === 'starting') {
    const process = state.kind === 'living' ? state.boot.process : state.process;
    record.expire(step, reason);
    step.enter({ kind: 'stopping', process, next: 'go-on' });
    step.tell(`stopping pid ${process.pid}: ${reason}`);
    return step.send({ kind: how === 'now' ? 'evict' : 'stop', process, for: 'move' }, ['state']);
  }
  // An orderly stop may wait for its dependants for longer than another host waits.
  if (state.kind === 'stopping' && how === 'now') return step.send({ kind: 'evict', process: state.process, for: 'nothing' }, []);
  if (state.kind === 'launching' && how === 'now') return launch(step);
  if (IDLE.has(state.kind)) leaveIfMisplaced(step);
}
