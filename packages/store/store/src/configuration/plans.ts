// Reads and describes a plan.
import { unreachable } from '@reknit/base';
import type { ConfigurationEpoch, NodeId } from '@reknit/consensus';
import type { Configuration, MemberRecord, Plan, PlannedChange } from './record.js';

/** Returns the member that gains a vote, which must have caught up before the stop-sign. */
export function newcomer({ change }: Plan): NodeId | undefined {
  switch (change.kind) {
    case 'add':
    case 'promote':
      return change.member;
    case 'replace':
      return change.by;
    case 'remove':
    case 'switch':
    case 'suspend':
      return undefined;
    default:
      return unreachable(change);
  }
}

/** Returns the member that loses its vote. */
export const leaver = ({ change }: Plan): NodeId | undefined =>
  change.kind === 'remove' || change.kind === 'replace' ? change.member : undefined;

export const voterIds = (members: readonly MemberRecord[]): readonly NodeId[] =>
  members.filter(({ role }) => role === 'voter').map(({ id }) => id);

/** Returns the next epoch's voters and protocol: the planned ones, or the present ones if the plan was withdrawn. */
export function aimOf(
  { members, protocol }: Configuration,
  plan: Plan,
): Pick<ConfigurationEpoch, 'plan' | 'protocol' | 'voters'> {
  const { id, withdrawal } = plan;
  if (withdrawal !== undefined) return { plan: withdrawal, protocol, voters: voterIds(members) };
  return { plan: id, protocol: plan.protocol, voters: plan.voters };
}

export function describePlan({ change, phase, withdrawal }: Plan, members: readonly MemberRecord[]): string {
  const what = describeChange(change, (id) => members.find((member) => member.id === id)?.name || id);
  return `${what} (${withdrawal === undefined ? phaseOf(phase) : 'being taken back'})`;
}

function describeChange(change: PlannedChange, nameOf: (id: NodeId) => string): string {
  switch (change.kind) {
    case 'add':
      return `adding member ${nameOf(change.member)}`;
    case 'promote':
      return `promoting member ${nameOf(change.member)}`;
    case 'remove':
      return `removing member ${nameOf(change.member)}`;
    case 'replace':
      return `replacing member ${nameOf(change.member)} by ${nameOf(change.by)}`;
    case 'switch':
      return `switching to ${change.protocol}`;
    case 'suspend':
      return `ending the votes of the forked members ${change.members.map(nameOf).join(', ')}`;
    default:
      return unreachable(change);
  }
}

/** Returns the phase as it is shown to people. */
export const phaseOf = (phase: Plan['phase']): string => (phase === 'stopping' ? 'stopping' : 'catching up');
