// Chooses the synchronous replica. The record may name a replica only while every commit waits for it, so:
//
// - To add one: configure it, read that back, note the primary's position, wait until the replica has it, and then record it.
// - To remove one: record that first, and then configure it. Without the store, commits block.
import type { Millis } from '@reknit/base';
import type { Observation, ReplicaSet } from '@reknit/model';
import { type Copy, lagBehind } from './record.js';
import type { Term } from './state.js';
import { mayBePrimary, type Step } from './step.js';
import { amendRecord } from './term.js';

/** Commits wait for this long for a replica that is connected and confirms nothing. */
const STALLED_AFTER_MS: Millis = 3000;
/** They wait for this long for one that has lost its connection. */
const MISSING_AFTER_MS: Millis = 700;
/** Commits would wait while a replica that is further behind catches up. */
const JOINING_LAG_BYTES_MAX = 16_000_000;
/** The driver also repairs what a replica needs, such as a lost slot. */
const CONFIGURE_AGAIN_MS: Millis = 10_000;

/** A replica keeps up if it has advanced, or has all that the primary had at the last look. */
export function noteProgress({ now }: Step, term: Term, { replicas = [] }: Observation): void {
  for (const { name, offset } of replicas) {
    const before = term.progress.get(name);
    if (before === undefined || offset > before.offset || offset >= (term.last?.position.offset ?? 0))
      term.progress.set(name, { offset, at: now });
  }
}

function keepsUp(step: Step, term: Term, { replicas = [] }: Observation, name: string): boolean {
  const limitMs = replicas.some((each) => each.name === name) ? STALLED_AFTER_MS : MISSING_AFTER_MS;
  return (step.self.observed?.at ?? step.now) - (term.progress.get(name)?.at ?? term.since) <= limitMs;
}

export interface Follower {
  readonly name: string;
  /** The bytes that it has not received, which a failover would lose. */
  readonly lag: number;
  /** The bytes that it has not applied, for which a switchover would wait. */
  readonly replayLag: number;
  readonly isBlocked: boolean;
}

/** Lists the followers that may be promoted. */
export const successors = (step: Step, term: Term, current: Observation): readonly Follower[] =>
  followers(step, term, current).filter(({ name }) => mayBePrimary(step.view.settings, name));

/** Describes a replica that streams, and is no successor because of a problem of its own. */
export function describeUnfit(step: Step, current: Observation | undefined, wanted?: string): string | undefined {
  for (const { name } of current?.replicas ?? []) {
    const problem = step.freshReport(name)?.problem;
    if (problem !== undefined && (wanted ?? name) === name && mayBePrimary(step.view.settings, name))
      return `${step.label(name)} cannot take over: ${problem}`;
  }
  return undefined;
}

/** Lists the replicas that stream and whose agents report, the most advanced first. */
function followers(step: Step, term: Term, current: Observation): readonly Follower[] {
  const found = (current.replicas ?? []).flatMap(({ name, offset }) => {
    const seen = step.freshObservation(name);
    const isFit =
      seen?.role === 'replica' &&
      seen.upstream === step.name &&
      seen.fault === undefined &&
      seen.isDisplaced !== true &&
      seen.dataset === term.record.dataset;
    const isDeclared = step.others.some((peer) => peer.name === name);
    const lag = Math.max(0, (current.position?.offset ?? 0) - offset);
    if (!isFit || !isDeclared || !keepsUp(step, term, current, name)) return [];
    return [{ name, lag, replayLag: lag + (seen.unappliedBytes ?? 0), isBlocked: seen.replayBlockedBy !== undefined }];
  });
  return found.sort((left, right) => Number(left.isBlocked) - Number(right.isBlocked) || left.replayLag - right.replayLag);
}

/** A strict primary waits for a replica that is never promoted only if it would otherwise block. */
function synchronousCandidates(step: Step, term: Term, current: Observation): readonly Follower[] {
  const promotable = successors(step, term, current);
  if (step.view.settings.mode !== 'strict') return promotable.filter(({ lag }) => lag <= JOINING_LAG_BYTES_MAX);
  return promotable.length > 0 ? promotable : followers(step, term, current);
}

export function keepSynchronous(step: Step, term: Term, current: Observation): void {
  const { mode } = step.view.settings;
  const { record } = term;
  if (term.lease === undefined || step.self.busy.get('store')?.command.kind === 'write') return;
  const fit = synchronousCandidates(step, term, current).map(({ name }) => name);
  const kept = record.synchronous.filter((copy) => mayStay(step, term, current, copy, fit));
  if (kept.length < record.synchronous.length || record.mode !== mode)
    return amendRecord(step, term, { synchronous: kept, mode });
  const mayJoin = mode !== 'async' && kept.length === 0;
  if (!mayJoin || !fit.includes(term.joining?.name ?? '')) term.joining = undefined;
  if (mayJoin && !term.hasLostStore && fit[0] !== undefined) term.joining ??= { name: fit[0] };
  const wanted = term.joining === undefined ? kept.map(({ name }) => name) : [term.joining.name];
  const isMissingOne = step.others.some(({ name }) => current.replicas?.every((each) => each.name !== name));
  const isAsConfigured = (current.synchronous ?? []).join() === wanted.join();
  const isDue = (isMissingOne || !isAsConfigured) && step.now - (term.configured?.at ?? 0) >= CONFIGURE_AGAIN_MS;
  if (term.configured?.key !== keyOf(replicaSet(step, term, wanted)) || isDue) configureReplicas(step, term, wanted);
  else if (term.joining !== undefined && isAsConfigured) join(step, term, term.joining, current);
}

function mayStay(step: Step, term: Term, current: Observation, { name, incarnation }: Copy, fit: readonly string[]): boolean {
  const { mode } = step.view.settings;
  const isReplaced = (step.freshObservation(name)?.incarnation ?? incarnation) !== incarnation;
  if (mode === 'async' || isReplaced || step.others.every((peer) => peer.name !== name)) return false;
  if (fit.includes(name)) return true;
  if (!mayBePrimary(step.view.settings, name)) return false;
  const isUp = keepsUp(step, term, current, name);
  // A strict primary gains nothing by going on without any, and would lose its successor.
  return fit.length === 0
    ? isUp || mode === 'strict'
    : isUp && step.freshObservation(name)?.fault === undefined && step.freshReport(name) !== undefined;
}

/** The replica's own report counts, because it ties the position to an incarnation. */
function join(step: Step, term: Term, joining: NonNullable<Term['joining']>, current: Observation): void {
  joining.from ??= current.position;
  const { position, incarnation } = step.freshObservation(joining.name) ?? {};
  if (joining.from === undefined || incarnation === undefined || lagBehind({ position: joining.from }, position) !== 0) return;
  amendRecord(step, term, { synchronous: [{ name: joining.name, incarnation }] });
}

/** A recorded replica stays synchronous although it is no longer declared, so it gets a stand-in address. */
function replicaSet(step: Step, term: Term, names: readonly string[]): ReplicaSet {
  const synchronous = names.map((name) => step.others.find((peer) => peer.name === name) ?? { ...step.view.self, name });
  return { all: step.others, synchronous, isStrict: term.record.mode === 'strict' };
}

export const keyOf = (replicas: ReplicaSet): string => JSON.stringify(replicas);

export function configureReplicas(step: Step, term: Term, names: readonly string[]): void {
  step.call({ kind: 'set-replicas', replicas: replicaSet(step, term, names) });
}
