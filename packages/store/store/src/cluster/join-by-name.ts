// Decides what must change before an applicant that nobody has announced can be admitted. Each step is an ordinary change with all its
// checks, and the applicant asks again after each, so a join that is interrupted continues at any member.
import type { NodeId } from '@reknit/consensus';
import type { Change } from '../configuration/changes.js';
import type { Configuration, MemberRecord } from '../configuration/record.js';
import type { Applicant } from '../peers/incoming-link.js';
import type { HeldData } from './self-heal/messages.js';

export interface JoinView {
  reaches(member: NodeId): boolean;
  /** Tells whether that member is linked, and not suspected of hanging. */
  answers(member: NodeId): boolean;
  newNodeId(): NodeId;
}

export type JoinStep = Extract<Change, { kind: 'add' | 'remove' }> | { readonly kind: 'wait' | 'refuse'; readonly why: string };

/** Returns undefined once the applicant is announced. A removal still needs the evidence of vouch.ts. */
export function nextJoinStep(now: Configuration, applicant: Applicant, view: JoinView): JoinStep | undefined {
  const { name, peerUrls, incarnation, claim } = applicant;
  if (claim?.predecessor === 'self') return resignation(now, applicant, view);
  // While a member is being removed, its successor has the same address.
  const atAddress = now.members.filter((member) => member.peerUrls.some((url) => peerUrls.includes(url)));
  const holder = atAddress.find((member) => (member.incarnation ?? incarnation) !== incarnation);
  if (holder === undefined && atAddress.length > 0) return undefined;
  if (holder !== undefined && holder.name !== name)
    return { kind: 'refuse', why: `${peerUrls.join()} is the address of member ${holder.name}` };
  const namesake = holder ?? now.members.find((member) => member.name === name);
  if (namesake === undefined)
    return claim === undefined
      ? { kind: 'add', id: view.newNodeId(), peerUrls, learner: false }
      : wait(`${name} is not a member: add it with  reknit member add --peer-urls ${peerUrls.join()}`);
  const address = namesake.peerUrls.join();
  // The link to a vanished container stays up for minutes. A claim has other evidence that the member is gone, and `--join` has none.
  const isRunning = claim === undefined ? view.reaches(namesake.id) : view.answers(namesake.id);
  // If the applicant could bind that address, the link to its predecessor is about to time out.
  if (isRunning) return { kind: namesake === holder ? 'wait' : 'refuse', why: `member ${name} is running at ${address}` };
  // Two self-healing members of one name would displace each other at every restart.
  if (claim !== undefined && holder === undefined)
    return wait(`member ${name} has the address ${address}: to move it, remove it and add the new address with  reknit member`);
  if (claim?.predecessor === 'unknown')
    return wait(`member ${name} may still run: a peer hears it, or ${address} does not lead to this process yet`);
  return renewal(namesake, applicant, view);
}

/** A member with a damaged state still votes, so it goes only while all others can do without it. */
function resignation({ members }: Configuration, applicant: Applicant, view: JoinView): JoinStep {
  const own = members.find(({ incarnation }) => incarnation === applicant.incarnation);
  if (own === undefined) return wait('it is removed already');
  const missing = members.find(
    ({ id, role }) => id !== own.id && (role === 'pending' || (role === 'voter' && !view.answers(id))),
  );
  return missing === undefined
    ? renewal(own, applicant, view)
    : wait(`member ${missing.name || missing.id} is down or still joins`);
}

/** Returns undefined if the data belong to this cluster's history. */
export function whyForeign(branch: string, held: HeldData): string | undefined {
  if (held.branch === branch) return undefined;
  const whose = held.branch === undefined ? 'an unknown branch, because genesis.json cannot be read' : `branch ${held.branch}`;
  return `its data are of ${whose}, and the cluster is on ${branch}: mount the right volume, or empty this one if its data are not needed`;
}

const renewal = ({ id }: MemberRecord, { peerUrls }: Applicant, view: JoinView): JoinStep => ({
  kind: 'remove',
  member: id,
  successor: { id: view.newNodeId(), peerUrls },
});

const wait = (why: string): JoinStep => ({ kind: 'wait', why });
