// Decides what must change before an applicant that nobody has announced can be admitted. Each step is an ordinary change with all its
// checks, and the applicant asks again after each, so a join that is interrupted continues at any member.
import type { NodeId } from '@reknit/consensus';
import type { Change } from '../configuration/changes.js';
import type { Configuration, MemberRecord } from '../configuration/record.js';
import type { Applicant } from '../peers/incoming-link.js';
import { allReplicas, shardsOf } from '../shards/table.js';
import { isLost, tableOf } from '../shards/table-changes.js';

export interface JoinView {
  reaches(member: NodeId): boolean;
  newNodeId(): NodeId;
}

export type JoinStep = Extract<Change, { kind: 'add' | 'remove' }> | { readonly kind: 'wait' | 'refuse'; readonly why: string };

/** Returns undefined once the applicant is announced. */
export function nextJoinStep(now: Configuration, applicant: Applicant, view: JoinView): JoinStep | undefined {
  const { name, peerUrls, incarnation } = applicant;
  const atAddress = now.members.find((member) => member.peerUrls.some((url) => peerUrls.includes(url)));
  if (atAddress !== undefined && (atAddress.incarnation ?? incarnation) === incarnation) return undefined;
  if (atAddress !== undefined && atAddress.name !== name)
    return { kind: 'refuse', why: `${peerUrls.join()} is the address of member ${atAddress.name}` };
  const namesake = atAddress ?? now.members.find((member) => member.name === name);
  if (namesake === undefined) return { kind: 'add', id: view.newNodeId(), peerUrls, learner: false };
  if (!view.reaches(namesake.id)) return removal(now, namesake, view);
  // The applicant could bind that address, so the link to its predecessor is about to time out.
  return { kind: namesake === atAddress ? 'wait' : 'refuse', why: `member ${name} is running at ${namesake.peerUrls.join()}` };
}

/** The old directory may only be unmounted. A removal would bar it for ever, so only an operator may give up what it alone can save. */
function removal(now: Configuration, { id, name }: MemberRecord, { reaches }: JoinView): JoinStep {
  const lost = [...shardsOf(tableOf(now))].find(
    ({ shard }) => allReplicas(shard).some(({ member }) => member === id) && isLost(shard, reaches),
  );
  if (lost === undefined) return { kind: 'remove', member: id };
  const cure = `bring back its members, or run  reknit keyspace recover ${lost.keyspace.name}`;
  return { kind: 'wait', why: `shard ${lost.name} has no majority without the old data of ${name}: ${cure}` };
}
