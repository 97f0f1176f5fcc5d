// An instance's mode, pause and planned stop are kept by the host that runs it, so they have to move with it.
import type { HostRestraint } from '../placement/host-restraint.js';
import type { Decisions } from '../placement/move-record.js';
import type { MoveContext } from './engine-port.js';

/** Returns undefined if there are none. */
export function decisionsOn(context: MoveContext, subject: string, from: string): Decisions | undefined {
  const now = context.stamp();
  const { mark } = context.recall(subject);
  const restraints = context.restraints
    .inForce()
    .flatMap(({ scope, until, ...restraint }) => (scope === subject ? [{ ...restraint, forMs: until && until - now }] : []));
  const stop = mark?.endsWithAgent === false && mark.until > now ? { by: mark.by, forMs: mark.until - now } : undefined;
  return restraints.length === 0 && stop === undefined ? undefined : { from, restraints, stop };
}

/**
 * A copy that stayed here would still bind the controller after the operator has lifted it on the new host.
 * @param ofTarget what the target had before. That was set for the whole fleet, and stays.
 */
export function forgetDecisions(context: MoveContext, subject: string, ofTarget: readonly HostRestraint[]): void {
  context.restraints.lift(
    ({ scope, mode }) => scope === subject && !ofTarget.some((each) => each.scope === subject && each.restraint?.mode === mode),
  );
  forgetStop(context, subject);
}

export function forgetStop(context: Pick<MoveContext, 'recall' | 'journal' | 'stamp'>, subject: string): void {
  if (context.recall(subject).mark?.endsWithAgent === false)
    context.journal.commit({ kind: 'mark', at: context.stamp(), subject, mark: null });
}

export function adoptRestraints(context: MoveContext, subject: string, { restraints }: Decisions): void {
  for (const { forMs, ...restraint } of restraints)
    context.restraints.set({ ...restraint, scope: subject, ...(forMs !== undefined && { until: context.stamp() + forMs }) });
}

/** Returns the modes that a stopped host has left in the store. A pause has an end that only that host can read. */
export function lastingDecisions(subject: string, from: string, all: readonly HostRestraint[]): Decisions | undefined {
  const restraints = all.flatMap(({ host, scope, until, restraint }) =>
    host === from && scope === subject && until === undefined ? (restraint ?? []) : [],
  );
  return restraints.length === 0 ? undefined : { from, restraints };
}
