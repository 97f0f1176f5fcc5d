// Handles the arrival and departure of a subject that may run on several hosts, but only on one at a time.
//
// An instance that has to leave is ended although it is well, and no pause, mode or brake holds that back. Another host
// runs it, or soon may.
import { say } from '@reknit/base/codes';
import { type Incident, isFinal } from '@reknit/model';
import { underWay } from '@reknit/repair';
import type { State } from './contract.js';
import { recordFence } from './fences.js';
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
  if (step.state.kind !== 'held' && step.state.kind !== 'elsewhere') return;
  if (step.isFenced && moved !== undefined && !isFinal(moved)) record.expire(step, `continued as incident ${moved.id}`);
  const { open } = step;
  // Its start was all that was waited for, unless a loss of power has left the incident of a finished job open.
  if (open !== undefined && underWay(open)?.action === 'restart' && step.memory.halt?.isFinished !== true) return launch(step);
  if (moved === undefined || isFinal(moved) || open !== undefined) return foundDown(step);
  record.takeOver(step, moved);
  goOnDown(step);
}

/** @param how `fence` is `now` with an incident. The fence of a database is in the incident of its failover. */
export function leave(step: Step, reason: string, how: 'in order' | 'now' | 'fence'): void {
  const { state } = step;
  if (state.kind === 'living' || state.kind === 'starting') {
    const process = state.kind === 'living' ? state.boot.process : state.process;
    const isForRole = how === 'in order' && step.policy.replication !== undefined;
    if (how === 'fence') recordFence(step, process, reason);
    else record.expire(step, isForRole ? say('incident.stopped-for-role', { reason }) : reason);
    step.enter({ kind: 'stopping', process, next: 'go-on' });
    step.tell(`stopping pid ${process.pid}: ${reason}`);
    return step.send({ kind: how === 'in order' ? 'stop' : 'evict', process, for: 'move' }, ['state']);
  }
  // An orderly stop may wait for its dependants for longer than another host waits.
  if (state.kind === 'stopping' && how !== 'in order')
    return step.send({ kind: 'evict', process: state.process, for: 'nothing' }, []);
  if (state.kind === 'launching' && how !== 'in order') return launch(step);
  if (IDLE.has(state.kind)) leaveIfMisplaced(step);
}
