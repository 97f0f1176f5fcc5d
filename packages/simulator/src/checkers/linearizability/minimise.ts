// This file shrinks a violation to a few operations that no order explains (delta debugging). The result is a proof by itself:
// leaving an operation out also removes, or makes blind, all that saw its effect, so a linearization of the whole history would
// also be one of the remainder.

import { type Operation, UNOBSERVED } from '../../history/operation.js';
import type { KnownState } from '../verdict.js';
import { namingsOf } from './namings.js';
import { prepareRegister } from './prepare.js';
import { RegisterSearch } from './search.js';

/** The limit on searches per violation. Several thousand operations shrink to a handful in about a hundred. */
const ATTEMPTS_MAX = 400;
/** The limit on configurations in one search. A search that exceeds it counts as showing no violation. */
const ATTEMPT_VISITS_MAX = 200_000;
/** The limit on configurations in all searches, which bounds the wait to about a second. */
const VISITS_MAX = 2_000_000;
/** Most violations involve operations that are close to each other. */
const WINDOW_MIN = 32;
const WINDOW_GROWTH = 4;

/** Takes the operations of one key that are not linearizable, and returns the few that show it, ordered by invocation. */
export function minimiseViolation(operations: readonly Operation[], stuck: Operation, initial: KnownState): readonly Operation[] {
  const minimiser = new Minimiser(initial);
  const minimal = minimiser.run(operations, stuck);
  const byId = new Map(operations.map((operation) => [operation.id, operation]));
  return minimal.flatMap(({ id }) => byId.get(id) ?? []).sort((left, right) => left.invokeEvent - right.invokeEvent);
}

class Minimiser {
  readonly #initial: KnownState;
  #attempts = 0;
  #visits = 0;

  constructor(initial: KnownState) {
    this.#initial = initial;
  }

  run(operations: readonly Operation[], stuck: Operation): readonly Operation[] {
    const candidates = operations.filter(({ outcome }) => outcome.kind !== 'failed');
    return this.#shrink(this.#lastWindow(candidates, stuck.returnEvent ?? Infinity) ?? candidates);
  }

  /** Returns the shortest of several windows before the point where the search was stuck that still shows the violation. */
  #lastWindow(operations: readonly Operation[], end: number): readonly Operation[] | undefined {
    const before = operations.filter(({ invokeEvent }) => invokeEvent < end);
    for (let size = WINDOW_MIN; ; size *= WINDOW_GROWTH) {
      const inside = new Set(before.slice(-size));
      const window = leaveOut(operations, new Set(operations.filter((operation) => !inside.has(operation))));
      if (this.#violates(window)) return window;
      if (size >= before.length) return undefined;
    }
  }

  #shrink(operations: readonly Operation[]): readonly Operation[] {
    let remaining = operations;
    for (let size = Math.ceil(operations.length / 2); size >= 1; size = Math.floor(size / 2)) {
      remaining = this.#shrinkBy(remaining, size);
      size = Math.min(size, remaining.length);
    }
    return remaining;
  }

  #shrinkBy(operations: readonly Operation[], size: number): readonly Operation[] {
    let remaining = operations;
    let start = 0;
    while (start < remaining.length && this.#hasBudget()) {
      const smaller = leaveOut(remaining, new Set(remaining.slice(start, start + size)));
      if (this.#violates(smaller)) remaining = smaller;
      else start += size;
    }
    return remaining;
  }

  #hasBudget(): boolean {
    return this.#attempts < ATTEMPTS_MAX && this.#visits < VISITS_MAX;
  }

  #violates(operations: readonly Operation[]): boolean {
    this.#attempts++;
    const budget = { left: ATTEMPT_VISITS_MAX };
    const result = new RegisterSearch(prepareRegister(operations, this.#initial), budget).run();
    this.#visits += ATTEMPT_VISITS_MAX - budget.left;
    return result.kind === 'violation';
  }
}

/** The facts that the omitted operations would have contributed. */
interface Omitted {
  readonly values: ReadonlySet<string>;
  readonly revisions: ReadonlySet<number>;
  /** The omitted operations include writes, so a comparison with an unnamed revision may have matched one of them. */
  readonly anyRevision: boolean;
  /** The revisions that some answer connects with a value. */
  readonly named: ReadonlySet<number>;
  readonly anyWrite: boolean;
  /** The event at which the first omitted deletion was invoked. */
  readonly firstDeletion: number;
}

/** Removes operations of one key in such a way that a linearizable history stays linearizable. */
export function leaveOut(operations: readonly Operation[], out: ReadonlySet<Operation>): readonly Operation[] {
  const omitted = omit(operations, out);
  return operations.flatMap((operation) => (out.has(operation) ? [] : keepWithout(operation, omitted)));
}

function omit(operations: readonly Operation[], out: ReadonlySet<Operation>): Omitted {
  const values = new Set<string>();
  let anyWrite = false;
  let firstDeletion = Infinity;
  for (const { kind, value, outcome, invokeEvent } of out) {
    if (kind === 'get' || (outcome.kind === 'ok' && !outcome.wrote)) continue;
    anyWrite = true;
    if (value === undefined) firstDeletion = Math.min(firstDeletion, invokeEvent);
    else values.add(value);
  }
  const namings = operations.flatMap(namingsOf);
  const named = new Set(namings.map(({ revision }) => revision));
  const revisions = new Set(namings.filter(({ value }) => values.has(value)).map(({ revision }) => revision));
  const anyRevision = values.size > 0;
  return { values, revisions, named, anyRevision, anyWrite, firstDeletion };
}

function keepWithout(operation: Operation, omitted: Omitted): readonly Operation[] {
  if (!dependsOn(operation, omitted)) return [operation];
  const { kind, outcome } = operation;
  return kind === 'get' || (outcome.kind === 'ok' && !outcome.wrote) ? [] : [makeBlind(operation)];
}

/** Tells whether the result depends on a state that an omitted operation may have left. */
function dependsOn({ kind, expected, outcome, returnEvent }: Operation, omitted: Omitted): boolean {
  const end = outcome.kind === 'ok' ? (returnEvent ?? Infinity) : Infinity;
  const sawNothing = omitted.firstDeletion < end;
  if (kind === 'cas' && (outcome.kind !== 'ok' || outcome.wrote) && comparesWith(expected, omitted, sawNothing)) return true;
  if (outcome.kind !== 'ok') return false;
  if (outcome.seen.kind === 'value') return omitted.values.has(outcome.seen.value);
  if (outcome.seen.kind === 'absent') return sawNothing;
  if (kind === 'delete') return outcome.wrote ? omitted.anyWrite : sawNothing;
  return kind === 'cas' && !outcome.wrote && omitted.anyWrite;
}

function comparesWith(expected: number, omitted: Omitted, sawNothing: boolean): boolean {
  if (expected === 0) return sawNothing;
  return omitted.named.has(expected) ? omitted.revisions.has(expected) : omitted.anyRevision;
}

/** Returns the same write without its condition and without reading the old value. A deletion becomes a put of nothing. */
function makeBlind(operation: Operation): Operation {
  const { outcome } = operation;
  return { ...operation, kind: 'put', expected: 0, outcome: outcome.kind === 'ok' ? { ...outcome, seen: UNOBSERVED } : outcome };
}
