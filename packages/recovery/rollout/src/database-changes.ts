// The changes of a database that a rollout refuses, and the order in which its instances leave. Pure.

import type { SubjectStatus } from '@reknit/health';
import type { Peer } from '@reknit/model';
import { componentOf } from '@reknit/model';
import type { Component, ComponentRules } from './components.js';
import { type Change, isRemoval, type Step } from './record.js';

const WHILE_IT_RUNS = 'which cannot be done while a database runs; use  reknit down  on all its hosts, and then  reknit up';

const AT_REST: readonly SubjectStatus['state'][] = ['held', 'waiting', 'halted', 'parked'];

/** Returns the cause and the cure. */
export function findDatabaseConflict(
  rules: ComponentRules,
  before: readonly Component[],
  after: readonly Component[],
  subjects: readonly SubjectStatus[] = [],
): string | undefined {
  for (const old of before) {
    const next = after.find(({ name }) => name === old.name);
    if (next === undefined || (old.replication ?? next.replication) === undefined) continue;
    if (rules.changedFields(old, next).some(({ name }) => name === 'driver'))
      return `the driver of ${old.name} would change, ${WHILE_IT_RUNS}`;
    const conflict =
      (isAtRest(old, subjects) ? undefined : whyMoved(old, next)) ?? whyRenamed(old, next) ?? whyNoCopyStays(old, next);
    if (conflict !== undefined) return conflict;
  }
  return undefined;
}

/** Whether each of its instances is known to have no process, and to be about to get none. */
const isAtRest = ({ replication }: Component, subjects: readonly SubjectStatus[]): boolean =>
  (replication?.peers ?? []).every((peer) =>
    subjects.some(({ subject, state, process }) => subject === peer.subject && process === undefined && AT_REST.includes(state)),
  );

/** The instances of a database know each other's addresses, and only its role keeps a running primary from a second one. */
function whyMoved(old: Component, next: Component): string | undefined {
  const isMoved = ({ name, address, port }: Peer): boolean =>
    next.replication?.peers.some((each) => each.name === name && (each.address !== address || each.port !== port)) === true;
  const moved = old.replication?.peers.find(isMoved);
  return moved && `the address of ${moved.subject} would change, ${WHILE_IT_RUNS}`;
}

/** A rollback may ask for this, past the time at which a host left and came back. */
function whyRenamed({ name, firstInstance: from }: Component, { firstInstance: to }: Component): string | undefined {
  if (from === undefined || to === undefined || from === to) return undefined;
  return `${name}-${from} would become ${name}-${to} and lose its data; write its  hosts:  in the file, and apply that`;
}

export function whyNoCopyStays({ name, replication }: Component, next: Component): string | undefined {
  const { peers = [], neverPromote = [] } = replication ?? {};
  const staying = peers.filter((peer) => next.replication?.peers.some((each) => each.name === peer.name));
  if (staying.some((peer) => !neverPromote.includes(peer.name))) return undefined;
  return staying.length === 0
    ? `no instance of ${name} would stay, so its data would be left behind; add the new hosts first, and remove the old ones with a second apply`
    : `no instance of ${name} that may be the primary would stay; change replication.neverPromote first, and remove the others with a second apply`;
}

export function whyErased(
  after: readonly Component[],
  changes: readonly Change[],
  subjects: readonly SubjectStatus[],
): string | undefined {
  const alone = after.filter(({ replication, policy }) => replication?.peers.length === 1 && policy.state === 'volatile');
  const subject = changes
    .filter(({ kind, component }) => kind === 'restarted' && alone.some(({ name }) => name === component))
    .flatMap((change) => change.subjects)
    .find((name) => subjects.some((each) => each.subject === name && each.state === 'living'));
  return (
    subject &&
    `${subject} would be restarted, and has its data only in its memory; add a second instance first, or give the data up with  reknit stop ${subject}  before this change`
  );
}

/**
 * A kept copy never streams, so its step could neither finish nor be undone, and a restart would erase one that is only in memory.
 * A database may still be removed as a whole, which leaves its files.
 */
export function whyKeptCopyBlocks(changes: readonly Change[], subjects: readonly SubjectStatus[]): string | undefined {
  const touched = changes
    .filter(({ kind }) => kind === 'restarted' || kind === 'reloaded' || kind === 'scaled')
    .flatMap((change) => change.subjects);
  const kept = subjects.find(({ subject, hasKeptCopy }) => hasKeptCopy === true && touched.includes(subject))?.subject;
  return (
    kept &&
    `${kept} has a kept copy, which may hold writes that the primary lacks; first promote or discard it with  reknit copies ${componentOf(kept)}`
  );
}

/**
 * Marks the removals from a database that stays. If its primary leaves, they come before the new declaration, in which the replicas and
 * the proxies no longer know that primary. It goes last, so that its role passes to an instance that stays.
 */
export function withHandOvers(
  steps: readonly Step[],
  after: readonly Component[],
  primaries: ReadonlySet<string>,
): readonly Step[] {
  const leaving = steps.filter(
    (step) =>
      isRemoval(step) &&
      after.some(({ name, replication, instances }) => name === componentOf(step.subject) && replication && instances > 0),
  );
  const ofPrimaries = leaving.filter(({ subject }) => primaries.has(subject));
  const marked = (step: Step): Step => {
    const isEarly = ofPrimaries.some(({ subject }) => componentOf(subject) === componentOf(step.subject));
    return leaving.includes(step) ? { ...step, action: isEarly ? 'make-room' : step.action, handsOver: true } : step;
  };
  return [...steps.filter((step) => !ofPrimaries.includes(step)), ...ofPrimaries].map(marked);
}
