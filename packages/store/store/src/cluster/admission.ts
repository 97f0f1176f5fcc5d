// Admits a new member that was announced with its peer URLs. At first contact an entry of `_system` pins its directory's
// incarnation, and only then does it get the data that makes it a member. No other directory can ever act as that member.
import { MalformedBytesError, utf8Decode, utf8Encode } from '@reknit/base';
import type { Failure } from '@reknit/grpc';
import { type Change, pinned } from '../configuration/changes.js';
import { type Configuration, configurationOf, type MemberRecord, storedConfiguration } from '../configuration/record.js';
import type { Group } from '../group/group.js';
import type { RefusalReason } from '../peers/handshake.js';
import type { AdmissionAnswer, Applicant } from '../peers/incoming-link.js';
import type { Genesis, Joined } from '../storage/data-directory.js';
import { type JoinView, nextJoinStep, whyForeign } from './join-by-name.js';
import type { GivenUp, Vouching } from './vouch.js';

interface Admission extends Joined {
  /** It is present if a majority has vouched for the data that the applicant holds. */
  readonly vouchedShards?: readonly number[] | undefined;
}

export interface AdmissionContext extends JoinView {
  system(): Group | undefined;
  /** Only a voter admits new members. */
  votes(): boolean;
  applied(): Configuration | undefined;
  propose(change: (now: Configuration) => Configuration | undefined, done: (failure: Failure | undefined) => void): void;
  /** The change is refused in any other epoch, for which it was not judged. */
  request(change: Change, epoch: number, done: (failure: Failure | undefined) => void): void;
  vouch(givenUp: GivenUp, done: (vouching: Vouching) => void): void;
  cluster(): { readonly clusterId: string; readonly genesis: Genesis | undefined };
}

const NO_MAJORITY = 'no majority answers; if this lasts, bring members back with their data, or see docs/containers.md';
const REMOVING = 'its predecessor is being removed';

/** @param answer called once; after 'not-ready' the applicant may ask again */
export function admit(applicant: Applicant, context: AdmissionContext, answer: (answer: AdmissionAnswer) => void): void {
  const system = context.system();
  const notReady = (detail: string): void => answer(refusal('not-ready', detail));
  if (system === undefined || !context.votes()) return notReady('this member does not vote yet');
  // Without a leader the read below outlasts the session, and the applicant would learn no reason.
  if (applicant.claim !== undefined && !system.hasLeader) return notReady(NO_MAJORITY);
  const judge = (last: boolean, vouchedShards?: readonly number[]): void => {
    const now = context.applied();
    const { clusterId, genesis } = context.cluster();
    if (now === undefined || genesis === undefined) return notReady('the cluster has not begun');
    const [member, another] = now.members.filter(({ peerUrls }) => peerUrls.join() === applicant.peerUrls.join());
    if (another !== undefined) return notReady(REMOVING);
    if (member === undefined) return answer(refusal('unknown-member', unannounced(applicant)));
    const { id, incarnation } = member;
    if (incarnation === applicant.incarnation) {
      const joined = { clusterId, memberId: id, name: applicant.name, incarnation, genesis };
      return answer({ kind: 'admitted', admission: encode({ ...joined, configuration: now, vouchedShards }) });
    }
    if (incarnation !== undefined) return answer(refusal('incarnation', known(member)));
    if (last) return notReady('the member could not be admitted yet');
    context.propose(
      (current) => pinned(current, id, applicant.name, applicant.incarnation),
      (failure) => (failure === undefined ? judge(true, vouchedShards) : notReady(failure.message)),
    );
  };
  const { name, claim } = applicant;
  const held = claim?.held;
  const onceVouched = (member: GivenUp['member'], then: (shards: readonly number[]) => void): void =>
    context.vouch({ name, member, shards: held === undefined ? [] : (held.shards ?? 'unknown') }, (vouching) =>
      'why' in vouching ? notReady(vouching.why) : then(vouching.shards),
    );
  const announce = (): void => {
    const [now, { genesis }] = [context.applied(), context.cluster()];
    if (now === undefined || genesis === undefined || !(applicant.byName || claim !== undefined)) return judge(false);
    const foreign = held && whyForeign(genesis.branch, held);
    if (foreign !== undefined) return notReady(foreign);
    const step = nextJoinStep(now, applicant, context);
    if (step === undefined) return held === undefined ? judge(false) : onceVouched(undefined, (shards) => judge(false, shards));
    if ('why' in step) return answer(refusal(step.kind === 'wait' ? 'not-ready' : 'incarnation', step.why));
    const request = (progress: string): void =>
      context.request(step, now.epoch, (failure) => notReady(failure?.message ?? progress));
    if (step.kind === 'add') request('it is being added');
    else onceVouched(step.member, () => request(REMOVING));
  };
  system.read({ ready: announce, failed: ({ message }) => notReady(message) });
}

/** Throws MalformedBytesError. */
export function decodeAdmission(bytes: Uint8Array): Admission {
  try {
    const joined = JSON.parse(utf8Decode(bytes));
    // The sender has proved that it knows the secret. The record is still checked, because it may come from another version.
    return { ...joined, configuration: configurationOf(joined.configuration) };
  } catch (error) {
    if (error instanceof SyntaxError) throw new MalformedBytesError('a malformed admission');
    throw error;
  }
}

const encode = (joined: Admission): Uint8Array =>
  utf8Encode(JSON.stringify({ ...joined, configuration: storedConfiguration(joined.configuration) }));

const refusal = (reason: RefusalReason, detail: string): AdmissionAnswer => ({ kind: 'refused', reason, detail });

const unannounced = ({ peerUrls }: Applicant): string =>
  `no member with the peer URLs ${peerUrls.join()} was added to this cluster`;

const known = ({ name, id, incarnation }: MemberRecord): string =>
  `member ${name || id} began with data directory ${incarnation}`;
